//! Decides from the Metadata responses of several brokers whether a topic id is current. This
//! module does no I/O.
//!
//! Topic ids have no order, and a broker that is cut off from the controller keeps reporting the id
//! of a deleted topic. Once that broker is fenced, the other brokers no longer list it. A broker is
//! therefore *live* if every response lists it, and only live brokers count.

use std::collections::BTreeMap;

use protocol::Uuid;

use super::Metadata;

/// The first live broker that has responded, if more than half of the live brokers have, and all of
/// them report the same id for the topic, or none. `responses` are by broker id.
pub(super) fn confirming_broker(responses: &BTreeMap<i32, Metadata>, topic: &str) -> Option<i32> {
    let is_live = |broker: i32| responses.values().all(|it| it.node(broker).is_some());
    let listed = responses.values().next()?.nodes();
    let live_count = listed.iter().filter(|node| is_live(node.id)).count();
    let responders: Vec<i32> = responses.keys().copied().filter(|it| is_live(*it)).collect();
    let first = *responders.first()?;
    let id_at = |broker: i32| reported_id(&responses[&broker], topic);
    let is_agreed = responders.iter().all(|broker| id_at(*broker) == id_at(first));
    (is_agreed && 2 * responders.len() > live_count).then_some(first)
}

/// None if the topic has an error, or the broker reports no topic ids.
pub(super) fn reported_id(metadata: &Metadata, topic: &str) -> Option<Uuid> {
    metadata.topic(topic).map(|it| it.id).filter(|id| !id.is_zero())
}

#[cfg(test)]
mod tests {
    use protocol::generated::MetadataResponse;
    use protocol::generated::metadata_response::MetadataResponseTopic;
    use tokio::time::Instant;

    use super::*;
    use crate::mock_node::{broker, partition};

    const NO_ID: u128 = 0;
    const OLD: u128 = 7;
    const NEW: u128 = 8;

    /// Each response has its broker, the brokers that it lists, and the id of the topic.
    #[track_caller]
    fn check(responses: &[(i32, &[i32], u128)], expected: Option<i32>) {
        let mut by_broker = BTreeMap::new();
        for &(broker_id, listed, topic_id) in responses {
            let topic = MetadataResponseTopic {
                name: Some("t".into()),
                topic_id: Uuid::from_u128(topic_id),
                partitions: vec![partition(0, (1, 0))],
                ..MetadataResponseTopic::default()
            };
            let brokers = listed.iter().copied().map(broker).collect();
            let response = MetadataResponse { brokers, topics: vec![topic], ..Default::default() };
            let metadata = Metadata::default().merged(&response, false, Instant::now());
            by_broker.insert(broker_id, metadata.unwrap());
        }
        assert_eq!(confirming_broker(&by_broker, "t"), expected);
    }

    #[test]
    fn more_than_half_of_the_live_brokers_must_respond() {
        check(&[], None);
        check(&[(1, &[1], NEW)], Some(1));
        check(&[(1, &[1, 2], NEW)], None);
        check(&[(3, &[1, 2, 3], OLD)], None);
        check(&[(2, &[1, 2, 3], NEW), (3, &[1, 2, 3], NEW)], Some(2));
    }

    #[test]
    fn one_live_broker_that_disagrees_prevents_a_confirmation() {
        let all: &[i32] = &[1, 2, 3];
        check(&[(1, all, NEW), (2, all, NEW), (3, all, OLD)], None);
        check(&[(1, all, OLD), (2, all, OLD), (3, all, NO_ID)], None);
    }

    #[test]
    fn fenced_brokers_do_not_count() {
        let all: &[i32] = &[1, 2, 3];
        check(&[(1, all, OLD), (2, &[2, 3], NEW), (3, &[2, 3], NEW)], Some(2));
        check(&[(1, all, OLD), (2, all, OLD), (3, &[3], NEW)], Some(3));
        check(&[(1, all, NEW), (2, &[2, 3], NEW)], None);
        check(&[(1, &[1], OLD), (2, &[2], NEW)], None);
    }
}
