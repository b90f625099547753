//! `--execute`: starts to move partitions.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Result, anyhow, bail, ensure};
use balancer::reassignment::{replicas, throttles};
use client::TopicPartition;
use client::exception::Exception;
use inspection::administration::Administration;
use inspection::listed_offsets::some_names;
use protocol::Collect;
use target::cluster::first_unknown;
use terminal::arguments::jopt::Parsed;
use terminal::json_line::Object;
use terminal::measures::{count_of, join, plural};
use terminal::output::Output;

use super::directories::{self, begin_moves};
use super::plan::{Plan, Replica};
use super::{Terse, assignment, timeout, wait};
use crate::support::json_file;
use crate::support::single_value::SingleValue;

#[derive(Debug)]
pub(super) struct Execution {
    targets: BTreeMap<TopicPartition, Vec<i32>>,
    directories: BTreeMap<Replica, String>,
    /// The text of the plan's file, if the user has chosen the brokers. All those brokers must be
    /// running, whereas a proposal of this tool may keep a replica on a broker that is down.
    file: Option<String>,
    is_additional: bool,
    waits: bool,
    allow_replication_factor_change: bool,
    /// The throttle between brokers, in bytes per second. `None` keeps the current throttle.
    brokers_rate: Option<i64>,
    directories_rate: Option<i64>,
    timeout: Duration,
}

impl Execution {
    /// # Errors
    /// Fails if an argument is not a number, or the text is not an executable plan.
    pub(super) fn of(parsed: &Parsed, text: &str) -> Result<Self> {
        let Plan { partitions, directories } = Plan::parse_executable(text)?;
        let targets = partitions.into_iter().collect_map();
        Ok(Self {
            targets,
            directories,
            file: Some(text.to_owned()),
            ..Self::without_plan(parsed)?
        })
    }

    /// Reads the options of an execution that has no moves yet.
    ///
    /// # Errors
    /// Fails if an argument is not a number.
    pub(super) fn without_plan(parsed: &Parsed) -> Result<Self> {
        let rate = |option| {
            let rate = parsed.number::<i64>(option)?;
            Ok::<_, anyhow::Error>(rate.filter(|rate| *rate >= 0))
        };
        let is_fixed = parsed.values.has("disallow-replication-factor-change");
        Ok(Self {
            targets: BTreeMap::new(),
            directories: BTreeMap::new(),
            file: None,
            is_additional: parsed.values.has("additional"),
            waits: parsed.values.has("wait"),
            allow_replication_factor_change: !is_fixed,
            brokers_rate: rate("throttle")?,
            directories_rate: rate("replica-alter-log-dirs-throttle")?,
            timeout: timeout(parsed)?,
        })
    }

    pub(super) fn with_proposal(self, targets: BTreeMap<TopicPartition, Vec<i32>>) -> Self {
        Self { targets, ..self }
    }

    /// Prints the line of the plan's file that has the entry for `partition`.
    fn report_entry(&self, partition: Option<&TopicPartition>) {
        if let (Some(text), Some(partition)) = (&self.file, partition) {
            json_file::report_entry(text, partition);
        }
    }

    /// # Errors
    /// Fails if the cluster rejects a move, or if reassignments are running without `--additional`.
    pub(super) async fn run(self, cluster: &Administration, out: &mut dyn Output) -> Result<()> {
        let in_flight = cluster.reassignments().await?;
        if !self.is_additional && !in_flight.is_empty() {
            return Err(anyhow!(Terse(IN_THE_WAY.to_owned())));
        }
        let known = cluster.node_ids().await?;
        let brokers: BTreeSet<i32> = self.targets.values().flatten().copied().collect_set();
        if let Some(unknown) = brokers.difference(&known).next().filter(|_| self.file.is_some()) {
            let found = self.targets.iter().find(|(_, replicas)| replicas.contains(unknown));
            self.report_entry(found.map(|(partition, _)| partition));
            bail!("Unknown broker id {unknown}");
        }
        let current = replicas::of_partitions(cluster, self.targets.keys()).await;
        if current.is_err() {
            self.report_entry(first_unknown(cluster.admin.cluster(), self.targets.keys()).await);
        }
        let current = current?;
        let directories = directories::current(cluster, &current).await?;
        let json = assignment::json(&current, &directories);
        out.rows([Object::new().with_json("current", &json)], || {
            format!(
                "Current partition replica assignment\n\n{json}\n\nSave this to use as the \
                 --reassignment-json-file option during rollback\n"
            )
        })?;
        if self.is_throttled() && !self.waits {
            let advice = match self.file.is_some() {
                true => "--verify periodically, until the reassignment completes,",
                false => "--clear-throttles --wait",
            };
            writeln!(out, "Warning: You must run {advice} to ensure the throttle is removed.")?;
        }
        if let Some(rate) = self.brokers_rate {
            let now = (&in_flight, &current);
            throttles::limit_brokers(cluster, now, &self.targets, rate, out).await?;
        }
        if let Some(rate) = self.directories_rate {
            let brokers = self.directories.keys().map(|replica| replica.broker);
            throttles::limit_directories(cluster, brokers.collect_set(), rate, out).await?;
        }
        self.begin(cluster, out).await?;
        if self.waits {
            self.finish(cluster, out).await?;
        }
        Ok(())
    }

    /// Waits for the moves, and removes the throttle that was set for them.
    async fn finish(self, cluster: &Administration, out: &mut dyn Output) -> Result<()> {
        let is_throttled = self.is_throttled();
        let partitions = self.targets.into_iter().collect();
        let plan = Plan { partitions, directories: self.directories };
        wait::until_over(cluster, Some(&plan), out).await?;
        let off_target = wait::off_target(cluster, &plan).await?;
        if is_throttled && cluster.reassignments().await?.is_empty() {
            match self.file.is_some() {
                true => plan.clear_throttles(cluster, out).await?,
                // A repeated command proposes only the partitions that have not moved yet, so the
                // plan may lack topics that an earlier run has throttled.
                false => throttles::clear_all(cluster, out).await?,
            }
        } else if is_throttled {
            writeln!(out, "The throttle stays, because other reassignments are still running.")?;
        }
        ensure!(
            off_target.is_empty(),
            "The reassignment was cancelled or replaced for {}.",
            some_names(&off_target)
        );
        let count = count_of(plan.partitions.len(), "partition");
        Ok(writeln!(out, "Completed the reassignment of {count}.")?)
    }

    const fn is_throttled(&self) -> bool {
        self.brokers_rate.is_some() || self.directories_rate.is_some()
    }

    async fn begin(&self, cluster: &Administration, out: &mut dyn Output) -> Result<()> {
        let s = plural(self.targets.len());
        let targets = self.targets.iter().map(|(partition, to)| (partition, Some(to.clone())));
        let refused = cluster.reassign(targets, self.allow_replication_factor_change).await;
        if !refused.is_empty() {
            let refused = refusals(&refused);
            let message = format!("Error reassigning partition(s):\n{refused}");
            return Err(anyhow!(Terse(message)));
        }
        let names = join(self.targets.keys());
        writeln!(out, "Successfully started partition reassignment{s} for {names}")?;
        if self.directories.is_empty() {
            return Ok(());
        }
        begin_moves(&cluster.admin, self.directories.clone(), self.timeout, out).await
    }
}

const IN_THE_WAY: &str = "Cannot execute because there is an existing partition assignment.  Use \
                          --additional to override this and create a new partition assignment in \
                          addition to the existing one. The --additional flag can also be used to \
                          change the throttle by resubmitting the current reassignment.";

/// Returns a line for each partition that the cluster has rejected.
pub(super) fn refusals(refused: &BTreeMap<TopicPartition, Exception>) -> String {
    let lines = refused.iter();
    let lines = lines.map(|(partition, why)| format!("{partition}: {}", why.message));
    lines.collect::<Vec<_>>().join("\n")
}
