//! Publications of configs, in the order of the fields of `PublishConfig`.

use super::fields::Fields;
use crate::configs::{ATTRIBUTES, Config, KeyParts, OMITTED_KIND, Publication};
use bytes::Bytes;
use rmp::encode::{ByteBuf, write_array_len, write_bin, write_bool, write_nil, write_str, write_uint};

const TAG: &str = "config.publish";
/// The tag and the fields.
const ITEMS_COUNT: u32 = 19;
/// Room for all fields but the content, unless their texts are long.
const FIELDS_BYTES: usize = 160;

/// A publication without a condition that omits all attributes, except perhaps the type.
pub(crate) struct PlainPublication<'a> {
    pub key: KeyParts<'a>,
    pub content: &'a [u8],
    pub kind: &'a str,
    pub names_kind: bool,
    /// The stored version. The format repeats some of its attributes.
    pub current: Option<&'a Config>,
    pub user: Option<&'a str>,
    pub ip: &'a str,
}

/// Return the command of a publication.
pub(crate) fn write_publication(publication: &PlainPublication<'_>) -> Vec<u8> {
    let &PlainPublication { key, content, kind, names_kind, current, user, ip } = publication;
    let kept = |get: fn(&Config) -> &Option<Box<str>>| current.and_then(|current| get(current).as_deref());
    let omitted = ATTRIBUTES.iter().map(|attribute| attribute.omitted_bit).sum::<u32>();
    // Writing to memory cannot fail.
    let mut out = ByteBuf::with_capacity(content.len() + FIELDS_BYTES);
    _ = write_array_len(&mut out, ITEMS_COUNT);
    write_texts(&mut out, [TAG, key.0, key.1, key.2].map(Some));
    _ = write_bin(&mut out, content);
    write_texts(&mut out, [Some(kind), Some("")]); // no md5 to compare
    _ = write_bool(&mut out, false); // not only for a new config
    write_texts(&mut out, [Some("")]); // no encrypted data key
    write_texts(&mut out, [kept(|config| &config.description), None, None]); // no application, no tags
    write_texts(&mut out, [kept(|config| &config.usage), kept(|config| &config.effect), None]); // no schema
    write_texts(&mut out, [user, Some(ip)]);
    _ = write_uint(&mut out, (if names_kind { omitted } else { omitted | OMITTED_KIND }).into());
    write_texts(&mut out, [Some("")]); // no message
    out.into_vec()
}

fn write_texts<const COUNT: usize>(out: &mut ByteBuf, texts: [Option<&str>; COUNT]) {
    for text in texts {
        match text {
            Some(text) => _ = write_str(out, text),
            None => _ = write_nil(out),
        }
    }
}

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
