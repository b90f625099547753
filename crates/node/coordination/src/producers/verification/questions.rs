//! Questions on their way to coordinators: one request for each broker at a time, with all that has
//! come since the last one.
//!
//! Invariant: whoever waits gets an answer, also when the coordinator gives none.

use protocol::topic::by_topic;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use protocol::generated::add_partitions_to_txn_request::{
    AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use protocol::generated::add_partitions_to_txn_response::AddPartitionsToTxnResult;
use protocol::generated::{AddPartitionsToTxnRequest, AddPartitionsToTxnResponse};
use protocol::ids::BrokerId;
use protocol::{Collect, ErrorCode};
use tokio::sync::oneshot;
use tracing::debug;

use super::{Question, Unconfirmed};
use context::broker_peers::{BrokerPeerError, BrokerPeers, Queue, Rounds};

#[derive(Debug)]
pub(super) struct Questions {
    client: Arc<Client>,
    rounds: Rounds<BrokerId, Asked>,
}

#[derive(Debug)]
struct Client {
    peers: BrokerPeers,
    timeout: Duration,
}

/// A question, and who waits for the answer.
#[derive(Debug)]
pub(super) struct Asked {
    pub(super) question: Question,
    pub(super) answer: oneshot::Sender<Unconfirmed>,
}

impl Questions {
    pub(super) fn new(peers: BrokerPeers, timeout: Duration) -> Self {
        Self { client: Arc::new(Client { peers, timeout }), rounds: Rounds::default() }
    }

    /// Adds a question for a broker, which is asked as soon as it has answered the last request.
    pub(super) fn add(&self, broker: BrokerId, asked: Asked) {
        if let Some(queue) = self.rounds.add(broker, asked) {
            net::spawn(Arc::clone(&self.client).serve(broker, queue));
        }
    }
}

impl Client {
    async fn serve(self: Arc<Self>, broker: BrokerId, mut queue: Queue<Asked>) {
        let mut round = Vec::new();
        while queue.next_round(&mut round).await {
            // A response names each transactional id once, so a second question of an id waits.
            let mut ids = BTreeSet::new();
            let is_first =
                |asked: &mut Asked| ids.insert(Arc::clone(&asked.question.transactional_id));
            let together: Vec<Asked> = round.extract_if(.., is_first).collect();
            let questions = together.iter().map(|asked| &asked.question);
            let answers = self.ask_once(broker, questions.collect()).await;
            for (asked, unconfirmed) in together.into_iter().zip(answers) {
                // The client may be gone.
                let _ = asked.answer.send(unconfirmed);
            }
        }
    }

    /// The answers to questions, in their order.
    async fn ask_once(&self, broker: BrokerId, questions: Vec<&Question>) -> Vec<Unconfirmed> {
        let refused = |error| questions.iter().map(|it| it.refused(error)).collect();
        let request = |_| AddPartitionsToTxnRequest {
            transactions: questions.iter().map(|question| transaction(question)).collect(),
            ..AddPartitionsToTxnRequest::default()
        };
        let answer = match self.peers.ask(broker, self.timeout, request).await {
            Ok(answer) => answer,
            Err(error) => {
                debug!(broker = broker.0, "request to the transaction coordinator: {error}");
                return refused(match error {
                    BrokerPeerError::Unknown(_) => ErrorCode::COORDINATOR_NOT_AVAILABLE,
                    BrokerPeerError::Peer(_) => ErrorCode::NETWORK_EXCEPTION,
                });
            }
        };
        let response: AddPartitionsToTxnResponse<'_> = match answer.decode() {
            Ok(response) => response,
            Err(_) => return refused(ErrorCode::NETWORK_EXCEPTION),
        };
        match response.error_code {
            ErrorCode::NONE => {}
            // It is this broker that may not ask, which is no matter of the client.
            ErrorCode::CLUSTER_AUTHORIZATION_FAILED => {
                return refused(ErrorCode::INVALID_TXN_STATE);
            }
            error => return refused(error),
        }
        let results = response.results_by_transaction.iter();
        let results: BTreeMap<&str, _> =
            results.map(|it| (&*it.transactional_id, it)).collect_map();
        let unconfirmed = questions.iter().map(|question| {
            let result = results.get(&*question.transactional_id);
            result.map_or_else(
                || question.refused(ErrorCode::NETWORK_EXCEPTION),
                |result| unconfirmed(question, result),
            )
        });
        unconfirmed.collect()
    }
}

fn transaction(question: &Question) -> AddPartitionsToTxnTransaction<'_> {
    let partitions = question.partitions.iter().map(|(topic, index)| (&**topic, *index));
    let topics = by_topic(partitions).into_iter();
    AddPartitionsToTxnTransaction {
        transactional_id: (&*question.transactional_id).into(),
        producer_id: question.producer.id.0,
        producer_epoch: question.producer.epoch.0,
        verify_only: !question.support.adds_partitions(),
        topics: topics
            .map(|(name, partitions)| AddPartitionsToTxnTopic { name: name.into(), partitions })
            .collect(),
    }
}

/// The partitions of a question that a result does not confirm.
fn unconfirmed(question: &Question, result: &AddPartitionsToTxnResult<'_>) -> Unconfirmed {
    let mut unconfirmed = question.refused(ErrorCode::NETWORK_EXCEPTION);
    for topic in &result.topic_results {
        for partition in &topic.results_by_partition {
            let named = ((&*topic.name).into(), partition.partition_index);
            match partition.partition_error_code {
                ErrorCode::NONE => {
                    unconfirmed.remove(&named);
                }
                error => {
                    let error = question.support.translate(error);
                    unconfirmed.entry(named).and_modify(|known| *known = error);
                }
            }
        }
    }
    unconfirmed
}
