//! `--alter`: adds partitions to topics.

use anyhow::Result;
use client::Admin;
use client::admin::NewPartitions;
use client::exception::Exception;
use inspection::failure::first_failure;
use terminal::arguments::jopt::Parsed;

use super::assignment;
use crate::support::single_value::SingleValue;

#[derive(Debug)]
pub(super) struct Alteration {
    partition_count: i32,
    assignment: Vec<Vec<i32>>,
}

impl Alteration {
    /// # Errors
    /// Fails if an option has an invalid value.
    pub(super) fn of(parsed: &Parsed) -> Result<Self, Exception> {
        Ok(Self {
            partition_count: parsed.integer("partitions")?.unwrap_or_default(),
            assignment: assignment::parse(
                parsed.single("replica-assignment")?.unwrap_or_default(),
            )?,
        })
    }

    /// Adds the partitions that `topics` do not have yet.
    ///
    /// # Errors
    /// Fails if the cluster rejects a topic, with the error of the first such topic.
    pub(super) async fn execute(self, admin: &Admin, topics: Vec<String>) -> Result<()> {
        let increase = |topic| NewPartitions::increase_to(topic, self.partition_count);
        let mut additions = Vec::new();
        if self.assignment.is_empty() {
            additions.extend(topics.into_iter().map(increase));
        } else {
            // The assignment lists the existing partitions too.
            for (name, topic) in admin.describe_topics(&topics).await {
                let added = self.assignment.iter().skip(topic?.partitions.len()).cloned();
                additions
                    .push(NewPartitions { assignment: Some(added.collect()), ..increase(name) });
            }
        }
        first_failure(admin.create_partitions(&additions).await)
    }
}
