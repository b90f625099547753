//! Lowers the imbalance of [`Loads`] by moving tokens, at as little cost as possible.
//!
//! The search first takes the moves that gain the most per cost, and then lowers its demand step by
//! step. When no single move is worth its cost, it swaps tokens. Finally, it takes back the moves
//! that later moves have made unnecessary.
//!
//! Invariant: each move or swap lowers the imbalance by at least `WORTH_MIN` times its cost, and
//! taking a move back never raises the imbalance, so the search ends.

use protocol::random::mix;

use crate::loads::{Loads, Token, dot};

/// The least gain per cost for which anything moves. A move that serves one goal with its whole
/// size has a worth of about one.
const WORTH_MIN: f64 = 0.125;
const WORTHS: [f64; 7] = [8.0, 4.0, 2.0, 1.0, 0.5, 0.25, WORTH_MIN];
/// The number of swaps that one round may consider, over all pairs of nodes.
const SWAP_BUDGET: usize = 1 << 19;
/// The most tokens of a node that are considered for swaps with one other node.
const SAMPLE_COUNT_MAX: usize = 48;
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

    fn allows(&self, index: usize, to: usize) -> bool;

    /// Moves the token. `kind` is the index of the part of the gain that was largest.
    fn shift(&mut self, index: usize, to: usize, kind: usize);
}

struct Search<'a> {
    loads: Loads,
    tokens: &'a mut dyn Tokens,
    /// The tokens that have moved, each with the node on which the search found the token.
    moved: Vec<(usize, usize)>,
    has_moved: Vec<bool>,
}

pub(crate) fn improve(loads: Loads, tokens: &mut dyn Tokens) {
    let has_moved = vec![false; tokens.count()];
    let mut search = Search { loads, tokens, moved: Vec::new(), has_moved };
    // Visit the tokens in a scattered order, so that no topic bears all the moves.
    let mut order =
        Vec::from_iter((0..search.tokens.count()).filter(|it| search.token(*it).is_some()));
    // Begin with the last replica of each partition. A partition then rarely moves as a whole, and
    // keeps replicas on both old and new brokers, between which its leader can be chosen.
    order.sort_by_cached_key(|&index| {
        let partition = search.tokens.partition(index);
        let later = (index..search.tokens.count())
            .take_while(|it| search.tokens.partition(*it) == partition);
        (later.count(), mix((partition / 16) as u64))
    });
    for worth in WORTHS {
        search.move_singly(&order, worth);
    }
    while search.move_singly(&order, WORTH_MIN) || search.swap(&order) || search.take_back() {}
}

impl Search<'_> {
    fn token(&self, index: usize) -> Option<Token> {
        self.tokens.movable(index).filter(|token| self.loads.is_member(token.node))
    }

    /// Moves each token whose best move gains `worth` times its cost. Returns true if any moved.
    fn move_singly(&mut self, order: &[usize], worth: f64) -> bool {
        let (mut lowest_prices, mut has_moved) = (self.loads.lowest_prices(), false);
        for &index in order {
            let Some(token) = self.token(index) else { continue };
            let demand = worth * self.tokens.cost(&token, &self.loads);
            let price_max = self.loads.value_of_leaving(&token) - demand;
            if dot(lowest_prices, token.amounts) > price_max {
                continue;
            }
            let mut best = None;
            for &to in &self.loads.members {
                if dot(self.loads.prices(to), token.amounts) > price_max || to == token.node {
                    continue;
                }
                let gain = self.loads.gain(&token, to);
                // The crowding is much smaller than a gain that matters, so it only breaks ties.
                let score = || gain - 1e-3 * self.loads.crowding(&token, to);
                if gain >= demand
                    && best.is_none_or(|(best, _)| score() > best)
                    && self.tokens.allows(index, to)
                {
                    best = Some((score(), to));
                }
            }
            if let Some((_, to)) = best {
                self.shift(index, &token, to, largest(self.loads.gains(&token, to)));
                (lowest_prices, has_moved) = (self.loads.lowest_prices(), true);
            }
        }
        has_moved
    }

    /// Makes the best swap between each node that is outside a band and each other node. Returns
    /// true if any tokens were swapped.
    fn swap(&mut self, order: &[usize]) -> bool {
        let members = self.loads.members.clone();
        let outside_count = members.iter().filter(|node| self.loads.is_outside(**node)).count();
        if outside_count == 0 {
            return false;
        }
        let sample_count =
            (SWAP_BUDGET / outside_count / members.len()).isqrt().clamp(2, SAMPLE_COUNT_MAX);
        let mut by_node = vec![Vec::new(); members.last().map_or(0, |last| last + 1)];
        for &index in order {
            self.token(index).into_iter().for_each(|token| by_node[token.node].push(index));
        }
        let mut has_swapped = false;
        for &first in &members {
            for &second in members.iter().filter(|second| **second != first) {
                if self.loads.is_outside(first) {
                    let out = self.sample(&by_node[first], (first, second), sample_count);
                    let back = self.sample(&by_node[second], (second, first), sample_count);
                    has_swapped |= self.swap_best(&out, &back);
                }
            }
        }
        has_swapped
    }

    /// Returns up to `count` of the tokens that may move from one node to another.
    fn sample(
        &self,
        indexes: &[usize],
        (from, to): (usize, usize),
        count: usize,
    ) -> Vec<(usize, Token)> {
        // Start at another token for each destination, so that a round sees many different tokens.
        let (head, tail) = indexes.split_at(mix(to as u64) as usize % indexes.len().max(1));
        let tokens = tail.iter().chain(head).take(8 * count).filter_map(|&index| {
            let token = self.token(index).filter(|token| token.node == from)?;
            self.tokens.allows(index, to).then_some((index, token))
        });
        tokens.take(count).collect()
    }

    fn swap_best(&mut self, out: &[(usize, Token)], back: &[(usize, Token)]) -> bool {
        let Some(to) = back.first().map(|(_, token)| token.node) else { return false };
        let mut best = (WORTH_MIN, None);
        for (index, token) in out {
            let (gains, cost) = (self.loads.gains(token, to), self.tokens.cost(token, &self.loads));
            self.loads.shift(token, to);
            for (other_index, other) in back {
                let mut total = self.loads.gains(other, token.node);
                total.iter_mut().zip(gains).for_each(|(total, gain)| *total += gain);
                let worth =
                    total.iter().sum::<f64>() / (cost + self.tokens.cost(other, &self.loads));
                if worth > best.0
                    && self.tokens.partition(*index) != self.tokens.partition(*other_index)
                {
                    best = (worth, Some((*index, *token, *other_index, *other, largest(total))));
                }
            }
            self.loads.shift(&Token { node: to, ..*token }, token.node);
        }
        let Some((index, token, other_index, other, kind)) = best.1 else { return false };
        self.shift(index, &token, to, kind);
        self.shift(other_index, &other, token.node, kind);
        true
    }

    /// Returns each moved token to its first node if that does no harm, beginning with the
    /// costliest token. Returns true if any token has returned.
    fn take_back(&mut self) -> bool {
        let cost = |index| self.token(index).map_or(0.0, |it| self.tokens.cost(&it, &self.loads));
        let mut moved = self.moved.clone();
        moved.sort_by_cached_key(|(index, _)| std::cmp::Reverse(cost(*index).to_bits()));
        let mut has_returned = false;
        for (index, first) in moved {
            if let Some(token) = self.token(index).filter(|token| token.node != first)
                && self.loads.gain(&token, first) > -ROUNDING
                && self.tokens.allows(index, first)
            {
                self.shift(index, &token, first, 0);
                has_returned = true;
            }
        }
        has_returned
    }

    fn shift(&mut self, index: usize, token: &Token, to: usize, kind: usize) {
        if !std::mem::replace(&mut self.has_moved[index], true) {
            self.moved.push((index, token.node));
        }
        self.loads.shift(token, to);
        self.tokens.shift(index, to, kind);
    }
}

fn largest(gains: [f64; 4]) -> usize {
    (1..gains.len()).fold(0, |best, kind| if gains[kind] > gains[best] { kind } else { best })
}
