//! The controllers: the active one, and for a while the one before, which does not know yet that it
//! has lost the lead.
//!
//! Decisions are those of `metadata::controller`. As in production, an answer leaves when
//! everything is committed that it is based on.
//!
//! Not the job of this module: time and network; the world has them.

use std::collections::VecDeque;

use metadata::VersionedRecord;
use metadata::controller::{
    BrokerLiveness, BrokerSession, Controller, ControllerSettings, ControllerState, HeartbeatReply,
    LogReports, SessionRules,
};
use protocol::ErrorCode;
use protocol::generated::{
    AlterPartitionRequest, AssignReplicasToDirsRequest, BrokerHeartbeatRequest,
    BrokerRegistrationRequest,
};
use protocol::ids::{BrokerEpoch, BrokerId, LeaderEpoch, PartitionEpoch};
use protocol::time::Now;
use replica::AlterPartitionAnswer;
use storage::directories::TopicIdPartition;

use super::broker::Incarnation;
use super::metadata_log::MetadataLog;
use super::topics::Rules;

pub(super) const CLUSTER_ID: &str = "cluster";
const SESSION_RULES: SessionRules = SessionRules { timeout_ms: 250, silence_ms_min: None };

/// A request of a broker.
#[derive(Debug, Clone)]
pub(super) enum Request {
    Register(Box<BrokerRegistrationRequest<'static>>),
    Heartbeat(BrokerHeartbeatRequest),
    Alter { partition: TopicIdPartition, attempt: u64, request: AlterPartitionRequest },
    AssignDirectories(AssignReplicasToDirsRequest),
}

/// The answer to a broker.
#[derive(Debug, Clone)]
pub(super) enum Reply {
    Registered(Result<BrokerEpoch, ErrorCode>),
    Heartbeat(HeartbeatReply),
    Altered {
        partition: TopicIdPartition,
        attempt: u64,
        answer: Result<AlterPartitionAnswer, ErrorCode>,
    },
    /// Nothing that the broker acts on.
    Done,
}

/// A controller that takes itself for the active one.
pub(super) struct ActiveController {
    pub(super) state: ControllerState,
    pub(super) liveness: BrokerLiveness,
    pub(super) epoch: i32,
    reports: LogReports,
    settings: ControllerSettings,
    /// Answers with the offset that has to be committed before they leave.
    waiting: VecDeque<(i64, Incarnation, Reply)>,
}

/// A decision that is not written yet.
pub(super) struct Decision {
    pub(super) records: Vec<VersionedRecord>,
    reply: Reply,
    shutting_down: Option<BrokerSession>,
}

impl ActiveController {
    /// A controller that takes over with the state in the log.
    pub(super) fn new(state: ControllerState, epoch: i32, now: Now) -> Self {
        Self {
            liveness: BrokerLiveness::on_loaded(&state, SESSION_RULES, None, now),
            state,
            epoch,
            reports: LogReports::default(),
            settings: ControllerSettings {
                node_id: 100,
                cluster_id: CLUSTER_ID.to_owned(),
                partition_count: 1,
                replicas: metadata::controller::ReplicaSettings { factor: Some(3), minimum: None },
                // Every broker returns within a run.
                unclean_recovery_timeout_ms: u64::MAX,
                awaits_sole_target: true,
            },
            waiting: VecDeque::new(),
        }
    }

    pub(super) fn decide(&mut self, now: Now, request: &Request, next_offset: i64) -> Decision {
        match request {
            Request::Register(request) => self.register(now, request, next_offset),
            Request::Heartbeat(request) => self.heartbeat(now, request),
            Request::Alter { partition, attempt, request } => {
                let (records, answer) = self.alter(now, request);
                let reply = Reply::Altered { partition: *partition, attempt: *attempt, answer };
                Decision::new(records, reply)
            }
            Request::AssignDirectories(request) if request.directories.is_empty() => {
                let controller = Controller::new(&self.state, &self.settings, &Rules);
                let outcome =
                    controller.recover_partitions(&mut self.reports, &self.liveness, now, request);
                Decision::new(outcome.records, Reply::Done)
            }
            Request::AssignDirectories(request) => {
                let outcome = self.controller().assign_directories(request);
                let records = outcome.map_or_else(|_| Vec::new(), |outcome| outcome.records);
                Decision::new(records, Reply::Done)
            }
        }
    }

    /// Writes a decision; its answer waits.
    pub(super) fn carry_out(
        &mut self,
        decision: Decision,
        asker: Incarnation,
        log: &mut MetadataLog,
        now: Now,
    ) {
        log.append(&mut self.state, self.epoch, now.monotonic_ms, &decision.records);
        let end_offset = log.end_offset();
        if let Some(session) = decision.shutting_down {
            let (id, epoch) = (session.broker_id, session.broker_epoch);
            self.liveness.set_controlled_shutdown_offset(id, epoch, end_offset - 1);
        }
        self.waiting.push_back((end_offset, asker, decision.reply));
    }

    /// The answers that may leave when everything below `committed` is committed.
    pub(super) fn take_answers(&mut self, committed: i64) -> Vec<(Incarnation, Reply)> {
        let ready = self.waiting.iter().take_while(|(end, ..)| *end <= committed).count();
        self.waiting.drain(..ready).map(|(_, asker, reply)| (asker, reply)).collect()
    }

    /// The answer of a controller that has lost the lead without knowing it: it can write nothing,
    /// but answers what it need not write for.
    pub(super) fn answer_in_vain(&mut self, now: Now, request: &Request) -> Option<Reply> {
        let next_offset = self.state.reader().provenance()?.offset + 1;
        let decision = self.decide(now, request, next_offset);
        (decision.records.is_empty() && self.waiting.is_empty()).then_some(decision.reply)
    }

    pub(super) fn controller(&self) -> Controller<'_> {
        Controller::new(&self.state, &self.settings, &Rules)
    }

    fn register(
        &self,
        now: Now,
        request: &BrokerRegistrationRequest<'_>,
        next_offset: i64,
    ) -> Decision {
        match self.controller().register_broker(&self.liveness, now, request, next_offset) {
            Ok(outcome) => {
                let epoch = BrokerEpoch(outcome.response);
                Decision::new(outcome.records, Reply::Registered(Ok(epoch)))
            }
            Err(error) => Decision::new(Vec::new(), Reply::Registered(Err(error.code))),
        }
    }

    fn heartbeat(&mut self, now: Now, request: &BrokerHeartbeatRequest) -> Decision {
        let controller = Controller::new(&self.state, &self.settings, &Rules);
        let Ok(outcome) = controller.broker_heartbeat(&mut self.liveness, now, request) else {
            return Decision::new(Vec::new(), Reply::Done);
        };
        let reply = outcome.response;
        let session =
            BrokerSession { broker_id: request.broker_id, broker_epoch: request.broker_epoch };
        Decision {
            shutting_down: reply.is_in_controlled_shutdown.then_some(session),
            ..Decision::new(outcome.records, Reply::Heartbeat(reply))
        }
    }

    /// The answer for the only partition in the request.
    fn alter(
        &self,
        now: Now,
        request: &AlterPartitionRequest,
    ) -> (Vec<VersionedRecord>, Result<AlterPartitionAnswer, ErrorCode>) {
        let outcome = match self.controller().alter_partitions(&self.liveness, now, request) {
            Ok(outcome) => outcome,
            Err(error) => return (Vec::new(), Err(error.code)),
        };
        let altered = outcome.response.into_iter().next().map(|altered| altered.result);
        let answer = altered.unwrap_or(Err(ErrorCode::UNKNOWN_SERVER_ERROR));
        let answer = answer.map(|partition| AlterPartitionAnswer {
            leader_epoch: LeaderEpoch(partition.leader_epoch),
            partition_epoch: PartitionEpoch(partition.partition_epoch),
            isr: partition.isr.iter().copied().map(BrokerId).collect(),
        });
        (outcome.records, answer)
    }
}

impl Decision {
    const fn new(records: Vec<VersionedRecord>, reply: Reply) -> Self {
        Self { records, reply, shutting_down: None }
    }
}
