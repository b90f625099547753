//! `--replication-factor`: sets the replication factor of the topics named by `--topic`, or of all
//! topics, including internal ones. Kafka's tool needs a file with every partition for that.

use anyhow::{Result, bail};
use balancer::reassignment::factor::proposal;
use inspection::administration::Administration;
use terminal::arguments::jopt::Parsed;
use terminal::output::Output;

use super::execute::Execution;
use crate::support::single_value::SingleValue;

#[derive(Debug)]
pub(super) struct Factor {
    count: usize,
    /// Empty for all topics.
    topics: Vec<String>,
    execution: Execution,
}

impl Factor {
    /// # Errors
    /// Fails if an argument is not a number, or the replication factor is below 1.
    pub(super) fn of(parsed: &Parsed) -> Result<Self> {
        let count = parsed.number::<i64>("replication-factor")?;
        let count = count.and_then(|count| usize::try_from(count).ok()).filter(|count| *count > 0);
        let Some(count) = count else {
            bail!("--replication-factor takes a number from 1 up");
        };
        let topics = parsed.values.all("topic").flat_map(|list| list.split(','));
        let topics = topics.map(str::to_owned).collect();
        Ok(Self { count, topics, execution: Execution::without_plan(parsed)? })
    }

    /// # Errors
    /// Fails if there are too few brokers, a broker with replicas is down, the cluster rejects a
    /// request, or other reassignments are running.
    pub(super) async fn run(self, cluster: &Administration, out: &mut dyn Output) -> Result<()> {
        let targets = proposal(cluster, &self.topics, self.count, out).await?;
        if targets.is_empty() {
            let count = self.count;
            return Ok(writeln!(out, "All partitions have {count} replica(s) already")?);
        }
        self.execution.with_proposal(targets).run(cluster, out).await
    }
}
