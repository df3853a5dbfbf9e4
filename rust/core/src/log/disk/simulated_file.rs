//! The contents of a simulated file in the page cache and on the disk.

use std::ops::Range;
use std::sync::Arc;

use crate::log::format::record::SECTOR_BYTES;

/// SplitMix64: a small generator that returns the same numbers on all platforms.
#[derive(Debug)]
pub(super) struct Rng(pub u64);

impl Rng {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    pub fn one_in(&mut self, count: u64) -> bool {
        self.next().is_multiple_of(count)
    }
}

/// A set of sector numbers. It is stored as sorted ranges with gaps between them, so that long writes are cheap.
#[derive(Debug, Default)]
struct Sectors(Vec<Range<usize>>);

impl Sectors {
    fn insert(&mut self, range: Range<usize>) {
        if range.is_empty() {
            return;
        }
        // Almost always the last range, or a new one after it.
        let first = self.0.iter().rposition(|other| other.end < range.start).map_or(0, |before| before + 1);
        let end_at = first + self.0[first..].partition_point(|other| other.start <= range.end);
        let touched = &self.0[first..end_at];
        let start = touched.first().map_or(range.start, |other| other.start.min(range.start));
        let end = touched.last().map_or(range.end, |other| other.end.max(range.end));
        self.0.splice(first..end_at, std::iter::once(start..end));
    }

    fn iter(&self) -> impl Iterator<Item = usize> + '_ {
        self.0.iter().cloned().flatten()
    }
}

/// One file of a simulated disk.
#[derive(Debug, Default)]
pub(super) struct Content {
    pub cached: Vec<u8>,
    on_disk: Vec<u8>,
    /// Sectors of `cached` that were not synced yet.
    dirty: Sectors,
    /// Sectors that are marked clean after a failed sync, but may not be on the disk.
    lost: Sectors,
    length_is_dirty: bool,
    pub is_unreadable: bool,
    /// Cloned by every open file.
    pub handle: Arc<()>,
}

impl Content {
    /// Return whether the file is not open.
    pub fn is_closed(&self) -> bool {
        Arc::strong_count(&self.handle) == 1
    }

    pub fn write(&mut self, bytes: &[u8], offset: usize) {
        if bytes.is_empty() {
            return;
        }
        self.is_unreadable &= offset > 0 || bytes.len() < self.cached.len();
        let end = offset + bytes.len();
        self.resize(self.cached.len().max(end));
        self.cached[offset..end].copy_from_slice(bytes);
        self.dirty.insert(offset / SECTOR_BYTES..end.div_ceil(SECTOR_BYTES));
    }

    pub fn resize(&mut self, length: usize) {
        let before = self.cached.len();
        if length != before {
            set_length(&mut self.cached, length);
            let (low, high) = (before.min(length), before.max(length));
            self.dirty.insert(low / SECTOR_BYTES..high.div_ceil(SECTOR_BYTES));
            self.length_is_dirty = true;
        }
    }

    /// Write some dirty sectors to the disk early, at random.
    pub fn write_back_some(&mut self, rng: &mut Rng) {
        for sector in self.dirty.iter().filter(|_| rng.one_in(8)) {
            write_back(&self.cached, &mut self.on_disk, sector..sector + 1);
        }
    }

    pub fn sync(&mut self) {
        for sectors in self.dirty.0.drain(..) {
            write_back(&self.cached, &mut self.on_disk, sectors);
        }
        if std::mem::take(&mut self.length_is_dirty) {
            set_length(&mut self.on_disk, self.cached.len());
        }
    }

    /// Simulate a failed sync: some sectors reach the disk, and all are marked clean.
    pub fn fail_to_sync(&mut self, rng: &mut Rng) {
        self.write_back_some(rng);
        for sectors in self.dirty.0.drain(..) {
            self.lost.insert(sectors);
        }
        self.length_is_dirty = false;
    }

    /// Simulate a power failure: each dirty sector reaches the disk or not, at random, and the page cache is lost. Only
    /// sectors that may differ are copied.
    pub fn lose_power(&mut self, rng: &mut Rng) {
        for sector in self.dirty.iter().filter(|_| rng.one_in(2)) {
            write_back(&self.cached, &mut self.on_disk, sector..sector + 1);
        }
        if std::mem::take(&mut self.length_is_dirty) && rng.one_in(2) {
            set_length(&mut self.on_disk, self.cached.len());
        }
        self.cached.truncate(self.on_disk.len());
        self.cached.extend_from_slice(&self.on_disk[self.cached.len()..]);
        for sectors in self.dirty.0.drain(..).chain(self.lost.0.drain(..)) {
            write_back(&self.on_disk, &mut self.cached, sectors);
        }
        debug_assert!(self.cached == self.on_disk, "all sectors that differ are recorded");
    }

    /// Change the bytes in the page cache and on the disk alike.
    pub fn change(&mut self, change: impl Fn(&mut Vec<u8>)) {
        change(&mut self.cached);
        change(&mut self.on_disk);
    }
}

/// Cut bytes or add zeros. Without optimization `Vec::resize` writes single bytes, which doubles the time of crash tests.
fn set_length(bytes: &mut Vec<u8>, length: usize) {
    bytes.truncate(length);
    bytes.extend_from_slice(&vec![0; length - bytes.len()]);
}

/// Copy sectors, up to the end of the file.
fn write_back(from: &[u8], to: &mut Vec<u8>, sectors: Range<usize>) {
    let (start, end) = (sectors.start * SECTOR_BYTES, (sectors.end * SECTOR_BYTES).min(from.len()));
    if start < end {
        set_length(to, to.len().max(end));
        to[start..end].copy_from_slice(&from[start..end]);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn sectors_overlapping_inserts_stay_sorted(ranges in prop::collection::vec((0..60usize, 0..9usize), 0..30)) {
            let (mut sectors, mut expected) = (Sectors::default(), BTreeSet::new());
            for (start, length) in ranges {
                sectors.insert(start..start + length);
                expected.extend(start..start + length);
                prop_assert_eq!(sectors.iter().collect::<Vec<_>>(), expected.iter().copied().collect::<Vec<_>>());
                prop_assert!(sectors.0.windows(2).all(|pair| pair[0].end < pair[1].start), "{:?}", sectors);
            }
        }

        /// `lose_power` itself asserts that the page cache equals the disk afterwards.
        #[test]
        fn content_power_loss_keeps_synced_bytes(
            seed in any::<u64>(),
            steps in prop::collection::vec((0..6u8, 0..4000usize, 1..2000usize), 1..30),
        ) {
            let (mut content, mut rng, mut has_failed) = (Content::default(), Rng(seed), false);
            for (at, (step, offset, length)) in steps.into_iter().enumerate() {
                has_failed |= step == 5;
                match step {
                    0..=2 => content.write(&vec![at as u8 + 1; length], offset),
                    3 => content.resize(offset),
                    4 => content.sync(),
                    _ => content.fail_to_sync(&mut rng),
                }
            }
            if !has_failed {
                content.sync();
            }
            let synced = content.cached.clone();
            content.lose_power(&mut rng);
            prop_assert!(has_failed || content.cached == synced);
        }
    }
}
