//! Prints a topic as two tables, one for the topic and one for its partitions. In JSON, a topic is
//! one object, which has the partitions in a field.

use std::io;

use serde_json::{Value, json};
use terminal::Style;
use terminal::json_line::{Object, array};
use terminal::measures::join;
use terminal::output::{Cell, Column, Layout, Output, Table, Width};

use super::{Excerpt, Partition};
use crate::topics::id_text;

const PLAIN: Width = Width::Fixed(0);

impl Excerpt<'_> {
    /// Prints the topic and the selected partitions, or nothing if the filter selects nothing.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub(in crate::topics) fn print(&self, out: &mut dyn Output) -> io::Result<()> {
        let has_objects = out.objects().is_some();
        if self.is_with_topic || has_objects && !self.partitions.is_empty() {
            out.table(&self.topic_table())?;
        }
        match has_objects {
            true => Ok(()),
            false => out.table(&self.partition_table()),
        }
    }

    fn topic_table(&self) -> Table {
        let topic = self.topic;
        let configs = topic.set_configs().fold(Object::new(), |configs, config| {
            configs.with(&config.name, config.value.as_deref())
        });
        let config_texts = topic.set_configs().map(|config| {
            let value = config.value.as_deref().unwrap_or("null");
            format!("{}={value}", config.name)
        });
        let config_texts: Vec<_> = config_texts.collect();
        let id = match id_text(topic.id) {
            Some(id) => Cell::of(id),
            None => Cell::without_text(Value::Null),
        };
        let partitions = array(self.partition_table().objects().map(Object::finish));
        Table {
            layout: Layout::Labelled { before: "", separator: "\t", wraps: true },
            columns: vec![
                Column::new("topic", "Topic", PLAIN),
                Column::new("topicId", "TopicId", PLAIN),
                Column::new("partitionCount", "PartitionCount", PLAIN),
                Column::new("replicationFactor", "ReplicationFactor", PLAIN),
                Column::new("configs", "Configs", PLAIN),
                Column::json_only("partitions"),
            ],
            rows: vec![vec![
                Cell::of(topic.name.as_str()).mark(Style::Heading, true),
                id,
                Cell::of(topic.partitions.len()),
                Cell::of(topic.replication_factor()),
                Cell::of_json(configs.finish(), config_texts.join(",")),
                Cell::of_json(partitions, ""),
            ]],
        }
    }

    fn partition_table(&self) -> Table {
        let partitions = self.partitions.iter();
        Table {
            layout: Layout::Labelled { before: "\t", separator: "\t", wraps: false },
            columns: vec![
                Column::text_only("Topic", PLAIN),
                Column::new("partition", "Partition", PLAIN).essential(),
                Column::new("leader", "Leader", PLAIN).essential(),
                Column::new("replicas", "Replicas", PLAIN),
                Column::new("isr", "Isr", PLAIN).essential(),
                Column::new("addingReplicas", "Adding Replicas", PLAIN),
                Column::new("removingReplicas", "Removing Replicas", PLAIN),
                Column::new("elr", "Elr", PLAIN),
                Column::new("lastKnownElr", "LastKnownElr", PLAIN),
            ],
            rows: partitions.map(|each| each.cells(&self.topic.name)).collect(),
        }
    }
}

impl Partition {
    fn cells(&self, topic: &str) -> Vec<Cell> {
        let leader = self.leader.map_or("none".to_owned(), |id| id.to_string());
        let change = self.reassignment.as_ref();
        let [adding, removing] = match change {
            Some(change) => [&change.adding, &change.removing].map(|ids| brokers(ids)),
            None => [(); 2].map(|()| Cell::without_text(json!([]))),
        };
        let or_unknown = |ids: &Option<Vec<i32>>| match ids {
            Some(ids) => brokers(ids),
            None => Cell::with_text(Value::Null, "N/A"),
        };
        vec![
            Cell::of(topic),
            Cell::of(self.index),
            Cell::with_text(self.leader, leader).mark(Style::Failure, self.leader.is_none()),
            brokers(&self.replicas),
            brokers(&self.isr).mark(Style::Warning, self.is_under_replicated()),
            adding,
            removing,
            or_unknown(&self.eligible_leader_replicas),
            or_unknown(&self.last_known_eligible),
        ]
    }

    /// Whether replicas are missing in the ISR, apart from those that a reassignment adds.
    fn is_under_replicated(&self) -> bool {
        let change = self.reassignment.as_ref();
        let adding_count = change.map_or(0, |change| change.adding.len());
        self.isr.len() + adding_count < self.replicas.len()
    }
}

fn brokers(ids: &[i32]) -> Cell {
    Cell::with_text(json!(ids), join(ids))
}
