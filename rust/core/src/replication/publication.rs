//! Publications of configs, in the order of the fields of `PublishConfig`.

use super::fields::Fields;
use crate::configs::{Config, Publication};
use bytes::Bytes;

const TAG: &str = "config.publish";

/// Read a publication from a command. Return `None` for any other command, for a message, and for fields that this
/// version does not know: Python removes them.
pub fn read_publication(command: &[u8], stamped_ms: u64) -> Option<Publication<'_>> {
    let mut fields = Fields::open(command)?;
    if fields.text()? != TAG {
        return None;
    }
    let key = (fields.text()?, fields.text()?, fields.text()?);
    let content = Bytes::copy_from_slice(fields.bytes()?);
    let kind = fields.text()?.into();
    // All further fields have a default, because they were added later.
    let cas_md5 = fields.optional_text()?.unwrap_or_default();
    let create_only = fields.left() > 0 && fields.flag()?;
    let encrypted_data_key = fields.optional_text()?.unwrap_or_default().into();
    let description = fields.optional_text()?.map(Into::into);
    let application = fields.optional_text()?;
    let config = Config {
        content,
        kind,
        encrypted_data_key,
        description,
        app_name: application.unwrap_or_default().into(),
        tags: fields.optional_text()?.map(Into::into),
        usage: fields.optional_text()?.map(Into::into),
        effect: fields.optional_text()?.map(Into::into),
        schema: fields.optional_text()?.map(Into::into),
        create_user: fields.optional_text()?.map(Into::into),
        create_ip: fields.optional_text()?.map(Into::into),
        // The store keeps the creation time of an existing config.
        created_ms: stamped_ms,
        modified_ms: stamped_ms,
        is_template: false,
    };
    let omitted = if fields.left() > 0 { u32::try_from(fields.number()?).ok()? } else { 0 };
    let message = fields.optional_text()?.unwrap_or_default();
    let is_complete = message.is_empty() && fields.left() == 0 && fields.rest().is_empty();
    let names_app = application.is_some();
    is_complete.then_some(Publication { key, config, names_app, omitted, cas_md5, create_only })
}
