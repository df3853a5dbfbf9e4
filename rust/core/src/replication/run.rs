//! Runs of writes that Python can accept or skip as a whole.

use super::fields::Fields;
use crate::log::Slice;
use std::ops::Range;
use std::sync::Arc;

/// Number of fields of `Entry` in `consensus/raft/entries.py`. The last one is the command.
const ENTRY_FIELDS_COUNT: u32 = 6;

/// Consecutive entries of the log. They are either writes of one origin, or other entries, which have no origin.
#[derive(Debug)]
pub struct Run {
    slice: Arc<Slice>,
    /// Positions in the slice.
    entries: Range<usize>,
    origin: Option<Origin>,
    writes: Vec<Write>,
}

/// One incarnation of a node that sent the writes of a run.
#[derive(Debug, PartialEq, Eq)]
pub struct Origin {
    pub node_id: Box<str>,
    pub incarnation: u64,
    /// The origin no longer waits for writes with a lower sequence number.
    pub oldest_open: u64,
}

/// One write of a run. Sequence numbers increase within the run, and times never decrease.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Write {
    pub sequence: u64,
    pub stamped_ms: u64,
    /// The command is the end of the payload.
    command_bytes: usize,
}

/// Divide entries into runs, each as long as possible.
pub fn split(slice: Slice) -> Vec<Run> {
    let slice = Arc::new(slice);
    let mut runs: Vec<Run> = Vec::new();
    for at in 0..slice.len() {
        let entry = Entry::read(slice.get(at).2);
        match runs.last_mut() {
            Some(run) if run.is_continued_by(entry.as_ref()) => run.entries.end = at + 1,
            _ => {
                let origin = entry.as_ref().map(|entry| Origin {
                    node_id: entry.node_id.into(),
                    incarnation: entry.incarnation,
                    oldest_open: entry.oldest_open,
                });
                runs.push(Run { slice: Arc::clone(&slice), entries: at..at + 1, origin, writes: Vec::new() });
            }
        }
        if let (Some(entry), Some(run)) = (entry, runs.last_mut()) {
            run.writes.push(entry.write);
            if let Some(origin) = &mut run.origin {
                origin.oldest_open = origin.oldest_open.max(entry.oldest_open);
            }
        }
    }
    runs
}

impl Run {
    /// Return index, term and payload of each entry.
    pub fn entries(&self) -> impl ExactSizeIterator<Item = (u64, u64, &[u8])> {
        self.entries.clone().map(|at| self.slice.get(at))
    }

    /// Return the origin of the writes, or `None` if the entries are no writes.
    pub fn origin(&self) -> Option<&Origin> {
        self.origin.as_ref()
    }

    pub fn writes(&self) -> &[Write] {
        &self.writes
    }

    /// Return the log index and the command of a write.
    pub fn command(&self, at: usize) -> (u64, &[u8]) {
        let (index, _, payload) = self.slice.get(self.entries.start + at);
        (index, &payload[payload.len() - self.writes[at].command_bytes..])
    }

    fn is_continued_by(&self, entry: Option<&Entry<'_>>) -> bool {
        match (entry, &self.origin, self.writes.last()) {
            (Some(entry), Some(origin), Some(last)) => {
                (entry.node_id, entry.incarnation) == (&*origin.node_id, origin.incarnation)
                    && entry.write.sequence > last.sequence
                    && entry.write.stamped_ms >= last.stamped_ms
            }
            (None, None, _) => true,
            _ => false,
        }
    }
}

/// A decoded payload.
#[derive(Debug)]
struct Entry<'a> {
    node_id: &'a str,
    incarnation: u64,
    oldest_open: u64,
    write: Write,
}

impl<'a> Entry<'a> {
    /// Read a write. Return `None` for other entries, and for a write that its own origin has given up.
    fn read(payload: &'a [u8]) -> Option<Self> {
        let mut fields = Fields::open(payload)?;
        if fields.left() != ENTRY_FIELDS_COUNT {
            return None;
        }
        let (node_id, incarnation) = (fields.text()?, fields.number()?);
        let (sequence, oldest_open, stamped_ms) = (fields.number()?, fields.number()?, fields.number()?);
        let write = Write { sequence, stamped_ms, command_bytes: fields.rest().len() };
        (oldest_open <= sequence).then_some(Self { node_id, incarnation, oldest_open, write })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::EntryBuffer;

    /// Encode an entry whose command is nil. All numbers are below 128.
    fn write(node_id: &str, [incarnation, sequence, oldest_open, stamped_ms]: [u8; 4]) -> Vec<u8> {
        let mut payload = vec![0x96, 0xa0 | node_id.len() as u8];
        payload.extend_from_slice(node_id.as_bytes());
        payload.extend_from_slice(&[incarnation, sequence, oldest_open, stamped_ms, 0xc0]);
        payload
    }

    fn runs(payloads: &[Vec<u8>]) -> Vec<Run> {
        let mut slice = Slice::default();
        for (payload, index) in payloads.iter().zip(7..) {
            assert!(slice.take(index, 1, payload, usize::MAX));
        }
        let runs = split(slice);
        let indexes = runs.iter().flat_map(Run::entries).map(|(index, ..)| index);
        assert!(indexes.eq((7..).take(payloads.len())), "every entry is in one run, in order");
        runs
    }

    #[test]
    fn run_contains_increasing_writes_of_one_origin() {
        let entries = [write("a", [1, 3, 1, 9]), write("a", [1, 4, 3, 9]), write("a", [1, 9, 2, 10])];
        let runs = runs(&entries);
        assert_eq!(runs.len(), 1);
        assert_eq!(runs[0].origin(), Some(&Origin { node_id: "a".into(), incarnation: 1, oldest_open: 3 }));
        assert!(runs[0].writes().iter().map(|write| write.sequence).eq([3, 4, 9]));
    }

    #[test]
    fn run_ends_before_an_entry_that_python_must_check() {
        let first = write("a", [1, 3, 1, 9]);
        let others = [
            write("b", [1, 4, 1, 9]),
            write("a", [2, 4, 1, 9]),
            write("a", [1, 3, 1, 9]),
            write("a", [1, 2, 1, 9]),
            write("a", [1, 4, 1, 8]),
            write("a", [1, 4, 5, 9]),
            Vec::new(),
            vec![0xc1, 0x90],
        ];
        for other in others {
            assert_eq!(runs(&[first.clone(), other.clone()]).len(), 2, "{other:?}");
        }
        assert_eq!(runs(&[Vec::new(), vec![0xc1, 0x90], first]).len(), 2, "other entries are in one run");
    }
}
