//! The partition of a record, as Kafka's producer or librdkafka chooses it.

use protocol::partitioning::key_partition;

/// Chooses partitions for the records of one topic.
#[derive(Debug)]
pub(super) struct Partitioner {
    strategy: Strategy,
    /// Whether records without a key prefer partitions with short queues.
    is_adaptive: bool,
    /// The state of a linear congruential generator.
    random: u64,
    /// The partition of the records without a key.
    sticky: Option<Sticky>,
}

/// The strategies of `partitioner.class`, `partitioner.ignore.keys` and librdkafka's `partitioner`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Strategy {
    /// The same partition for the same key. Records without a key stay with a partition for this
    /// many bytes (KIP-794).
    Keyed { hash: KeyHash, batch_bytes: usize },
    /// The same, but a missing key counts as an empty one.
    Consistent(KeyHash),
    /// As for records without a key.
    Keyless { batch_bytes: usize },
    /// One partition after the other.
    RoundRobin,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum KeyHash {
    /// The default of Java.
    Murmur2,
    /// The default of librdkafka, which treats an empty key as missing.
    Crc32,
    /// The default of Sarama.
    Fnv1a,
}

#[derive(Debug, Clone, Copy)]
struct Sticky {
    partition: i32,
    /// The size of the records that it was chosen for.
    bytes: usize,
}

impl Partitioner {
    pub(super) const fn new(strategy: Strategy, is_adaptive: bool, seed: u64) -> Self {
        Self { strategy, is_adaptive, random: seed, sticky: None }
    }

    /// The partition, below a positive `count`, for a record of so many bytes. `queue_of` gives the
    /// number of a partition's waiting batches, and none if it has no leader. Such a partition is
    /// chosen only by a key, or if no partition has a leader.
    pub(super) fn choose(
        &mut self,
        key: Option<&[u8]>,
        bytes: usize,
        count: i32,
        queue_of: impl Fn(i32) -> Option<usize>,
    ) -> i32 {
        let bytes_max = match (self.strategy, key) {
            (Strategy::Keyed { hash: KeyHash::Crc32, batch_bytes }, Some([])) => batch_bytes,
            (Strategy::Keyed { hash, .. }, Some(key)) => return hash.partition(key, count),
            (Strategy::Consistent(hash), _) => return hash.partition(key.unwrap_or(&[]), count),
            (Strategy::Keyed { batch_bytes, .. } | Strategy::Keyless { batch_bytes }, _) => {
                batch_bytes
            }
            (Strategy::RoundRobin, _) => 0,
        };
        let last = match self.sticky.as_mut().filter(|last| last.partition < count) {
            // The same test as for a batch, so that a switch leaves no batch of one record behind.
            Some(last) if last.bytes + bytes <= bytes_max => {
                last.bytes += bytes;
                return last.partition;
            }
            last => last.map(|last| last.partition),
        };
        // The first partition with a leader from `first` on.
        let next = |first: i32| {
            let first = first % count;
            let mut all = (first..count).chain(0..first);
            all.find(|partition| queue_of(*partition).is_some()).unwrap_or(first)
        };
        let partition = match (self.strategy, last) {
            (Strategy::RoundRobin, Some(last)) => next(last + 1),
            _ => {
                let first = next(self.random() % count);
                let second = next(first + 1 + self.random() % (count - 1).max(1));
                // A slow broker would fill the buffer with its batches.
                let is_shorter = self.is_adaptive && queue_of(second) < queue_of(first);
                if is_shorter { second } else { first }
            }
        };
        self.sticky = Some(Sticky { partition, bytes });
        partition
    }

    const fn random(&mut self) -> i32 {
        self.random = self.random.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(1);
        (self.random >> 33) as i32
    }
}

impl KeyHash {
    fn partition(self, key: &[u8], count: i32) -> i32 {
        let hash = match self {
            Self::Murmur2 => return key_partition(key, count),
            Self::Crc32 => crc_fast::crc32_iso_hdlc(key),
            Self::Fnv1a => fnv1a(key).cast_signed().unsigned_abs(),
        };
        (hash % count.unsigned_abs()).cast_signed()
    }
}

/// The 32-bit FNV-1a hash.
fn fnv1a(bytes: &[u8]) -> u32 {
    bytes.iter().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn keyed(batch_bytes: usize) -> Strategy {
        Strategy::Keyed { hash: KeyHash::Murmur2, batch_bytes }
    }

    #[test]
    fn a_key_has_the_partition_that_java_gives_it() {
        let mut partitioner = Partitioner::new(keyed(10), true, 0);
        // The hashes of Java's producer, as signed numbers.
        for (key, hash) in [
            ("21", -973_932_308),
            ("foobar", -790_332_482),
            ("a", -1_563_381_124),
            ("abc", 479_470_107),
            ("a-little-bit-long-string", -985_981_536),
        ] {
            assert_eq!(key_partition(key.as_bytes(), i32::MAX), hash & 0x7fff_ffff);
            let partition = partitioner.choose(Some(key.as_bytes()), 100, 7, |_| None);
            assert_eq!(partition, (hash & 0x7fff_ffff) % 7);
        }
    }

    #[test]
    fn records_without_a_key_stay_together_until_a_batch_is_full() {
        let mut partitioner = Partitioner::new(Strategy::Keyless { batch_bytes: 10 }, true, 0);
        let mut seen = [false; 3];
        for _ in 0..30 {
            let mut choose = || partitioner.choose(Some(b"k"), 4, 3, |_| Some(0));
            let first = choose();
            assert_eq!(choose(), first);
            seen[first as usize] = true;
        }
        assert_eq!(seen, [true; 3]);
        for _ in 0..2 {
            let is_seventh = |partition| (partition == 7).then_some(0);
            assert_eq!(partitioner.choose(None, 99, 1, |_| Some(0)), 0);
            assert_eq!(partitioner.choose(None, 99, 9, is_seventh), 7);
        }
    }

    #[test]
    fn records_without_a_key_avoid_the_longest_queue() {
        let mut partitioner = Partitioner::new(keyed(1), true, 0);
        for _ in 0..99 {
            let queue_of = |partition| Some(if partition == 1 { 9 } else { 8 });
            assert_ne!(partitioner.choose(None, 1, 3, queue_of), 1);
        }
    }

    #[test]
    fn round_robin_skips_no_partition() {
        let mut partitioner = Partitioner::new(Strategy::RoundRobin, true, 0);
        let first = partitioner.choose(Some(b"k"), 1, 3, |_| Some(0));
        for step in 1..7 {
            assert_eq!(partitioner.choose(Some(b"k"), 1, 3, |_| Some(0)), (first + step) % 3);
        }
    }
}
