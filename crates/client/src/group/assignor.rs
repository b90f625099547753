//! The assignors of Kafka's clients, with which the leader of a classic group divides partitions
//! between the members.
//!
//! Invariants:
//! - If a partition's topic has subscribers, the partition is assigned to one of them. The
//!   cooperative assignor withholds a partition that changes its owner until the next rebalance.
//! - The assignment does not depend on the order in which members and partitions are listed.

use std::collections::{BTreeMap, BTreeSet};

use protocol::Collect;

use crate::record::TopicPartition;

/// A set of partitions.
pub type Partitions = BTreeSet<TopicPartition>;

/// A strategy with which the leader of a classic consumer group assigns partitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Assignor {
    /// Gives each member a range of consecutive partitions of each topic.
    Range,
    /// Deals the partitions of all topics to the members in turn.
    RoundRobin,
    /// Moves as few partitions as possible. Members read the others during a rebalance (KIP-429).
    CooperativeSticky,
}

/// The subscription of a member.
#[derive(Debug, Clone, Default)]
pub(super) struct Subscriber {
    pub(super) member_id: String,
    pub(super) instance_id: Option<String>,
    pub(super) topics: BTreeSet<String>,
    pub(super) owned: Partitions,
    /// The generation in which it got what it owns.
    pub(super) generation: i32,
}

/// The partitions of each member, by its id.
pub(super) type Shares = BTreeMap<String, Partitions>;

impl Assignor {
    /// The name in the protocol.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Range => "range",
            Self::RoundRobin => "roundrobin",
            Self::CooperativeSticky => "cooperative-sticky",
        }
    }

    /// The Java class, as `partition.assignment.strategy` names it.
    pub(crate) const fn class(self) -> &'static str {
        match self {
            Self::Range => "RangeAssignor",
            Self::RoundRobin => "RoundRobinAssignor",
            Self::CooperativeSticky => "CooperativeStickyAssignor",
        }
    }

    /// Divides partitions between members.
    pub(super) fn assign(self, mut members: Vec<Subscriber>, partitions: &Partitions) -> Shares {
        // As Kafka's clients do: members that keep their place over restarts first.
        members.sort_by_cached_key(|member| {
            let instance = member.instance_id.clone();
            (instance.is_none(), instance, member.member_id.clone())
        });
        let none = members.iter().map(|member| member.member_id.clone());
        let shares = none.map(|id| (id, Partitions::new())).collect_map();
        match self {
            Self::Range => range(&members, partitions, shares),
            Self::RoundRobin => round_robin(&members, partitions, shares),
            Self::CooperativeSticky => {
                let claims = claims(&members, partitions);
                let mut shares = sticky(&members, partitions, &claims, shares);
                // The old owner must revoke a partition before the next rebalance reassigns it.
                for (id, share) in &mut shares {
                    share.retain(|partition| claims.get(partition).is_none_or(|owner| owner == id));
                }
                shares
            }
        }
    }
}

fn range(members: &[Subscriber], partitions: &Partitions, mut shares: Shares) -> Shares {
    let topics: BTreeSet<&String> = partitions.iter().map(|it| &it.topic).collect_set();
    for topic in topics {
        let of_topic = partitions.iter().filter(|it| it.topic == *topic);
        let mut of_topic = of_topic.cloned();
        let subscribers: Vec<_> = members.iter().filter(|it| it.topics.contains(topic)).collect();
        let count = of_topic.clone().count();
        for (index, member) in subscribers.iter().enumerate() {
            let extra = usize::from(index < count % subscribers.len());
            let size = count / subscribers.len() + extra;
            if let Some(share) = shares.get_mut(&member.member_id) {
                share.extend(of_topic.by_ref().take(size));
            }
        }
    }
    shares
}

fn round_robin(members: &[Subscriber], partitions: &Partitions, mut shares: Shares) -> Shares {
    let mut next = 0;
    for partition in partitions {
        let mut turns = (next..next + members.len()).map(|turn| turn % members.len());
        let Some(turn) = turns.find(|turn| members[*turn].topics.contains(&partition.topic)) else {
            continue;
        };
        next = turn + 1;
        if let Some(share) = shares.get_mut(&members[turn].member_id) {
            share.insert(partition.clone());
        }
    }
    shares
}

/// The member that owns each partition; of two that claim one, the one that got it later.
fn claims(members: &[Subscriber], partitions: &Partitions) -> BTreeMap<TopicPartition, String> {
    let mut claims = BTreeMap::new();
    for member in members {
        for partition in member.owned.intersection(partitions) {
            let claim = (member.generation, member.member_id.clone());
            let known = claims.entry(partition.clone()).or_insert_with(|| claim.clone());
            if known.0 < claim.0 {
                *known = claim;
            }
        }
    }
    let owners = claims.into_iter();
    owners.map(|(partition, (_, id))| (partition, id)).collect_map()
}

fn sticky(
    members: &[Subscriber],
    partitions: &Partitions,
    claims: &BTreeMap<TopicPartition, String>,
    mut shares: Shares,
) -> Shares {
    let subscribes = |id: &str, topic: &String| {
        let mut members = members.iter();
        members.any(|member| member.member_id == id && member.topics.contains(topic))
    };
    for partition in partitions {
        let owner = claims.get(partition);
        let owner = owner.filter(|owner| subscribes(owner, &partition.topic)).cloned();
        let poorest = || {
            let able = shares.iter().filter(|(id, _)| subscribes(id, &partition.topic));
            able.min_by_key(|(_, share)| share.len()).map(|(id, _)| id.clone())
        };
        if let Some(share) = owner.or_else(poorest).and_then(|id| shares.get_mut(&id)) {
            share.insert(partition.clone());
        }
    }
    // Each move makes shares more equal, so there is a last one.
    while let Some((from, to, partition)) = fairer_move(&shares, subscribes) {
        if let Some(share) = shares.get_mut(&from) {
            share.remove(&partition);
        }
        if let Some(share) = shares.get_mut(&to) {
            share.insert(partition);
        }
    }
    shares
}

/// A partition of a member that has at least two more than another that could have it.
fn fairer_move(
    shares: &Shares,
    subscribes: impl Fn(&str, &String) -> bool,
) -> Option<(String, String, TopicPartition)> {
    let mut by_size: Vec<_> = shares.iter().collect();
    by_size.sort_by_key(|(_, share)| share.len());
    for (poor, few) in &by_size {
        let rich = by_size.iter().rev();
        for (rich, many) in rich.take_while(|(_, many)| many.len() >= few.len() + 2) {
            let movable = many.iter().rev().find(|it| subscribes(poor, &it.topic));
            if let Some(partition) = movable {
                return Some(((*rich).clone(), (*poor).clone(), partition.clone()));
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Members by `name: topics [owned]`, such as `a: t u [t0 u1]`; shares the same way.
    fn check(assignor: Assignor, members: &[&str], partitions: &str, expected: &[&str]) {
        let read = |text: &str| -> Partitions {
            let words = text.split_whitespace();
            words.map(|word| TopicPartition::new(&word[..1], word[1..].parse().unwrap())).collect()
        };
        let subscriber = |text: &&str| {
            let (name, rest) = text.split_once(':').unwrap();
            let (topics, owned) = rest.split_once('[').unwrap_or((rest, "]"));
            Subscriber {
                member_id: name.to_owned(),
                topics: topics.split_whitespace().map(str::to_owned).collect(),
                owned: read(owned.trim_end_matches(']')),
                ..Subscriber::default()
            }
        };
        let mut members: Vec<_> = members.iter().map(subscriber).collect();
        for _ in 0..2 {
            let shares = assignor.assign(members.clone(), &read(partitions));
            let shares = shares.iter().map(|(id, share)| {
                let share = share.iter().map(|it| format!(" {}{}", it.topic, it.partition));
                format!("{id}:{}", share.collect::<String>())
            });
            assert_eq!(shares.collect::<Vec<_>>(), expected);
            members.reverse();
        }
    }

    #[test]
    fn range_gives_successive_partitions_of_each_topic() {
        let members = ["a: t u", "b: t u", "c: u"];
        let expected = ["a: t0 t1 u0", "b: t2 u1", "c:"];
        check(Assignor::Range, &members, "t0 t1 t2 u0 u1", &expected);
    }

    #[test]
    fn round_robin_goes_over_all_topics_and_passes_by_who_does_not_subscribe() {
        let members = ["a: t u", "b: u"];
        let expected = ["a: t0 t1 u1", "b: u0 u2"];
        check(Assignor::RoundRobin, &members, "t0 t1 u0 u1 u2", &expected);
    }

    #[test]
    fn sticky_keeps_what_is_fair_and_hands_over_only_what_nobody_has() {
        let sticky = Assignor::CooperativeSticky;
        let partitions = "t0 t1 t2 t3";
        check(sticky, &["a: t", "b: t"], partitions, &["a: t0 t2", "b: t1 t3"]);
        let joined = ["a: t [t0 t1 t2 t3]", "b: t"];
        check(sticky, &joined, partitions, &["a: t0 t1", "b:"]);
        let given_up = ["a: t [t0 t1]", "b: t"];
        check(sticky, &given_up, partitions, &["a: t0 t1", "b: t2 t3"]);
        let left = ["a: t [t0 t1]"];
        check(sticky, &left, partitions, &["a: t0 t1 t2 t3"]);
    }

    #[test]
    fn what_nobody_subscribes_to_goes_to_nobody() {
        for assignor in [Assignor::Range, Assignor::RoundRobin, Assignor::CooperativeSticky] {
            check(assignor, &["a: t"], "t0 u0", &["a: t0"]);
            check(assignor, &[], "t0", &[]);
        }
    }
}
