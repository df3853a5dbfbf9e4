//! Finds out which key each file of a log has.

use super::window::Window;
use crate::log::disk::Disk;
use crate::log::error::LogError;
use crate::log::format::keys::KeyId;
use crate::log::format::segment::{SEGMENT_HEADER_BYTES, SegmentHeader, segment_sequence};
use crate::log::format::snapshot::{SEALED_HEADER_BYTES, is_snapshot_file, sealed_header};

/// Return the segments and snapshots in a folder, each with its key or None for plain text. This changes nothing and needs
/// no lock. Files without a valid header are left out: recovery decides about them.
pub fn stored_keys(disk: &dyn Disk) -> Result<Vec<(String, Option<KeyId>)>, LogError> {
    let mut names = disk.list().map_err(|error| LogError::io("list", disk.path(""), error))?;
    names.retain(|name| segment_sequence(name).is_some() || is_snapshot_file(name));
    names.sort_unstable();
    let mut found = Vec::new();
    for name in names {
        let file = match disk.open(&name, false) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => continue,
            opened => opened.map_err(|error| LogError::io("open", disk.path(&name), error))?,
        };
        let mut window = Window::new(file, disk.path(&name))?;
        // Load only the header: the writer may shorten the file meanwhile.
        window.length = window.length.min(SEGMENT_HEADER_BYTES.max(SEALED_HEADER_BYTES as u64));
        let start = window.range(0, window.length)?;
        let stamp = match segment_sequence(&name) {
            Some(_) => {
                SegmentHeader::decode(start, &name).ok().flatten().map(|header| header.seal.map(|seal| seal.stamp))
            }
            None => sealed_header(start).ok().map(|header| header.map(|(stamp, _)| stamp)),
        };
        found.extend(stamp.map(|stamp| (name, stamp.as_ref().map(KeyId::of_stamp))));
    }
    Ok(found)
}
