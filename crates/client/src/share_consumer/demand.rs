//! Decides which leaders a share consumer fetches from. This module does no I/O.
//!
//! If a consumer locks more records than it needs, it must release them, and each release counts
//! toward the delivery limit. With a strict record limit, the consumer therefore fetches from one
//! leader at a time. Otherwise it fetches from all leaders at once.

use std::time::Duration;

#[derive(Debug)]
pub(super) struct Demand {
    /// Whether the application waits for records.
    pub(super) is_waiting: bool,
    /// The nodes that lead assigned partitions.
    pub(super) leaders: Vec<i32>,
    /// Selects the leader that fetches next; none if all do.
    turn: Option<usize>,
    /// Whether a fetch is in flight while the leaders take turns. They may change meanwhile.
    is_turn_taken: bool,
    /// The number of fetches since the last one with records.
    empty_count: usize,
}

impl Demand {
    pub(super) const fn new(first_turn: Option<usize>) -> Self {
        Self {
            is_waiting: false,
            leaders: Vec::new(),
            turn: first_turn,
            is_turn_taken: false,
            empty_count: usize::MAX,
        }
    }

    /// The time that a fetch from this node may wait; none if it must not fetch.
    pub(super) fn fetch_wait(&self, node: i32, wait_max: Duration) -> Option<Duration> {
        let Some(turn) = self.turn else {
            return self.is_waiting.then_some(wait_max);
        };
        let count = self.leaders.len();
        // During a backlog, a leader without records must not delay the others.
        let is_hurried = count > 1 && self.empty_count < count;
        (self.is_waiting && !self.is_turn_taken && self.leaders[turn.checked_rem(count)?] == node)
            .then(|| if is_hurried { Duration::ZERO } else { wait_max / count as u32 })
    }

    pub(super) const fn on_fetch_sent(&mut self) {
        self.is_turn_taken = self.turn.is_some();
    }

    /// A fetch has ended, also by a failure. Returns whether another leader may have the turn.
    pub(super) fn on_fetched(&mut self, has_records: bool) -> bool {
        self.empty_count = if has_records { 0 } else { self.empty_count.saturating_add(1) };
        self.is_turn_taken = false;
        self.turn = self.turn.map(|turn| turn.wrapping_add(1));
        self.turn.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leaders_take_turns_and_wait_only_after_a_round_without_records() {
        let mut demand = Demand::new(Some(1));
        (demand.is_waiting, demand.leaders) = (true, vec![1, 2]);
        let fetches = [true, false, false, false].map(|has_records| {
            let waits = [1, 2].map(|node| demand.fetch_wait(node, Duration::from_millis(500)));
            demand.on_fetched(has_records);
            waits.map(|wait| wait.map(|it| it.as_millis()))
        });
        assert_eq!(
            fetches,
            [[None, Some(250)], [Some(0), None], [None, Some(0)], [Some(250), None]]
        );
    }

    #[test]
    fn a_new_leader_does_not_fetch_while_another_has_the_turn() {
        let (mut demand, wait) = (Demand::new(Some(0)), Duration::from_millis(500));
        (demand.is_waiting, demand.leaders) = (true, vec![1]);
        demand.on_fetch_sent();
        demand.leaders = vec![2];
        assert_eq!(demand.fetch_wait(2, wait), None);
        demand.on_fetched(false);
        assert_eq!(demand.fetch_wait(2, wait), Some(wait));
    }
}
