//! Valid values for fields, by name, so that generated requests pass validation and find state.
//!
//! A field without a row gets its default, zero, or the name of the topic. A new API is covered
//! with those; rows for its fields take its requests deeper into the handler.

use crate::cases::Case;
use crate::definitions::Field;
use protocol::{ApiKey, Uuid};

pub(crate) const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qk";
pub(crate) const TOPIC: &str = "topic";
pub(crate) const GROUP: &str = "group";
pub(crate) const TRANSACTIONAL_ID: &str = "transaction";
/// A registered broker that does not run; requests may fence and unregister it.
pub(crate) const OTHER_BROKER: i32 = 2;

/// The end of `Api.Path.To.Field`, and its values, one for each variant. The first match counts.
const ROWS: &[(&str, &[&str])] = &[
    ("Acks", &["-1", "0"]),
    ("VerifyOnly", &["0", "1"]),
    ("Resources.ResourceType", &["2", "4", "16", "32"]),
    ("Resources.ResourceName", &[TOPIC, "1", "subscription", GROUP]),
    ("Configs.Name", &["retention.ms"]),
    ("Configs.Value", &["100000000"]),
    ("CreateTopics.Topics.Name", &["new"]),
    ("NumPartitions", &["-1"]),
    ("ReplicationFactor", &["-1"]),
    // Creating thousands of logs is work that the request asks for.
    ("CreateTopics.ValidateOnly", &["1"]),
    ("AllowAutoTopicCreation", &["0"]),
    ("ClusterId", &[CLUSTER_ID]),
    ("GroupId", &[GROUP]),
    ("GroupIds", &[GROUP]),
    ("DescribeGroups.Groups", &[GROUP]),
    ("GroupsNames", &[GROUP]),
    ("JoinGroup.MemberId", &[""]),
    ("OffsetCommit.MemberId", &[""]),
    ("OffsetCommit.GroupInstanceId", &["null"]),
    ("ServerAssignor", &["uniform"]),
    ("TransactionalId", &[TRANSACTIONAL_ID]),
    ("TransactionalIds", &[TRANSACTIONAL_ID]),
    ("SessionTimeoutMs", &["6000"]),
    ("TimeoutMs", &["1000"]),
    ("RequireStable", &["1"]),
    ("IncludeSynonyms", &["1"]),
    ("IncludeDocumentation", &["1"]),
    ("MaxBytes", &["100000"]),
    ("ListOffsets.ReplicaId", &["-1"]),
    // Each marker leaves a producer behind, which would inflate DescribeProducers for partition 0.
    ("Markers.Topics.PartitionIndexes", &["1"]),
    ("BrokerId", &["2"]),
    ("BrokerIds", &["1"]),
    ("Replicas", &["1"]),
    ("ControllerId", &["5"]),
    ("VoterId", &["5"]),
    ("EntityType", &["user"]),
    ("Ops.Key", &["producer_byte_rate"]),
    ("Ops.Value", &["1000000"]),
    ("Mechanism", &["1"]),
    ("Iterations", &["4096"]),
    ("ResourceType", &["2"]),
    ("ResourceTypeFilter", &["2"]),
    (".Operation", &["3"]),
    ("PermissionType", &["3"]),
];

/// The ids that the node has assigned.
#[derive(Debug, Default)]
pub(crate) struct Known {
    pub(crate) topic_id: Uuid,
    /// Producer id and epoch of the short transactional id, and of the long one.
    pub(crate) producers: [(i64, i16); 2],
    pub(crate) other_broker_epoch: i64,
}

/// The longest string; its bytes are nearly twice its characters.
pub(crate) fn long_string() -> String {
    "ä".repeat(i16::MAX as usize / 2) + "x"
}

pub(crate) fn variant_count(key: ApiKey, path: &str) -> usize {
    row(key, path).map_or(1, <[_]>::len)
}

/// The value of a string or a number, as text.
pub(crate) fn of(key: ApiKey, path: &str, field: &Field, case: &Case, known: &Known) -> String {
    let is_id_long = case.long.as_ref().is_some_and(|path| path.ends_with("TransactionalId"));
    let (producer_id, producer_epoch) = known.producers[usize::from(is_id_long)];
    if let Some(values) = row(key, path) {
        values[case.variant % values.len()].to_owned()
    } else if path.ends_with("ProducerId") {
        producer_id.to_string()
    } else if path.ends_with("ProducerEpoch") {
        producer_epoch.to_string()
    } else if path.ends_with("BrokerEpoch") {
        known.other_broker_epoch.to_string()
    } else if field.is_text() {
        TOPIC.to_owned()
    } else {
        let default = field.attribute("default").filter(|default| *default != "null");
        default.unwrap_or("0").replace("true", "1")
    }
}

fn row(key: ApiKey, path: &str) -> Option<&'static [&'static str]> {
    let path = format!("{}.{path}", key.name());
    ROWS.iter().find(|(end, _)| path.ends_with(end)).map(|(_, values)| *values)
}
