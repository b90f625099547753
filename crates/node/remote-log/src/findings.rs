//! The findings of tiered storage, for `klamm cluster health` and the console.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use config::reports::{TierUsage, TieredTopic};
use context::effective_config::TopicConfigs;
use context::findings::{Finding, RaisedFinding};
use partitions::LocalPartition;
use protocol::health_checks;
use protocol::ids::Offset;
use protocol::sync::lock;
use protocol::topic_names::REMOTE_LOG_METADATA;
use tier::uploads::Holder;
use tier::{Lineage, PartitionName, RemotePartition};
use tracing::warn;

use super::gauges::Operation;
use super::status::Failure;
use super::{Cause, RemoteLog, TierError, name_of};

const INTERVAL_MS_MAX: u64 = 5_000;
/// A disk that fills sooner makes an outage critical.
const URGENT_SECONDS: u64 = 6 * 3600;
/// The shortest outage whose disk usage is extrapolated.
const FORECAST_MS_MIN: u64 = 3_000;
/// The time for which metadata may be loading without a finding.
const LOADING_MS_MAX: u64 = 30_000;
/// A failed download counts for so long, because its reader may have left.
const ON_DEMAND_MS: u64 = 90_000;
/// The time for which a loss of records is a warning. Nothing can undo the loss.
const LOSS_WARNING_MS: u64 = 24 * 3_600_000;

/// The free space of the log directories at the start of an outage.
struct Outage {
    began_ms: u64,
    usable_bytes: Vec<u64>,
}

/// The failures that have one cause.
#[derive(Default)]
struct Failures {
    first_error: Option<String>,
    partitions: Vec<(String, i32)>,
    lag_bytes: u64,
    /// Whether a partition has no leader because of them.
    blocks_a_leader: bool,
}

impl RemoteLog {
    /// Keeps the findings current. It probes the store from the start until the store responds.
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
            self.parts.environment.findings.publish_tiered_topics(self.tiered_topics(&partitions));
            let mut findings =
                Vec::from_iter(partitions.iter().flat_map(|it| self.findings_of(it)));
            let loading = self.loading_finding(&partitions, &mut loading_since_ms);
            findings.extend(self.topic_finding().filter(|_| !partitions.is_empty()).or(loading));
            findings.extend(self.replication_finding(&partitions));
            findings
                .extend(self.failure_findings(&partitions, probe_error.clone(), &mut outage).await);
            findings
                .extend([self.foreign_finding(), self.ownership_finding()].into_iter().flatten());
            let next = findings.into_iter().map(|it| self.parts.environment.findings.raise(it));
            drop(std::mem::replace(&mut raised, next.collect()));

            let interval = Duration::from_millis(self.settings().interval_ms.min(INTERVAL_MS_MAX));
            if self.sleep(interval).await.is_err() {
                return;
            }
            if probe_error.is_some() {
                probe_error = self.probe().await;
            }
        }
    }

    async fn probe(&self) -> Option<String> {
        let error = self.bucket.probe().await.err();
        error.filter(|error| !matches!(error, TierError::Interrupted)).map(|it| it.to_string())
    }

    async fn failure_findings(
        &self,
        partitions: &[Arc<LocalPartition>],
        probe_error: Option<String>,
        outage: &mut Option<Outage>,
    ) -> Vec<Finding> {
        let mut by_cause = BTreeMap::<_, Failures>::new();
        by_cause.extend(
            probe_error.map(|it| {
                (Cause::Store, Failures { first_error: Some(it), ..Failures::default() })
            }),
        );
        for partition in partitions {
            for (operation, Failure { cause, error, .. }) in self.current_failures(partition) {
                let (failures, name) =
                    (by_cause.entry(cause).or_default(), label(&name_of(partition)));
                failures.first_error.get_or_insert_with(|| format!("{operation}: {error}"));
                failures.blocks_a_leader |= operation == Operation::Resume;
                if failures.partitions.last() != Some(&name) {
                    failures.partitions.push(name);
                    failures.lag_bytes += self.usage(partition).map_or(0, |it| it.copy_lag.bytes);
                }
            }
        }
        for (operation, Failure { cause, error, .. }) in &lock(&self.status).failures {
            let first_error = &mut by_cause.entry(*cause).or_default().first_error;
            first_error.get_or_insert_with(|| format!("{operation}: {error}"));
        }
        if by_cause.is_empty() {
            *outage = None;
            return Vec::new();
        }
        let seconds = self.seconds_until_full(outage).await;
        by_cause.into_iter().map(|(cause, it)| self.failure_finding(cause, it, seconds)).collect()
    }

    fn current_failures(&self, partition: &LocalPartition) -> BTreeMap<Operation, Failure> {
        let (tiered, log) = (self.tiered(partition), partition.log());
        let has_followed = partition.is_leader() || log.log_end_offset() > log.local_start_offset();
        let kept_ms = ON_DEMAND_MS.max(self.settings().interval_ms.saturating_mul(2));
        let failures = &mut tiered.status().failures;
        failures.retain(|operation, failure| match operation {
            Operation::Follow if has_followed => false,
            _ => !operation.is_on_demand() || self.now_ms() - failure.at_ms < kept_ms,
        });
        failures.clone()
    }

    fn failure_finding(
        &self,
        cause: Cause,
        failures: Failures,
        seconds_left: Option<u64>,
    ) -> Finding {
        let Failures { first_error, partitions, lag_bytes, blocks_a_leader } = failures;
        let (seconds, error) =
            (seconds_left.filter(|_| lag_bytes > 0), first_error.unwrap_or_default());
        let forecast = seconds.map_or_else(String::new, |seconds| {
            format!(" At the present rate, a log directory is full in {} minutes.", seconds / 60)
        });
        Finding {
            check: health_checks::REMOTE_STORAGE,
            is_critical: blocks_a_leader || seconds.is_some_and(|seconds| seconds < URGENT_SECONDS),
            message: format!(
                "Tiered storage fails on broker {}, and {} MiB wait for their upload.\
                 {forecast} The error: {error}",
                self.local,
                lag_bytes >> 20
            ),
            next_step: format!("{} The broker retries by itself.", remedy(cause, &error)),
            partitions,
        }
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
        let (name, tiered) = (name_of(partition), self.tiered(partition));
        let of_segments = self.with_segments(partition, |segments, lineage| {
            let of_leader = [
                self.gap_finding(partition, segments, lineage),
                self.loss_finding(partition, segments),
            ];
            let of_leader = of_leader.into_iter().flatten().filter(|_| partition.is_leader());
            Vec::from_iter(of_leader.chain(self.damage_finding(partition, segments, lineage)))
        });
        let (mut findings, is_leader) = (of_segments.unwrap_or_default(), partition.is_leader());
        let status = tiered.status();
        findings.extend(status.unknown.as_ref().filter(|_| is_leader).map(|(key, count)| {
            let next_step = "The broker never deletes them, and records them if they fill a gap. \
                             They may belong to another cluster, or to a failed upload.";
            warning(
                format!("No record explains {count} objects of {name}, such as {key}."),
                next_step,
            )
        }));
        let resumed =
            status.resumed.as_ref().filter(|it| self.now_ms() - it.at_ms < LOSS_WARNING_MS);
        findings.extend(resumed.map(|resumed| {
            let next_step = "Produce the lost records again if you can. Reset any consumer group \
                             whose offset is higher. This warning ends after a day.";
            warning(resumed.describe(&name), next_step)
        }));
        findings.iter_mut().for_each(|finding| finding.partitions = vec![label(&name)]);
        findings
    }

    fn gap_finding(
        &self,
        partition: &LocalPartition,
        segments: &RemotePartition,
        lineage: &Lineage,
    ) -> Option<Finding> {
        let (tiered, log) = (self.tiered(partition), partition.log());
        let uploads = tiered.uploads();
        let is_missing =
            |it: &Offset| *it >= log.log_start_offset() && segments.find(lineage, *it).is_none();
        let start = uploads.gap().filter(is_missing)?;
        let next = segments.chain(lineage, start).next().map(|link| link.offsets.start);
        let end = next.unwrap_or(Offset(i64::MAX)).min(log.local_start_offset());
        let message = format!(
            "No remote segment has the offsets {start} to {} of {}.",
            end.plus(-1),
            segments.name
        );
        // Nothing may advise a deletion while the manifests may still fill the gap.
        let next_step = match uploads.holder() {
            None if !uploads.is_searched() => {
                "Wait: the broker looks for their manifests.".to_owned()
            }
            holder => format!("{} {}", gap_remedy(holder), last_resort(end)),
        };
        Some(Finding { is_critical: true, ..warning(message, next_step) })
    }

    fn damage_finding(
        &self,
        partition: &LocalPartition,
        segments: &RemotePartition,
        lineage: &Lineage,
    ) -> Option<Finding> {
        let (name, log) = (&segments.name, partition.log());
        let (log_start, local_start) = (log.log_start_offset(), log.local_start_offset());
        // A follower reports only the segments that it keeps on its disk for lack of their copies.
        let damaged = || {
            let damaged = segments
                .damaged()
                .filter(|(it, _)| partition.is_leader() || it.offsets.end > local_start);
            damaged.filter(|(segment, _)| !segments.is_replaced(lineage, log_start, segment))
        };
        let (segment, damage) = damaged().min_by_key(|(segment, _)| segment.offsets.start)?;
        let total = match damaged().count() {
            1 => String::new(),
            count => format!(" It is the first of {count} damaged segments."),
        };
        let is_lost = partition.is_leader() && segment.offsets.start.max(log_start) < local_start;
        let same_store = "Check that all brokers have the same store and prefix.";
        let next_step = match (is_lost, partition.is_leader()) {
            (true, _) => format!(
                "{same_store} Then restore its objects, for example from the bucket's versions. {}",
                last_resort(segment.offsets.end)
            ),
            (false, true) => "Wait: the broker uploads its local copy again.".to_owned(),
            (false, false) => format!("{same_store} The broker keeps its local copy meanwhile."),
        };
        let message = format!(
            "On broker {}, the {segment} of {name} is damaged: {}.{total}",
            self.local, damage.reason
        );
        Some(Finding { is_critical: is_lost, ..warning(message, next_step) })
    }

    fn loss_finding(
        &self,
        partition: &LocalPartition,
        segments: &RemotePartition,
    ) -> Option<Finding> {
        let mut losses = Vec::from_iter(segments.lossy().flat_map(|segment| {
            segment.losses().into_iter().map(|loss| (segment.event_ms, loss.offsets))
        }));
        losses.retain(|(_, offsets)| offsets.end > partition.log().log_start_offset());
        let (uploaded_ms, offsets) = losses.iter().min_by_key(|(at_ms, it)| (-at_ms, it.start))?;
        let others = match losses.len() {
            1 => String::new(),
            count => format!(" The partition has {count} such ranges."),
        };
        let message = format!(
            "The offsets {} to {} of {} were corrupt on every replica, and are uploaded as they \
             were.{others}",
            offsets.start,
            offsets.end.plus(-1).max(offsets.start),
            segments.name
        );
        let next_step = format!(
            "Consumers get CORRUPT_MESSAGE there. Move them to offset {} with `klamm \
             consumer-groups --reset-offsets`.",
            offsets.end
        );
        let is_recent =
            self.parts.environment.clock.wall_ms() - uploaded_ms < LOSS_WARNING_MS as i64;
        Some(Finding {
            check: if is_recent {
                health_checks::REMOTE_STORAGE
            } else {
                health_checks::REMOTE_STORAGE_NOTE
            },
            ..warning(message, next_step)
        })
    }

    /// Reports a metadata topic that one lost disk would take with it, unlike the data.
    fn replication_finding(&self, partitions: &[Arc<LocalPartition>]) -> Option<Finding> {
        let published = self.parts.metadata.current();
        let topics = published.image.topics();
        let own = topics.by_name(REMOTE_LOG_METADATA)?.partitions.values();
        let own_count = own.map(|partition| partition.replicas.len()).min()?;
        let led = partitions.iter().filter(|partition| partition.is_leader());
        let registered = led.filter_map(|it| topics.partition(it.id().topic_id, it.id().partition));
        let count = registered
            .map(|it| it.replicas.len() - it.adding_replicas.len().max(it.removing_replicas.len()))
            .max()?;
        let message = format!(
            "{REMOTE_LOG_METADATA} has {own_count} replicas, but a tiered topic on broker {} has \
             {count}.",
            self.local
        );
        let next_step = format!(
            "Raise its replication factor with `klamm reassign-partitions`. After a loss of \
             {REMOTE_LOG_METADATA}, remote records are unavailable until the brokers have rebuilt \
             it from the manifests."
        );
        (own_count < count).then(|| warning(message, next_step))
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
            total.upload_lag_segment_count += usage.copy_lag.segment_count as usize;
        }
        total
    }

    /// Sums the remote size of the partitions that this broker leads, by topic.
    fn tiered_topics(&self, partitions: &[Arc<LocalPartition>]) -> Vec<TieredTopic> {
        let mut sizes = BTreeMap::<String, u64>::new();
        for partition in partitions.iter().filter(|partition| partition.is_leader()) {
            if let Some(usage) = self.usage(partition) {
                let topic = partition.topic_partition().topic.to_string();
                *sizes.entry(topic).or_default() += usage.remote.bytes;
            }
        }
        sizes.into_iter().map(|(topic, remote_bytes)| TieredTopic { topic, remote_bytes }).collect()
    }

    fn loading_finding(
        &self,
        partitions: &[Arc<LocalPartition>],
        since_ms: &mut Option<u64>,
    ) -> Option<Finding> {
        let all_wait = self.awaits_earlier_uploads();
        let loading =
            partitions.iter().filter(|it| all_wait || self.topic.with(it, |_| ()).is_err());
        let (partitions, now_ms) =
            (Vec::from_iter(loading.map(|it| label(&name_of(it)))), self.now_ms());
        *since_ms = since_ms.or(Some(now_ms)).filter(|_| !partitions.is_empty());
        (now_ms >= (*since_ms)? + LOADING_MS_MAX).then(|| Finding {
            check: health_checks::REMOTE_STORAGE,
            is_critical: false,
            message: format!(
                "Broker {} has not loaded {REMOTE_LOG_METADATA}, so it neither copies, serves nor \
                 counts the remote segments of some partitions, and leads none without records.",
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
            Finding {
                check: health_checks::REMOTE_STORAGE,
                is_critical,
                message,
                next_step,
                partitions: Vec::new(),
            }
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

pub(super) fn warning(message: String, next_step: impl Into<String>) -> Finding {
    let next_step = next_step.into();
    Finding {
        check: health_checks::REMOTE_STORAGE,
        is_critical: false,
        message,
        next_step,
        partitions: Vec::new(),
    }
}

fn remedy(cause: Cause, error: &str) -> &'static str {
    let has = |word: &&str| error.to_lowercase().contains(word);
    // Ceph rejects a checksum without a message.
    let names_checksum = ["checksum", "crc", "invalidrequest"].iter().any(has);
    match cause {
        Cause::Store if names_checksum => {
            "If the store rejects checksums, add checksum=false to its URL."
        }
        Cause::Store => {
            "Check the store, its address, the credentials and their permissions. Segments stay on \
             the local disks until they are copied."
        }
        Cause::MetadataTopic => {
            "Check that __remote_log_metadata has leaders and enough in-sync replicas, and that \
             the brokers may write to it."
        }
        Cause::LocalLog => "Check the broker's disk, and the findings about damaged segments.",
        Cause::Cluster => {
            "Check that the controller and the partition's leader respond, and that the brokers \
             may describe the cluster and the topic."
        }
        Cause::Marker => {
            "Nothing is deleted meanwhile. Remove the marker if no later version has written it."
        }
        Cause::History => {
            "The partition has no leader meanwhile. Check that the broker has the right store, \
             and the objects with `klamm tier verify`. Disabling the topic's tiering starts the \
             partition empty, but deletes the remote records of all its partitions."
        }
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
        None => "No replica and no manifest has them. Check that all brokers have the same store, \
                 and restore any deleted objects from the bucket's versions."
            .to_owned(),
    }
}

/// The next step if the records below `end` cannot be restored.
fn last_resort(end: Offset) -> String {
    format!(
        "Otherwise `klamm delete-records` up to offset {end} lets consumers pass, but deletes all \
         earlier records."
    )
}
