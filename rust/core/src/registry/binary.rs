//! Length-prefixed little-endian binary format of snapshots and of messages between nodes.

use bytes::Bytes;

/// Appends values to a buffer.
pub(crate) trait Write {
    fn put_u8(&mut self, value: u8);
    fn put_u16(&mut self, value: u16);
    fn put_u32(&mut self, value: u32);
    fn put_u64(&mut self, value: u64);
    fn put_count(&mut self, count: usize);
    fn put_bytes(&mut self, bytes: &[u8]);
    fn put_optional(&mut self, text: Option<&str>);
    /// Append like `put_bytes`. A writer may keep a reference instead of a copy.
    fn put_shared(&mut self, bytes: &Bytes) {
        self.put_bytes(bytes);
    }
}

/// Why bytes could not be decoded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SnapshotError {
    /// Wrong magic bytes or an unsupported format version.
    #[error("{expected} must begin with {:02x?}, got {found:02x?}", expected.header())]
    Header {
        expected: Content,
        /// The first bytes of the input.
        found: Vec<u8>,
    },
    /// The input ends in the middle of a value.
    #[error("the value at byte {at} is truncated, {needed} bytes are missing")]
    Truncated {
        /// Offset of the value.
        at: usize,
        /// Number of missing bytes.
        needed: usize,
    },
    /// A value that the format does not allow.
    #[error("invalid {value_name} at byte {at}")]
    Invalid {
        /// Name of the expected value.
        value_name: &'static str,
        /// Offset in the input.
        at: usize,
    },
}

/// Content type of an encoded buffer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Content {
    PersistentInstances,
    /// Configurations with their history.
    Configs,
    /// The same with a lasting history, whose old versions are packed.
    PackedConfigs,
    Metadata,
    /// Publications of several nodes.
    Publications,
    Versions,
    /// Keys of the publications that a node requests.
    WantedPublications,
    /// Events of instances, and past callers.
    History,
}

impl Content {
    /// Return the magic bytes: three letters and the format version.
    pub(crate) fn header(self) -> [u8; 4] {
        match self {
            Self::PersistentInstances => *b"NPI\x01",
            Self::Configs => *b"NCF\x03",
            Self::PackedConfigs => *b"NCF\x04",
            Self::Metadata => *b"NMD\x01",
            Self::Publications => *b"NPB\x01",
            Self::Versions => *b"NPV\x01",
            Self::WantedPublications => *b"NPW\x01",
            Self::History => *b"NIH\x01",
        }
    }
}

impl std::fmt::Display for Content {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::PersistentInstances => "a snapshot of persistent instances",
            Self::Configs | Self::PackedConfigs => "a snapshot of configurations",
            Self::Metadata => "a snapshot of naming metadata",
            Self::Publications => "a batch of publications",
            Self::Versions => "versions of publications",
            Self::WantedPublications => "keys of publications",
            Self::History => "a part of the history of instances",
        })
    }
}

/// Reads values that `Write` wrote. It never panics, and the returned values borrow from the input.
#[derive(Debug)]
pub(crate) struct Reader<'a> {
    bytes: &'a [u8],
    at: usize,
}

impl<'a> Reader<'a> {
    /// Check the header and start after it.
    pub(crate) fn new(bytes: &'a [u8], expected: Content) -> Result<Self, SnapshotError> {
        let header = expected.header();
        if bytes.starts_with(&header) {
            return Ok(Self { bytes, at: header.len() });
        }
        Err(SnapshotError::Header { expected, found: bytes.iter().take(header.len()).copied().collect() })
    }

    pub(crate) fn u8(&mut self) -> Result<u8, SnapshotError> {
        Ok(self.array::<1>()?[0])
    }

    pub(crate) fn u16(&mut self) -> Result<u16, SnapshotError> {
        self.array().map(u16::from_le_bytes)
    }

    pub(crate) fn u32(&mut self) -> Result<u32, SnapshotError> {
        self.array().map(u32::from_le_bytes)
    }

    pub(crate) fn u64(&mut self) -> Result<u64, SnapshotError> {
        self.array().map(u64::from_le_bytes)
    }

    /// Read a number of items that take at least `bytes_each` bytes each. Reject a number that cannot fit into the
    /// remaining input, before the caller allocates memory for it.
    pub(crate) fn count(&mut self, bytes_each: usize) -> Result<usize, SnapshotError> {
        let count = self.u32()? as usize;
        let needed = count.saturating_mul(bytes_each).saturating_sub(self.bytes.len() - self.at);
        if needed > 0 { Err(SnapshotError::Truncated { at: self.at, needed }) } else { Ok(count) }
    }

    pub(crate) fn bytes(&mut self) -> Result<&'a [u8], SnapshotError> {
        let length = self.u32()? as usize;
        self.take(length)
    }

    pub(crate) fn text(&mut self, value_name: &'static str) -> Result<&'a str, SnapshotError> {
        let at = self.at;
        std::str::from_utf8(self.bytes()?).map_err(|_| SnapshotError::Invalid { value_name, at })
    }

    pub(crate) fn optional(&mut self, value_name: &'static str) -> Result<Option<&'a str>, SnapshotError> {
        match self.u8()? {
            0 => Ok(None),
            1 => self.text(value_name).map(Some),
            _ => Err(self.invalid(value_name)),
        }
    }

    /// Reject bytes after the last value.
    pub(crate) fn finish(self) -> Result<(), SnapshotError> {
        if self.at == self.bytes.len() { Ok(()) } else { Err(self.invalid("end")) }
    }

    pub(crate) fn invalid(&self, value_name: &'static str) -> SnapshotError {
        SnapshotError::Invalid { value_name, at: self.at }
    }

    pub(crate) fn array<const N: usize>(&mut self) -> Result<[u8; N], SnapshotError> {
        let bytes = self.take(N)?;
        Ok(bytes.try_into().expect("take returns exactly N bytes"))
    }

    fn take(&mut self, length: usize) -> Result<&'a [u8], SnapshotError> {
        let rest = &self.bytes[self.at..];
        let Some(taken) = rest.get(..length) else {
            return Err(SnapshotError::Truncated { at: self.at, needed: length - rest.len() });
        };
        self.at += length;
        Ok(taken)
    }
}
