//! Lists, alters and resets the offsets of a sink connector's consumer group (KIP-875).

use std::collections::BTreeMap;
use std::str::FromStr;

use client::{Admin, ErrorCode, OffsetAndMetadata};
use connect_api::sink::{SinkConnector, TopicIds};
use connect_api::{Error, Result, TopicPartition};
use protocol::Collect;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value as Json, json};

use crate::connector::ConfiguredConnector;
use crate::host::ConnectorOffset;
use crate::kafka::{kafka_error, topic_ids};

type Changes = BTreeMap<TopicPartition, Option<i64>>;

struct Group {
    admin: Admin,
    id: String,
}

pub(super) async fn list(connector: &ConfiguredConnector) -> Result<Vec<ConnectorOffset>> {
    let offsets = Group::new(connector)?.offsets().await?.into_iter().map(|(it, committed)| {
        let partition = json!({"kafka_partition": it.partition, "kafka_topic": it.topic});
        let offset = json!({"kafka_offset": committed.offset});
        ConnectorOffset {
            partition: to_raw_value(&partition).ok(),
            offset: to_raw_value(&offset).ok(),
        }
    });
    Ok(offsets.collect())
}

/// Returns whether the connector has applied the change too.
pub(super) async fn modify(
    connector: &ConfiguredConnector,
    sink: &dyn SinkConnector,
    requested: Option<Vec<ConnectorOffset>>,
) -> Result<bool> {
    let group = Group::new(connector)?;
    let verb = if requested.is_some() { "alter" } else { "reset" };
    let action =
        format!("Failed to {verb} consumer group offsets for connector {}", connector.name);
    let (is_applied, outcomes) = if let Some(requested) = requested {
        let mut changes: Changes = requested.iter().map(parse).collect::<Result<_>>()?;
        let ids = group.topic_ids(&changes).await.map_err(kafka_error(&action))?;
        let is_applied = sink.alter_identified_offsets(connector.config(), &changes, &ids).await?;
        // Only the connector can have an offset of a partition that no longer exists.
        changes.retain(|partition, _| !is_applied || ids.contains_key(partition));
        (is_applied, group.alter(changes).await)
    } else {
        let changes = group.offsets().await?.into_keys().map(|it| (it, None)).collect_map();
        let is_applied = sink.reset_offsets(connector.config(), &changes).await?;
        (is_applied, group.admin.delete_consumer_groups(&[&group.id]).await.into_values().collect())
    };
    for error in outcomes.into_iter().filter_map(client::Result::err) {
        match error.code() {
            Some(ErrorCode::GROUP_ID_NOT_FOUND) => {}
            Some(
                ErrorCode::UNKNOWN_MEMBER_ID
                | ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC
                | ErrorCode::NON_EMPTY_GROUP,
            ) => {
                return Err(Error::failed(format!(
                    "{action} either because its tasks haven't stopped completely yet or the \
                     connector was resumed. If the connector is in a stopped state, this \
                     operation can be safely retried."
                )));
            }
            _ => return Err(kafka_error(action)(error)),
        }
    }
    Ok(is_applied)
}

impl Group {
    fn new(connector: &ConfiguredConnector) -> Result<Self> {
        let id = connector.consumer_properties("").get("group.id").unwrap_or_default().to_owned();
        Ok(Self { admin: connector.worker_admin()?, id })
    }

    async fn offsets(&self) -> Result<BTreeMap<TopicPartition, OffsetAndMetadata>> {
        let listed = self.admin.list_consumer_group_offsets(&self.id).await;
        listed.map_err(kafka_error(format!("list offsets of group {}", self.id)))
    }

    /// Rejects an offset of an unknown partition, before the connector has stored it.
    async fn topic_ids(&self, changes: &Changes) -> client::Result<TopicIds> {
        let ids = topic_ids(self.admin.cluster(), &Vec::from_iter(changes.keys().cloned())).await?;
        if changes.iter().any(|(it, offset)| offset.is_some() && !ids.contains_key(it)) {
            return Err(client::Error::broker(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, None));
        }
        Ok(ids)
    }

    async fn alter(&self, changes: Changes) -> Vec<client::Result<()>> {
        let (mut altered, mut deleted) = (BTreeMap::new(), Vec::new());
        for (partition, offset) in changes {
            match offset {
                Some(offset) => drop(altered.insert(partition, offset.into())),
                None => deleted.push(partition),
            }
        }
        let altered = self.admin.alter_consumer_group_offsets(&self.id, &altered).await;
        let deleted = self.admin.delete_consumer_group_offsets(&self.id, &deleted).await;
        altered.into_values().chain(deleted.into_values()).collect()
    }
}

fn parse(requested: &ConnectorOffset) -> Result<(TopicPartition, Option<i64>)> {
    let read = |raw: &RawValue| serde_json::from_str::<Json>(raw.get()).unwrap_or_default();
    let invalid = |message: &str| Err(Error::config(message));
    let Some(partition) = requested.partition.as_deref().map(read) else {
        return invalid("The partition for a sink connector offset cannot be null or missing");
    };
    let partition = match partition.get("kafka_topic").zip(partition.get("kafka_partition")) {
        None => {
            return invalid(
                "The partition for a sink connector offset must contain the keys 'kafka_topic' \
                 and 'kafka_partition'",
            );
        }
        Some((Json::Null, _)) => {
            return invalid("Kafka topic names must be valid strings and may not be null");
        }
        Some((_, Json::Null)) => {
            return invalid("Kafka partitions must be valid numbers and may not be null");
        }
        Some((topic, index)) => TopicPartition::new(text(topic), integer(index, "Partition")?),
    };
    let Some(offset) = requested.offset.as_deref().map(read) else { return Ok((partition, None)) };
    match offset.get("kafka_offset").map(|offset| integer(offset, "Offset")).transpose()? {
        Some(offset @ 0..) => Ok((partition, Some(offset))),
        Some(_) => invalid("Invalid negative offset"),
        None => invalid(
            "The offset for a sink connector should either be null or contain the key \
             'kafka_offset'",
        ),
    }
}

fn integer<T: FromStr>(json: &Json, noun: &str) -> Result<T> {
    let (text, lowercase) = (text(json), noun.to_lowercase());
    text.parse().map_err(|_| {
        Error::config(format!(
            "Failed to parse the following Kafka {lowercase} value in the provided offsets: \
             '{text}'. {noun} values for sink connectors need to be integers."
        ))
    })
}

fn text(json: &Json) -> String {
    json.as_str().map_or_else(|| json.to_string(), str::to_owned)
}
