//! The findings of tiered storage, for `klamm cluster health` and the console.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use protocol::ids::Offset;
use protocol::sync::lock;
use protocol::topic_names::REMOTE_LOG_METADATA;
use storage::directories::TopicIdPartition;
use tier::{Holder, Layout, PartitionName};
use tracing::{info, warn};

use super::gauges::Operation;
use super::{RemoteLog, TierError, name_of};
use context::effective_config::TopicConfigs;
use context::findings::{Finding, RaisedFinding, TierUsage};
use partitions::LocalPartition;

const INTERVAL_MS_MAX: u64 = 5_000;
/// A disk that fills sooner makes an outage critical.
const URGENT_SECONDS: u64 = 6 * 3600;
/// The shortest outage whose disk usage is extrapolated.
const FORECAST_MS_MIN: u64 = 3_000;
/// The time for which metadata may be loading without a finding.
const LOADING_MS_MAX: u64 = 30_000;
pub(super) const CHECK: &str = "remote-storage";

/// The problems of one partition.
#[derive(Default)]
pub(super) struct Status {
    /// The last error of each operation that has not succeeded since.
    failures: BTreeMap<Operation, String>,
    /// An offset for which no segment was found.
    pub(super) gap: Option<Offset>,
    /// The replica that may have the offsets before the local log, if they are not remote.
    pub(super) holder: Option<Holder>,
    /// The first object that no record explains, and their number.
    pub(super) unknown: Option<(String, usize)>,
}

/// The free space of the log directories at the start of an outage.
struct Outage {
    began_ms: u64,
    usable_bytes: Vec<u64>,
}

impl Status {
    /// The leader has nothing left to retry, or this broker does not lead.
    pub(super) fn end_upkeep(&mut self) {
        self.failures.retain(|it, _| matches!(it, Operation::Fetch | Operation::Follow));
    }
}

impl RemoteLog {
    /// Counts an operation that has moved these bytes or failed, and logs the changes.
    pub(super) fn note_outcome(
        &self,
        name: &PartitionName,
        operation: Operation,
        result: Result<u64, &TierError>,
    ) {
        let id = TopicIdPartition { topic_id: name.topic_id, partition: name.partition };
        let Some(tiered) = lock(&self.tiered).get(&id).cloned() else { return };
        if matches!(result, Err(TierError::Interrupted)) {
            return;
        }
        tiered.counters.count(operation, result.ok());
        let failures = &mut tiered.status().failures;
        match result {
            Err(TierError::Failed(error))
                if failures.insert(operation, error.clone()).is_none() =>
            {
                warn!("{name}: {operation} has failed, and will be retried: {error}");
            }
            Ok(_) if failures.remove(&operation).is_some() => {
                info!("{name}: {operation} works again")
            }
            _ => {}
        }
    }

    /// Keeps the findings current. It probes the store at the start, and while reads fail.
    pub(super) async fn watch_store(self: Arc<Self>) {
        let mut raised: Vec<RaisedFinding> = Vec::new();
        let (mut probe_error, mut outage) = (self.probe().await, None);
        if let Some(error) = &probe_error {
            warn!("remote storage is unusable, so segments stay on the local disks: {error}");
        }
        let mut loading_since_ms = None;
        loop {
            let partitions = self.tiered_partitions();
            self.parts.environment.findings.publish_tier_usage(self.total_usage(&partitions));
            let mut findings =
                Vec::from_iter(partitions.iter().flat_map(|it| self.findings_of(it)));
            let loading = self.loading_finding(&partitions, &mut loading_since_ms);
            findings.extend(self.topic_finding().filter(|_| !partitions.is_empty()).or(loading));
            findings
                .extend(self.outage_finding(&partitions, probe_error.clone(), &mut outage).await);
            findings.extend(self.foreign_finding());
            let next = findings.into_iter().map(|it| self.parts.environment.findings.raise(it));
            drop(std::mem::replace(&mut raised, next.collect()));

            let interval = Duration::from_millis(self.settings().interval_ms.min(INTERVAL_MS_MAX));
            if self.sleep(interval).await.is_err() {
                return;
            }
            let tiered = Vec::from_iter(partitions.iter().map(|partition| self.tiered(partition)));
            if probe_error.is_some()
                || tiered.iter().any(|it| it.status().failures.contains_key(&Operation::Fetch))
            {
                probe_error = self.probe().await;
                // The reader may have left, so no success would end its failure.
                tiered.iter().for_each(|it| drop(it.status().failures.remove(&Operation::Fetch)));
            }
        }
    }

    async fn probe(&self) -> Option<String> {
        let prefix = if let Layout::Aiven(aiven) = self.layout() { &*aiven.prefix } else { "" };
        let listing = self.request(self.parts.store.list(format!("{prefix}klamm-probe")));
        let listing = tokio::time::timeout(Duration::from_secs(30), listing).await;
        match listing {
            Ok(Ok(_) | Err(TierError::Interrupted)) => None,
            Ok(Err(error)) => Some(error.to_string()),
            Err(_) => Some("the store does not respond".to_owned()),
        }
    }

    async fn outage_finding(
        &self,
        partitions: &[Arc<LocalPartition>],
        mut error: Option<String>,
        outage: &mut Option<Outage>,
    ) -> Option<Finding> {
        let (mut affected, mut lag_bytes) = (Vec::new(), 0);
        for partition in partitions {
            let tiered = self.tiered(partition);
            if partition.is_leader()
                || partition.log().log_end_offset() > partition.log().local_start_offset()
            {
                tiered.status().failures.remove(&Operation::Follow);
            }
            let failure =
                tiered.status().failures.iter().next().map(|(it, error)| format!("{it}: {error}"));
            if failure.is_some() {
                error = error.or(failure);
                affected.push(label(&name_of(partition)));
                lag_bytes += self.usage(partition).map_or(0, |usage| usage.copy_lag.bytes);
            }
        }
        let Some(error) = error else {
            *outage = None;
            return None;
        };
        let seconds = self.seconds_until_full(outage).await.filter(|_| lag_bytes > 0);
        let forecast = seconds.map_or_else(String::new, |seconds| {
            format!(" At the present rate, a log directory is full in {} minutes.", seconds / 60)
        });
        let next_step = "Check the store, its address and the credentials. Segments stay on the \
                         local disks until they are copied, and the broker retries by itself.";
        Some(Finding {
            check: CHECK,
            is_critical: seconds.is_some_and(|seconds| seconds < URGENT_SECONDS),
            message: format!(
                "Tiered storage fails on broker {}, and {} MiB wait for their upload.\
                 {forecast} The error: {error}",
                self.local,
                lag_bytes >> 20
            ),
            next_step: next_step.to_owned(),
            partitions: affected,
        })
    }

    async fn seconds_until_full(&self, outage: &mut Option<Outage>) -> Option<u64> {
        let mut usable_bytes = Vec::new();
        for directory in self.parts.partitions.logs().directories() {
            let space = self.parts.environment.disk.space(directory.path());
            let space = self.unless_ended(space).await.ok()?;
            usable_bytes.push(space.map_or(u64::MAX, |space| space.usable_bytes));
        }
        let now_ms = self.now_ms();
        let began = outage
            .get_or_insert_with(|| Outage { began_ms: now_ms, usable_bytes: usable_bytes.clone() });
        let elapsed_ms = now_ms.saturating_sub(began.began_ms);
        let seconds = began.usable_bytes.iter().zip(usable_bytes).filter_map(|(before, now)| {
            let left_ms = (u128::from(now) * u128::from(elapsed_ms))
                .checked_div(before.checked_sub(now)?.into());
            u64::try_from(left_ms? / 1000).ok()
        });
        seconds.min().filter(|_| elapsed_ms >= FORECAST_MS_MIN)
    }

    fn findings_of(&self, partition: &LocalPartition) -> Vec<Finding> {
        let (name, tiered, log) =
            (partition.topic_partition(), self.tiered(partition), partition.log());
        let finding = |is_critical, message, next_step| Finding {
            check: CHECK,
            is_critical,
            message,
            next_step,
            partitions: vec![label(&name_of(partition))],
        };
        let gap = tiered.status().gap.filter(|offset| *offset >= log.log_start_offset());
        let found = self.with_segments(partition, |segments, lineage| {
            let gap =
                gap.filter(|offset| segments.find(lineage, *offset).is_none()).map(|offset| {
                    let next =
                        segments.chain(lineage, offset).next().map(|link| link.offsets.start);
                    offset..next.unwrap_or(Offset(i64::MAX)).min(log.local_start_offset())
                });
            let first = segments.damaged().min_by_key(|(segment, _)| segment.offsets.start);
            let damaged = first.map(|(segment, damage)| {
                (Arc::clone(segment), damage.reason.clone(), segments.damaged().count())
            });
            (gap, damaged)
        });
        let (gap, damaged) = found.ok().filter(|_| partition.is_leader()).unwrap_or_default();
        let gap = gap.map(|gap| {
            let message = format!(
                "No remote segment has the offsets {} to {} of {name}.",
                gap.start,
                gap.end.plus(-1)
            );
            let remedy = gap_remedy(tiered.status().holder);
            finding(true, message, format!("{remedy} {}", last_resort(gap.end)))
        });
        let damaged = damaged.map(|(segment, reason, count)| {
            let is_lost =
                segment.offsets.start.max(log.log_start_offset()) < log.local_start_offset();
            let next_step = match is_lost {
                true => format!(
                    "Restore its objects, for example from the bucket's versions. {}",
                    last_resort(segment.offsets.end)
                ),
                false => "Wait: the broker uploads its local copy again.".to_owned(),
            };
            let total = match count {
                1 => String::new(),
                _ => format!(" It is the first of {count} damaged segments."),
            };
            let message = format!("The {segment} of {name} is damaged: {reason}.{total}");
            finding(is_lost, message, next_step)
        });
        let unknown = tiered.status().unknown.clone().filter(|_| partition.is_leader()).map(
            |(key, count)| {
                let message =
                    format!("No record explains {count} objects of {name}, such as {key}.");
                finding(
                    false,
                    message,
                    "The broker never deletes them. Remove them if nobody needs them.".to_owned(),
                )
            },
        );
        [gap, damaged, unknown].into_iter().flatten().collect()
    }

    /// Over the partitions that this broker leads. Their remote part is known once it is loaded.
    fn total_usage(&self, partitions: &[Arc<LocalPartition>]) -> TierUsage {
        let mut total = TierUsage::default();
        for partition in partitions.iter().filter(|partition| partition.is_leader()) {
            total.partition_count += 1;
            total.local_bytes += partition.log().size_bytes();
            let Some(usage) = self.usage(partition) else { continue };
            total.remote_bytes += usage.remote.bytes;
            total.upload_lag_bytes += usage.copy_lag.bytes;
            total.upload_lag_segment_count += usage.copy_lag.segment_count;
        }
        total
    }

    fn loading_finding(
        &self,
        partitions: &[Arc<LocalPartition>],
        since_ms: &mut Option<u64>,
    ) -> Option<Finding> {
        let loading = partitions.iter().filter(|it| self.topic.with(it, |_| ()).is_err());
        let (partitions, now_ms) =
            (Vec::from_iter(loading.map(|it| label(&name_of(it)))), self.now_ms());
        *since_ms = since_ms.or(Some(now_ms)).filter(|_| !partitions.is_empty());
        (now_ms >= (*since_ms)? + LOADING_MS_MAX).then(|| Finding {
            check: CHECK,
            is_critical: false,
            message: format!(
                "Broker {} has not loaded {REMOTE_LOG_METADATA}, so it neither copies, serves nor \
                 counts the remote segments of some partitions.",
                self.local
            ),
            next_step: "Check that the topic's partitions have leaders, and the broker's log."
                .to_owned(),
            partitions,
        })
    }

    fn topic_finding(&self) -> Option<Finding> {
        let image = &self.parts.metadata.current().image;
        let finding = |is_critical, problem: &str, next_step| {
            let message = format!("{REMOTE_LOG_METADATA} {problem}.");
            Finding { check: CHECK, is_critical, message, next_step, partitions: Vec::new() }
        };
        if image.topics().by_name(REMOTE_LOG_METADATA).is_none() {
            let refusal = self.parts.creation.refusal_of(REMOTE_LOG_METADATA)?;
            let key = "rlmm.config.remote.log.metadata.topic.replication.factor";
            let problem = format!("cannot be created: {}", refusal.trim_end_matches('.'));
            return Some(finding(false, &problem, format!("Start more brokers, or lower {key}.")));
        }
        let config = self.parts.config.of_topic(&REMOTE_LOG_METADATA.parse().ok()?, image).log;
        let is_unlimited = self.settings().metadata_topic.retention_ms < 0;
        let expires =
            config.retention_ms.is_some() && is_unlimited || config.retention_bytes.is_some();
        (config.compact || config.delete && expires).then(|| {
            let next_step = format!(
                "Run `klamm configs --alter --topic {REMOTE_LOG_METADATA} --add-config \
                 cleanup.policy=delete,retention.ms=-1,retention.bytes=-1`."
            );
            finding(true, "can lose records, and with them remote segments", next_step)
        })
    }
}

/// Names a partition in a finding.
pub(super) fn label(name: &PartitionName) -> (String, i32) {
    (name.topic.to_string(), name.partition)
}

fn gap_remedy(holder: Option<Holder>) -> String {
    match holder {
        Some(Holder::Successor(broker) | Holder::Electable(broker)) => format!(
            "Broker {broker} has records among them, and uploads wait until it leads: make it the \
             first replica, and run a preferred election."
        ),
        Some(Holder::Awaited(broker)) => format!(
            "Broker {broker} may have records among them, and uploads wait for it. Start it. If \
             that does not help, save its segment files and remove its replica."
        ),
        None => format!("Check whether segment files or {REMOTE_LOG_METADATA} have lost records."),
    }
}

/// The next step if the records below `end` cannot be restored.
fn last_resort(end: Offset) -> String {
    format!(
        "Otherwise `klamm delete-records` up to offset {end} lets consumers pass, but deletes all \
         earlier records."
    )
}
