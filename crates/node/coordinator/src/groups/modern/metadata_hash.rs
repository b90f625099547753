//! The hash by which a group notices that its topics have changed (KIP-1101).
//!
//! It is the value that Kafka computes, so that a group does not rebalance when the coordinator
//! moves between Kafka and this one. Departs from Kafka where brokers have racks, which it adds to
//! the hash: groups rebalance once then, and not when replicas move between racks.

use twox_hash::XxHash3_64;

use crate::groups::topics::Topics;

/// The hash of those of the topics that exist; 0 if none does. The names are sorted and distinct.
pub(crate) fn metadata_hash<'a>(names: impl IntoIterator<Item = &'a str>, topics: &Topics) -> i64 {
    let hashes: Vec<u8> = names.into_iter().filter_map(|it| topics.hash_of(it)).flatten().collect();
    if hashes.is_empty() { 0 } else { XxHash3_64::oneshot(&hashes).cast_signed() }
}

#[cfg(test)]
mod tests {
    use protocol::Uuid;

    use super::*;
    use crate::groups::topics::Topic;

    #[test]
    fn hashes_are_those_of_kafka() {
        let mut topics = Topics::default();
        let ids =
            [0x858b_a827_d656_40ad_9e65_4521_defe_c705, 0x0001_0002_0003_0004_8005_0006_0007_0008];
        for (id, (name, partition_count)) in ids.into_iter().zip([("orders", 3), ("t", 200)]) {
            let topic = Topic { id: Uuid::from_u128(id), partition_count };
            topics.put(name.into(), topic, 1);
        }
        assert_eq!(metadata_hash(["absent"], &topics), 0);
        assert_eq!(metadata_hash(["orders"], &topics), -5_937_365_908_797_158_553);
        assert_eq!(metadata_hash(["absent", "orders", "t"], &topics), 590_573_743_777_427_744);
    }
}
