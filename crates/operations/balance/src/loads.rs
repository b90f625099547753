//! Measures how far a set of loads is from balance, and how much a move would help.
//!
//! *Tokens* lie on *nodes*: replicas on brokers, leaderships on brokers, or replicas on the volumes
//! of one broker. Each token has three amounts: bytes, a write rate, and a count of one. For each
//! amount, a node has a *band* around its fair share. The *imbalance* is the sum of all distances
//! from the bands, relative to the mean load, plus the same for the tokens of each topic.
//!
//! Invariant: the imbalance is convex in each amount. A node's *price*, the slope at its current
//! load, therefore gives an upper bound for the gain of a move.

use crate::Settings;

/// The indexes of a token's amounts. The gain of a move has a fourth part, for the topic.
pub(crate) const BYTES: usize = 0;
pub(crate) const RATE: usize = 1;
pub(crate) const COUNT: usize = 2;
pub(crate) const TOPIC: usize = 3;

/// The weight of spreading a topic, relative to balancing the same tokens across all topics.
const TOPIC_WEIGHT: f64 = 0.5;

pub(crate) type Amounts = [f64; 3];

#[derive(Debug, Clone, Copy)]
pub(crate) struct Token {
    pub(crate) node: usize,
    pub(crate) amounts: Amounts,
    pub(crate) topic: usize,
}

pub(crate) struct Loads {
    /// The nodes whose loads are balanced. No token moves to or from any other node.
    pub(crate) members: Vec<usize>,
    nodes: Vec<Option<NodeLoad>>,
    /// The factors that make each amount relative to its mean.
    pub(crate) scales: Amounts,
    /// The spread of each topic. A topic with one partition has none.
    topics: Vec<Option<Spread>>,
}

/// A summary of the prices, which is valid until the next move.
pub(crate) struct Bargains {
    /// The members that have a negative price.
    nodes: Vec<usize>,
    /// The lowest price that any member has for each amount.
    prices: Amounts,
}

#[derive(Clone, Copy)]
struct NodeLoad {
    amounts: Amounts,
    bands: [Band; 3],
    prices: Amounts,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Band {
    pub(crate) low: f64,
    pub(crate) high: f64,
}

/// The number of one topic's tokens on each node.
struct Spread {
    counts: Vec<u32>,
    band: Band,
    weight: f64,
    /// The number of nodes that are below the band.
    short_count: usize,
}

impl Band {
    /// Returns the band of a count, which always includes the whole numbers next to the mean.
    fn of_count(mean: f64, tolerance: f64, slack: f64) -> Self {
        let low = (mean * (1.0 - tolerance)).ceil().min(mean.floor() - slack);
        Self { low, high: (mean * (1.0 + tolerance)).floor().max(mean.ceil() + slack) }
    }

    fn excess(self, value: f64) -> f64 {
        (value - self.high).max(self.low - value).max(0.0)
    }

    /// The square makes the worst node count most, so that unavoidable excess is still shared.
    fn imbalance(self, value: f64, scale: f64) -> f64 {
        let excess = self.excess(value) * scale;
        excess + excess * excess
    }

    fn price(self, value: f64, scale: f64) -> f64 {
        let sign = f64::from(value > self.high) - f64::from(value < self.low);
        sign * scale * (1.0 + 2.0 * self.excess(value) * scale)
    }
}

impl Loads {
    /// Sums up the tokens. `capacities` has the disk size of each member, and `None` for the other
    /// nodes. `slacks` has, for each topic that should be spread, the number of tokens by which a
    /// node may always differ from the topic's mean.
    pub(crate) fn new(
        capacities: &[Option<f64>],
        slacks: &[Option<usize>],
        tokens: impl Iterator<Item = Token>,
        settings: &Settings,
    ) -> Self {
        let members = Vec::from_iter((0..capacities.len()).filter(|it| capacities[*it].is_some()));
        let mut sums = vec![[0.0; 3]; capacities.len()];
        let empty_row = |_| (vec![0; capacities.len()], [0.0; 3]);
        let mut rows = Vec::from_iter(slacks.iter().map(|slack| slack.map(empty_row)));
        for Token { node, amounts, topic } in tokens {
            add(&mut sums[node], amounts, 1.0);
            if let Some(Some((counts, sum))) = rows.get_mut(topic) {
                counts[node] += 1;
                add(sum, amounts, 1.0);
            }
        }
        let member_count = members.len().max(1) as f64;
        let mean =
            |kind: usize| members.iter().map(|it| sums[*it][kind]).sum::<f64>() / member_count;
        let (means, tolerance) = ([BYTES, RATE, COUNT].map(mean), settings.tolerance);
        let negligible =
            [settings.negligible_bytes as f64, settings.negligible_bytes_per_second as f64, 0.0];
        let scale = |kind: usize| 1.0 / means[kind].max(10.0 * negligible[kind]).max(1.0);
        let scales = [BYTES, RATE, COUNT].map(scale);
        let mean_capacity = capacities.iter().flatten().sum::<f64>() / member_count;
        let node = |(capacity, amounts): (&Option<f64>, Amounts)| {
            let around = |kind: usize, fair: f64| {
                let width = (tolerance * fair).max(negligible[kind]);
                Band { low: fair - width, high: fair + width }
            };
            let bands = [
                around(BYTES, means[BYTES] * (*capacity)? / mean_capacity),
                around(RATE, means[RATE]),
                Band::of_count(means[COUNT], tolerance, 0.0),
            ];
            Some(NodeLoad { amounts, bands, prices: [0.0; 3] }.with_prices(scales))
        };
        let spread = |(row, slack): (Option<(Vec<u32>, Amounts)>, &Option<usize>)| {
            let ((counts, sum), slack) = row.zip(*slack)?;
            let of_members = || members.iter().map(|node| f64::from(counts[*node]));
            let band =
                Band::of_count(of_members().sum::<f64>() / member_count, tolerance, slack as f64);
            let typical = [BYTES, RATE, COUNT].map(|it| scales[it] * sum[it] / sum[COUNT].max(1.0));
            let weight = TOPIC_WEIGHT * typical.into_iter().fold(0.0, f64::max);
            let short_count = of_members().filter(|count| *count < band.low).count();
            Some(Spread { counts, band, weight, short_count })
        };
        let topics = rows.into_iter().zip(slacks).map(spread).collect();
        Self { nodes: capacities.iter().zip(sums).map(node).collect(), members, scales, topics }
    }

    pub(crate) fn is_member(&self, node: usize) -> bool {
        self.nodes[node].is_some()
    }

    /// Returns by how much the imbalance falls if the token moves to `to`, for each amount and for
    /// the token's topic.
    pub(crate) fn gains(&self, token: &Token, to: usize) -> [f64; 4] {
        let (leaving, arriving) =
            (self.gains_at(token, token.node, -1.0), self.gains_at(token, to, 1.0));
        [BYTES, RATE, COUNT, TOPIC].map(|kind| leaving[kind] + arriving[kind])
    }

    pub(crate) fn gain(&self, token: &Token, to: usize) -> f64 {
        self.gains(token, to).iter().sum()
    }

    /// Returns the part of a move's gain that does not depend on the destination.
    pub(crate) fn gain_of_leaving(&self, token: &Token) -> f64 {
        self.gains_at(token, token.node, -1.0).iter().sum()
    }

    /// Returns the part of a move's gain that depends on the destination.
    pub(crate) fn gain_of_arriving(&self, token: &Token, to: usize) -> f64 {
        self.gains_at(token, to, 1.0).iter().sum()
    }

    fn gains_at(&self, token: &Token, node: usize, sign: f64) -> [f64; 4] {
        let mut gains = [0.0; 4];
        let Some(load) = &self.nodes[node] else { return gains };
        for kind in [BYTES, RATE, COUNT] {
            let (band, before, scale) = (load.bands[kind], load.amounts[kind], self.scales[kind]);
            let after = before + sign * token.amounts[kind];
            gains[kind] = band.imbalance(before, scale) - band.imbalance(after, scale);
        }
        if let Some(Spread { counts, band, weight, .. }) = self.spread(token) {
            let before = f64::from(counts[node]);
            gains[TOPIC] = weight * (band.excess(before) - band.excess(before + sign));
        }
        gains
    }

    fn prices(&self, node: usize) -> Amounts {
        self.nodes[node].as_ref().map_or([0.0; 3], |load| load.prices)
    }

    /// Returns the members that are below a band, and the lowest price for each amount.
    pub(crate) fn bargains(&self) -> Bargains {
        let mut bargains = Bargains { nodes: Vec::new(), prices: [f64::MAX; 3] };
        for &node in &self.members {
            let prices = self.prices(node);
            bargains.prices = [BYTES, RATE, COUNT].map(|it| prices[it].min(bargains.prices[it]));
            bargains.nodes.extend(prices.iter().any(|price| *price < 0.0).then_some(node));
        }
        bargains
    }

    /// Returns members among which are all those at which the token's arrival gains `demand`.
    pub(crate) fn candidates<'a>(
        &'a self,
        token: &Token,
        demand: f64,
        bargains: &'a Bargains,
    ) -> &'a [usize] {
        let short = self.spread(token).filter(|spread| spread.short_count > 0);
        let price_max = short.map_or(0.0, |spread| spread.weight) - demand;
        if dot(bargains.prices, token.amounts) > price_max {
            &[]
        } else if price_max < 0.0 {
            &bargains.nodes
        } else {
            &self.members
        }
    }

    /// Returns an upper bound for [`Self::gain_of_arriving`] that is faster to compute.
    pub(crate) fn bound_of_arriving(&self, token: &Token, to: usize) -> f64 {
        let short = self.spread(token).filter(|it| f64::from(it.counts[to]) < it.band.low);
        short.map_or(0.0, |spread| spread.weight) - dot(self.prices(to), token.amounts)
    }

    /// Returns how loaded `node` already is with what the token would add. The value decides
    /// between destinations that have the same gain.
    pub(crate) fn crowding(&self, token: &Token, node: usize) -> f64 {
        let Some(load) = &self.nodes[node] else { return 0.0 };
        let share = |kind: usize| {
            token.amounts[kind] * self.scales[kind] * load.amounts[kind]
                / load.bands[kind].high.max(1.0)
        };
        let of_topic = self.spread(token).map_or(0.0, |spread| {
            spread.weight * f64::from(spread.counts[node]) / spread.band.high.max(1.0)
        });
        share(BYTES) + share(RATE) + share(COUNT) + of_topic
    }

    pub(crate) fn shift(&mut self, token: &Token, to: usize) {
        for (node, sign) in [(token.node, -1), (to, 1)] {
            let Some(load) = &mut self.nodes[node] else { continue };
            add(&mut load.amounts, token.amounts, f64::from(sign));
            *load = load.with_prices(self.scales);
            if let Some(Some(spread)) = self.topics.get_mut(token.topic) {
                let is_short = |count: u32| usize::from(f64::from(count) < spread.band.low);
                let count = &mut spread.counts[node];
                spread.short_count -= is_short(*count);
                *count = count.saturating_add_signed(sign);
                spread.short_count += is_short(*count);
            }
        }
    }

    /// Returns a member's load of one kind, and the band for that load.
    pub(crate) fn load(&self, node: usize, kind: usize) -> Option<(f64, Band)> {
        self.nodes[node].as_ref().map(|load| (load.amounts[kind], load.bands[kind]))
    }

    /// Returns true if a member is outside a band. Topics are not considered.
    pub(crate) fn is_outside(&self, node: usize) -> bool {
        self.prices(node) != [0.0; 3]
    }

    /// Returns the topics of which some member has too many or too few tokens.
    pub(crate) fn uneven_topics(&self) -> impl Iterator<Item = usize> {
        (0..self.topics.len()).filter(|topic| {
            self.topics[*topic].as_ref().is_some_and(|Spread { counts, band, .. }| {
                self.members.iter().any(|node| band.excess(counts[*node].into()) > 0.0)
            })
        })
    }

    fn spread(&self, token: &Token) -> Option<&Spread> {
        self.topics.get(token.topic)?.as_ref()
    }
}

impl NodeLoad {
    fn with_prices(self, scales: Amounts) -> Self {
        let price = |kind: usize| self.bands[kind].price(self.amounts[kind], scales[kind]);
        Self { prices: [BYTES, RATE, COUNT].map(price), ..self }
    }
}

fn add(sum: &mut Amounts, amounts: Amounts, sign: f64) {
    sum.iter_mut().zip(amounts).for_each(|(sum, amount)| *sum += sign * amount);
}

fn dot(first: Amounts, second: Amounts) -> f64 {
    first[BYTES] * second[BYTES] + first[RATE] * second[RATE] + first[COUNT] * second[COUNT]
}
