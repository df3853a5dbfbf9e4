//! The format of one record: checksum, kind and length, index, term and payload.
//!
//! ```text
//! 0        4               8        16       24
//! | crc32  | kind, length  | index  | term   | payload ... | zeros to a multiple of 8 |
//! ```
//! The checksum covers index, term and payload. It is combined with kind and length, the salt of the log and the
//! position of the record. So a record is valid only in its own log and at its own position. Misplaced records,
//! leftovers and records that a client wrote into a payload are all invalid.

/// Bytes before the payload.
pub(crate) const RECORD_HEADER_BYTES: usize = 24;
/// Records start at multiples of this.
pub(crate) const RECORD_ALIGN_BYTES: usize = 8;
/// The smallest unit that a disk writes atomically. A torn write loses whole sectors.
pub(crate) const SECTOR_BYTES: usize = 512;

pub(crate) const MARK_PAYLOAD_BYTES: usize = 8;

const LENGTH_BITS: u32 = 28;
const LENGTH_MASK: u32 = (1 << LENGTH_BITS) - 1;

/// The type of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// One log entry: index, term and payload.
    Entry = 1,
    /// The hard state: the term, and the vote as payload.
    Hard = 2,
    /// Truncation of the log: (index, term) becomes the last entry.
    Cut = 3,
    /// The end of a synced group. `index` is the position at which the group starts, `term` is its number of blank
    /// sectors, and the payload is the commit index (see `mark_payload`).
    Mark = 4,
}

impl Kind {
    fn from_bits(bits: u32) -> Option<Self> {
        match bits {
            1 => Some(Kind::Entry),
            2 => Some(Kind::Hard),
            3 => Some(Kind::Cut),
            4 => Some(Kind::Mark),
            _ => None,
        }
    }
}

/// A decoded record that borrows its payload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Record<'a> {
    pub kind: Kind,
    pub index: u64,
    pub term: u64,
    pub payload: &'a [u8],
}

/// A contiguous piece of the record stream; records do not span chunks.
#[derive(Debug)]
pub(crate) struct Chunk {
    pub position: u64,
    pub bytes: Vec<u8>,
}

impl Chunk {
    pub fn end(&self) -> u64 {
        self.position + self.bytes.len() as u64
    }
}

/// The reason why the bytes are not a valid record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Defect {
    /// Only zeros: this part of the file was never written.
    Blank,
    /// The bytes end inside the record, which needs `needed` bytes in total.
    Short { needed: usize },
    /// Not a record of this log at this position.
    Invalid(&'static str),
}

/// The location of a record, which is part of its checksum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub salt: u64,
    pub position: u64,
}

impl Place {
    /// Return the part of the checksum that depends on the location, the kind and the length.
    #[inline]
    fn mix(self, kind_and_length: u32) -> u32 {
        let spread = (self.salt ^ self.position).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        ((spread ^ u64::from(kind_and_length)).wrapping_mul(0xd6e8_feb8_6659_fd93) >> 32) as u32
    }
}

/// Return the size of a record with a payload of this length.
#[inline]
pub(crate) fn record_bytes(payload_length: usize) -> usize {
    (RECORD_HEADER_BYTES + payload_length).next_multiple_of(RECORD_ALIGN_BYTES)
}

/// Return the length of the payload that follows a record's header.
pub(crate) fn payload_length(header: &[u8]) -> usize {
    (word32(header, 4) & LENGTH_MASK) as usize
}

/// Append a record without its checksum. The caller has checked the length of the payload.
#[inline]
pub(crate) fn encode(out: &mut Vec<u8>, kind: Kind, index: u64, term: u64, payload: &[u8]) {
    encode_with_room(out, kind, index, term, payload, 0);
}

/// Append a record like `encode`. Its payload ends with `room` further zeros.
#[inline]
pub(crate) fn encode_with_room(out: &mut Vec<u8>, kind: Kind, index: u64, term: u64, payload: &[u8], room: usize) {
    let start = out.len();
    let length = payload.len() + room;
    let size = record_bytes(length);
    let mut header = [0; RECORD_HEADER_BYTES];
    header[4..8].copy_from_slice(&((kind as u32) << LENGTH_BITS | length as u32).to_le_bytes());
    header[8..16].copy_from_slice(&index.to_le_bytes());
    header[16..24].copy_from_slice(&term.to_le_bytes());
    out.reserve(size);
    out.extend_from_slice(&header);
    out.extend_from_slice(payload);
    out.resize(start + size, 0);
}

/// Fill in the checksums of complete records. The first one starts at `position`.
///
/// This is a separate pass, because reading bytes right after they were stored stalls the processor. Computing each
/// checksum in `encode` takes twice as long.
pub(crate) fn fill_checksums(mut records: &mut [u8], salt: u64, mut position: u64) {
    let hasher = crc32fast::Hasher::new();
    while records.len() >= RECORD_HEADER_BYTES {
        let kind_and_length = word32(records, 4);
        let size = record_bytes((kind_and_length & LENGTH_MASK) as usize);
        let (record, rest) = records.split_at_mut(size);
        let checksum = checksum(&hasher, &record[8..]) ^ Place { salt, position }.mix(kind_and_length);
        record[..4].copy_from_slice(&checksum.to_le_bytes());
        position += size as u64;
        records = rest;
    }
}

/// Decode the record at the start of `bytes`. Also return its size.
#[inline]
pub(crate) fn decode(bytes: &[u8], place: Place) -> Result<(Record<'_>, usize), Defect> {
    let Some(header) = bytes.first_chunk::<RECORD_HEADER_BYTES>() else {
        let blank = bytes.iter().all(|byte| *byte == 0);
        return Err(if blank { Defect::Blank } else { Defect::Short { needed: RECORD_HEADER_BYTES } });
    };
    let kind_and_length = word32(header, 4);
    let Some(kind) = Kind::from_bits(kind_and_length >> LENGTH_BITS) else {
        let blank = header.iter().all(|byte| *byte == 0);
        return Err(if blank { Defect::Blank } else { Defect::Invalid("the kind of the record is unknown") });
    };
    let length = (kind_and_length & LENGTH_MASK) as usize;
    let size = record_bytes(length);
    let Some(whole) = bytes.get(..size) else { return Err(Defect::Short { needed: size }) };
    if checksum(&crc32fast::Hasher::new(), &whole[8..]) ^ place.mix(kind_and_length) != word32(header, 0) {
        return Err(Defect::Invalid("the checksum of the record does not match"));
    }
    let payload = &whole[RECORD_HEADER_BYTES..RECORD_HEADER_BYTES + length];
    Ok((Record { kind, index: word64(header, 8), term: word64(header, 16), payload }, size))
}

pub(crate) fn mark_payload(committed: u64) -> [u8; MARK_PAYLOAD_BYTES] {
    committed.to_le_bytes()
}

/// Return the commit index of a mark. The first version of the format had marks without one.
pub(crate) fn marked_commit(payload: &[u8]) -> Result<u64, &'static str> {
    match payload.len() {
        0 => Ok(0),
        MARK_PAYLOAD_BYTES => Ok(word64(payload, 0)),
        _ => Err("the length of the mark is invalid"),
    }
}

/// Return the offsets in `bytes` that may be the start of a mark. This test is cheap; use `decode` to confirm the
/// result.
pub(crate) fn mark_candidates(bytes: &[u8]) -> impl Iterator<Item = usize> + '_ {
    let wanted =
        [0, MARK_PAYLOAD_BYTES].map(|length| ((Kind::Mark as u32) << LENGTH_BITS | length as u32).to_le_bytes());
    let offsets = (0..bytes.len().saturating_sub(RECORD_HEADER_BYTES - 1)).step_by(RECORD_ALIGN_BYTES);
    offsets.filter(move |offset| wanted.iter().any(|wanted| bytes[offset + 4..offset + 8] == *wanted))
}

/// Counts the sectors of a group that hold only zeros. The group arrives in pieces and may start and end inside a
/// sector.
///
/// A torn write leaves blank sectors, flipped bits do not. Each mark stores how many sectors were blank in the written
/// group, so that recovery can distinguish the two cases (compare `isTornEntry` in etcd's WAL decoder).
#[derive(Debug)]
pub(crate) struct BlankSectors {
    offset: u64,
    count: u64,
    /// Whether the sector at `offset` is blank so far. None if no byte of it was added yet.
    open: Option<bool>,
}

impl BlankSectors {
    /// Start a group at an offset of its file.
    pub fn new(offset: u64) -> Self {
        Self { offset, count: 0, open: None }
    }

    /// Add the next piece of the group.
    pub fn add(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let left = SECTOR_BYTES - (self.offset % SECTOR_BYTES as u64) as usize;
            let (part, rest) = bytes.split_at(left.min(bytes.len()));
            let blank = self.open.unwrap_or(true) && part.iter().all(|byte| *byte == 0);
            self.open = Some(blank);
            self.offset += part.len() as u64;
            if part.len() == left {
                self.close();
            }
            bytes = rest;
        }
    }

    /// Return the number of blank sectors. An incomplete last sector counts if it is blank so far.
    pub fn count(&self) -> u64 {
        self.count + u64::from(self.open.unwrap_or(false))
    }

    fn close(&mut self) {
        self.count += u64::from(self.open.take().unwrap_or(false));
    }
}

/// Count the blank sectors of a complete group.
pub(crate) fn blank_sectors(bytes: &[u8], offset: u64) -> u64 {
    let mut sectors = BlankSectors::new(offset);
    sectors.add(bytes);
    sectors.count()
}

/// Return the CRC-32 of `bytes`. `hasher` must be unused; it is passed in because creating one detects the processor's
/// features.
#[inline]
fn checksum(hasher: &crc32fast::Hasher, bytes: &[u8]) -> u32 {
    let mut hasher = hasher.clone();
    hasher.update(bytes);
    hasher.finalize()
}

fn word32(bytes: &[u8], at: usize) -> u32 {
    u32::from_le_bytes([bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]])
}

pub(crate) fn word64(bytes: &[u8], at: usize) -> u64 {
    u64::from(word32(bytes, at)) | u64::from(word32(bytes, at + 4)) << 32
}
