//! Builds Fetch responses, from the results of the reads or from an error of the whole request.

use super::reading::Fetch;
use super::request::Reader;
use super::round::{Part, Round};
use super::targets::Target;
use crate::api::leader_hints::{Leader, LeaderHints, Node};
use crate::api::{Call, Unanswerable};
use context::quotas::{Usage, throttle_time_ms};
use net::file_slice::FileSlice;
use net::server::{Answer, Fetcher, Handled, Outcome, Reply};
use partitions::Few;
use partitions::fetch_sessions::{AnsweredPartition, PartitionKey, SessionAnswer, TopicKey};
use protocol::generated::fetch_request::FetchPartition;
use protocol::generated::fetch_response::{
    AbortedTransaction, EpochEndOffset, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint,
    PartitionData,
};
use protocol::generated::{FetchRequest, FetchResponse};
use protocol::ids::Offset;
use protocol::wire::Records;
use protocol::{ErrorCode, Uuid};
use std::time::Duration;

const LAST_WITHOUT_STORAGE_ERROR: i16 = 5;
/// The last version in which an error of the whole request is also set for each partition.
const LAST_FAILED_BY_PARTITION: i16 = 12;
const FIRST_WITH_LEADER_HINTS: i16 = 16;
/// The value that a response has for an unknown offset.
const UNKNOWN: Offset = Offset(-1);

/// Responds with a fetch session error, and without any partitions.
pub(super) fn session_refusal(call: &Call, error_code: ErrorCode) -> Result<Handled, Unanswerable> {
    call.answer(&FetchResponse {
        throttle_time_ms: call.throttle_time_ms(),
        error_code,
        ..FetchResponse::default()
    })
}

/// Responds to a request that fails as a whole. Up to version 12, the response repeats the error
/// for each requested partition.
pub(super) fn error_response(call: &Call, error_code: ErrorCode) -> Result<Handled, Unanswerable> {
    let request: FetchRequest<'_> = call.decode()?;
    let topics = match call.context.api_version {
        ..=LAST_FAILED_BY_PARTITION => &request.topics[..],
        _ => &[],
    };
    let failed = |partition: &FetchPartition| PartitionData {
        partition_index: partition.partition,
        error_code,
        high_watermark: UNKNOWN.0,
        log_start_offset: UNKNOWN.0,
        last_stable_offset: UNKNOWN.0,
        aborted_transactions: Some(Vec::new()),
        records: Some(Records::Inline(&[])),
        ..PartitionData::default()
    };
    let responses = topics.iter().map(|topic| FetchableTopicResponse {
        topic: (&*topic.topic).into(),
        topic_id: topic.topic_id,
        partitions: topic.partitions.iter().map(failed).collect(),
    });
    call.answer(&FetchResponse {
        throttle_time_ms: call.throttle_time_ms(),
        error_code,
        session_id: request.session_id,
        responses: responses.collect(),
        ..FetchResponse::default()
    })
}

/// The topics and records of a Fetch response that is being built.
#[derive(Default)]
struct PartialResponse<'a> {
    topics: Vec<FetchableTopicResponse<'a>>,
    /// The file ranges with the response's records. The token in `Records::External` is an index
    /// into this list.
    slices: Vec<FileSlice>,
}

impl Fetch {
    pub(super) fn answer(&self, mut round: Round) -> Result<Answer, Unanswerable> {
        let throttle = self.throttle(round.bytes);
        self.broker.replication_quotas.leader.record(round.throttled_bytes);
        let published = self.broker.metadata.current();
        let listener = self.context.connection.listener.as_str();
        let mut hints = LeaderHints::new(&published.image, listener);
        let session = self.session_answer(&round, throttle);
        let mut partial = PartialResponse::default();
        for place in session.told {
            let key = &self.session.partitions()[place].key;
            let data =
                self.partition_data(place, &mut round.parts[place], &mut partial, &mut hints);
            partial.add(key, data);
        }
        let response = FetchResponse {
            throttle_time_ms: throttle_time_ms(throttle),
            error_code: session.error_code,
            session_id: session.session_id,
            responses: partial.topics,
            node_endpoints: hints.into_nodes().map(NodeEndpoint::from).collect(),
        };
        let mut reply = Reply::new(&self.context, &response, partial.slices)?;
        reply.summary.fetcher =
            Some(self.reader.replica().map_or(Fetcher::Consumer, |_| Fetcher::Follower));
        Ok(Answer { outcome: Outcome::Reply(reply), throttle })
    }

    /// Returns the throttle time for a response with `bytes` of records. The bytes are charged to a
    /// consumer's fetch quota, but are refunded if the consumer is throttled, because the records
    /// are then not sent. Followers get no throttle time, because the replication quotas limit them
    /// instead.
    fn throttle(&self, bytes: usize) -> Duration {
        match self.reader {
            Reader::Consumer(_) => {
                let quotas = &self.broker.quotas;
                let throttle = quotas.throttle(&self.context, Usage::FetchedBytes(bytes));
                let throttle = throttle.max(self.throttle);
                if throttle > Duration::ZERO {
                    quotas.throttle(&self.context, Usage::UnsentBytes(bytes));
                }
                throttle
            }
            Reader::Replica(_) => Duration::ZERO,
        }
    }

    /// Records the results in the fetch session, and returns which partitions the response
    /// includes. If the client is throttled, nothing is recorded and the response has no
    /// partitions, so the client fetches the same records again later.
    fn session_answer(&self, round: &Round, throttle: Duration) -> SessionAnswer {
        if throttle > Duration::ZERO {
            return self.session.throttled();
        }
        let now_ms = self.broker.environment.clock.monotonic_ms();
        let answered: Few<_> = round.parts.iter().map(AnsweredPartition::from).collect();
        let park = |place, listener: &_, turn| self.park(round, place, listener, turn);
        self.session.finish(&self.broker.fetch_sessions, &answered, &park, now_ms)
    }

    fn partition_data<'a>(
        &self,
        place: usize,
        part: &mut Part,
        partial: &mut PartialResponse<'a>,
        hints: &mut LeaderHints<'_>,
    ) -> PartitionData<'a> {
        let version = self.context.api_version;
        let key = &self.session.partitions()[place].key;
        let (high_watermark, log_start_offset) = part.offsets();
        // An unknown or unauthorized partition gets an empty list of aborted transactions, whereas
        // a `read_uncommitted` read gets null.
        let is_refused = matches!(self.targets[place], Target::Refused(_));
        let aborted = part.aborted.take().or_else(|| is_refused.then(Vec::new));
        let mut data = PartitionData {
            partition_index: key.partition,
            error_code: match part.error_code {
                ErrorCode::KAFKA_STORAGE_ERROR if version <= LAST_WITHOUT_STORAGE_ERROR => {
                    ErrorCode::NOT_LEADER_OR_FOLLOWER
                }
                error_code => error_code,
            },
            high_watermark: high_watermark.0,
            log_start_offset: log_start_offset.0,
            last_stable_offset: part.bounds.map_or(UNKNOWN, |bounds| bounds.last_stable_offset).0,
            aborted_transactions: aborted.map(|aborted| {
                let aborted = aborted.into_iter();
                let aborted = aborted.map(|each| AbortedTransaction {
                    producer_id: each.producer_id.0,
                    first_offset: each.first_offset.0,
                });
                aborted.collect()
            }),
            records: Some(self.records(place, part.records.take(), partial)),
            ..PartitionData::default()
        };
        if let Some(nearer) = part.nearer_replica {
            data.preferred_read_replica = nearer.0;
        }
        if let Some(end) = part.diverging {
            data.diverging_epoch =
                EpochEndOffset { epoch: end.epoch.0, end_offset: end.end_offset.0 };
        }
        let is_elsewhere = matches!(
            part.error_code,
            ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::FENCED_LEADER_EPOCH
        );
        if is_elsewhere && version >= FIRST_WITH_LEADER_HINTS {
            data.current_leader = match &self.targets[place] {
                Target::Here(partition) => hints.leader_of(partition.id()).into(),
                Target::Elsewhere(id, _) => hints.leader_of(*id).into(),
                Target::Refused(_) => LeaderIdAndEpoch::default(),
            };
        }
        data
    }

    fn records<'a>(
        &self,
        place: usize,
        slice: Option<FileSlice>,
        partial: &mut PartialResponse<'a>,
    ) -> Records<'a> {
        let Some(slice) = slice else {
            return Records::Inline(&[]);
        };
        if let Target::Here(partition) = &self.targets[place] {
            let (metrics, size) = (partition.metrics(), slice.size as u64);
            match self.reader {
                Reader::Consumer(_) => metrics.count_sent_bytes(size),
                Reader::Replica(_) => metrics.count_replicated_out(size),
            }
        }
        partial.records(slice)
    }
}

impl<'a> PartialResponse<'a> {
    fn add(&mut self, key: &'a PartitionKey, data: PartitionData<'a>) {
        let (name, id) = match &key.topic {
            TopicKey::Name(name) => (&**name, Uuid::ZERO),
            TopicKey::Id(id) => ("", *id),
        };
        match self.topics.last_mut() {
            Some(last) if last.topic == name && last.topic_id == id => last.partitions.push(data),
            _ => self.topics.push(FetchableTopicResponse {
                topic: name.into(),
                topic_id: id,
                partitions: vec![data],
            }),
        }
    }

    fn records(&mut self, slice: FileSlice) -> Records<'a> {
        let token = self.slices.len();
        let size = slice.size;
        self.slices.push(slice);
        Records::External { token, size }
    }
}

impl Part {
    /// Returns the high watermark and the log start offset for the response, or -1 for both if they
    /// are unknown.
    fn offsets(&self) -> (Offset, Offset) {
        self.bounds
            .map_or((UNKNOWN, UNKNOWN), |bounds| (bounds.high_watermark, bounds.log_start_offset))
    }
}

impl From<&Part> for AnsweredPartition {
    fn from(part: &Part) -> Self {
        let (high_watermark, log_start_offset) = part.offsets();
        Self {
            high_watermark,
            log_start_offset,
            has_records: part.records.is_some(),
            is_error: part.error_code != ErrorCode::NONE,
            is_notable: part.diverging.is_some() || part.nearer_replica.is_some(),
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
