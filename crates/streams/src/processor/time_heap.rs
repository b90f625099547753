//! A priority queue by time that breaks ties as Java's `PriorityQueue` does.
//!
//! The order of ties determines results. It is that of a textbook binary heap; the heap of the
//! standard library breaks ties differently.

use std::mem;

#[derive(Debug)]
pub(crate) struct TimeHeap<T>(Vec<(i64, T)>);

impl<T> TimeHeap<T> {
    pub(crate) fn push(&mut self, time: i64, item: T) {
        let mut index = self.0.len();
        self.0.push((time, item));
        while index > 0 && time < self.0[(index - 1) / 2].0 {
            self.0.swap(index, (index - 1) / 2);
            index = (index - 1) / 2;
        }
    }

    /// Removes the item with the lowest time.
    pub(crate) fn pop(&mut self) -> Option<T> {
        if self.0.is_empty() {
            return None;
        }
        let (_, item) = self.0.swap_remove(0);
        let mut index = 0;
        loop {
            let family = [index, 2 * index + 1, 2 * index + 2].into_iter();
            let present = family.filter(|member| *member < self.0.len());
            match present.min_by_key(|member| self.0[*member].0) {
                Some(lowest) if lowest != index => {
                    self.0.swap(index, lowest);
                    index = lowest;
                }
                _ => return Some(item),
            }
        }
    }

    pub(super) fn retain(&mut self, is_kept: impl Fn(&T) -> bool) {
        let kept = mem::take(&mut self.0).into_iter().filter(|(_, item)| is_kept(item));
        kept.for_each(|(time, item)| self.push(time, item));
    }

    pub(super) fn entries(&self) -> &[(i64, T)] {
        &self.0
    }

    pub(super) fn first(&self) -> Option<&(i64, T)> {
        self.0.first()
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}

impl<T> Default for TimeHeap<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}
