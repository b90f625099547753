//! Implements `--delete` and `--delete-offsets`.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use anyhow::Result;
use client::exception::Exception;
use client::{Error, TopicPartition};
use inspection::groups::ClusterGroups;
use protocol::ErrorCode;
use terminal::Style;
use terminal::arguments::Values;
use terminal::json_line::Object;
use terminal::output::{Cell, Column, Layout, Output, Table, Width};

use super::scope::Scope;
use crate::support::json_fields::JsonFields;
use crate::support::outcome;

pub(super) async fn groups(
    groups: &ClusterGroups,
    values: &Values,
    out: &mut dyn Output,
) -> Result<()> {
    let named = (!values.has("all-groups")).then(|| values.all("group"));
    let ids = groups.ids(named).await?;
    Ok(print_deletions("consumer", &groups.delete(&ids).await, out)?)
}

pub(crate) fn print_deletions(
    group_type: &str,
    results: &BTreeMap<String, Result<(), Error>>,
    out: &mut dyn Output,
) -> io::Result<()> {
    let rows = results.iter().map(|(group, result)| {
        let object = Object::new().with("group", group.as_str());
        object.with_outcome(exception(result).as_ref())
    });
    out.rows(rows, || outcome_of_groups(group_type, results))
}

pub(super) async fn offsets(
    groups: &ClusterGroups,
    values: &Values,
    out: &mut dyn Output,
) -> Result<()> {
    let group = values.last("group").unwrap_or_default();
    if values.all("group").count() > 1 {
        let message = "Found multiple arguments for option group, but you asked for only one";
        return Err(Exception::illegal_argument(message).into());
    }
    delete_offsets(groups, group, Scope::parse(values.all("topic"))?, out).await
}

pub(crate) async fn delete_offsets(
    groups: &ClusterGroups,
    group: &str,
    scope: Scope,
    out: &mut dyn Output,
) -> Result<()> {
    let mut partitions = scope.partitions;
    let mut results = BTreeMap::new();
    for name in scope.topics {
        match groups.topics(&BTreeSet::from([name.clone()])).await {
            Err(error) => {
                results.insert(TopicPartition::new(name, -1), Err(error));
            }
            Ok(topics) => {
                let all = topics.into_values().flat_map(|topic| topic.partitions);
                partitions.extend(all.map(|partition| TopicPartition::new(&name, partition.index)));
            }
        }
    }
    let deleted = groups.delete_offsets(group, &partitions).await;
    let first_error = deleted.values().find_map(|result| result.as_ref().err());
    out.heading(&verdict(group, first_error))?;
    results.extend(deleted);
    let mut rows: Vec<_> = results.iter().collect();
    if out.objects().is_none() {
        // Kafka's tool sorts the rows by the concatenation of topic and partition.
        rows.sort_by_cached_key(|(it, _)| format!("{}{}", it.topic, it.partition));
    }
    Ok(out.table(&table_of_offsets(group, &rows))?)
}

fn exception(result: &Result<(), Error>) -> Option<Exception> {
    result.as_ref().err().map(Exception::from)
}

fn outcome_of_groups(group_type: &str, results: &BTreeMap<String, Result<(), Error>>) -> String {
    let deleted = results.iter().filter(|(_, result)| result.is_ok());
    let deleted: Vec<String> = deleted.map(|(id, _)| format!("'{id}'")).collect();
    let deleted = deleted.join(", ");
    let failed = results.iter();
    let failed = failed.filter_map(|(id, result)| {
        let why = exception(result)?.with_class();
        Some(format!("* Group '{id}' could not be deleted due to: {why}\n"))
    });
    let failed: String = failed.collect();
    if failed.is_empty() {
        return format!("Deletion of requested {group_type} groups ({deleted}) was successful.\n");
    }
    let mut outcome = format!("\nError: Deletion of some {group_type} groups failed:\n{failed}");
    if !deleted.is_empty() {
        let what = format!("These {group_type} groups were deleted successfully:");
        outcome.push_str(&format!("\n{what} {deleted}\n"));
    }
    outcome
}

fn verdict(group: &str, error: Option<&Error>) -> String {
    let Some(error) = error else {
        return format!("Request succeeded for deleting offsets from group {group}.");
    };
    let code = error.code().unwrap_or(ErrorCode::UNKNOWN_SERVER_ERROR);
    match code {
        ErrorCode::INVALID_GROUP_ID
        | ErrorCode::GROUP_ID_NOT_FOUND
        | ErrorCode::GROUP_AUTHORIZATION_FAILED
        | ErrorCode::NON_EMPTY_GROUP => format!("\nError: {}", Exception::from(error).message),
        ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC
        | ErrorCode::TOPIC_AUTHORIZATION_FAILED
        | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {
            let message = "Encountered some partition-level error, see the follow-up details.";
            format!("\nError: {message}")
        }
        code => {
            let name = code.name();
            format!("\nError: Encountered some unknown error: {name}")
        }
    }
}

fn table_of_offsets(group: &str, results: &[(&TopicPartition, &Result<(), Error>)]) -> Table {
    let rows = results.iter().map(|(TopicPartition { topic, partition: id }, result)| {
        let exception = exception(result);
        let status = match &exception {
            None => "Successful".to_owned(),
            Some(exception) => format!("Error: {}", exception.with_class()),
        };
        let [error, class] = outcome::outcome_cells(exception.as_ref());
        vec![
            Cell::of(group),
            Cell::of(topic.as_str()),
            Cell::of(Some(*id).filter(|id| *id >= 0)),
            Cell::of(status).mark(Style::Failure, exception.is_some()),
            error,
            class,
        ]
    });
    let [error, class] = outcome::OUTCOME_COLUMNS;
    Table {
        layout: Layout::HEADED,
        columns: vec![
            Column::json_only("group"),
            Column::new("topic", "TOPIC", Width::AtLeast(15)),
            Column::new("partition", "PARTITION", Width::Fixed(10)),
            Column::text_only("STATUS", Width::Fixed(15)),
            error,
            class,
        ],
        rows: rows.collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(code: ErrorCode) -> Result<(), Error> {
        Err(Error::broker(code, None))
    }

    #[test]
    fn groups_that_are_deleted_and_those_that_are_not_are_told() {
        let mut results = BTreeMap::from([("a".to_owned(), Ok(())), ("b".to_owned(), Ok(()))]);
        let expected = "Deletion of requested consumer groups ('a', 'b') was successful.\n";
        assert_eq!(outcome_of_groups("consumer", &results), expected);
        results.insert("b".to_owned(), refused(ErrorCode::NON_EMPTY_GROUP));
        let expected = "
Error: Deletion of some consumer groups failed:
* Group 'b' could not be deleted due to: org.apache.kafka.common.errors.GroupNotEmptyException: \
                        The group is not empty.

These consumer groups were deleted successfully: 'a'
";
        assert_eq!(outcome_of_groups("consumer", &results), expected);
    }

    #[test]
    fn offsets_that_are_deleted_and_those_that_are_not_are_told() {
        let results = BTreeMap::from([
            (TopicPartition::new("t1", 0), Ok(())),
            (TopicPartition::new("t2", -1), refused(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)),
        ]);
        let expected = "
TOPIC           PARTITION  STATUS         
t1              0          Successful     
t2              -          Error: org.apache.kafka.common.errors.UnknownTopicOrPartitionException: \
                        This server does not host this topic-partition.
";
        let rows: Vec<_> = results.iter().collect();
        assert_eq!(table_of_offsets("g", &rows).text(), expected);
        let verdict = |code| verdict("g", refused(code).as_ref().err());
        let not_found = "\nError: The group id does not exist.";
        assert_eq!(verdict(ErrorCode::GROUP_ID_NOT_FOUND), not_found);
        let strange = "\nError: Encountered some unknown error: NOT_COORDINATOR";
        assert_eq!(verdict(ErrorCode::NOT_COORDINATOR), strange);
    }
}
