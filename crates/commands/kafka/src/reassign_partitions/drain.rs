//! `--drain-broker`: moves all replicas off some brokers. Kafka's `--generate` would propose new
//! brokers for every partition of their topics.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use balancer::reassignment::drain::{Proposal, proposal};
use inspection::administration::Administration;
use inspection::listed_offsets::some_names;
use terminal::arguments::jopt::Parsed;
use terminal::measures::id_list;
use terminal::output::Output;

use super::execute::Execution;

#[derive(Debug)]
pub(super) struct Drain {
    brokers: Vec<i32>,
    execution: Execution,
}

impl Drain {
    /// # Errors
    /// Fails if an argument is not a number.
    pub(super) fn of(parsed: &Parsed) -> Result<Self> {
        let ids = parsed.values.all("drain-broker").flat_map(|list| list.split(','));
        let ids = ids.map(|id| {
            let number = id.parse().ok().filter(|number: &i32| *number >= 0);
            number.with_context(|| format!("--drain-broker takes broker ids, not '{id}'"))
        });
        let brokers = ids.collect::<Result<BTreeSet<_>>>()?.into_iter().collect();
        Ok(Self { brokers, execution: Execution::without_plan(parsed)? })
    }

    /// # Errors
    /// Fails if too few brokers remain, a partition is offline, or the cluster rejects a request.
    pub(super) async fn run(self, cluster: &Administration, out: &mut dyn Output) -> Result<()> {
        let Proposal { targets, sourceless } = proposal(cluster, &self.brokers).await?;
        let brokers = id_list("broker", &self.brokers);
        if !targets.is_empty() {
            self.execution.with_proposal(targets).run(cluster, out).await?;
        } else if sourceless.is_empty() {
            writeln!(out, "There are no replicas on {brokers}")?;
            let running = cluster.node_ids().await?;
            for id in self.brokers.iter().filter(|id| !running.contains(id)) {
                writeln!(out, "Broker {id} is not running; check that the id is right.")?;
            }
        }
        ensure!(
            sourceless.is_empty(),
            "No running broker has a replica to copy from, so these partitions stay on {brokers}: \
             {}. Start one of their brokers, or delete their topics.",
            some_names(&sourceless)
        );
        Ok(())
    }
}
