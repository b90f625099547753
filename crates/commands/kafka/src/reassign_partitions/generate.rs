//! `--generate`: prints the current assignment of topics, and proposes one for the given brokers.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, anyhow, bail};
use balancer::reassignment::replicas;
use client::TopicPartition;
use client::admin::NodeDescription;
use inspection::administration::Administration;
use metadata::controller::{UsableBroker, place};
use protocol::Collect;
use terminal::arguments::jopt::Parsed;
use terminal::json_line;
use terminal::output::Output;

use super::plan::duplicates;
use super::{assignment, directories};
use crate::support::json_file;
use crate::support::random::Random;
use crate::support::single_value::SingleValue;

#[derive(Debug)]
pub(super) struct Wanted {
    topics: BTreeSet<String>,
    brokers: BTreeSet<i32>,
    is_rack_aware: bool,
}

impl Wanted {
    /// # Errors
    /// Fails if a broker id is not a number, the topics file is invalid, or a list has duplicates.
    pub(super) fn of(parsed: &Parsed, text: &str) -> Result<Self> {
        let brokers = parsed.single("broker-list")?.unwrap_or_default();
        let brokers = brokers.trim_end_matches(',').split(',').map(|id| {
            let number = id.parse();
            number.map_err(|_| anyhow!("For input string: \"{id}\""))
        });
        let brokers: Vec<i32> = brokers.collect::<Result<_>>()?;
        let twice = duplicates(brokers.iter().copied());
        if !twice.is_empty() {
            bail!("Broker list contains duplicate entries: {twice:?}");
        }
        let topics = topics(text)?;
        let twice = duplicates(topics.iter().cloned()).join(", ");
        if !twice.is_empty() {
            bail!("List of topics to reassign contains duplicate entries: [{twice}]");
        }
        Ok(Self {
            topics: topics.into_iter().collect_set(),
            brokers: brokers.into_iter().collect_set(),
            is_rack_aware: !parsed.values.has("disable-rack-aware"),
        })
    }

    /// # Errors
    /// Fails if a topic does not exist, or there are too few brokers for its replicas.
    pub(super) async fn run(&self, cluster: &Administration, out: &mut dyn Output) -> Result<()> {
        let current = replicas::of_topics(cluster, &self.topics.iter().collect_set()).await?;
        let directories = directories::current(cluster, &current).await?;
        let proposed = self.propose(&current, &cluster.admin.describe_cluster().await?.nodes)?;
        let current = assignment::json(&current, &directories);
        let proposed = assignment::json(&proposed, &BTreeMap::new());
        let row = json_line::Object::new().with_json("current", &current);
        Ok(out.rows([row.with_json("proposed", &proposed)], || {
            format!(
                "Current partition replica assignment\n{current}\n\nProposed partition \
                 reassignment configuration\n{proposed}\n"
            )
        })?)
    }

    /// Places replicas as the controller does for new topics.
    fn propose(
        &self,
        current: &BTreeMap<TopicPartition, Vec<i32>>,
        brokers: &[NodeDescription],
    ) -> Result<BTreeMap<TopicPartition, Vec<i32>>> {
        let brokers = brokers.iter().filter(|each| self.brokers.contains(&each.id));
        let brokers: Vec<UsableBroker<'_>> = brokers
            .map(|broker| UsableBroker {
                id: broker.id,
                rack: broker.rack.as_deref().filter(|_| self.is_rack_aware),
                is_fenced: false,
            })
            .collect();
        let rackless_count = brokers.iter().filter(|each| each.rack.is_none()).count();
        if self.is_rack_aware && rackless_count != 0 && rackless_count != brokers.len() {
            bail!(
                "Not all brokers have rack information. Add --disable-rack-aware in command line \
                 to make replica assignment without rack information."
            );
        }
        let mut topics: BTreeMap<&String, (i32, i16)> = BTreeMap::new();
        for (TopicPartition { topic, .. }, replicas) in current {
            let factor = i16::try_from(replicas.len()).context("there are too many replicas")?;
            topics.entry(topic).or_insert((0, factor)).0 += 1;
        }
        let mut proposed = BTreeMap::new();
        for (topic, (count, factor)) in topics {
            let placed = place(brokers.iter().copied(), count, factor, &mut Random);
            let placed = placed.map_err(anyhow::Error::msg)?;
            proposed.extend((0..).map(|id| TopicPartition::new(topic, id)).zip(placed));
        }
        Ok(proposed)
    }
}

/// The topics that a file names.
fn topics(text: &str) -> Result<Vec<String>> {
    let json = json_file::parse(text, "The input string is not a valid JSON")?;
    let topics = json.root_of_version_1()?.content("topics")?.into_iter();
    topics.map(|topic| Ok(topic.field("topic")?.string()?.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use terminal::arguments::jopt::parse;

    use super::*;
    use crate::reassign_partitions::options::TOOL;

    fn wanted(brokers: &str, topics: &str) -> Result<Wanted> {
        let arguments = ["--broker-list", brokers].map(str::to_owned);
        let parsed = parse(TOOL.options, &arguments).unwrap();
        Wanted::of(&parsed, topics)
    }

    #[test]
    fn topics_and_brokers_are_named_once() {
        let topics = r#"{"topics": [{"topic": "b"}, {"topic": "a"}], "version": 1}"#;
        let found = wanted("2,1,", topics).unwrap();
        assert_eq!(found.brokers, BTreeSet::from([1, 2]));
        assert_eq!(found.topics, BTreeSet::from(["a", "b"].map(str::to_owned)));
        let refusal = |brokers, topics| wanted(brokers, topics).unwrap_err().to_string();
        assert_eq!(refusal("1,x", topics), "For input string: \"x\"");
        let twice = "Broker list contains duplicate entries: [1]";
        assert_eq!(refusal("1,2,1", topics), twice);
        let topics = r#"{"topics": [{"topic": "b"}, {"topic": "b"}]}"#;
        let twice = "List of topics to reassign contains duplicate entries: [b]";
        assert_eq!(refusal("1", topics), twice);
        let none = "The input string is not a valid JSON: expected value at line 1 column 1";
        assert_eq!(refusal("1", "b"), none);
        let misspelled = "Unknown field `topic`; expected `topics`";
        assert_eq!(refusal("1", r#"{"topic": [{"topic": "b"}]}"#), misspelled);
    }
}
