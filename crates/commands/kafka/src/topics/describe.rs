//! `--describe`: requests the partitions, configurations and reassignments of topics.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use client::admin::{self, ConfigEntry, ConfigResource, PartitionDescription, TopicDescription};
use client::exception::Exception;
use client::{Admin, TopicPartition};
use protocol::uuid::UuidError;
use protocol::{Collect, Uuid};
use target::cluster::is_quorum_missing;
use terminal::arguments::jopt::Parsed;
use terminal::output::Output;

use super::Selection;
use super::described_topic::{Filter, Partition, Topic};
use crate::support::single_value::SingleValue;

/// Without an active controller, Klamm's brokers list reassignments from their own metadata after
/// 3 s, and Kafka's never respond.
const TIMEOUT_WITHOUT_QUORUM: Duration = Duration::from_secs(5);

/// The arguments of a description, besides the selection of topics.
#[derive(Debug, Default)]
pub struct DescribeArguments {
    topic_id: Option<Uuid>,
    filter: Filter,
}

type Reassignments = BTreeMap<TopicPartition, admin::Reassignment>;

impl DescribeArguments {
    /// # Errors
    /// Fails if an option has an invalid value.
    pub(super) fn of(parsed: &Parsed) -> Result<Self, Exception> {
        // The value is only validated, because the admin client chooses its own page size.
        parsed.integer("partition-size-limit-per-response")?;
        let topic_id = match parsed.single("topic-id")? {
            None => None,
            Some(text) => {
                let id = text.parse::<Uuid>();
                Some(id.map_err(|error| no_uuid(text, &error))?)
            }
        };
        let has = |option| parsed.values.has(option);
        Ok(Self {
            topic_id: topic_id.filter(|id| !id.is_zero()),
            filter: Filter {
                under_replicated: has("under-replicated-partitions"),
                unavailable: has("unavailable-partitions"),
                under_min_isr: has("under-min-isr-partitions"),
                at_min_isr: has("at-min-isr-partitions"),
                overridden_topics: has("topics-with-overrides"),
            },
        })
    }

    /// Returns the names of the selected topics.
    ///
    /// # Errors
    /// Fails if a named topic does not exist, unless `--if-exists` is given.
    pub(super) fn topics(
        &self,
        selection: &Selection,
        known: &[Arc<client::Topic>],
    ) -> Result<Vec<String>> {
        let Some(id) = self.topic_id else {
            return selection.existing(known);
        };
        let found = known.iter().filter(|topic| topic.id == id);
        let found: Vec<_> = found.map(|topic| topic.name.to_string()).collect();
        if found.is_empty() && !selection.if_exists {
            let message = format!("TopicId '{id}' does not exist as expected");
            return Err(Exception::illegal_argument(message).into());
        }
        Ok(found)
    }

    /// Describes these topics, sorted by name.
    ///
    /// # Errors
    /// Fails if a topic does not exist, or the cluster rejects a request.
    pub async fn execute(
        self,
        admin: &Admin,
        topics: Vec<String>,
        out: &mut dyn Output,
    ) -> Result<()> {
        let described = admin.describe_topics(&topics).await.into_values();
        let described: Vec<_> = described.collect::<client::Result<_>>()?;
        let resources: Vec<_> = topics.into_iter().map(ConfigResource::topic).collect();
        let mut configs = admin.describe_configs(&resources, false).await;
        let cluster = admin.describe_cluster().await?;
        let live = cluster.nodes.iter().map(|each| each.id).collect_set();
        let reassignments = reassignments(admin, &described).await?;
        for topic in described {
            let resource = ConfigResource::topic(&topic.name);
            let configs = configs.remove(&resource).transpose()?.unwrap_or_default();
            let topic = assemble(topic, configs, &reassignments);
            let excerpt = topic.through(self.filter, &live)?;
            excerpt.print(out)?;
        }
        Ok(())
    }
}

/// Lists the current reassignments. The list is empty if the brokers do not support or authorize
/// the request, or if the request times out while there is no active controller.
async fn reassignments(admin: &Admin, topics: &[TopicDescription]) -> Result<Reassignments> {
    let partitions = topics.iter().flat_map(|topic| {
        let indexes = topic.partitions.iter().map(|each| each.index);
        indexes.map(|index| TopicPartition::new(topic.name.clone(), index))
    });
    let partitions: Vec<_> = partitions.collect();
    let admin =
        if is_quorum_missing() { &admin.with_timeout(TIMEOUT_WITHOUT_QUORUM) } else { admin };
    match admin.list_partition_reassignments(Some(&partitions)).await {
        Ok(reassignments) => Ok(reassignments),
        Err(error) => match Exception::from(&error).class {
            "UnsupportedVersionException" | "ClusterAuthorizationException" => {
                Ok(Reassignments::new())
            }
            "TimeoutException" if is_quorum_missing() => Ok(Reassignments::new()),
            _ => Err(error.into()),
        },
    }
}

fn assemble(
    topic: TopicDescription,
    configs: Vec<ConfigEntry>,
    reassignments: &Reassignments,
) -> Topic {
    let partitions = topic.partitions.into_iter().map(|partition| {
        let key = TopicPartition::new(topic.name.clone(), partition.index);
        assemble_partition(partition, reassignments.get(&key))
    });
    Topic { partitions: partitions.collect(), configs, name: topic.name, id: topic.id }
}

fn assemble_partition(
    partition: PartitionDescription,
    reassignment: Option<&admin::Reassignment>,
) -> Partition {
    Partition {
        index: partition.index,
        leader: partition.leader,
        replicas: partition.replicas,
        isr: partition.isr,
        eligible_leader_replicas: partition.eligible_leader_replicas,
        last_known_eligible: partition.last_known_elr,
        reassignment: reassignment.cloned(),
    }
}

/// The exception of Java for a text that is not a UUID.
fn no_uuid(text: &str, error: &UuidError) -> Exception {
    /// The length of 16 bytes in base64 with padding.
    const LENGTH_MAX: usize = 24;

    let prefix: String = text.chars().take(LENGTH_MAX).collect();
    if prefix != text {
        return Exception::illegal_argument(format!(
            "Input string with prefix `{prefix}` is too long to be decoded as a base64 UUID"
        ));
    }
    let digits = text.trim_end_matches('=');
    let is_digit = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
    let bytes = digits.len() * 3 / 4;
    let is_base64 = digits.bytes().all(is_digit) && digits.len() % 4 != 1;
    if !is_base64 || bytes == 16 {
        return Exception::illegal_argument(error.to_string());
    }
    Exception::illegal_argument(format!(
        "Input string `{text}` decoded as {bytes} bytes, which is not equal to the expected 16 \
         bytes of a base64-encoded UUID"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_that_is_no_uuid_is_refused_in_the_words_of_java() {
        let message = |text: &str| no_uuid(text, &text.parse::<Uuid>().unwrap_err()).message;
        let short = "Input string `nonsense` decoded as 6 bytes, which is not equal to the \
                     expected 16 bytes of a base64-encoded UUID";
        assert_eq!(message("nonsense"), short);
        let long = "Input string with prefix `AAAAAAAAAAAAAAAAAAAAAAAA` is too long to be \
                    decoded as a base64 UUID";
        assert_eq!(message("AAAAAAAAAAAAAAAAAAAAAAAAA"), long);
        let no_digit = "parse uuid: `no id` is not 22 characters of base64url";
        assert_eq!(message("no id"), no_digit);
    }
}
