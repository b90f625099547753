//! Finds the letter for which a topic refuses a batch, so that the others are written. Pure.

/// The limits of the next batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Isolation {
    pub(super) count_max: usize,
    pub(super) may_copy: bool,
}

impl Isolation {
    pub(super) const NONE: Self = Self { count_max: usize::MAX, may_copy: true };

    /// After a batch of `count` letters was refused. None if its only letter has to be dropped.
    pub(super) const fn narrowed(self, count: usize) -> Option<Self> {
        match (count, self.may_copy) {
            (2.., _) => Some(Self { count_max: count / 2, ..self }),
            (_, true) => Some(Self { count_max: 1, may_copy: false }),
            (_, false) => None,
        }
    }

    /// After a batch was written or dropped.
    pub(super) const fn widened(self) -> Self {
        Self { count_max: self.count_max.saturating_mul(2), may_copy: true }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_batch_is_halved_and_its_last_letter_loses_its_copy() {
        let narrow = |it: &Isolation| it.narrowed(it.count_max.min(5));
        let steps = std::iter::successors(Some(Isolation::NONE), narrow).skip(1);
        let steps = Vec::from_iter(steps.map(|it| (it.count_max, it.may_copy)));
        assert_eq!(steps, [(2, true), (1, true), (1, false)]);
    }
}
