//! Creating and deleting topics, and adding partitions.

use std::collections::BTreeMap;

use client::Error;
use client::admin::{NewPartitions, NewTopic};
use inspection::topic_owner::TopicOwner;
use inspection::topic_settings::without_units;
use protocol::generated::create_partitions_request::CreatePartitionsTopic;
use protocol::generated::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use protocol::generated::{CreatePartitionsRequest, CreateTopicsRequest};
use serde::Deserialize;
use terminal::measures::{bytes, count_of};

use super::plan::{Difference, Plan, Preview};
use super::requests::{self, TIMEOUT_MS, only, validate};
use crate::cluster::topics::TopicRow;
use crate::error::{ApiError, Result};
use crate::http::Caller;

/// A new topic. Numbers that are absent take the cluster's defaults.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct Creation {
    topic: String,
    partitions: Option<i32>,
    replication_factor: Option<i16>,
    #[serde(default)]
    configs: BTreeMap<String, String>,
}

pub(super) async fn create(caller: &Caller, creation: Creation) -> Result<Plan> {
    let named_factor = creation.replication_factor;
    let mut new = validated(caller, creation).await?;
    // A factor in the request would turn off the minimum ISR that comes with the default factor.
    let factor = std::mem::replace(&mut new.replication_factor, named_factor);
    let mut rows = vec![Difference::added("Topic", &new.name)];
    let mut options = Vec::new();
    for (subject, option, shown, named) in [
        ("Partitions", "--partitions", new.partition_count, new.partition_count),
        (
            "Replication factor",
            "--replication-factor",
            factor.map(i32::from),
            named_factor.map(i32::from),
        ),
    ] {
        let shown = shown.map(|number| number.to_string());
        rows.push(Difference::added(subject, shown.as_deref().unwrap_or("the default")));
        options.extend(named.map(|number| (option, number.to_string())));
    }
    for (name, value) in &new.configs {
        rows.push(Difference::added(name, value));
        options.push(("--config", format!("{name}={value}")));
    }
    let mut arguments = vec!["--create", "--topic", &new.name];
    arguments.extend(options.iter().flat_map(|(option, value)| [*option, value]));
    let command = caller.settings.command("topics", &arguments);
    let mut preview = Preview::new(format!("Create topic {}", new.name), rows, command);
    if factor == Some(1) && caller.clients.cluster.metadata().nodes().len() > 1 {
        preview.warn("With one replica, a partition is offline whenever its broker is down.");
    }
    let admin = caller.clients.admin.clone();
    Ok(preview.executed_by(async move { only(admin.create_topics(&[new]).await) }))
}

pub(super) async fn delete(caller: &Caller, name: String) -> Result<Plan> {
    let topic = requests::topic(caller, &name).await?;
    reject_internal(&topic)?;
    // The id keeps a confirmation from deleting a later topic of the same name.
    let rows = vec![
        Difference::removed("Topic", &name),
        Difference::removed("Topic id", topic.id),
        Difference::removed("Partitions", topic.partitions.len()),
    ];
    let command = caller.settings.command("topics", &["--delete", "--topic", &name]);
    let mut preview = Preview::new(format!("Delete topic {name}"), rows, command);
    let warning = "All records of the topic, including any in tiered storage, and the offsets that \
                   groups have committed for it, are deleted. This cannot be undone.";
    preview.warn(content(caller, &name).await?);
    preview.warn(readers(caller, &name).await);
    preview.warn_of_owner(&name);
    preview.mark_destructive(&name, warning);
    let admin = caller.clients.admin.clone();
    Ok(preview.executed_by(async move { only(admin.delete_topics(&[name]).await) }))
}

/// Describes the records of a topic and their size, as of the last poll.
async fn content(caller: &Caller, name: &str) -> Result<String> {
    let (details, topology) = (caller.monitor.details().await?, caller.monitor.topology().await?);
    let row = TopicRow::of(&topology, &details, name);
    let row = row.as_ref();
    let count = row.and_then(|row| usize::try_from(row.record_count?.0).ok());
    let count = count
        .map_or_else(|| "an unknown number of records".to_owned(), |it| count_of(it, "record"));
    let local =
        row.and_then(|row| row.size_bytes).map_or_else(|| "an unknown size".to_owned(), bytes);
    let remote = row.and_then(|row| row.remote_bytes);
    let remote = remote.map(|it| format!(" and {} in the tier", bytes(it))).unwrap_or_default();
    Ok(format!("The topic has {count}, with {local} on its leaders{remote}."))
}

/// Names the groups that read a topic or have committed offsets for it.
async fn readers(caller: &Caller, name: &str) -> String {
    const NAMED_MAX: usize = 10;

    let Ok(list) = caller.groups.list().await else {
        return "The groups that read it are unknown.".to_owned();
    };
    let groups = list.groups.iter().filter(|group| group.topic_names().any(|it| it == name));
    let ids = Vec::from_iter(groups.map(|group| group.listing.group_id.as_str()));
    let named = ids[..ids.len().min(NAMED_MAX)].join(", ");
    let known = match ids.len() {
        0 => "No group reads it.".to_owned(),
        count if count <= NAMED_MAX => {
            format!("It is read by {}: {named}.", count_of(count, "group"))
        }
        count => format!("It is read by {count} groups, among them {named}."),
    };
    if list.gaps.is_empty() { known } else { format!("{known} Some groups could not be checked.") }
}

pub(super) async fn grow(caller: &Caller, name: String, total: i32) -> Result<Plan> {
    let topic = requests::topic(caller, &name).await?;
    reject_internal(&topic)?;
    let topics =
        vec![CreatePartitionsTopic { name: name.clone().into(), count: total, assignments: None }];
    let request = CreatePartitionsRequest { topics, timeout_ms: TIMEOUT_MS, validate_only: true };
    for result in validate(caller, None, &request).await?.decode()?.results {
        Error::check(result.error_code, result.error_message.as_deref())?;
    }
    let rows = vec![Difference::changed("Partitions", topic.partitions.len(), total)];
    let arguments = ["--alter", "--topic", &name, "--partitions", &total.to_string()];
    let command = caller.settings.command("topics", &arguments);
    let mut preview = Preview::new(format!("Add partitions to {name}"), rows, command);
    let warning = "Keys map to other partitions afterwards, so consumers may see the records of a \
                   key out of order, and a Streams application that reads the topic needs a reset. \
                   Partitions cannot be removed.";
    preview.warn_of_owner(&name);
    preview.mark_destructive(&name, warning);
    let (admin, new) = (caller.clients.admin.clone(), NewPartitions::increase_to(name, total));
    Ok(preview.executed_by(async move { only(admin.create_partitions(&[new]).await) }))
}

/// The topic with the defaults that the controller reports for it.
async fn validated(caller: &Caller, creation: Creation) -> Result<NewTopic> {
    let Creation { topic: name, partitions, replication_factor, mut configs } = creation;
    for (key, value) in &mut configs {
        *value = without_units(key, value).map_err(ApiError::bad_request)?;
    }
    let mut new = NewTopic {
        name,
        partition_count: partitions,
        replication_factor,
        configs,
        assignment: vec![],
    };
    let configs = new.configs.clone().into_iter();
    let configs = configs
        .map(|(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) });
    let topics = vec![CreatableTopic {
        name: new.name.clone().into(),
        num_partitions: partitions.unwrap_or(-1),
        replication_factor: replication_factor.unwrap_or(-1),
        assignments: Vec::new(),
        configs: configs.collect(),
    }];
    let request = CreateTopicsRequest { topics, timeout_ms: TIMEOUT_MS, validate_only: true };
    for result in validate(caller, None, &request).await?.decode()?.topics {
        Error::check(result.error_code, result.error_message.as_deref())?;
        // They are reported only to a principal that may describe the configuration.
        if result.num_partitions > 0 {
            new.partition_count = Some(result.num_partitions);
            new.replication_factor = Some(result.replication_factor);
        }
    }
    Ok(new)
}

/// Coordinators find their state by the partition count of their topic.
pub(super) fn reject_internal(topic: &client::Topic) -> Result<()> {
    let message = format!("{} is an internal topic; this change would lose its state", topic.name);
    let is_internal = topic.is_internal || TopicOwner::of(&topic.name) == Some(TopicOwner::Brokers);
    if is_internal { Err(ApiError::bad_request(message)) } else { Ok(()) }
}
