//! Lowers the imbalance of [`Loads`] by moving tokens, at as little cost as possible.
//!
//! The search first takes the moves that gain the most per cost, and then lowers its demand step by
//! step. When no single move is worth its cost, it swaps tokens. Finally, it takes back the moves
//! that later moves have made unnecessary, or that a cheaper move can replace.
//!
//! Invariants:
//! - Each move or swap lowers the imbalance by at least `WORTH_MIN` times its cost, and taking a
//!   move back lowers the total cost without raising the imbalance, so the search ends.
//! - A token changes only when the search moves that token, so the search can keep a copy.

use protocol::random::mix;

use crate::loads::{Loads, Token};

/// The least gain per cost for which anything moves. A move that serves one goal with its whole
/// size has a worth of about one.
const WORTH_MIN: f64 = 0.125;
const WORTHS: [f64; 7] = [8.0, 4.0, 2.0, 1.0, 0.5, 0.25, WORTH_MIN];
/// The number of swaps that one round may consider, over all pairs of nodes.
const SWAP_BUDGET: usize = 1 << 19;
/// The most tokens of a node that are considered for swaps with one other node.
const SAMPLE_COUNT_MAX: usize = 48;
/// The maximum number of candidates that are evaluated as replacements of planned moves. In a
/// cluster with more candidates, one move is too small a part of the plan to justify the search.
const REPLACEMENT_BUDGET: usize = 1 << 19;
/// A gain that is closer to zero is a rounding error.
const ROUNDING: f64 = 1e-12;

/// A numbered set of tokens, with the constraints on their moves.
pub(crate) trait Tokens {
    fn count(&self) -> usize;

    /// Returns the token, or `None` if it must not move.
    fn movable(&self, index: usize) -> Option<Token>;

    /// Returns the partition of a token. Two tokens of one partition are never swapped.
    fn partition(&self, index: usize) -> usize;

    /// Returns the cost of moving the token, in the units of the imbalance.
    fn cost(&self, token: &Token, loads: &Loads) -> f64;

    /// Returns the only nodes that can ever have the token, or `None` if any node might.
    fn destinations(&self, _index: usize) -> Option<Vec<usize>> {
        None
    }

    fn allows(&self, index: usize, to: usize) -> bool;

    /// Moves the token. `kind` is the index of the part of the gain that was largest.
    fn shift(&mut self, index: usize, to: usize, kind: usize);
}

struct Search<'a> {
    loads: Loads,
    tokens: &'a mut dyn Tokens,
    /// The movable tokens, in the order in which they are visited. A large cluster does not fit the
    /// processor's caches, so each pass must read its tokens from consecutive memory.
    entries: Vec<Entry>,
}

struct Entry {
    /// The token's number in [`Tokens`].
    index: usize,
    token: Token,
    /// The node on which the search found the token.
    first: usize,
    cost: f64,
    destinations: Option<Box<[usize]>>,
}

pub(crate) fn improve(loads: Loads, tokens: &mut dyn Tokens) {
    let entries = entries(&loads, tokens);
    let mut search = Search { loads, tokens, entries };
    for worth in WORTHS {
        search.move_singly(worth);
    }
    while search.move_singly(WORTH_MIN) || search.swap() || search.take_back() {}
}

/// Returns the movable tokens in a scattered order, so that no topic bears all the moves.
fn entries(loads: &Loads, tokens: &dyn Tokens) -> Vec<Entry> {
    let movable = |index| tokens.movable(index).filter(|token| loads.is_member(token.node));
    let mut order = Vec::from_iter((0..tokens.count()).filter(|index| movable(*index).is_some()));
    // Begin with the last replica of each partition. A partition then rarely moves as a whole, and
    // keeps replicas on both old and new brokers, between which its leader can be chosen.
    order.sort_by_cached_key(|&index| {
        let partition = tokens.partition(index);
        let later = (index..tokens.count()).take_while(|it| tokens.partition(*it) == partition);
        (later.count(), mix((partition / 16) as u64))
    });
    let entry = |index| {
        let token = movable(index).expect("the order has only movable tokens");
        let destinations = tokens.destinations(index).map(|mut nodes| {
            nodes.retain(|node| loads.is_member(*node));
            nodes.sort_unstable();
            nodes.into()
        });
        Entry { index, token, first: token.node, cost: tokens.cost(&token, loads), destinations }
    };
    order.into_iter().map(entry).collect()
}

impl Search<'_> {
    /// Moves each token whose best move gains `worth` times its cost. Returns true if any moved.
    fn move_singly(&mut self, worth: f64) -> bool {
        let (mut bargains, mut has_moved) = (self.loads.bargains(), false);
        for at in 0..self.entries.len() {
            let (Entry { index, token, cost, destinations, .. }, loads) =
                (&self.entries[at], &self.loads);
            let demand = worth * cost - loads.gain_of_leaving(token);
            let candidates = match loads.candidates(token, demand, &bargains) {
                [] => continue,
                candidates => destinations.as_deref().unwrap_or(candidates),
            };
            let mut best = None;
            for &to in candidates {
                if loads.bound_of_arriving(token, to) < demand || to == token.node {
                    continue;
                }
                let gain = loads.gain_of_arriving(token, to);
                // The crowding is much smaller than a gain that matters, so it only breaks ties.
                let score = || gain - 1e-3 * loads.crowding(token, to);
                if gain >= demand
                    && best.is_none_or(|(best, _)| score() > best)
                    && self.tokens.allows(*index, to)
                {
                    best = Some((score(), to));
                }
            }
            if let Some((_, to)) = best {
                self.shift(at, to, largest(loads.gains(token, to)));
                (bargains, has_moved) = (self.loads.bargains(), true);
            }
        }
        has_moved
    }

    /// Makes the best swap between each node that is outside a band and each other node. Returns
    /// true if any tokens were swapped.
    fn swap(&mut self) -> bool {
        let members = self.loads.members.clone();
        let outside_count = members.iter().filter(|node| self.loads.is_outside(**node)).count();
        if outside_count == 0 {
            return false;
        }
        let sample_count =
            (SWAP_BUDGET / outside_count / members.len()).isqrt().clamp(2, SAMPLE_COUNT_MAX);
        let mut by_node = vec![Vec::new(); members.last().map_or(0, |last| last + 1)];
        for (at, entry) in self.entries.iter().enumerate() {
            by_node[entry.token.node].push(at);
        }
        let mut has_swapped = false;
        for &first in &members {
            for &second in members.iter().filter(|second| **second != first) {
                if self.loads.is_outside(first) {
                    let out = self.sample(&by_node[first], (first, second), sample_count);
                    let back = self.sample(&by_node[second], (second, first), sample_count);
                    has_swapped |= self.swap_best(&out, &back, (first, second));
                }
            }
        }
        has_swapped
    }

    /// Returns the positions of up to `count` entries that may move from one node to another.
    fn sample(&self, positions: &[usize], (from, to): (usize, usize), count: usize) -> Vec<usize> {
        // Start at another token for each destination, so that a round sees many different tokens.
        let (head, tail) = positions.split_at(mix(to as u64) as usize % positions.len().max(1));
        let allowed = tail.iter().chain(head).take(8 * count).filter(|at| {
            let Entry { index, token, destinations, .. } = &self.entries[**at];
            token.node == from
                && destinations.as_ref().is_none_or(|nodes| nodes.contains(&to))
                && self.tokens.allows(*index, to)
        });
        allowed.take(count).copied().collect()
    }

    fn swap_best(&mut self, out: &[usize], back: &[usize], (from, to): (usize, usize)) -> bool {
        let mut best = (WORTH_MIN, None);
        for &at in out.iter().filter(|_| !back.is_empty()) {
            let entry = &self.entries[at];
            let gains = self.loads.gains(&entry.token, to);
            self.loads.shift(&entry.token, to);
            for &other_at in back {
                let other = &self.entries[other_at];
                let mut total = self.loads.gains(&other.token, from);
                total.iter_mut().zip(gains).for_each(|(total, gain)| *total += gain);
                let worth = total.iter().sum::<f64>() / (entry.cost + other.cost);
                if worth > best.0
                    && self.tokens.partition(entry.index) != self.tokens.partition(other.index)
                {
                    best = (worth, Some((at, other_at, largest(total))));
                }
            }
            self.loads.shift(&Token { node: to, ..entry.token }, from);
        }
        let Some((at, other_at, kind)) = best.1 else { return false };
        self.shift(at, to, kind);
        self.shift(other_at, from, kind);
        true
    }

    /// Returns each moved token to its first node if that does no harm, or if a cheaper move makes
    /// up for the harm. Begins with the costliest token. Returns true if any token has returned.
    fn take_back(&mut self) -> bool {
        let mut moved = Vec::from_iter(0..self.entries.len());
        moved.retain(|at| self.entries[*at].has_moved());
        moved.sort_by_cached_key(|at| std::cmp::Reverse(self.entries[*at].cost.to_bits()));
        let search_count = REPLACEMENT_BUDGET / (self.entries.len() * self.loads.members.len() + 1);
        let mut has_returned = false;
        for (rank, at) in moved.into_iter().enumerate() {
            let Entry { index, token, first, .. } = self.entries[at];
            if token.node == first || !self.tokens.allows(index, first) {
                continue;
            }
            let harm = -self.loads.gain(&token, first);
            let is_searched = harm >= ROUNDING && rank < search_count;
            let replacement = is_searched.then(|| self.replacement(at, harm)).flatten();
            if harm < ROUNDING || replacement.is_some() {
                self.shift(at, first, 0);
                has_returned = true;
            }
            if let Some((other_at, to)) = replacement {
                let kind = largest(self.loads.gains(&self.entries[other_at].token, to));
                self.shift(other_at, to, kind);
            }
        }
        has_returned
    }

    /// Returns the cheapest move that would gain `harm` after the return of an entry, if that move
    /// costs less than the return saves. A token that has already moved can move on for free.
    fn replacement(&mut self, returning: usize, harm: f64) -> Option<(usize, usize)> {
        let Entry { index, token, first, cost, .. } = self.entries[returning];
        self.loads.shift(&token, first);
        let (loads, tokens, mut best) = (&self.loads, &*self.tokens, (cost, None));
        for (at, other) in self.entries.iter().enumerate() {
            let cost = if other.has_moved() { 0.0 } else { other.cost };
            if cost >= best.0 || tokens.partition(other.index) == tokens.partition(index) {
                continue;
            }
            let demand = harm - ROUNDING - loads.gain_of_leaving(&other.token);
            // The return may take space on `first`, which `allows` does not know yet.
            let is_enough = |to: &&usize| {
                ![first, other.token.node].contains(to)
                    && loads.gain_of_arriving(&other.token, **to) >= demand
                    && tokens.allows(other.index, **to)
            };
            if let Some(&to) = loads.members.iter().find(is_enough) {
                best = (cost, Some((at, to)));
            }
        }
        self.loads.shift(&Token { node: first, ..token }, token.node);
        best.1
    }

    fn shift(&mut self, at: usize, to: usize, kind: usize) {
        let Entry { index, token, .. } = &mut self.entries[at];
        self.loads.shift(token, to);
        self.tokens.shift(*index, to, kind);
        token.node = to;
    }
}

impl Entry {
    const fn has_moved(&self) -> bool {
        self.token.node != self.first
    }
}

fn largest(gains: [f64; 4]) -> usize {
    (1..gains.len()).fold(0, |best, kind| if gains[kind] > gains[best] { kind } else { best })
}
