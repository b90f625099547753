//! Derives audit log entries from the records that a request produces, so that no API handler can
//! forget to audit a change.
//!
//! This module does not audit ACL changes. The ACL handlers report those changes, because the
//! record that removes an ACL has only the ACL's id.
//!
//! Invariant: no entry contains a SCRAM key, or the value of a sensitive or unknown configuration
//! key.

use super::active::{Decision, QuorumChange};
use config::{ConfigKey, broker_keys, client_metrics_keys, group_keys, topic_keys};
use context::authorization::ChangeKind::{Added, Changed, Created, Deleted, Removed};
use context::authorization::{Change, ChangeKind, Sender};
use metadata::image::{ConfigResource, MetadataImage, ResourceKind};
use protocol::generated::metadata::{ClientQuotaRecord, ConfigRecord, MetadataRecord};
use protocol::{ApiKey, Uuid};
use raft::VoterChange;
use security::HIDDEN;
use security::sasl::scram::ScramMechanism;
use std::collections::BTreeMap;

/// The entity name that stands for the default of all brokers, users or clients, as in Kafka's
/// tools.
const DEFAULT_ENTITY: &str = "<default>";

/// The context for auditing one request: the sender, and the metadata from before the request's
/// records are applied.
struct Audit<'a> {
    sender: Sender<'a>,
    image: &'a MetadataImage,
    /// The indexes of the partitions that the request adds or changes, by topic id.
    partitions: BTreeMap<Uuid, Vec<i32>>,
}

/// Returns the audit log entries for the changes that `decision` makes, except for ACL changes.
/// `image` is the metadata from before those changes.
pub(super) fn changes(
    sender: Sender<'_>,
    image: &MetadataImage,
    decision: &Decision,
) -> Vec<Change> {
    let records = || decision.records.iter().map(|each| &each.record);
    let mut audit = Audit { sender, image, partitions: BTreeMap::new() };
    for record in records() {
        let (topic_id, index) = match record {
            MetadataRecord::Partition(record) => (record.topic_id, record.partition_id),
            MetadataRecord::PartitionChange(record) => (record.topic_id, record.partition_id),
            _ => continue,
        };
        audit.partitions.entry(topic_id).or_default().push(index);
    }
    let of_quorum = decision.of_quorum.iter().filter_map(|change| audit.of_quorum(change));
    let of_records = records().filter_map(|record| audit.of_record(record));
    let of_partitions =
        audit.partitions.iter().filter_map(|(id, all)| audit.of_partitions(*id, all));
    of_quorum.chain(of_records).chain(of_partitions).collect()
}

/// Returns true if the controller writes the record for itself, not on behalf of the sender.
fn is_note(record: &ConfigRecord) -> bool {
    let notes = ConfigResource::controller_notes();
    record.resource_type == notes.kind.0 && record.resource_name == notes.name
}

impl Audit<'_> {
    fn change(&self, kind: ChangeKind, object: &'static str) -> Change {
        Change::new(kind, object, self.sender)
    }

    fn of_record(&self, record: &MetadataRecord) -> Option<Change> {
        Some(match record {
            MetadataRecord::Topic(topic) => {
                let count = self.partitions.get(&topic.topic_id).map_or(0, Vec::len);
                let details = format!("partitions={count}");
                self.change(Created, "a topic").on("Topic", &topic.name).with(&details)
            }
            MetadataRecord::RemoveTopic(removed) => {
                let topic = self.image.topics().by_id(removed.topic_id)?;
                self.change(Deleted, "a topic").on("Topic", &topic.name)
            }
            MetadataRecord::Config(config) if is_note(config) => return None,
            MetadataRecord::Config(config) => self.of_config(config),
            MetadataRecord::ClientQuota(quota) => self.of_quota(quota),
            MetadataRecord::UserScramCredential(credential) => {
                self.of_credential(Changed, &credential.name, credential.mechanism)
            }
            MetadataRecord::RemoveUserScramCredential(credential) => {
                self.of_credential(Deleted, &credential.name, credential.mechanism)
            }
            MetadataRecord::DelegationToken(token) => {
                let exists = self.image.delegation_tokens().get(&token.token_id).is_some();
                let (owner, expiry) = (&token.owner, token.expiration_timestamp);
                let renewers = token.renewers.join(";");
                self.change(if exists { Changed } else { Created }, "a delegation token")
                    .on("DelegationToken", &token.token_id)
                    .with(&format!("expiryTimestamp={expiry} owner={owner} renewers={renewers}"))
            }
            MetadataRecord::RemoveDelegationToken(token) => {
                self.change(Deleted, "a delegation token").on("DelegationToken", &token.token_id)
            }
            MetadataRecord::FeatureLevel(level) => {
                self.of_feature(&level.name, level.feature_level)
            }
            MetadataRecord::UnregisterBroker(broker) => {
                self.change(Removed, "a broker").on("Node", &broker.broker_id.to_string())
            }
            MetadataRecord::UnregisterController(node) => {
                self.change(Removed, "a controller").on("Node", &node.controller_id.to_string())
            }
            _ => return None,
        })
    }

    /// Returns one audit entry for all added or changed partitions of an existing topic. Returns
    /// `None` unless the request is CreatePartitions, AlterPartitionReassignments or ElectLeaders,
    /// because other requests change partitions only as a side effect.
    fn of_partitions(&self, topic_id: Uuid, indexes: &[i32]) -> Option<Change> {
        let change = match self.sender.api_key {
            ApiKey::CreatePartitions => self.change(Added, "partitions"),
            ApiKey::AlterPartitionReassignments => self.change(Changed, "replicas"),
            ApiKey::ElectLeaders => self.change(Changed, "leaders"),
            _ => return None,
        };
        let topic = self.image.topics().by_id(topic_id)?;
        Some(change.on("Topic", &topic.name).with(&format!("partitions {indexes:?}")))
    }

    fn of_config(&self, record: &ConfigRecord) -> Change {
        let name = record.name.as_str();
        let of_listener = name.strip_prefix("listener.name.").and_then(|it| it.split_once('.'));
        let base_name = of_listener.map_or(name, |(_, rest)| rest);
        let shows = |key: &ConfigKey| key.name == base_name && !key.is_sensitive();
        let (resource_type, is_shown) = match ResourceKind(record.resource_type) {
            ResourceKind::TOPIC => ("Topic", topic_keys().iter().any(shows)),
            ResourceKind::GROUP => ("Group", group_keys().iter().any(shows)),
            ResourceKind::CLIENT_METRICS => {
                ("ClientMetrics", client_metrics_keys().iter().any(shows))
            }
            _ => ("Broker", broker_keys().any(shows)),
        };
        let (kind, details) = match &record.value {
            Some(value) if is_shown => (Changed, format!("{name}={value}")),
            Some(_) => (Changed, format!("{name}={HIDDEN}")),
            None => (Deleted, name.to_owned()),
        };
        let resource = Some(record.resource_name.as_str()).filter(|it| !it.is_empty());
        let change = self.change(kind, "a configuration");
        change.on(resource_type, resource.unwrap_or(DEFAULT_ENTITY)).with(&details)
    }

    fn of_quota(&self, quota: &ClientQuotaRecord) -> Change {
        let parts = quota.entity.iter().map(|part| {
            let name = part.entity_name.as_deref().unwrap_or(DEFAULT_ENTITY);
            format!("{}={name}", part.entity_type)
        });
        let change = match quota.remove {
            true => self.change(Deleted, "a quota").with(&quota.key),
            false => {
                self.change(Changed, "a quota").with(&format!("{}={}", quota.key, quota.value))
            }
        };
        change.on("Quota", &parts.collect::<Vec<_>>().join(","))
    }

    fn of_credential(&self, kind: ChangeKind, user: &str, mechanism: i8) -> Change {
        let mechanism = ScramMechanism::from_id(mechanism).map_or("unknown", ScramMechanism::name);
        self.change(kind, "a SCRAM credential").on("User", user).with(mechanism)
    }

    fn of_feature(&self, name: &str, level: i16) -> Change {
        self.change(Changed, "a feature").on("Feature", name).with(&format!("level={level}"))
    }

    fn of_quorum(&self, change: &QuorumChange) -> Option<Change> {
        let (kind, key) = match change {
            QuorumChange::KraftVersion => return Some(self.of_feature("kraft.version", 1)),
            QuorumChange::Voters(VoterChange::Add(voter)) => (Added, &voter.key),
            QuorumChange::Voters(VoterChange::Remove(key)) => (Removed, key),
            // Skip updates, because they are not administrative changes: only a voter itself sends
            // an update, to announce its addresses.
            QuorumChange::Voters(VoterChange::Update(_)) => return None,
        };
        let details = format!("directory.id={}", key.directory_id.unwrap_or_default());
        Some(self.change(kind, "a voter").on("Node", &key.id.to_string()).with(&details))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use context::testing::log::CapturedLog;
    use context::testing::records::config_record;
    use metadata::VersionedRecord;
    use protocol::generated::metadata::{
        DelegationTokenRecord, PartitionRecord, RemoveTopicRecord, TopicRecord,
        UnregisterBrokerRecord, UnregisterControllerRecord, UserScramCredentialRecord,
    };
    use raft::{KraftVersionRange, ReplicaKey, Voter};
    use security::Principal;

    const TOPIC_ID: Uuid = Uuid::from_u128(500);

    fn topic() -> MetadataRecord {
        MetadataRecord::Topic(TopicRecord { name: "t".to_owned(), topic_id: TOPIC_ID })
    }

    fn decision(records: Vec<MetadataRecord>) -> Decision {
        Decision::new(records.into_iter().map(VersionedRecord::first).collect(), Vec::new())
    }

    /// The lines without their sender. The topic `t` exists unless the request creates it.
    fn lines(api_key: ApiKey, decision: &Decision) -> Vec<String> {
        let (principal, log) = (&Principal::user("admin"), CapturedLog::start());
        let mut image = MetadataImage::default();
        if api_key != ApiKey::CreateTopics {
            image.replay(&topic()).unwrap();
        }
        let sender = Sender { principal, host: [10, 0, 0, 1].into(), api_key };
        changes(sender, &image, decision).iter().for_each(|change| change.log(true));
        let without_sender = |line: &String| {
            let (message, rest) =
                line.split_once(r#" principal="User:admin" host="10.0.0.1""#).unwrap();
            format!("{}{rest}", message.strip_prefix("INFO message=").unwrap())
        };
        log.lines().iter().map(without_sender).collect()
    }

    #[test]
    fn a_topic_has_one_line_for_all_its_partitions() {
        let partition = |partition_id| {
            let record = PartitionRecord { topic_id: TOPIC_ID, partition_id, ..Default::default() };
            MetadataRecord::Partition(record)
        };
        assert_eq!(
            lines(ApiKey::CreateTopics, &decision(vec![topic(), partition(0), partition(1)])),
            [r#"created a topic resource="Topic:t" details="partitions=2""#]
        );
        assert_eq!(
            lines(ApiKey::CreatePartitions, &decision(vec![partition(2), partition(3)])),
            [r#"added partitions resource="Topic:t" details="partitions [2, 3]""#]
        );
        for (api_key, object) in
            [(ApiKey::AlterPartitionReassignments, "replicas"), (ApiKey::ElectLeaders, "leaders")]
        {
            assert_eq!(
                lines(api_key, &decision(vec![partition(1)])),
                [format!(r#"changed {object} resource="Topic:t" details="partitions [1]""#)]
            );
        }
        let removal = MetadataRecord::RemoveTopic(RemoveTopicRecord { topic_id: TOPIC_ID });
        assert_eq!(
            lines(ApiKey::DeleteTopics, &decision(vec![removal])),
            [r#"deleted a topic resource="Topic:t""#]
        );
    }

    #[test]
    fn only_the_values_of_known_keys_without_secrets_are_shown() {
        for (kind, name, shown) in [
            (ResourceKind::TOPIC, "retention.ms", "5"),
            (ResourceKind::BROKER, "listener.name.a.ssl.keystore.location", "5"),
            (ResourceKind::BROKER, "listener.name.a.ssl.keystore.password", HIDDEN),
            (ResourceKind::BROKER, "listener.name.a.plain.sasl.jaas.config", HIDDEN),
            (ResourceKind::BROKER, "of.a.plugin", HIDDEN),
        ] {
            let record = config_record(kind, "1", name, "5");
            let lines = lines(ApiKey::AlterConfigs, &decision(vec![record]));
            assert!(lines[0].ends_with(&format!(r#":1" details="{name}={shown}""#)), "{lines:?}");
        }
    }

    #[test]
    fn removed_nodes_are_named() {
        let broker = UnregisterBrokerRecord { broker_id: 2, broker_epoch: 5 };
        let controller = UnregisterControllerRecord { controller_id: 3 };
        let records = vec![
            MetadataRecord::UnregisterBroker(broker),
            MetadataRecord::UnregisterController(controller),
        ];
        assert_eq!(
            lines(ApiKey::UnregisterBroker, &decision(records)),
            [r#"removed a broker resource="Node:2""#, r#"removed a controller resource="Node:3""#]
        );
    }

    #[test]
    fn an_added_voter_is_named_with_its_directory() {
        let key = ReplicaKey { id: 4, directory_id: Some(Uuid::from_u128(1)) };
        let kraft_versions = KraftVersionRange { min: 0, max: 1 };
        let addition = VoterChange::Add(Voter { key, endpoints: Vec::new(), kraft_versions });
        let of_quorum = Some(QuorumChange::Voters(addition));
        assert_eq!(
            lines(ApiKey::AddRaftVoter, &Decision { of_quorum, ..decision(Vec::new()) }),
            [r#"added a voter resource="Node:4" details="directory.id=AAAAAAAAAAAAAAAAAAAAAQ""#]
        );
    }

    #[test]
    fn credentials_tokens_and_voters_are_named() {
        let credential = MetadataRecord::UserScramCredential(UserScramCredentialRecord {
            name: "bob".to_owned(),
            mechanism: 2,
            ..Default::default()
        });
        let token = MetadataRecord::DelegationToken(DelegationTokenRecord {
            token_id: "id".to_owned(),
            owner: "User:bob".to_owned(),
            ..Default::default()
        });
        let removal = VoterChange::Remove(ReplicaKey { id: 3, directory_id: None });
        let of_quorum = Some(QuorumChange::Voters(removal));
        let decision = Decision { of_quorum, ..decision(vec![credential, token]) };
        let expected = [
            r#"removed a voter resource="Node:3" details="directory.id=AAAAAAAAAAAAAAAAAAAAAA""#,
            r#"changed a SCRAM credential resource="User:bob" details="SCRAM-SHA-512""#,
            concat!(
                r#"created a delegation token resource="DelegationToken:id" "#,
                r#"details="expiryTimestamp=0 owner=User:bob renewers=""#
            ),
        ];
        assert_eq!(lines(ApiKey::RemoveRaftVoter, &decision), expected);
    }
}
