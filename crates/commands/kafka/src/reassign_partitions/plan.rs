//! Parses and checks a plan: the JSON file (version 1) with the target replicas of partitions.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io::Write;

use anyhow::Result;
use balancer::reassignment::throttles;
use client::TopicPartition;
use inspection::administration::Administration;
use protocol::Collect;
use terminal::measures::join;

use crate::support::json_file::{self, Field};

/// The `log_dirs` entry that leaves the choice of the log directory to the broker.
pub(super) const ANY: &str = "any";

const NOT_JSON: &str = "The file is not a valid JSON";

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Plan {
    /// The partitions in the order of the file, each with its brokers (preferred leader first).
    pub(super) partitions: Vec<(TopicPartition, Vec<i32>)>,
    /// The target log directory of each replica for which the plan names a directory.
    pub(super) directories: BTreeMap<Replica, String>,
}

/// A replica of a partition. Replicas sort by broker first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Replica {
    pub(super) broker: i32,
    pub(super) partition: TopicPartition,
}

impl fmt::Display for Replica {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}-{}", self.partition, self.broker)
    }
}

impl Plan {
    /// Removes the throttles of all brokers, and of the topics of the plan.
    pub(super) async fn clear_throttles(
        &self,
        cluster: &Administration,
        out: &mut dyn Write,
    ) -> Result<()> {
        let mut brokers = cluster.node_ids().await?;
        brokers.extend(self.partitions.iter().flat_map(|(_, replicas)| replicas));
        let topics = self.partitions.iter().map(|(it, _)| &it.topic);
        throttles::clear(cluster, brokers, topics.collect_set(), out).await
    }

    /// # Errors
    /// Fails if the text is not a valid plan.
    pub(super) fn parse(text: &str) -> Result<Self> {
        Self::of(&json_file::parse(text, NOT_JSON)?.root_of_version_1()?.content("partitions")?)
    }

    /// Parses a plan for `--execute`, which must not be empty or contain duplicates.
    ///
    /// # Errors
    /// Fails if the text is not such a plan.
    pub(super) fn parse_executable(text: &str) -> Result<Self> {
        let json = json_file::parse(text, NOT_JSON)?;
        let root = json.root_of_version_1()?;
        let entries = root.objects("partitions")?;
        if entries.is_empty() {
            let message = "Partition reassignment list cannot be empty";
            return Err(root.error_about("partitions", message));
        }
        let plan = Self::of(&entries)?;
        plan.check(&entries)?;
        Ok(plan)
    }

    fn of(entries: &[Field<'_>]) -> Result<Self> {
        let mut plan = Self { partitions: Vec::new(), directories: BTreeMap::new() };
        for entry in entries {
            plan.add(entry)?;
        }
        Ok(plan)
    }

    fn add(&mut self, entry: &Field<'_>) -> Result<()> {
        let partition = entry.partition()?;
        let replicas = entry.field("replicas")?.elements()?;
        let replicas: Vec<i32> = replicas.iter().map(Field::integer).collect::<Result<_>>()?;
        if let Some(field) = entry.get("log_dirs") {
            let directories: Vec<&str> =
                field.elements()?.iter().map(Field::string).collect::<Result<_>>()?;
            if directories.len() != replicas.len() {
                let (name, directories) = (partition.to_string(), directories.join(", "));
                return Err(field.error(format!(
                    "Size of replicas list {replicas:?} is different from size of log dirs list \
                     [{directories}] for partition {name}"
                )));
            }
            for (broker, directory) in replicas.iter().zip(directories) {
                let replica = Replica { broker: *broker, partition: partition.clone() };
                if directory != ANY {
                    self.directories.insert(replica, directory.to_owned());
                }
            }
        }
        self.partitions.push((partition, replicas));
        Ok(())
    }

    /// Runs the checks in the same order as Kafka's tool. `entries` has each partition's object.
    fn check(&self, entries: &[Field<'_>]) -> Result<()> {
        let all = || self.partitions.iter().zip(entries);
        if let Some((_, entry)) = all().find(|((_, replicas), _)| replicas.is_empty()) {
            return Err(entry.field("replicas")?.error("Partition replica list cannot be empty"));
        }
        json_file::check_unique_partitions(entries, |names| {
            format!("Partition reassignment contains duplicate topic partitions: {}", join(names))
        })?;
        let repeating = all().filter_map(|((partition, replicas), entry)| {
            let twice = join(&duplicates(replicas.iter().copied()));
            (!twice.is_empty())
                .then(|| (format!("{partition} contains multiple entries for {twice}"), entry))
        });
        let (repeating, entries): (Vec<_>, Vec<_>) = repeating.unzip();
        if let Some(entry) = entries.first() {
            let message = "Partition replica lists may not contain duplicate entries";
            let message = format!("{message}: {}", repeating.join(". "));
            return Err(entry.field("replicas")?.error(message));
        }
        Ok(())
    }
}

/// The items that occur more than once, in order.
pub(super) fn duplicates<T: Ord + Clone>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    let (mut seen, mut twice) = (BTreeSet::new(), BTreeSet::new());
    for item in items {
        if !seen.insert(item.clone()) {
            twice.insert(item);
        }
    }
    twice.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(partitions: &str) -> Result<Plan> {
        Plan::parse_executable(&format!(r#"{{"version": 1, "partitions": [{partitions}]}}"#))
    }

    fn refusal(partitions: &str) -> String {
        plan(partitions).unwrap_err().to_string()
    }

    #[test]
    fn a_plan_names_brokers_and_perhaps_directories() {
        let plan = plan(
            r#"{"topic": "b", "partition": 0, "replicas": [2, 1], "log_dirs": ["any", "/d"]},
               {"topic": "a", "partition": 3, "replicas": [1]}"#,
        );
        let plan = plan.unwrap();
        let b_0 = TopicPartition::new("b", 0);
        let targets = [(b_0.clone(), vec![2, 1]), (TopicPartition::new("a", 3), vec![1])];
        assert_eq!(plan.partitions, targets);
        let replica = Replica { broker: 1, partition: b_0 };
        assert_eq!(replica.to_string(), "b-0-1");
        let directories = BTreeMap::from([(replica, "/d".to_owned())]);
        assert_eq!(plan.directories, directories);
    }

    #[test]
    fn a_refusal_knows_the_line_and_field() {
        let check = |second: &str, field: &str| {
            let first = r#"{"topic": "a", "partition": 0, "replicas": [1]}"#;
            let error = plan(&format!("\n{first},\n{{\"topic\": \"a\", {second}}}")).unwrap_err();
            assert_eq!(json_file::place_of(&error), format!("line 3, field partitions[1]{field}"));
        };
        check(r#""partition": 0, "replicas": [1]"#, "");
        check(r#""partition": 1, "replicas": []"#, ".replicas");
        check(r#""partition": 1, "replicas": [2, 2]"#, ".replicas");
        check(r#""partition": 1, "replicas": [2, "3"]"#, ".replicas[1]");
        check(r#""partition": 1, "replicas": [2], "log_dirs": []"#, ".log_dirs");
        assert_eq!(json_file::place_of(&plan("").unwrap_err()), "line 1, field partitions");
    }

    #[test]
    fn a_misspelled_plan_is_not_an_empty_plan() {
        let error = Plan::parse(r#"{"version": 1, "partition": []}"#).unwrap_err();
        assert_eq!(error.to_string(), "Unknown field `partition`; expected `partitions`");
        assert_eq!(json_file::place_of(&error), "line 1, where field partitions is missing");
        for empty in ["{}", r#"{"version": 1}"#, r#"{"note": "", "partitions": []}"#] {
            assert!(Plan::parse(empty).unwrap().partitions.is_empty());
        }
    }

    #[test]
    fn plans_that_cannot_be_carried_out_are_refused() {
        let empty = "Partition reassignment list cannot be empty";
        assert_eq!(refusal(""), empty);
        let empty = "Partition replica list cannot be empty";
        let nowhere = r#"{"topic": "a", "partition": 0, "replicas": []}"#;
        assert_eq!(refusal(nowhere), empty);
        let a_0 = r#"{"topic": "a", "partition": 0, "replicas": [1]}"#;
        let twice = "Partition reassignment contains duplicate topic partitions: a-0";
        assert_eq!(refusal(&format!("{a_0}, {a_0}")), twice);
        let one = r#"{"topic": "a", "partition": 0, "replicas": [1, 2, 1]}"#;
        let twice = "Partition replica lists may not contain duplicate entries: a-0 contains \
                     multiple entries for 1";
        assert_eq!(refusal(one), twice);
        let few = r#"{"topic": "a", "partition": 0, "replicas": [1, 2], "log_dirs": ["any"]}"#;
        let different = "Size of replicas list [1, 2] is different from size of log dirs list \
                         [any] for partition a-0";
        assert_eq!(refusal(few), different);
    }
}
