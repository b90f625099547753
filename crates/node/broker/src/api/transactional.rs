//! Requests of transactional producers: how they reach the coordinator of their transactional id,
//! and its answers in the terms of each version.
//!
//! Not the job of this module: what a request means.

use super::leadership_check::LeadershipCheck;
use crate::api::{Call, Unanswerable};
use crate::broker::Broker;
use context::authorisation::{Operation, Resource};
use coordination::coordinators::transactions::ProducerConnections;
use coordinator::transactions::{
    Answer, Producer, Refusal, TransactionOperation, TransactionRequest,
};
use metadata::image::MetadataImage;
use metadata::topic_names::{TRANSACTION_STATE, is_internal};
use protocol::ErrorCode;
use protocol::ids::{ProducerEpoch, ProducerId};

/// The longest wait of a producer's request for the markers of its previous transaction; only its
/// own connection waits. CONCURRENT_TRANSACTIONS follows and the client retries. Kafka returns that
/// error at once, which costs the client a backoff of 20 ms.
pub(super) const TIMEOUT_MS: u64 = 100;

/// The transaction version of clients that say with each request what belongs to a transaction.
pub(super) const OLD_CLIENTS: i16 = 0;
/// The transaction version of clients that have a new epoch for each transaction.
pub(super) const NEW_CLIENTS: i16 = 2;

pub(super) const fn producer(id: i64, epoch: i16) -> Producer {
    Producer { id: ProducerId(id), epoch: ProducerEpoch(epoch) }
}

/// The error for a refused request.
pub(super) const fn error_of(refusal: Refusal) -> ErrorCode {
    match refusal {
        Refusal::Error(error_code) => error_code,
        // It was asked again with an id, if there was any.
        Refusal::NeedsProducerId => ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
        Refusal::Unconfirmed(_) => ErrorCode::NOT_COORDINATOR,
    }
}

/// Tells clients of versions that do not know PRODUCER_FENCED that their epoch is outdated.
pub(super) const fn known_to_clients(
    error_code: ErrorCode,
    version: i16,
    first_with_fenced: i16,
) -> ErrorCode {
    match error_code {
        ErrorCode::PRODUCER_FENCED if version < first_with_fenced => {
            ErrorCode::INVALID_PRODUCER_EPOCH
        }
        error_code => error_code,
    }
}

/// Checks that the client may write under a transactional id.
pub(super) fn check_id(
    broker: &Broker,
    call: &Call,
    transactional_id: &str,
) -> Result<(), ErrorCode> {
    let resource = Resource::TransactionalId(transactional_id);
    if !broker.authorise(&call.context, Operation::Write, resource) {
        return Err(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
    }
    if transactional_id.is_empty() {
        return Err(ErrorCode::INVALID_REQUEST);
    }
    Ok(())
}

/// Checks that the producer has not gone on over a later connection. `sender` is its transactional
/// id, or the client id of a coordinator.
///
/// # Errors
/// When the request comes late. Nobody waits for an answer.
pub(super) fn check_connection(
    broker: &Broker,
    connections: &ProducerConnections,
    call: &Call,
    sender: &str,
    producer: Producer,
) -> Result<(), Unanswerable> {
    let now_ms = broker.environment.clock.now().monotonic_ms;
    match connections.is_late(sender, producer, call.context.connection.id, now_ms) {
        true => Err(Unanswerable::Refused(format!(
            "{sender} has sent a later request on a newer connection"
        ))),
        false => Ok(()),
    }
}

/// Checks that a partition can join a transaction: it exists, and its producer may write to it.
pub(super) fn check_partition(
    broker: &Broker,
    call: &Call,
    image: &MetadataImage,
    is_of_client: bool,
    (topic, partition): (&str, i32),
) -> Result<(), ErrorCode> {
    let may_write = || {
        !is_internal(topic)
            && broker.authorise(&call.context, Operation::Write, Resource::Topic(topic))
    };
    if is_of_client && !may_write() {
        return Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    }
    let known = image.topics().by_name(topic);
    match known.is_some_and(|topic| topic.partitions.contains_key(&partition)) {
        true => Ok(()),
        false => Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
    }
}

/// Queues a request of a producer at its coordinator.
pub(super) fn ask(
    broker: &Broker,
    transactional_id: &str,
    operation: TransactionOperation,
) -> impl Future<Output = Answer> + Send + use<> {
    ask_within(broker, transactional_id, operation, TIMEOUT_MS)
}

/// As [`ask`], with another limit on the wait for a busy transactional id.
pub(super) fn ask_within(
    broker: &Broker,
    transactional_id: &str,
    operation: TransactionOperation,
    max_wait_ms: u64,
) -> impl Future<Output = Answer> + Send + use<> {
    let partition = std::iter::once_with(|| broker.transactions.partition_for(transactional_id));
    // On the heap, because it is rare and a request of a broker has many transactions.
    let check = LeadershipCheck::begin(broker, TRANSACTION_STATE, partition).map(Box::new);
    let request = TransactionRequest {
        transactional_id: transactional_id.into(),
        operation,
        is_leadership_uncertain: check.is_some(),
    };
    let answer = broker.transactions.ask(request, max_wait_ms);
    async move {
        let answer = answer.await;
        if let (Err(Refusal::Unconfirmed(response)), Some(check)) = (answer, check)
            && Box::pin(check.is_confirmed()).await
        {
            return response.map_err(Refusal::Error);
        }
        answer
    }
}
