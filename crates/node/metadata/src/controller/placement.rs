//! Places the replicas of new partitions on brokers, with Kafka's striped placement algorithm.
//!
//! Leaders rotate through the racks, and within a rack through its brokers. A partition's other
//! replicas go to the following racks. After as many partitions as there are unfenced brokers, the
//! order is shuffled, so that a broker does not always follow the same leader. Within a rack,
//! fenced brokers are chosen last, and a fenced broker is never a partition's first replica.

use std::collections::BTreeMap;

use protocol::{ErrorCode, Uuid};

use super::{ApiError, Controller};
use crate::image::BrokerRegistration;

/// A source of randomness for replica placement and for new ids.
pub trait Random {
    /// Returns a random number below `bound`, which must not be 0.
    fn below(&mut self, bound: usize) -> usize;

    fn topic_id(&mut self) -> Uuid;
}

/// A broker on which new replicas may be placed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UsableBroker<'a> {
    pub id: i32,
    pub rack: Option<&'a str>,
    /// Whether the broker is fenced. A fenced broker can get replicas, but is never chosen as the
    /// preferred leader.
    pub is_fenced: bool,
}

/// Returns a list of replicas for each of `partition_count` new partitions. Each list starts with
/// the preferred leader.
///
/// # Errors
/// Returns a message for the client if no broker is unfenced, or if there are fewer brokers than
/// `replication_factor`.
pub fn place<'a>(
    brokers: impl IntoIterator<Item = UsableBroker<'a>>,
    partition_count: i32,
    replication_factor: i16,
    random: &mut dyn Random,
) -> Result<Vec<Vec<i32>>, String> {
    let mut racks = Racks::new(brokers, random);
    if racks.unfenced_count == 0 {
        let reason =
            "All brokers are currently fenced, or have all their log directories cordoned.";
        return Err(reason.to_owned());
    }
    let replica_count = usize::try_from(replication_factor).unwrap_or(0);
    if replica_count > racks.broker_count {
        return Err(format!(
            "The target replication factor of {replication_factor} cannot be reached because only \
             {} broker(s) are registered or some brokers have all their log directories cordoned.",
            racks.broker_count
        ));
    }
    Ok((0..partition_count).map(|_| racks.next(replica_count, random)).collect())
}

impl<'a> Controller<'a> {
    /// Chooses the replicas of new partitions among the registered brokers.
    pub(super) fn place(
        &self,
        partition_count: i32,
        replication_factor: i16,
        random: &mut dyn Random,
    ) -> Result<Vec<Vec<i32>>, ApiError> {
        place(self.usable_brokers(), partition_count, replication_factor, random)
            .map_err(|reason| ApiError::new(ErrorCode::INVALID_REPLICATION_FACTOR, reason))
    }

    /// Returns the brokers that may get the replicas of a topic with a given replication factor.
    pub(super) fn usable_brokers(&self) -> Vec<UsableBroker<'a>> {
        // A broker counts as leaving only while its controlled shutdown is in progress. A broker
        // that has finished shutting down is expected to return, so it gets replicas like any
        // fenced broker.
        let is_leaving =
            |broker: &BrokerRegistration| broker.in_controlled_shutdown && !broker.fenced;
        let brokers = self.image().cluster().brokers();
        let usable =
            brokers.filter(|broker| !is_leaving(broker) && broker.has_uncordoned_directory());
        let usable = usable.map(|broker| UsableBroker {
            id: broker.id,
            rack: broker.rack.as_deref(),
            is_fenced: broker.fenced,
        });
        usable.collect()
    }
}

struct Racks {
    racks: Vec<Rack>,
    broker_count: usize,
    unfenced_count: usize,
    /// The number of partitions placed since the last shuffle.
    round: usize,
    offset: usize,
}

#[derive(Default)]
struct Rack {
    unfenced: Brokers,
    fenced: Brokers,
}

#[derive(Default)]
struct Brokers {
    ids: Vec<i32>,
    index: usize,
    offset: usize,
    round: usize,
}

impl Racks {
    fn new<'a>(
        brokers: impl IntoIterator<Item = UsableBroker<'a>>,
        random: &mut dyn Random,
    ) -> Self {
        let mut by_name: BTreeMap<Option<&str>, Rack> = BTreeMap::new();
        let (mut broker_count, mut unfenced_count) = (0, 0);
        for broker in brokers {
            let rack = by_name.entry(broker.rack).or_default();
            broker_count += 1;
            if broker.is_fenced {
                rack.fenced.ids.push(broker.id);
            } else {
                unfenced_count += 1;
                rack.unfenced.ids.push(broker.id);
            }
        }
        let mut racks: Vec<Rack> = by_name.into_values().collect();
        for brokers in racks.iter_mut().flat_map(|rack| [&mut rack.fenced, &mut rack.unfenced]) {
            if !brokers.ids.is_empty() {
                brokers.offset = random.below(brokers.ids.len());
            }
        }
        let offset = if racks.is_empty() { 0 } else { random.below(racks.len()) };
        Self { racks, broker_count, unfenced_count, round: 0, offset }
    }

    /// Returns the replicas of the next partition. At least one broker must be unfenced, and
    /// `replica_count` must not exceed the number of brokers.
    fn next(&mut self, replica_count: usize, random: &mut dyn Random) -> Vec<i32> {
        if self.round == self.unfenced_count && self.unfenced_count > 1 {
            self.shuffle(random);
            self.round = 0;
        }
        let count = self.racks.len();
        let start = self.offset % count;
        let round = self.round;
        let mut replicas = Vec::with_capacity(replica_count);
        let mut leader_rack = None;
        for index in (start..start + count).map(|index| index % count) {
            if let Some(broker) = self.racks[index].unfenced.next(round) {
                replicas.push(broker);
                leader_rack = Some(index);
                break;
            }
        }
        // Choose the followers from the racks in turn. The leader's rack already has a replica, so
        // skip that rack on the first pass.
        let mut index = start;
        let mut barren_count = 0;
        while replicas.len() < replica_count && barren_count <= count {
            if leader_rack == Some(index) {
                leader_rack = None;
            } else if let Some(broker) = self.racks[index].next(round) {
                replicas.push(broker);
                barren_count = 0;
            } else {
                barren_count += 1;
            }
            index = (index + 1) % count;
        }
        self.round += 1;
        self.offset = start + 1;
        replicas
    }

    fn shuffle(&mut self, random: &mut dyn Random) {
        shuffle(&mut self.racks, random);
        for rack in &mut self.racks {
            shuffle(&mut rack.fenced.ids, random);
            shuffle(&mut rack.unfenced.ids, random);
        }
    }
}

impl Rack {
    fn next(&mut self, round: usize) -> Option<i32> {
        self.unfenced.next(round).or_else(|| self.fenced.next(round))
    }
}

impl Brokers {
    /// Returns the next broker for the partition numbered `round`, or `None` once every broker has
    /// been returned for that partition.
    fn next(&mut self, round: usize) -> Option<i32> {
        let count = self.ids.len();
        if count == 0 {
            return None;
        }
        if self.round != round {
            self.round = round;
            self.index = 0;
            self.offset = (self.offset + 1) % count;
        }
        if self.index >= count {
            return None;
        }
        let id = self.ids[(self.index + self.offset) % count];
        self.index += 1;
        Some(id)
    }
}

fn shuffle<T>(items: &mut [T], random: &mut dyn Random) {
    for bound in (2..=items.len()).rev() {
        items.swap(bound - 1, random.below(bound));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    impl Random for fastrand::Rng {
        fn below(&mut self, bound: usize) -> usize {
            self.usize(..bound)
        }

        fn topic_id(&mut self) -> Uuid {
            Uuid::from_u128(0)
        }
    }

    const RACKS: [&str; 4] = ["a", "b", "c", "d"];

    proptest! {
        #[test]
        fn replicas_are_on_as_many_racks_as_there_are_and_leaders_are_alive(
            brokers in proptest::collection::vec((0..RACKS.len(), any::<bool>()), 1..9),
            factor in 1..9_usize,
            seed in any::<u64>(),
        ) {
            let rack = |id: i32| RACKS[brokers[id as usize].0];
            let usable = (0..).zip(&brokers).map(|(id, (_, is_fenced))| UsableBroker {
                id,
                rack: Some(rack(id)),
                is_fenced: *is_fenced,
            });
            let placed = place(usable, 20, factor as i16, &mut fastrand::Rng::with_seed(seed));
            let can_lead = brokers.iter().any(|(_, is_fenced)| !is_fenced);
            prop_assert_eq!(placed.is_ok(), can_lead && factor <= brokers.len());
            let racks: BTreeSet<usize> = brokers.iter().map(|(rack, _)| *rack).collect();
            for replicas in placed.unwrap_or_default() {
                prop_assert!(!brokers[replicas[0] as usize].1);
                let different: BTreeSet<i32> = replicas.iter().copied().collect();
                prop_assert_eq!(different.len(), factor);
                let used: BTreeSet<&str> = replicas.iter().map(|id| rack(*id)).collect();
                prop_assert_eq!(used.len(), factor.min(racks.len()));
            }
        }
    }
}
