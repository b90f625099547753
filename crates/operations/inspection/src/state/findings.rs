//! The problems of a cluster: a pure function of a snapshot.
//!
//! Invariants:
//! - Findings are ordered by severity. [`cause_of`] links consequences to a broker that is down.
//! - A partition counts in only one of offline, under the minimum ISR and under-replicated.
//! - A check that could not run is reported, never passed in silence.

/// Returns true if a disk has too little space for a broker to write.
pub fn is_full(usable_bytes: u64, total_bytes: u64) -> bool {
    usable_bytes < FULL_BYTES.min(total_bytes / 100)
}

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use client::{Address, TopicPartition};
use protocol::Collect;
use protocol::health_checks;
pub use protocol::health_checks::Severity;
use protocol::topic_names::TRANSACTION_STATE;
use terminal::measures::{bytes, count_of, duration, id_list};

use crate::listed_offsets::some_names;
use crate::quorum::{Quorum, QuorumState};
use crate::state::{BrokerReport, LogDir, OpenTransaction, PartitionState, Snapshot};
use crate::topic_owner::TopicOwner;

/// A directory is full with less than this and less than 1 % free: less than a few segments take.
const FULL_BYTES: u64 = 256 << 20;
/// A directory is nearly full with less than a tenth free.
const NEARLY_FULL_DIVISOR: u64 = 10;
/// A voter that is this many records behind is not just waiting for its next fetch.
const VOTER_LAG_MAX: i64 = 10_000;

/// A problem, or a fact worth knowing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    pub severity: Severity,
    /// A stable name for scripts.
    pub check: String,
    pub message: String,
    pub next_step: String,
    pub command: Option<String>,
    pub nodes: Vec<i32>,
    pub partitions: Vec<TopicPartition>,
}

/// The condition of a partition's replicas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Condition {
    /// Without a leader, or with one that does not respond while no controller can replace it.
    Offline,
    UnderMinIsr,
    UnderReplicated,
    InSync,
}

struct Findings<'a> {
    snapshot: &'a Snapshot,
    /// The options that connect a command to the cluster.
    connection: &'a str,
    found: Vec<Finding>,
}

/// All findings; `connection` has the options that connect a suggested command to the cluster.
pub fn findings(snapshot: &Snapshot, connection: &str) -> Vec<Finding> {
    let mut findings = Findings { snapshot, connection, found: Vec::new() };
    findings.check_quorum();
    findings.check_brokers();
    findings.check_unlisted_brokers();
    findings.check_partitions();
    findings.check_min_isr_is_known();
    findings.check_transactions();
    findings.check_reassignments();
    findings.check_leaders();
    findings.check_schema_validation();
    findings.found.extend(super::single_replicas::finding(&snapshot.topology, connection));
    findings.found.sort_by_key(|finding| finding.severity);
    findings.found
}

/// The index of the finding about a broker that is down, if that broker alone explains `finding`.
pub fn cause_of(finding: &Finding, findings: &[Finding]) -> Option<usize> {
    let is_consequence = finding.check == health_checks::VOTER_DOWN
        || PARTITION_CHECKS.iter().any(|kind| kind.check == finding.check);
    let is_cause = |it: &Finding| {
        matches!(
            it.check.as_str(),
            health_checks::BROKER_FENCED
                | health_checks::BROKER_UNREACHABLE
                | health_checks::BROKER_MISSING
        ) && it.nodes == finding.nodes
    };
    findings.iter().position(is_cause).filter(|_| is_consequence)
}

/// The condition of a partition. Replicas that a reassignment adds are not expected in the ISR.
pub fn condition(
    snapshot: &Snapshot,
    partition: &TopicPartition,
    state: &PartitionState,
) -> Condition {
    // A controller fences a broker that has failed. So while there is a controller, a leader that
    // this client cannot reach may well serve other clients.
    let is_silent = |id| {
        snapshot.quorum == QuorumState::Missing
            && snapshot.reports.get(&id).is_some_and(Result::is_err)
    };
    if state.leader.is_none_or(is_silent) {
        return Condition::Offline;
    }
    // As in Kafka, the minimum is capped by the number of replicas.
    let min_isr =
        snapshot.min_isr.get(&partition.topic).map_or(1, |min| state.replicas.len().min(*min));
    if state.isr.len() < min_isr {
        Condition::UnderMinIsr
    } else if out_of_sync(snapshot, partition, state).next().is_some() {
        Condition::UnderReplicated
    } else {
        Condition::InSync
    }
}

/// The brokers whose replicas should be in the ISR and are not.
pub fn out_of_sync<'a>(
    snapshot: &'a Snapshot,
    partition: &TopicPartition,
    state: &'a PartitionState,
) -> impl Iterator<Item = i32> + use<'a> {
    let reassignment = snapshot.reassignments.as_ref().ok().and_then(|all| all.get(partition));
    let adding = reassignment.map_or(&[][..], |reassignment| &reassignment.adding);
    state.replicas.iter().copied().filter(move |id| !state.isr.contains(id) && !adding.contains(id))
}

/// The open transactions that no coordinator will complete, or the reason why they are not known.
pub fn hanging_transactions(snapshot: &Snapshot) -> Result<Vec<&OpenTransaction>, &str> {
    let coordinated = snapshot.transactions.coordinated.as_ref().map_err(String::as_str)?;
    let idle = snapshot.transactions.idle.iter();
    let mut hanging: Vec<_> = idle
        .filter(|open| !coordinated.contains(&(open.producer_id, open.partition.clone())))
        .collect();
    hanging.sort_by_key(|open| (&open.partition, open.start_offset));
    // A coordinator that is offline lists nothing, and may still complete the transaction.
    let mut partitions = snapshot.topology.partitions.iter();
    if !hanging.is_empty()
        && partitions.any(|(it, state)| it.topic == TRANSACTION_STATE && state.leader.is_none())
    {
        return Err("a transaction coordinator is offline");
    }
    Ok(hanging)
}

/// Moves the partitions of the platform's own topics to the end.
fn users_first(mut partitions: Vec<TopicPartition>) -> Vec<TopicPartition> {
    partitions.sort_by_key(|it| TopicOwner::of(&it.topic).is_some());
    partitions
}

impl Findings<'_> {
    fn check_quorum(&mut self) {
        match &self.snapshot.quorum {
            QuorumState::Active(quorum) => self.check_voters(quorum),
            QuorumState::Unknown(reason) => self.skip("The controller quorum", reason),
            QuorumState::Missing => {
                let message = "There is no active controller: a majority of the controllers is \
                               down or unreachable. Leaders cannot fail over, topics cannot be \
                               changed, and the metadata below may be stale.";
                let next_step = "Start the controllers that are down; `klamm server status` on \
                                 their machines shows which. If all run, check the network \
                                 between them.";
                self.add(health_checks::NO_ACTIVE_CONTROLLER, message, next_step);
            }
        }
    }

    fn check_schema_validation(&mut self) {
        let reports =
            self.snapshot.reports.iter().filter_map(|(id, it)| Some((id, it.as_ref().ok()?)));
        let (with, without): (Vec<_>, Vec<_>) = reports
            .filter(|(_, it)| it.findings.is_ok())
            .partition(|(_, it)| it.has_schema_registry);
        if with.is_empty() || without.is_empty() {
            return;
        }
        let ids = Vec::from_iter(without.iter().map(|(id, _)| id.to_string())).join(", ");
        let message = format!(
            "Some brokers cannot validate schemas: {ids}. For a topic that requires schemas, a \
             Kafka broker accepts every record, and a Klamm broker none."
        );
        let next_step = "Run Klamm with confluent.schema.registry.url on every broker.";
        self.add(health_checks::SCHEMA_VALIDATION_PARTIAL, &message, next_step);
    }

    fn check_voters(&mut self, quorum: &Quorum) {
        let up_count = quorum.voters.len() - quorum.voters_down().count();
        let margin = if up_count <= quorum.majority() {
            " One more controller failure stops the quorum."
        } else {
            ""
        };
        for voter in quorum.voters_down() {
            let id = voter.id;
            let mut observers = quorum.observers.iter();
            if observers.any(|observer| observer.id == id && !observer.is_down()) {
                let message = format!(
                    "Controller {id} runs without a vote: its metadata directory is not the one \
                     in the voter set, as after a disk replacement.{margin}"
                );
                let next_step = "Remove the old voter, then run `klamm metadata-quorum \
                                 add-controller` with the node's configuration file.";
                let command = self.command(
                    "metadata-quorum",
                    &format!(
                        "remove-controller --controller-id {id} --controller-directory-id {}",
                        voter.directory_id
                    ),
                );
                let finding = self.add(health_checks::CONTROLLER_NO_VOTE, message, next_step);
                (finding.command, finding.nodes) = (command, vec![id]);
                continue;
            }
            let since = voter.silent_ms.map_or_else(
                || "since its election".to_owned(),
                |ms| format!("for {}", duration(ms.unsigned_abs() / 1000)),
            );
            let message =
                format!("Voter {id} has not fetched from the active controller {since}.{margin}");
            let next_step = format!("Start controller {id}, or check its log and its network.");
            self.add(health_checks::VOTER_DOWN, message, next_step).nodes = vec![id];
        }
        if let [one, other] = &quorum.voters[..]
            && up_count == 2
        {
            let message = "The quorum has two voters, so the failure of either stops it.";
            let next_step = "Add a third voter: run `klamm metadata-quorum add-controller` with \
                             the configuration file of a running controller.";
            let nodes = vec![one.id, other.id];
            self.add(health_checks::TWO_VOTERS, message, next_step).nodes = nodes;
        }
        for voter in quorum.voters.iter().filter(|voter| !voter.is_down()) {
            if let Some(lag) = voter.lag.filter(|lag| *lag > VOTER_LAG_MAX) {
                let id = voter.id;
                let message = format!("Voter {id} is {lag} records behind the active controller.");
                let next_step = "Wait for it to catch up before restarting another controller.";
                self.add(health_checks::VOTER_LAGGING, message, next_step).nodes = vec![id];
            }
        }
    }

    fn check_brokers(&mut self) {
        let snapshot = self.snapshot;
        for (&id, broker) in &snapshot.topology.brokers {
            let address = &broker.address;
            match snapshot.reports.get(&id) {
                Some(Ok(report)) => self.check_report(id, report),
                Some(Err(reason)) => self.check_unreachable(id, address, reason),
                None => {
                    let message = format!(
                        "Broker {id} ({address}) is fenced: it is down, still starting, or cut \
                         off from the controller."
                    );
                    let next_step =
                        "Start it. If it is gone for good, move its replicas and unregister it.";
                    let command = self.drain_command(id);
                    let finding = self.add(health_checks::BROKER_FENCED, message, next_step);
                    (finding.command, finding.nodes) = (command, vec![id]);
                }
            }
        }
    }

    fn check_unreachable(&mut self, id: i32, address: &Address, reason: &str) {
        let mut message = format!("Broker {id} does not respond at {address}: {reason}");
        let mut next_step = "Start it if it is down. If it runs, check its log, its \
                             advertised.listeners and the network.";
        let mut led = Vec::new();
        if self.snapshot.quorum != QuorumState::Missing {
            let partitions = self.snapshot.topology.partitions.iter();
            led.extend(
                partitions.filter(|(_, it)| it.leader == Some(id)).map(|(it, _)| it.clone()),
            );
            let count = count_of(led.len(), "partition");
            message = format!(
                "Broker {id}, which leads {count}, does not respond at {address}, although the \
                 controller has not fenced it: {reason}"
            );
            next_step = "If the broker has just failed, the controller replaces it within seconds. \
                         Otherwise check the network, and set the broker's advertised.listeners to \
                         an address that clients can reach.";
        }
        let finding = self.add(health_checks::BROKER_UNREACHABLE, message, next_step);
        if !led.is_empty() {
            finding.severity = Severity::Critical;
        }
        (finding.nodes, finding.partitions) = (vec![id], users_first(led));
    }

    fn check_report(&mut self, id: i32, report: &BrokerReport) {
        if report.quorum == QuorumState::Missing && self.snapshot.quorum.active().is_some() {
            let message = format!("Broker {id} cannot reach the active controller.");
            let next_step = "Check its log, and its network path to the controller listeners.";
            self.add(health_checks::BROKER_ISOLATED, message, next_step).nodes = vec![id];
        }
        match &report.findings {
            Ok(findings) => self.found.extend_from_slice(findings),
            Err(reason) => self.skip(&format!("The self-checks of broker {id}"), reason),
        }
        match &report.log_dirs {
            Ok(directories) => directories.iter().for_each(|it| self.check_log_dir(id, it)),
            Err(reason) => self.skip(&format!("The log directories of broker {id}"), reason),
        }
        if let Some(reason) = &report.producers_error {
            self.skip(&format!("The transactions on broker {id}"), reason);
        }
    }

    fn check_log_dir(&mut self, id: i32, directory: &LogDir) {
        let subject = format!("Log directory {} of broker {id}", directory.path);
        if directory.is_offline {
            let next_step = "The broker's log names the disk error. Repair or replace the disk, \
                             then restart the broker.";
            let message = format!("{subject} is offline.");
            self.add(health_checks::LOG_DIR_OFFLINE, message, next_step).nodes = vec![id];
            return;
        }
        if directory.is_cordoned {
            let message = format!("{subject} is cordoned, so it gets no new replicas.");
            let next_step = "Unless the directory or its broker is being removed, take the \
                             directory out of the broker's cordoned.log.dirs.";
            let command = self.command("configs", &format!("--describe --broker {id}"));
            let finding = self.add(health_checks::LOG_DIR_CORDONED, message, next_step);
            (finding.command, finding.nodes) = (command, vec![id]);
        }
        let (Some(total), Some(usable)) = (directory.total_bytes, directory.usable_bytes) else {
            return;
        };
        let (check, state) = if is_full(usable, total) {
            (health_checks::LOG_DIR_FULL, "full")
        } else if usable < total / NEARLY_FULL_DIVISOR {
            (health_checks::LOG_DIR_NEARLY_FULL, "nearly full")
        } else {
            return;
        };
        let message = format!("{subject} is {state}: {} of {} free.", bytes(usable), bytes(total));
        let next_step = "Grow the disk, lower the retention of large topics, or move partitions.";
        let command = self.command("log-dirs", &format!("--describe --broker-list {id}"));
        let finding = self.add(check, message, next_step);
        (finding.command, finding.nodes) = (command, vec![id]);
    }

    /// Brokers with replicas that the cluster does not list: unregistered, or fenced in a cluster
    /// that cannot list fenced brokers.
    fn check_unlisted_brokers(&mut self) {
        let topology = &self.snapshot.topology;
        let replicas = topology.partitions.values().flat_map(|state| &state.replicas);
        let unlisted = replicas.filter(|id| !topology.brokers.contains_key(id)).collect_set();
        for &id in unlisted {
            let message = format!("Broker {id} has replicas, but is down or unregistered.");
            let next_step = "Start it. If it is gone for good, replace its replicas.";
            let command = self.drain_command(id);
            let finding = self.add(health_checks::BROKER_MISSING, message, next_step);
            (finding.command, finding.nodes) = (command, vec![id]);
        }
    }

    fn check_partitions(&mut self) {
        let snapshot = self.snapshot;
        for kind in &PARTITION_CHECKS {
            let mut partitions = Vec::new();
            let mut brokers = BTreeSet::new();
            for (partition, state) in &snapshot.topology.partitions {
                if condition(snapshot, partition, state) != kind.condition {
                    continue;
                }
                partitions.push(partition.clone());
                match (kind.condition, state.leader) {
                    (Condition::Offline, Some(leader)) => brokers.extend([leader]),
                    (Condition::Offline, None) => brokers.extend(&state.replicas),
                    _ => brokers.extend(out_of_sync(snapshot, partition, state)),
                }
            }
            if partitions.is_empty() {
                continue;
            }
            let partitions = users_first(partitions);
            let nodes: Vec<i32> = brokers.into_iter().collect();
            let message = format!(
                "{} {}: {}.",
                count_of(partitions.len(), "partition"),
                kind.state,
                some_names(&partitions)
            );
            let is_up = |id: &i32| snapshot.reports.get(id).is_some_and(Result::is_ok);
            let down: Vec<i32> = nodes.iter().copied().filter(|id| !is_up(id)).collect();
            let first_step = match down.is_empty() {
                true => format!("Check the log of {}.", id_list("broker", &nodes)),
                false => format!("Bring back {}.", id_list("broker", &down)),
            };
            // Without a controller the metadata are stale, and no election is possible.
            let (next_step, command) = match snapshot.quorum {
                QuorumState::Missing => (format!("Restore the quorum first. {first_step}"), None),
                _ => (
                    format!("{first_step} {}", kind.advice),
                    self.command("topics", &format!("--describe {}", kind.filter)),
                ),
            };
            let finding = self.add(kind.check, message, next_step);
            (finding.command, finding.nodes, finding.partitions) = (command, nodes, partitions);
        }
    }

    fn check_min_isr_is_known(&mut self) {
        let snapshot = self.snapshot;
        let unknown = snapshot.topology.partitions.iter().filter(|(partition, state)| {
            !snapshot.min_isr.contains_key(&partition.topic)
                && condition(snapshot, partition, state) == Condition::UnderReplicated
        });
        let partitions = users_first(unknown.map(|(partition, _)| partition.clone()).collect());
        if !partitions.is_empty() {
            let subject = format!("The minimum ISR of {}", some_names(&partitions));
            self.skip(&subject, "min.insync.replicas could not be read.");
        }
    }

    fn check_transactions(&mut self) {
        let hanging = match hanging_transactions(self.snapshot) {
            Ok(hanging) => hanging,
            Err(reason) => return self.skip("Hanging transactions", reason),
        };
        let Some(first) = hanging.first() else {
            return;
        };
        let mut partitions: Vec<_> = hanging.iter().map(|open| open.partition.clone()).collect();
        partitions.dedup();
        let partitions = users_first(partitions);
        let message = format!(
            "{} blocking read_committed consumers of {}.",
            count_of(hanging.len(), "hanging transaction"),
            some_names(&partitions)
        );
        let next_step = format!(
            "No coordinator will complete them. Abort them one by one, starting with that of \
             producer {} in {}.",
            first.producer_id, first.partition
        );
        let (TopicPartition { topic, partition: index }, offset) =
            (&first.partition, first.start_offset);
        let abort = format!("abort --topic {topic} --partition {index} --start-offset {offset}");
        let command = self.command("transactions", &abort);
        let finding = self.add(health_checks::HANGING_TRANSACTIONS, message, next_step);
        (finding.command, finding.partitions) = (command, partitions);
    }

    fn check_reassignments(&mut self) {
        let snapshot = self.snapshot;
        let partitions: Vec<_> = match &snapshot.reassignments {
            Ok(reassignments) if reassignments.is_empty() => return,
            Ok(reassignments) => reassignments.keys().cloned().collect(),
            Err(_) if snapshot.quorum == QuorumState::Missing => return,
            Err(reason) => return self.skip("Reassignments", reason),
        };
        let partitions = users_first(partitions);
        let is_up = |id: &i32| snapshot.reports.get(id).is_some_and(Result::is_ok);
        let is_measured = snapshot.reassignments.iter().flatten().all(|(partition, moving)| {
            let leader = snapshot.topology.partitions.get(partition).and_then(|it| it.leader);
            leader.as_ref().is_some_and(is_up) && moving.adding.iter().all(is_up)
        });
        let gap = if is_measured {
            ""
        } else {
            " Copies from or to a broker that is down are not counted."
        };
        let message = format!(
            "{} being reassigned, {} of {} copied: {}.{gap}",
            count_of(partitions.len(), "partition"),
            bytes(snapshot.transfer.copied_bytes),
            bytes(snapshot.transfer.total_bytes),
            some_names(&partitions)
        );
        let command = self.command("reassign-partitions", "--list --wait");
        let finding = self.add(health_checks::REASSIGNMENTS, message, "Follow the progress.");
        (finding.command, finding.partitions) = (command, partitions);
    }

    fn check_leaders(&mut self) {
        let snapshot = self.snapshot;
        let partitions = snapshot.topology.partitions.iter().filter(|(partition, state)| {
            condition(snapshot, partition, state) == Condition::InSync
                && !state.is_degraded()
                && state.leader != state.replicas.first().copied()
        });
        let partitions: Vec<_> = partitions.map(|(partition, _)| partition.clone()).collect();
        if partitions.is_empty() {
            return;
        }
        let count = count_of(partitions.len(), "partition");
        let message = format!("{count} not led by the preferred leader.");
        let next_step = "Wait for the automatic leader rebalance, or start an election.";
        let command =
            self.command("leader-election", "--election-type preferred --all-topic-partitions");
        let finding = self.add(health_checks::LEADER_IMBALANCE, message, next_step);
        (finding.command, finding.partitions) = (command, partitions);
    }

    fn skip(&mut self, subject: &str, reason: &str) {
        let message = format!("{subject} could not be checked: {reason}");
        let next_step = "Check the permissions of this client, or raise --timeout.";
        self.add(health_checks::NOT_CHECKED, message, next_step);
    }

    fn add(
        &mut self,
        check: &'static str,
        message: impl Into<String>,
        next_step: impl Into<String>,
    ) -> &mut Finding {
        let index = self.found.len();
        self.found.push(Finding {
            severity: Severity::of(check),
            check: check.to_owned(),
            message: message.into(),
            next_step: next_step.into(),
            command: None,
            nodes: Vec::new(),
            partitions: Vec::new(),
        });
        &mut self.found[index]
    }

    fn drain_command(&self, id: i32) -> Option<String> {
        self.command("reassign-partitions", &format!("--drain-broker {id}"))
    }

    fn command(&self, tool: &str, arguments: &str) -> Option<String> {
        Some(format!("klamm {tool} {} {arguments}", self.connection))
    }
}

/// The finding for the partitions in one condition.
struct PartitionCheck {
    condition: Condition,
    check: &'static str,
    state: &'static str,
    advice: &'static str,
    /// The option of `topics --describe` that lists them.
    filter: &'static str,
}

const PARTITION_CHECKS: [PartitionCheck; 3] = [
    PartitionCheck {
        condition: Condition::Offline,
        check: health_checks::OFFLINE_PARTITIONS,
        state: "offline, without a leader that responds",
        advice: "If no in-sync replica can come back, an unclean election (see `klamm \
                 leader-election --help`) elects another replica and loses the records that it \
                 lacks.",
        filter: "--unavailable-partitions",
    },
    PartitionCheck {
        condition: Condition::UnderMinIsr,
        check: health_checks::UNDER_MIN_ISR_PARTITIONS,
        state: "below min.insync.replicas, rejecting writes with acks=all",
        advice: "Writes resume when enough replicas have rejoined the ISR.",
        filter: "--under-min-isr-partitions",
    },
    PartitionCheck {
        condition: Condition::UnderReplicated,
        check: health_checks::UNDER_REPLICATED_PARTITIONS,
        state: "under-replicated",
        advice: "A broker that runs rejoins the ISR when it has caught up; do not restart \
                 another broker until then.",
        filter: "--under-replicated-partitions",
    },
];
