//! A content as its difference from another content, the base.
//!
//! A patch has the lengths of the common start and end. The rest follows in blocks of LZ4, each with the nearby part of
//! the base as its dictionary, because LZ4 looks back only 64 KiB. The time is linear in the content.

use crate::registry::binary::Write;
use lz4_flex::block::{compress_with_dict, decompress_with_dict};

/// These two sizes are part of the format of snapshots.
const BLOCK_BYTES: usize = 16 * 1024;
const MARGIN_BYTES: usize = 8 * 1024;
/// Slices are compared much faster than single bytes.
const COMPARED_BYTES: usize = 64;

/// The difference of a content from its base. Members may have other bytes for the same content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Patch {
    /// Of the content.
    pub length: usize,
    pub bytes: Box<[u8]>,
}

impl Patch {
    pub fn new(content: &[u8], base: &[u8]) -> Self {
        let start = count_common_start(content, base);
        let end = count_common_end(&content[start..], &base[start..]);
        let (middle, replaced) = (&content[start..content.len() - end], &base[start..base.len() - end]);
        let mut bytes = Vec::new();
        bytes.put_count(start);
        bytes.put_count(end);
        for (number, block) in middle.chunks(BLOCK_BYTES).enumerate() {
            bytes.put_bytes(&compress_with_dict(block, find_dictionary(replaced, number * BLOCK_BYTES, middle.len())));
        }
        Self { length: content.len(), bytes: bytes.into() }
    }

    /// Return the content, or `None` if the patch is malformed.
    pub fn apply(&self, base: &[u8]) -> Option<Vec<u8>> {
        let mut rest = &*self.bytes;
        let (start, after) = base.split_at_checked(take_count(&mut rest)?)?;
        let (replaced, end) = after.split_at(after.len().checked_sub(take_count(&mut rest)?)?);
        let middle_length = self.length.checked_sub(start.len() + end.len())?;
        let mut middle = Vec::new();
        for at in (0..middle_length).step_by(BLOCK_BYTES) {
            let block_length = take_count(&mut rest)?;
            let (block, later) = rest.split_at_checked(block_length)?;
            let dictionary = find_dictionary(replaced, at, middle_length);
            middle.extend(decompress_with_dict(block, BLOCK_BYTES.min(middle_length - at), dictionary).ok()?);
            rest = later;
        }
        Some([start, &middle, end].concat())
    }
}

/// Return the part of `replaced` at the same relative position as the block at `at` of `length` bytes.
fn find_dictionary(replaced: &[u8], at: usize, length: usize) -> &[u8] {
    let position = usize::try_from(at as u64 * replaced.len() as u64 / length as u64).expect("at is below length");
    &replaced[position.saturating_sub(MARGIN_BYTES)..replaced.len().min(position + BLOCK_BYTES + MARGIN_BYTES)]
}

fn take_count(bytes: &mut &[u8]) -> Option<usize> {
    let (count, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    Some(u32::from_le_bytes(*count) as usize)
}

fn count_common_start(a: &[u8], b: &[u8]) -> usize {
    let [blocks_a, blocks_b] = [a, b].map(|bytes| bytes.as_chunks::<COMPARED_BYTES>().0.iter());
    let known = COMPARED_BYTES * count_equal(blocks_a, blocks_b);
    known + count_equal(a[known..].iter(), b[known..].iter())
}

fn count_common_end(a: &[u8], b: &[u8]) -> usize {
    let [blocks_a, blocks_b] = [a, b].map(|bytes| bytes.as_rchunks::<COMPARED_BYTES>().1.iter().rev());
    let known = COMPARED_BYTES * count_equal(blocks_a, blocks_b);
    known + count_equal(a[..a.len() - known].iter().rev(), b[..b.len() - known].iter().rev())
}

fn count_equal<I: Iterator<Item: PartialEq>>(a: I, b: I) -> usize {
    a.zip(b).take_while(|(a, b)| a == b).count()
}

#[cfg(test)]
mod tests {
    use super::super::Md5;
    use super::*;

    fn lines(count: u32) -> Vec<String> {
        (0..count).map(|number| format!("key{number}: {:?}\n", Md5::of(&number.to_le_bytes()))).collect()
    }

    fn patch_length(content: &str, base: &str) -> usize {
        let patch = Patch::new(content.as_bytes(), base.as_bytes());
        assert_eq!(patch.apply(base.as_bytes()).unwrap(), content.as_bytes());
        patch.bytes.len()
    }

    #[test]
    fn patch_is_small_for_few_edits_of_a_small_or_large_content() {
        for count in [200, 20_000] {
            let (mut edited, base) = (lines(count), lines(count).concat());
            edited[3] = "other: 1\n".into();
            assert!(patch_length(&edited.concat(), &base) < 40);
            edited.remove(100);
            edited.push("last: 2\n".into());
            assert!(patch_length(&edited.concat(), &base) < base.len() / 20);
        }
    }

    #[test]
    fn any_two_contents_have_a_patch() {
        let contents = [String::new(), "a".into(), "a".repeat(64), "a".repeat(40_000), lines(999).concat()];
        for (content, base) in contents.iter().flat_map(|a| contents.iter().map(move |b| (a, b))) {
            assert!(patch_length(content, base) <= content.len() + 20);
        }
    }

    #[test]
    fn truncated_patch_or_short_base_gives_nothing() {
        let patch = Patch::new(b"start new end", b"start old end");
        assert_eq!(patch.apply(b"start e"), None);
        for length in 0..patch.bytes.len() {
            assert_eq!(Patch { bytes: patch.bytes[..length].into(), ..patch }.apply(b"start old end"), None);
        }
    }
}
