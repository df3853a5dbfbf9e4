//! The checks of new instances that depend on the settings and on the version of the cluster. Commands of the log never
//! pass them again, because all members must apply those alike.
//!
//! *Wide* input is what members before 0.6.0 refuse: Chinese service names, groups beyond ASCII, and long metadata.

use super::routing::input::{IdStyle, InputError, InstanceInput, ServiceName, check_metadata_length};
use super::{ApplyError, Hub};
use crate::limits::{METADATA_CHARACTERS_MAX, NARROW_METADATA_CHARACTERS_MAX};
use crate::registry::{Instance, KeyParts, Metadata, MetadataChange};

#[derive(Debug, Clone, Copy)]
pub struct Admission {
    pub metadata_characters_max: usize,
    pub takes_wide: bool,
}

impl Default for Admission {
    fn default() -> Self {
        Self { metadata_characters_max: METADATA_CHARACTERS_MAX, takes_wide: true }
    }
}

impl Admission {
    /// Validate the instance of a registration, and fill in its defaults.
    pub(super) fn read(
        self,
        input: InstanceInput<'_>,
        service: &ServiceName<'_>,
        ephemeral: bool,
        style: IdStyle,
    ) -> Result<Instance, InputError> {
        let instance = input.into_instance(service, ephemeral, style)?;
        check_metadata_length(&instance.metadata, self.metadata_characters_max)?;
        if !self.takes_wide
            && let Some(parameter) = find_wide(service.key(), Some(&instance.metadata))
        {
            return Err(InputError::NeedsUpgrade(parameter));
        }
        Ok(instance)
    }
}

/// Return the name of a wide parameter.
fn find_wide((_, group, name): KeyParts<'_>, metadata: Option<&Metadata>) -> Option<&'static str> {
    if !group.is_ascii() {
        return Some("groupName");
    }
    if name.contains(|c| ('\u{4e00}'..='\u{9fa5}').contains(&c)) {
        return Some("serviceName");
    }
    check_metadata_length(metadata?, NARROW_METADATA_CHARACTERS_MAX).is_err().then_some("metadata")
}

impl Hub {
    pub fn set_admission(&mut self, admission: Admission) {
        self.state.stores.write().admission = admission;
    }

    /// Check an instance (JSON) as a registration would.
    ///
    /// # Errors
    /// This node refuses the instance.
    pub fn check_instance(&self, service: &ServiceName<'_>, instance: &[u8]) -> Result<(), ApplyError> {
        self.state.stores.admission.read(serde_json::from_slice(instance)?, service, false, IdStyle::AsSent)?;
        Ok(())
    }

    /// Return whether a command has wide input. `json` is its metadata change or its instance, if it has one.
    pub fn is_wide(key: KeyParts<'_>, json: &[u8]) -> bool {
        let metadata = match serde_json::from_slice(json) {
            Ok(MetadataChange::UpdateInstance { metadata, .. }) => metadata.map(|pairs| pairs.iter().collect()),
            Ok(_) => None,
            Err(_) => serde_json::from_slice::<InstanceInput<'_>>(json).ok().map(|input| input.collect_metadata()),
        };
        find_wide(key, metadata.as_ref()).is_some()
    }
}
