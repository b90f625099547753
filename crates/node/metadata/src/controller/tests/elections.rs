//! Elections that the controller holds by itself.

use protocol::generated::metadata::PartitionChangeRecord;

use super::*;
use crate::image::{DIRECTORY_LOST, PartitionRegistration};

impl Node {
    fn elect_unasked(&mut self, kind: ElectionKind) -> (usize, ElectionNeed) {
        let outcome = self.controller().elect_unasked(kind);
        self.append(&outcome.records);
        (outcome.records.len(), outcome.response)
    }
}

#[test]
fn leaders_go_back_to_preferred_replicas_when_these_are_in_sync() {
    let mut node = Node::with_brokers(2);
    node.create_on("a", &[1, 2]);
    node.create_on("b", &[2, 1]);
    let balance = |node: &mut Node| node.elect_unasked(ElectionKind::Preferred);
    assert_eq!(balance(&mut node), (0, ElectionNeed::Nothing));
    node.fence(1);
    assert_eq!(balance(&mut node), (0, ElectionNeed::Later));
    node.heartbeat(1, |_| ()).unwrap();
    assert_eq!(balance(&mut node), (0, ElectionNeed::Later), "it is not in sync yet");
    node.alter_isr("a", 2, &[1, 2]).unwrap();
    assert_eq!(balance(&mut node), (1, ElectionNeed::Later));
    assert_eq!(node.leader("a", 0), (1, vec![1, 2]));
    assert_eq!(balance(&mut node), (0, ElectionNeed::Nothing));
}

#[test]
fn many_leaders_go_back_in_steps() {
    let mut node = Node::with_brokers(2);
    let topic_id = node.create(topic("t", 1500, 2)).unwrap().topic_id;
    let topic = Arc::clone(node.image().topics().by_id(topic_id).unwrap());
    let swap = |(index, partition): (&i32, &Arc<PartitionRegistration>)| {
        let record = PartitionChangeRecord {
            topic_id,
            partition_id: *index,
            leader: partition.replicas[1],
            ..PartitionChangeRecord::default()
        };
        let version = MetadataVersion::LATEST.partition_record_version();
        VersionedRecord { record: MetadataRecord::PartitionChange(record), version }
    };
    let swapped: Vec<VersionedRecord> = topic.partitions.iter().map(swap).collect();
    node.append(&swapped);
    let preferred = ElectionKind::Preferred;
    assert_eq!(node.elect_unasked(preferred), (1000, ElectionNeed::AtOnce));
    assert_eq!(node.elect_unasked(preferred), (500, ElectionNeed::Later));
    assert_eq!(node.elect_unasked(preferred), (0, ElectionNeed::Nothing));
}

#[test]
fn partitions_without_a_leader_get_one_out_of_sync_where_that_is_allowed() {
    let mut node = Node::with_brokers(2);
    for name in ["allowed", "forbidden"] {
        node.create_on(name, &[1, 2]);
        node.alter_isr(name, 1, &[1]).unwrap();
    }
    node.fence(1);
    let unclean = ElectionKind::Unclean;
    assert_eq!(node.elect_unasked(unclean), (0, ElectionNeed::Later));
    let allow = update(UNCLEAN_LEADER_ELECTION_ENABLE, ConfigOperation::Set, Some("true"));
    node.alter(ConfigResource::topic("allowed"), allow).unwrap();
    assert_eq!(node.elect_unasked(unclean), (1, ElectionNeed::Later));
    assert_eq!(node.leader("allowed", 0), (2, vec![2]));
    assert_eq!(node.leader("forbidden", 0).0, NO_LEADER);
    node.heartbeat(1, |_| ()).unwrap();
    assert_eq!(node.leader("forbidden", 0), (1, vec![1]));
    assert_eq!(node.elect_unasked(unclean), (0, ElectionNeed::Nothing));
}

#[test]
fn a_replica_in_no_directory_leads_only_when_nobody_can_have_records() {
    let mut node = Node::with_brokers(2);
    node.create_on("t", &[1, 2]);
    let topic_id = node.image().topics().by_name("t").unwrap().id;
    let allow = update(UNCLEAN_LEADER_ELECTION_ENABLE, ConfigOperation::Set, Some("true"));
    node.alter(ConfigResource::topic("t"), allow).unwrap();
    node.fence(1);
    assert_eq!(assign(&mut node, 2, topic_id, DIRECTORY_LOST), Ok(ErrorCode::NONE));
    let unclean = ElectionKind::Unclean;
    assert_eq!(node.elect_unasked(unclean), (0, ElectionNeed::Later));
    assert_eq!(node.leader("t", 0).0, NO_LEADER);
    // It would take the records from a broker that is about to start.
    let refused = node.elect(unclean, "t", 0).unwrap_err();
    assert_eq!(refused.code, ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE);
    assert!(refused.message.unwrap().contains("Broker 1 may have some"));
    assert_eq!(node.leader("t", 0).0, NO_LEADER);
    node.unregister(1).unwrap();
    node.elect(unclean, "t", 0).unwrap();
    assert_eq!(node.leader("t", 0), (2, vec![2]));
}
