//! The checks of new instances that depend on the settings. Commands of the log never pass them again, because all
//! members must apply those alike.

use super::routing::input::{IdStyle, InputError, InstanceInput, ServiceName, check_metadata_length};
use super::{ApplyError, Hub};
use crate::limits::METADATA_CHARACTERS_MAX;
use crate::registry::Instance;

#[derive(Debug, Clone, Copy)]
pub struct Admission {
    pub metadata_characters_max: usize,
}

impl Default for Admission {
    fn default() -> Self {
        Self { metadata_characters_max: METADATA_CHARACTERS_MAX }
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
        Ok(instance)
    }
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
}
