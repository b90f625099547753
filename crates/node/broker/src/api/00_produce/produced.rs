//! Waits until the appended batches of a Produce request are acknowledged, and builds the response
//! from the results.

use super::in_doubt::is_committed;
use crate::api::leader_hints::{Leader, LeaderHints, Node};
use crate::api::leadership_check::has_just_resumed;
use crate::api::{Unanswerable, answer};
use crate::broker::Broker;
use context::quotas::{Usage, throttle_time_ms};
use net::SpawnInSet;
use net::request_context::RequestContext;
use net::server::{Answer, Outcome as ServerOutcome};
use net::timers::Sleep;
use partitions::{Ack, PendingAck, ProduceFailure};
use protocol::generated::ProduceResponse;
use protocol::generated::produce_response::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse,
    TopicProduceResponse,
};
use protocol::records::{InvalidRecord, RecordViolation};
use protocol::topic::TopicName;
use protocol::{ErrorCode, Uuid};
use replica::{Acks, AppendInDoubt};
use std::fmt::Write;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use storage::directories::TopicIdPartition;
use storage::log::Appended;
use tokio::select;
use tokio::task::JoinSet;

const FIRST_WITH_RECORD_ERRORS: i16 = 8;
const FIRST_WITH_LEADER_HINTS: i16 = 10;
/// The value that a response has for an unknown offset or timestamp.
const UNKNOWN: i64 = -1;
/// The maximum number of rejected records that a partition's error message lists.
const RECORD_ERRORS_SHOWN_MAX: usize = 3;
/// The maximum number of failed partitions that the log message for an `acks=0` request lists.
const PARTITION_ERRORS_SHOWN_MAX: usize = 10;

/// The errors that a waiting append gets when this broker loses the partition's leadership, or when
/// its replica is removed.
const LEADERSHIP_ENDED: [ErrorCode; 2] =
    [ErrorCode::NOT_LEADER_OR_FOLLOWER, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION];

/// The interval at which a waiting Produce request checks whether this broker is cut off from the
/// cluster.
pub(super) const CUT_OFF_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A Produce request whose batches have been appended or rejected, but may still wait for
/// replication.
pub(super) struct Produced {
    pub(super) context: RequestContext,
    pub(super) throttle: Duration,
    /// The request's `acks`, or `None` if the value is not 0, 1 or -1.
    pub(super) acks: Option<Acks>,
    pub(super) timeout: Duration,
    pub(super) request_bytes: usize,
    pub(super) topics: Vec<ProducedTopic>,
}

pub(super) struct ProducedTopic {
    pub(super) name: Arc<str>,
    pub(super) id: Uuid,
    pub(super) partitions: Vec<ProducedPartition>,
}

pub(super) struct ProducedPartition {
    pub(super) index: i32,
    pub(super) is_idempotent: bool,
    pub(super) outcome: Outcome,
    /// The acknowledgment that the appended batch still waits for, if any.
    pub(super) pending: Option<PendingAck>,
}

pub(super) enum Outcome {
    Appended(Appended),
    /// The batch was appended to the local log, but the wait for its acknowledgment failed with
    /// this error.
    Unacknowledged(Appended, ErrorCode),
    Failed(ProduceFailure),
}

impl Produced {
    /// Makes the appended batches of an `acks=1` request wait for the followers if the process has
    /// just resumed from a pause. Returns true if the caller must call [`Self::wait`].
    ///
    /// The broker may have been replaced during the pause, and the check before the append cannot
    /// rule that out. The pause may have begun after the check. The confirmation may also have come
    /// from a controller that was paused and replaced too, or from a follower with stale metadata.
    pub(super) fn await_replicas_after_pause(&mut self, broker: &Broker) -> bool {
        if self.acks != Some(Acks::Leader) || !has_just_resumed(broker) {
            return false;
        }
        for topic in &mut self.topics {
            for partition in &mut topic.partitions {
                let Outcome::Appended(appended) = partition.outcome else {
                    continue;
                };
                let id = TopicIdPartition { topic_id: topic.id, partition: partition.index };
                let (end, timeout_ms) = (appended.last_offset.next(), self.timeout.as_millis());
                let found = broker.partitions.find(id);
                match found.and_then(|it| it.await_replicas(end, timeout_ms as u64)) {
                    Ok(Ack::Ready) => {}
                    Ok(Ack::Waiting(pending)) => partition.pending = Some(pending),
                    Err(error) => partition.outcome = Outcome::Unacknowledged(appended, error),
                }
            }
        }
        self.is_waiting()
    }

    /// Waits until each appended batch is acknowledged or has failed. Each pending acknowledgment
    /// enforces the request's deadline itself, so this function needs no timeout.
    pub(super) async fn wait(&mut self, broker: &Arc<Broker>) {
        let (connection, received_at) = (&self.context.connection, self.context.received_at);
        // Schedule the first check for whether this broker is cut off relative to the request's
        // arrival. Pipelined requests are awaited one after the other, so their delays would
        // otherwise add up.
        let first_check = received_at + CUT_OFF_CHECK_INTERVAL;
        let mut max_wait = broker.environment.timers.sleep_until(first_check);
        // These tasks find out whether a batch was committed after a leader change. They run
        // concurrently, so that one partition without a leader does not use up the timeout.
        let mut in_doubt: Option<JoinSet<_>> = None;
        for (topic_place, topic) in self.topics.iter_mut().enumerate() {
            for (place, partition) in topic.partitions.iter_mut().enumerate() {
                let id = TopicIdPartition { topic_id: topic.id, partition: partition.index };
                // If this broker is cut off from the cluster, another broker may be the leader by
                // now.
                let is_elsewhere = || {
                    let found = broker.partitions.find(id);
                    found.is_ok_and(|partition| broker.redirect_client(connection, &partition))
                };
                let (Some(pending), &Outcome::Appended(appended)) =
                    (partition.pending.take(), &partition.outcome)
                else {
                    continue;
                };
                let (leader_epoch, last_offset) = (pending.leader_epoch, appended.last_offset);
                let Err(error) = acknowledged(broker, pending, &mut max_wait, is_elsewhere).await
                else {
                    continue;
                };
                if LEADERSHIP_ENDED.contains(&error) && !partition.is_idempotent {
                    let append = AppendInDoubt { leader_epoch, last_offset };
                    let is_committed =
                        is_committed(Arc::clone(broker), id, append, received_at, self.timeout);
                    in_doubt.get_or_insert_default().spawn_boxed(async move {
                        is_committed.await.then_some((topic_place, place, appended))
                    });
                }
                partition.outcome = Outcome::Unacknowledged(appended, error);
            }
        }
        let Some(in_doubt) = in_doubt else { return };
        for (topic_place, place, appended) in in_doubt.join_all().await.into_iter().flatten() {
            self.topics[topic_place].partitions[place].outcome = Outcome::Appended(appended);
        }
    }

    pub(super) fn answer(&self, broker: &Broker) -> Result<Answer, Unanswerable> {
        let usage = Usage::ProducedBytes(self.request_bytes);
        let throttle = broker.quotas.throttle(&self.context, usage);
        if self.acks == Some(Acks::None) {
            return self.no_answer(throttle);
        }
        let throttle = throttle.max(self.throttle);
        let published = broker.metadata.current();
        let listener = self.context.connection.listener.as_str();
        let mut hints = LeaderHints::new(&published.image, listener);
        let is_told = |topic: &&ProducedTopic| !topic.partitions.is_empty();
        let responses = self.topics.iter().filter(is_told);
        let responses = responses.map(|topic| topic.response(self.context.api_version, &mut hints));
        let response = ProduceResponse {
            responses: responses.collect(),
            throttle_time_ms: throttle_time_ms(throttle),
            node_endpoints: hints.into_nodes().map(NodeEndpoint::from).collect(),
        };
        answer(&self.context, &response, throttle)
    }

    /// Completes an `acks=0` request, which gets no response. If any partition has failed, returns
    /// an error that closes the connection, so that the producer notices the failure.
    fn no_answer(&self, throttle: Duration) -> Result<Answer, Unanswerable> {
        let mut errors = self.topics.iter().flat_map(|topic| {
            let partitions = topic.partitions.iter();
            partitions.filter_map(|it| Some((&topic.name, it.index, it.outcome.error()?)))
        });
        let mut listed = String::new();
        for (name, index, error) in errors.by_ref().take(PARTITION_ERRORS_SHOWN_MAX) {
            let _ = write!(listed, " {name:.0$}-{index}: {1}", TopicName::SIZE_MAX, error.name());
        }
        if listed.is_empty() {
            return Ok(Answer { outcome: ServerOutcome::NoReply, throttle });
        }
        let more_count = errors.count();
        if more_count > 0 {
            let _ = write!(listed, " and {more_count} more");
        }
        let cause = format!("produce without acknowledgement:{listed}");
        Err(Unanswerable::Refused(cause))
    }

    pub(super) fn is_waiting(&self) -> bool {
        let mut partitions = self.topics.iter().flat_map(|topic| &topic.partitions);
        partitions.any(|partition| partition.pending.is_some())
    }
}

/// Waits for a batch's acknowledgment. Fails early with NOT_LEADER_OR_FOLLOWER if the periodic
/// check `is_elsewhere` reports that another broker has probably become the leader.
async fn acknowledged(
    broker: &Broker,
    pending: PendingAck,
    max_wait: &mut Sleep,
    is_elsewhere: impl Fn() -> bool,
) -> Result<(), ErrorCode> {
    let mut pending = pin!(pending.wait());
    loop {
        select! {
            biased;
            outcome = &mut pending => return outcome,
            () = &mut *max_wait => {}
        }
        if is_elsewhere() {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        *max_wait = broker.environment.timers.sleep(CUT_OFF_CHECK_INTERVAL);
    }
}

impl ProducedTopic {
    fn response<'a>(
        &'a self,
        version: i16,
        hints: &mut LeaderHints<'_>,
    ) -> TopicProduceResponse<'a> {
        let respond = |partition: &'a ProducedPartition| {
            let mut response = partition.response(&self.name, version);
            let is_elsewhere = response.error_code == ErrorCode::NOT_LEADER_OR_FOLLOWER;
            if is_elsewhere && version >= FIRST_WITH_LEADER_HINTS {
                let leader = hints
                    .leader_of(TopicIdPartition { topic_id: self.id, partition: partition.index });
                response.current_leader = leader.into();
            }
            response
        };
        TopicProduceResponse {
            name: (&*self.name).into(),
            topic_id: self.id,
            partition_responses: self.partitions.iter().map(respond).collect(),
        }
    }
}

impl ProducedPartition {
    fn response(&self, topic: &str, version: i16) -> PartitionProduceResponse<'_> {
        let response = PartitionProduceResponse {
            index: self.index,
            error_code: self.outcome.error().unwrap_or(ErrorCode::NONE),
            base_offset: UNKNOWN,
            log_append_time_ms: UNKNOWN,
            log_start_offset: UNKNOWN,
            ..PartitionProduceResponse::default()
        };
        match &self.outcome {
            Outcome::Appended(appended) | Outcome::Unacknowledged(appended, _) => {
                PartitionProduceResponse {
                    base_offset: appended.first_offset.0,
                    log_append_time_ms: appended.log_append_time_ms.unwrap_or(UNKNOWN),
                    log_start_offset: appended.log_start_offset.0,
                    ..response
                }
            }
            Outcome::Failed(failure) => PartitionProduceResponse {
                log_start_offset: failure.log_start_offset.map_or(UNKNOWN, |offset| offset.0),
                record_errors: match version {
                    FIRST_WITH_RECORD_ERRORS.. => self.record_errors(topic, failure),
                    _ => Vec::new(),
                },
                error_message: self.error_message(topic, failure).map(Into::into),
                ..response
            },
        }
    }
}

impl ProducedPartition {
    fn record_errors(
        &self,
        topic: &str,
        failure: &ProduceFailure,
    ) -> Vec<BatchIndexAndErrorMessage<'static>> {
        let records = failure.records.iter().map(|it| (it.batch_index, self.violation(topic, it)));
        let violations = failure.violations.iter().map(|it| (it.batch_index, it.message.clone()));
        records
            .chain(violations)
            .map(|(batch_index, message)| BatchIndexAndErrorMessage {
                batch_index,
                batch_index_error_message: Some(message.into()),
            })
            .collect()
    }

    /// Returns the error message for a failed partition. The texts here and in [`Self::violation`]
    /// are the same as Kafka's.
    fn error_message(&self, topic: &str, failure: &ProduceFailure) -> Option<String> {
        if failure.records.is_empty() {
            return failure.message.clone();
        }
        if failure.error_code == ErrorCode::INVALID_TIMESTAMP {
            let message = "One or more records have been rejected due to invalid timestamp";
            return Some(message.to_owned());
        }
        let shown = failure.records.iter().take(RECORD_ERRORS_SHOWN_MAX);
        let shown: Vec<String> = shown
            .map(|record| {
                let (index, message) = (record.batch_index, self.violation(topic, record));
                format!("RecordError(batchIndex={index}, message='{message}')")
            })
            .collect();
        Some(format!(
            "One or more records have been rejected due to {} record errors in total, and only \
             showing the first three errors at most: [{}]",
            failure.records.len(),
            shown.join(", ")
        ))
    }

    fn violation(&self, topic: &str, record: &InvalidRecord) -> String {
        match record.violation {
            RecordViolation::NoKey => format!(
                "Compacted topic cannot accept message without key in topic partition {topic}-{}",
                self.index
            ),
            RecordViolation::Timestamp { timestamp_ms, earliest_ms, latest_ms } => format!(
                "Timestamp {timestamp_ms} of message with offset {} is out of range. The timestamp \
                 should be within [{earliest_ms}, {latest_ms}]",
                record.batch_index
            ),
            RecordViolation::LogAppendTime => record.violation.to_string(),
        }
    }
}

impl Outcome {
    const fn error(&self) -> Option<ErrorCode> {
        match self {
            Self::Appended(_) => None,
            Self::Unacknowledged(_, error) => Some(*error),
            Self::Failed(failure) => Some(failure.error_code),
        }
    }
}

impl From<Leader> for LeaderIdAndEpoch {
    fn from(leader: Leader) -> Self {
        Self { leader_id: leader.id, leader_epoch: leader.epoch }
    }
}

impl From<Node> for NodeEndpoint<'_> {
    fn from(node: Node) -> Self {
        Self {
            node_id: node.id,
            host: node.host.into(),
            port: node.port,
            rack: node.rack.map(Into::into),
        }
    }
}
