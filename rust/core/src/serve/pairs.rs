//! The parameters, headers or labels of a request for Python.

/// Names with their values, in the order sent. All share one buffer: another thread frees a request than the one that
/// has built it, which makes each allocation expensive.
#[derive(Debug, Clone, Default)]
pub struct Pairs {
    text: String,
    /// Where each name and its value end in `text`.
    ends: Vec<(usize, usize)>,
}

impl Pairs {
    /// Reserve room for pairs with these sizes in bytes.
    pub(crate) fn with_room(sizes: impl Iterator<Item = usize>) -> Self {
        let (count, bytes) = sizes.fold((0, 0), |(count, bytes), size| (count + 1, bytes + size));
        Self { text: String::with_capacity(bytes), ends: Vec::with_capacity(count) }
    }

    pub(crate) fn push(&mut self, name: &str, value: &str) {
        self.text.push_str(name);
        self.text.push_str(value);
        self.ends.push((self.text.len() - value.len(), self.text.len()));
    }

    /// Add a pair whose name is converted to lower case.
    pub(crate) fn push_lowercase(&mut self, name: &str, value: &str) {
        let start = self.text.len();
        self.push(name, value);
        self.text[start..start + name.len()].make_ascii_lowercase();
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&str, &str)> {
        self.ends.iter().enumerate().map(|(number, &(name_end, end))| {
            let start = number.checked_sub(1).map_or(0, |before| self.ends[before].1);
            (&self.text[start..name_end], &self.text[name_end..end])
        })
    }

    /// Copy borrowed pairs.
    pub(crate) fn copy<'a>(pairs: impl Iterator<Item = (&'a str, &'a str)> + Clone) -> Self {
        let mut copied = Self::with_room(pairs.clone().map(|(name, value)| name.len() + value.len()));
        pairs.for_each(|(name, value)| copied.push(name, value));
        copied
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pairs_keep_their_order_and_empty_texts() {
        let sent = [("a", ""), ("", "中"), ("a", "B")];
        let mut pairs = Pairs::copy(sent.into_iter());
        pairs.push_lowercase("Host", "H");
        assert!(pairs.iter().eq(sent.into_iter().chain([("host", "H")])));
    }
}
