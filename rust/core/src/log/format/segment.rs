//! Segment files: their names, and a header that makes each segment readable without the earlier ones.
//!
//! The header has the first sector for itself. Disks write a sector completely or not at all, so a header that is
//! neither valid nor blank is damage and never a torn write. The header is synced before the first record is written.

use std::sync::Arc;

use super::keys::{Cipher, Keys, Purpose, STAMP_BYTES, Stamp, TAG_BYTES, missing};
use super::record::{SECTOR_BYTES, word64};
use super::sealing::Sealing;
use crate::limits::LOG_VOTE_BYTES_MAX;
use crate::log::error::LogError;

/// The offset of the first record in a segment.
pub(crate) const SEGMENT_HEADER_BYTES: u64 = SECTOR_BYTES as u64;

const MAGIC: &[u8; 8] = b"nacoslog";
const VERSION: u64 = 1;
/// The version of encrypted segments. Programs that know no encryption refuse it.
const SEALED_VERSION: u64 = 2;
const FIXED_BYTES: usize = 80;
/// The header of an encrypted segment ends with a stamp and a tag.
const TAG_OFFSET: usize = SECTOR_BYTES - TAG_BYTES;
const STAMP_OFFSET: usize = TAG_OFFSET - STAMP_BYTES;
const _: () = assert!(FIXED_BYTES + LOG_VOTE_BYTES_MAX <= STAMP_OFFSET);
/// The nonce of the header's tag. No record has this position.
const HEADER_NUMBER: u64 = u64::MAX;

/// The durable state of elections: the current term and the candidate that got this node's vote in it ("" if none).
///
/// A space and a note may follow the candidate. The note may change within a term, the candidate may not.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HardState {
    pub term: u64,
    pub vote: String,
}

/// The part of a header that names the key of the segment and proves that the header is unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Seal {
    pub stamp: Stamp,
    tag: [u8; TAG_BYTES],
}

/// The header of a segment: the state of the log at its start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SegmentHeader {
    /// Consecutive numbers, starting at 1.
    pub sequence: u64,
    /// The stream position at which the segment starts.
    pub position: u64,
    /// The last entry before the segment.
    pub last_index: u64,
    pub last_term: u64,
    /// Part of every checksum of this log.
    pub salt: u64,
    /// The hard state at the start of the segment.
    pub hard: HardState,
    /// None if the segment is not encrypted.
    pub seal: Option<Seal>,
}

impl SegmentHeader {
    pub fn name(&self) -> String {
        segment_name(self.sequence)
    }

    /// Return the file offset of a stream position in this segment.
    pub fn offset_of(&self, position: u64) -> u64 {
        SEGMENT_HEADER_BYTES + position - self.position
    }

    /// Return the stream position of a file offset in this segment.
    pub fn position_of(&self, offset: u64) -> u64 {
        self.position + offset - SEGMENT_HEADER_BYTES
    }

    /// Make this the header of an encrypted segment if the log has keys, and return the working key of the segment.
    pub(crate) fn seal_with(&mut self, sealing: Option<&Sealing>) -> Option<Arc<Cipher>> {
        let Sealing { keys, stamp } = sealing?;
        let mut seal = Seal { stamp: *stamp, tag: [0; TAG_BYTES] };
        self.seal = Some(seal);
        let cipher = keys.cipher(stamp, Purpose::Segment, &self.encode()[16..STAMP_OFFSET], "");
        let cipher = cipher.expect("the stamp is of these keys");
        cipher.seal(HEADER_NUMBER, &[], &mut seal.tag);
        self.seal = Some(seal);
        Some(Arc::new(cipher))
    }

    /// Return the working key of the segment, or None if it is not encrypted.
    pub(crate) fn cipher(&self, keys: Option<&Keys>, path: &str) -> Result<Option<Arc<Cipher>>, LogError> {
        let Some(Seal { stamp, tag }) = &self.seal else { return Ok(None) };
        let keys = keys.ok_or_else(|| missing(stamp, path))?;
        let cipher = keys.cipher(stamp, Purpose::Segment, &self.encode()[16..STAMP_OFFSET], path)?;
        if !cipher.open(HEADER_NUMBER, &[], &mut [], *tag) {
            return Err(LogError::damaged(path, 0, "the segment header has been changed"));
        }
        Ok(Some(Arc::new(cipher)))
    }

    /// Encode the header as one sector.
    pub fn encode(&self) -> Vec<u8> {
        let vote = self.hard.vote.as_bytes();
        let mut out = Vec::with_capacity(SECTOR_BYTES);
        out.extend_from_slice(MAGIC);
        out.extend_from_slice(&[0; 8]);
        let version = if self.seal.is_some() { SEALED_VERSION } else { VERSION };
        let numbers = [version, self.sequence, self.position, self.last_index, self.last_term, self.salt];
        for number in numbers.into_iter().chain([self.hard.term, vote.len() as u64]) {
            out.extend_from_slice(&number.to_le_bytes());
        }
        out.extend_from_slice(vote);
        out.resize(SECTOR_BYTES, 0);
        if let Some(seal) = &self.seal {
            out[STAMP_OFFSET..TAG_OFFSET].copy_from_slice(&seal.stamp);
            out[TAG_OFFSET..].copy_from_slice(&seal.tag);
        }
        let checksum = u64::from(crc32fast::hash(&out[16..]));
        out[8..16].copy_from_slice(&checksum.to_le_bytes());
        out
    }

    /// Decode the first sector. Return `None` if it is blank or incomplete, which means that the segment was never
    /// used.
    pub fn decode(sector: &[u8], path: &str) -> Result<Option<Self>, LogError> {
        let damaged = |what| LogError::damaged(path, 0, what);
        if sector.len() < SECTOR_BYTES || sector.iter().all(|byte| *byte == 0) {
            return Ok(None);
        }
        if &sector[..8] != MAGIC {
            return Err(damaged("this is not the header of a log segment"));
        }
        if u64::from(crc32fast::hash(&sector[16..])) != word64(sector, 8) {
            return Err(damaged("the checksum of the segment header does not match"));
        }
        let seal = match word64(sector, 16) {
            VERSION => None,
            SEALED_VERSION => Some(Seal {
                stamp: std::array::from_fn(|at| sector[STAMP_OFFSET + at]),
                tag: std::array::from_fn(|at| sector[TAG_OFFSET + at]),
            }),
            _ => return Err(LogError::UnknownFormat { path: path.to_owned() }),
        };
        let vote_length = word64(sector, 72) as usize;
        if vote_length > LOG_VOTE_BYTES_MAX {
            return Err(damaged("the vote in the segment header is too long"));
        }
        let vote = std::str::from_utf8(&sector[FIXED_BYTES..FIXED_BYTES + vote_length])
            .map_err(|_| damaged("the vote in the segment header is not text"))?;
        Ok(Some(Self {
            sequence: word64(sector, 24),
            position: word64(sector, 32),
            last_index: word64(sector, 40),
            last_term: word64(sector, 48),
            salt: word64(sector, 56),
            hard: HardState { term: word64(sector, 64), vote: vote.to_owned() },
            seal,
        }))
    }
}

pub(crate) fn segment_name(sequence: u64) -> String {
    format!("segment-{sequence:020}.log")
}

/// Parse the sequence number in the file name of a segment.
pub(crate) fn segment_sequence(name: &str) -> Option<u64> {
    name.strip_prefix("segment-")?.strip_suffix(".log")?.parse().ok()
}
