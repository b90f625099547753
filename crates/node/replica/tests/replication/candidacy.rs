//! Transcripts of the rules on who may lead, what may be committed and when a log is discarded.
//!
//! Broker 1 is local, and the replicas are 1, 2 and 3. A `metadata` command gives the whole
//! registration; the lines below a command are its effects.

use std::collections::{BTreeMap, BTreeSet};

use protocol::compression::Compressor;
use protocol::ids::{BrokerEpoch, BrokerId, LeaderEpoch, Offset, PartitionEpoch};
use protocol::records::{BatchBuilder, BatchTemplate, NewRecord};
use protocol::time::Now;
use replica::{
    BrokerState, Brokers, Candidacy, CandidacyContext, CandidacyEffect, Context, DiskStall, Effect,
    FetchedRecords, FoundLog, LastCaughtUp, LeaderAnswer, LeaderData, Leadership, LogIntegrity,
    LogView, Partition, PartitionAssignment, RegisteredDirectory, ReplicaRegistration,
};

use crate::toy_log::ToyLog;
use crate::transcripts::transcripts;

transcripts! {
    "testscripts/candidacy/", scene();
    a_compacted_log_is_discarded_only_outside_the_isr_and_elr
    a_full_leader_abdicates
    a_leader_without_enough_successors_stays
    a_lost_log_withdraws_until_the_controller_knows
    a_lost_tail_is_treated_like_a_lost_log
    a_replica_that_never_had_records_may_lead
    a_stalled_leader_abdicates
}

const LOCAL: BrokerId = BrokerId(1);
const DELETE_RETENTION_MS: i64 = 1000;

type Arguments<'a> = BTreeMap<&'a str, &'a str>;

struct Scene {
    now: Now,
    log: ToyLog,
    partition: Partition,
    candidacy: Candidacy,
    absence: LastCaughtUp,
    registration: ReplicaRegistration,
    is_disk_full: bool,
    disk_stall: DiskStall,
}

struct AllActive;

impl Brokers for AllActive {
    fn state_of(&self, _: BrokerId) -> Option<BrokerState> {
        let epoch = BrokerEpoch(1);
        Some(BrokerState { epoch, is_fenced: false, is_in_controlled_shutdown: false })
    }
}

fn scene() -> impl FnMut(&'static str) -> Vec<String> {
    let mut scene = Scene {
        now: Now::default(),
        log: ToyLog::default(),
        partition: Partition::new(LOCAL, Offset::ZERO),
        candidacy: Candidacy::new(LogIntegrity::Intact),
        absence: LastCaughtUp::default(),
        registration: registration(&Arguments::new()),
        is_disk_full: false,
        disk_stall: DiskStall::None,
    };
    move |command| {
        let mut words = command.split(' ');
        let verb = words.next().unwrap();
        scene.run(verb, &words.map(|word| word.split_once('=').unwrap()).collect())
    }
}

impl Scene {
    fn run(&mut self, verb: &str, arguments: &Arguments<'_>) -> Vec<String> {
        match verb {
            "start" => self.start(arguments),
            "metadata" => {
                self.apply(arguments);
                self.decide(Candidacy::review)
            }
            "unapplied" => {
                self.registration = registration(arguments);
                self.decide(Candidacy::review)
            }
            "disk" => {
                self.disk_stall = match arguments.get("stall").copied() {
                    Some("brief") => DiskStall::Brief,
                    Some("long") => DiskStall::Long,
                    _ => DiskStall::None,
                };
                self.is_disk_full = number(arguments, "full") == 1;
                self.decide(Candidacy::review)
            }
            "corrupt" => self.decide(Candidacy::on_corruption),
            "acknowledged" => self.decide(|candidacy, context| {
                candidacy.on_report_acknowledged(context, arguments["report"] == "lost")
            }),
            "response" => self.respond(arguments),
            "now" => {
                let wall_ms = number(arguments, "ms");
                self.now = Now { monotonic_ms: wall_ms.unsigned_abs(), wall_ms };
                Vec::new()
            }
            "state" => {
                let is_lost = || self.registration.directory == RegisteredDirectory::Lost;
                vec![format!(
                    "{:?}, successors {:?}, abdicating: {}, sidelined: {}",
                    self.candidacy.integrity(),
                    self.candidacy.successors(),
                    self.candidacy.is_abdicating(),
                    self.candidacy.is_sidelined(self.is_disk_full, is_lost)
                )]
            }
            _ => panic!("no command {verb}"),
        }
    }

    fn start(&mut self, arguments: &Arguments<'_>) -> Vec<String> {
        let (found, record_count) = match arguments["log"] {
            "never-written" => (FoundLog::NeverWritten, 0),
            "missing" => (FoundLog::Missing, 0),
            "empty" => (FoundLog::Empty, 0),
            "incomplete" => (FoundLog::Incomplete, 1),
            "written" => (FoundLog::Written, 3),
            other => panic!("no log {other}"),
        };
        (self.log, self.disk_stall) = (ToyLog::default(), DiskStall::None);
        (0..record_count).for_each(|_| self.log.append((LeaderEpoch(0), 0)));
        self.partition = Partition::new(LOCAL, self.log.log_end_offset());
        self.apply(arguments);
        let integrity = LogIntegrity::at_start(found, &self.registration);
        self.candidacy = Candidacy::new(integrity);
        let mut lines = vec![format!("{integrity:?}")];
        if integrity.is_wrongly_electable(&self.registration, record_count == 0) {
            lines.push("stays fenced until the controller knows".to_owned());
        }
        [lines, self.decide(Candidacy::review)].concat()
    }

    fn apply(&mut self, arguments: &Arguments<'_>) {
        self.registration = registration(arguments);
        let assignment = PartitionAssignment {
            known_since: LeaderEpoch(0),
            clean_since: LeaderEpoch(0),
            leader: brokers(arguments, "leader").pop_first(),
            leader_epoch: self.registration.leader_epoch,
            partition_epoch: PartitionEpoch(self.partition.partition_epoch().0 + 1),
            isr: brokers(arguments, "isr"),
            replicas: (1..=3).map(BrokerId).collect(),
            successor: None,
            is_reassigning: false,
            sole_target: None,
            handover_epoch: None,
        };
        self.partition.apply(&context(self.now, &self.log), &assignment).unwrap();
    }

    fn decide(
        &mut self,
        act: impl FnOnce(&mut Candidacy, &CandidacyContext<'_>) -> Vec<CandidacyEffect>,
    ) -> Vec<String> {
        let context = CandidacyContext {
            partition: &self.partition,
            registration: &self.registration,
            is_disk_full: self.is_disk_full,
            disk_stall: self.disk_stall,
            is_log_empty: self.log.log_end_offset() == Offset::ZERO,
            min_insync_replicas: 2,
        };
        act(&mut self.candidacy, &context).iter().map(|effect| format!("{effect:?}")).collect()
    }

    /// Responds to the next fetch with a record at an offset; 100 records are committed.
    fn respond(&mut self, arguments: &Arguments<'_>) -> Vec<String> {
        let mut batch = BatchBuilder::new(BatchTemplate::new(number(arguments, "offset")));
        batch.append(&NewRecord { timestamp_ms: 0, key: None, value: None, headers: &[] }).unwrap();
        let context = context(self.now, &self.log);
        let data = LeaderData {
            has_records: true,
            diverging: None,
            high_watermark: Offset(100),
            log_start_offset: Offset::ZERO,
        };
        let fetch = self.partition.next_fetch(&context).unwrap();
        let fetched = FetchedRecords {
            response: &LeaderAnswer { fetch, result: Ok(data) },
            records: &batch.finish(&mut Compressor::new()).unwrap(),
            sent_at: self.now,
            delete_retention_ms: Some(DELETE_RETENTION_MS),
            appended_ms: 0,
            cleaned_to: None,
        };
        let registration = || Some(self.registration.clone());
        let effects =
            self.absence.on_response(&mut self.partition, &context, &fetched, registration);
        // The append fails, so that the next command finds the same log.
        if effects.contains(&Effect::AppendFetched) {
            self.partition.on_append_ended(&context);
        }
        effects.iter().map(|effect| format!("{effect:?}")).collect()
    }
}

fn context(now: Now, log: &ToyLog) -> Context<'_> {
    Context {
        now,
        log,
        brokers: &AllActive,
        local_broker_epoch: BrokerEpoch(1),
        replica_lag_time_max_ms: 100,
        successors: &[],
        min_insync_replicas: 2,
    }
}

fn registration(arguments: &Arguments<'_>) -> ReplicaRegistration {
    let (isr, eligible) = (brokers(arguments, "isr"), brokers(arguments, "elr"));
    ReplicaRegistration {
        leadership: match brokers(arguments, "leader").first() {
            None => Leadership::Vacant,
            Some(&LOCAL) => Leadership::Local,
            Some(_) => Leadership::Remote,
        },
        leader_epoch: LeaderEpoch(i32::try_from(number(arguments, "epoch")).unwrap()),
        is_in_isr: isr.contains(&LOCAL),
        is_eligible: eligible.contains(&LOCAL),
        is_last_known_leader: brokers(arguments, "last").contains(&LOCAL),
        is_broker_active: number(arguments, "unfenced") == 1,
        has_other_replicas: true,
        has_other_candidates: isr.union(&eligible).any(|id| *id != LOCAL),
        successors: isr.iter().copied().filter(|id| *id != LOCAL).collect(),
        has_directories: arguments.get("directory") != Some(&"unsupported"),
        directory: match arguments.get("directory").copied() {
            None => RegisteredDirectory::Current,
            Some("local") => RegisteredDirectory::Local,
            Some("lost") => RegisteredDirectory::Lost,
            Some("foreign") => RegisteredDirectory::Foreign,
            Some("unassigned" | "unsupported") => RegisteredDirectory::Unassigned,
            Some(other) => panic!("no directory {other}"),
        },
    }
}

fn number(arguments: &Arguments<'_>, name: &str) -> i64 {
    arguments.get(name).map_or(0, |value| value.parse().unwrap())
}

fn brokers(arguments: &Arguments<'_>, name: &str) -> BTreeSet<BrokerId> {
    let ids = arguments.get(name).into_iter().flat_map(|ids| ids.split(','));
    ids.map(|id| BrokerId(id.parse().unwrap())).collect()
}
