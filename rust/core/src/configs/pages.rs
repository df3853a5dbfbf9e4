//! A table of values by small numbers, like a slab, with very cheap copies.
//!
//! The values are stored in pages, which a clone of the table shares. The first change to a shared page copies that
//! page. So each change copies only a few values, and no operation has to copy all of them.

use crate::registry::links::id;
use std::ops::{Index, IndexMut};
use std::sync::Arc;

/// Number of values in a page. Larger pages would delay the write that copies them; smaller pages would make cloning
/// slower.
const PAGE_LENGTH: usize = 32;

/// Values by numbers that the table assigns. Numbers of removed values are reused.
#[derive(Debug, Clone)]
pub(super) struct Pages<T> {
    pages: Vec<Arc<[Option<T>; PAGE_LENGTH]>>,
    free: Vec<u32>,
}

impl<T> Default for Pages<T> {
    fn default() -> Self {
        Self { pages: Vec::new(), free: Vec::new() }
    }
}

impl<T> Pages<T> {
    /// Return the number of values.
    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.pages.len() * PAGE_LENGTH - self.free.len()
    }

    /// Return all values with their numbers, in ascending order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (u32, &T)> {
        self.iter_from(0)
    }

    /// Return the values from the number `first` on, in ascending order.
    pub(super) fn iter_from(&self, first: u32) -> impl Iterator<Item = (u32, &T)> {
        let page = first as usize / PAGE_LENGTH;
        let slots = self.pages.iter().skip(page).flat_map(|page| page.iter()).enumerate();
        let values = slots.filter_map(move |(at, slot)| Some((id(page * PAGE_LENGTH + at), slot.as_ref()?)));
        values.skip_while(move |(at, _)| *at < first)
    }
}

impl<T: Clone> Pages<T> {
    /// Add a value and return its number.
    pub(super) fn insert(&mut self, value: T) -> u32 {
        if self.free.is_empty() {
            let first = self.pages.len() * PAGE_LENGTH;
            self.pages.push(Arc::new([const { None }; PAGE_LENGTH]));
            self.free.extend((first..first + PAGE_LENGTH).rev().map(id));
        }
        let at = self.free.pop().expect("a page was added if there was none");
        *self.slot(at) = Some(value);
        at
    }

    /// Remove a value and return it. Panics if there is none.
    pub(super) fn remove(&mut self, at: u32) -> T {
        let removed = self.slot(at).take().expect(VACANT);
        self.free.push(at);
        removed
    }

    /// Return all values with their numbers for changes, in ascending order.
    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (u32, &mut T)> {
        let slots = self.pages.iter_mut().flat_map(|page| Arc::make_mut(page).iter_mut()).enumerate();
        slots.filter_map(|(at, slot)| Some((id(at), slot.as_mut()?)))
    }

    fn slot(&mut self, at: u32) -> &mut Option<T> {
        &mut Arc::make_mut(&mut self.pages[at as usize / PAGE_LENGTH])[at as usize % PAGE_LENGTH]
    }
}

const VACANT: &str = "the number refers to an existing value";

impl<T> Index<u32> for Pages<T> {
    type Output = T;

    fn index(&self, at: u32) -> &T {
        self.pages[at as usize / PAGE_LENGTH][at as usize % PAGE_LENGTH].as_ref().expect(VACANT)
    }
}

impl<T: Clone> IndexMut<u32> for Pages<T> {
    fn index_mut(&mut self, at: u32) -> &mut T {
        self.slot(at).as_mut().expect(VACANT)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clone_is_not_affected_by_changes() {
        let mut pages = Pages::default();
        let numbers: Vec<u32> = (0..100).map(|value| pages.insert(value)).collect();
        let frozen = pages.clone();
        pages[numbers[7]] = 1000;
        assert_eq!(pages.remove(numbers[50]), 50);
        assert_eq!(pages.insert(2000), numbers[50], "free numbers are reused");
        assert_eq!(pages.insert(3000), 100);
        pages.iter_mut().for_each(|(_, value)| *value += 1);
        assert!(frozen.iter().map(|(_, value)| *value).eq(0..100));
        assert_eq!((frozen.len(), pages.len()), (100, 101));
        assert_eq!((pages[numbers[7]], pages[numbers[50]], pages[100]), (1001, 2001, 3001));
        assert!(pages.iter().map(|(at, _)| at).eq(0..101));
        assert!(pages.iter_from(70).map(|(at, _)| at).eq(70..101));
        assert_eq!(pages.iter_from(500).count(), 0);
    }

    #[test]
    fn change_copies_only_its_page() {
        let mut pages = Pages::default();
        (0..100).for_each(|value| _ = pages.insert(value));
        let frozen = pages.clone();
        pages[40] = 0;
        pages[41] = 0;
        let shared = pages.pages.iter().zip(&frozen.pages).map(|(one, other)| Arc::ptr_eq(one, other));
        assert!(shared.eq([true, false, true, true]));
    }
}
