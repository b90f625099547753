//! `--delete`, `--delete-offsets` and `--reset-offsets`.
//!
//! Invariant: a topic is deleted only if the group's topology lists it as an internal topic but not
//! as a source topic, and its name is that of an internal topic of this application. Kafka's tool
//! deletes any topic that `--delete-internal-topic` names.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use client::admin::StreamsGroupDescription;
use client::exception::Exception;
use client::{Admin, ErrorCode, TopicPartition};
use inspection::failure::execution_failure;
use inspection::groups::ClusterGroups;
use inspection::offset_reset::check_partitions;
use inspection::topic_owner::is_of_application;
use protocol::Collect;
use terminal::arguments::Values;
use terminal::output::Output;

use super::existing_partitions;
use super::options::{ALL_INPUTS, DELETE_ALL_INTERNAL, DELETE_INTERNAL, INPUT};
use crate::consumer_groups::{self, Scope, named_partitions, new_offsets};
use crate::typed_groups::STREAMS_GROUPS;

pub(super) async fn delete_groups(
    admin: &Admin,
    ids: Vec<String>,
    values: &Values,
    out: &mut dyn Output,
) -> Result<()> {
    // Deleting a group also deletes its topology, so the internal topics are read first.
    let mut topics = BTreeMap::new();
    if values.has(DELETE_ALL_INTERNAL) {
        for (id, described) in admin.describe_streams_topologies(&ids).await {
            match described {
                Ok(group) => topics.extend([(id, internal_topics(&group))]),
                Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => {}
                Err(error) => return Err(execution_failure(error).into()),
            }
        }
    }
    let results = STREAMS_GROUPS.delete(admin, ids).await?;
    consumer_groups::print_deletions("streams", &results, out)?;
    topics.retain(|id, topics| !topics.is_empty() && matches!(results.get(id), Some(Ok(()))));
    if !topics.is_empty() {
        delete_topics(admin, &Vec::from_iter(topics.values().flatten().cloned())).await?;
        let ids = Vec::from_iter(topics.into_keys()).join("', '");
        out.heading(&format!(
            "Deletion of associated internal topics of the streams groups ('{ids}') was successful."
        ))?;
    }
    Ok(())
}

pub(super) async fn delete_offsets(
    admin: &Admin,
    described: &StreamsGroupDescription,
    values: &Values,
    out: &mut dyn Output,
) -> Result<()> {
    let groups = ClusterGroups::new(admin.clone(), terminal::warn);
    let mut scope = Scope::parse(values.all(INPUT))?;
    if values.has(ALL_INPUTS) {
        scope.partitions = committed_sources(&groups, described).await?;
    }
    consumer_groups::delete_offsets(&groups, &described.group.group_id, scope, out).await
}

pub(super) async fn reset_offsets(
    admin: &Admin,
    described: Vec<StreamsGroupDescription>,
    values: &Values,
    out: &mut dyn Output,
) -> Result<()> {
    let groups = ClusterGroups::new(admin.clone(), terminal::warn);
    let mut plan = BTreeMap::new();
    for described in described {
        let (id, state) = (&described.group.group_id, &described.group.state);
        if !described.group.members.is_empty() {
            consumer_groups::tell_of_active_group(id, state, out)?;
            plan.insert(id.clone(), BTreeMap::new());
            continue;
        }
        let topics = topics_to_delete(&described, values)?;
        let partitions = partitions((admin, &groups), &described, values).await?;
        check_partitions(&groups, &partitions).await?;
        let offsets = new_offsets(&groups, values, id, &partitions, out).await?;
        if values.has("execute") {
            groups.commit(id, &offsets).await?;
            delete_topics(admin, &topics).await?;
        }
        plan.insert(id.clone(), offsets);
    }
    consumer_groups::print_plan(&plan, values, out)
}

async fn partitions(
    (admin, groups): (&Admin, &ClusterGroups),
    described: &StreamsGroupDescription,
    values: &Values,
) -> Result<BTreeSet<TopicPartition>> {
    if values.has(ALL_INPUTS) {
        let inputs = described.topology.input_topics();
        return existing_partitions(admin, inputs.filter(|it| is_source(described, it))).await;
    }
    let partitions = named_partitions(groups, values, INPUT).await?;
    let inputs = BTreeSet::from_iter(described.topology.input_topics());
    if partitions.iter().any(|it| !inputs.contains(it.topic.as_str())) {
        let id = &described.group.group_id;
        let message = format!("One or more topics are not part of the group '{id}'.");
        return Err(Exception::illegal_argument(message).into());
    }
    Ok(partitions)
}

async fn committed_sources(
    groups: &ClusterGroups,
    described: &StreamsGroupDescription,
) -> Result<BTreeSet<TopicPartition>> {
    let committed = groups.committed_offsets(&described.group.group_id).await?.into_keys();
    Ok(committed.filter(|it| is_source(described, &it.topic)).collect_set())
}

fn topics_to_delete(described: &StreamsGroupDescription, values: &Values) -> Result<Vec<String>> {
    let mut topics = internal_topics(described);
    if let Some(name) =
        values.all(DELETE_INTERNAL).find(|name| topics.iter().all(|topic| topic != name))
    {
        let id = &described.group.group_id;
        let message = format!("Topic '{name}' is not an internal topic of the group '{id}'.");
        return Err(Exception::illegal_argument(message).into());
    }
    topics.retain(|topic| {
        values.has(DELETE_ALL_INTERNAL) || values.all(DELETE_INTERNAL).any(|name| name == topic)
    });
    Ok(topics)
}

fn internal_topics(described: &StreamsGroupDescription) -> Vec<String> {
    let subtopologies = described.topology.subtopologies.values();
    let topics = subtopologies
        .flat_map(|it| it.repartition_source_topics.keys().chain(it.changelog_topics.keys()));
    let own = topics
        .filter(|it| is_of_application(&described.group.group_id, it) && !is_source(described, it));
    own.cloned().collect()
}

fn is_source(described: &StreamsGroupDescription, topic: &str) -> bool {
    described.topology.subtopologies.values().any(|it| it.source_topics.contains(topic))
}

/// Deletes topics. A topic that does not exist counts as deleted.
async fn delete_topics(admin: &Admin, topics: &[String]) -> Result<()> {
    let mut errors = admin.delete_topics(topics).await.into_values().filter_map(Result::err);
    let error = errors.find(|it| it.code() != Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
    error.map_or(Ok(()), |error| Err(execution_failure(error).into()))
}
