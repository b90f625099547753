//! `find-hanging`: finds open transactions in partitions that no coordinator will end. Such a
//! transaction holds back the last stable offset, which blocks `read_committed` consumers.
//!
//! Unlike Kafka's tool, this tool omits a transaction that ends during the search, and warns if
//! ACLs may hide a coordinator's transactions.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail};
use client::admin::{ActiveProducer, DescribedTransaction, TopicDescription, TransactionFilter};
use client::probe::Probe;
use client::{Admin, TopicPartition};
use inspection::{SILENCE, collected, require_all_ids};
use java::text::optional;
use protocol::{Collect, ErrorCode};
use target::Target;

use super::{connect, failed};

/// The maximum number of topics or partitions in one request.
const BATCH_COUNT: usize = 500;

const MINUTE_MS: i64 = 60_000;
const MINUTES: i32 = 15;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Search {
    broker_id: Option<i32>,
    topic: Option<String>,
    index: Option<i32>,
    /// A transaction with a write within this time is skipped, as it may not have timed out yet.
    timeout_ms: i64,
}

/// An open transaction of a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Candidate {
    pub(super) partition: TopicPartition,
    pub(super) producer: ActiveProducer,
}

impl Candidate {
    /// The position of the first record, which identifies the transaction.
    const fn start(&self) -> (&TopicPartition, Option<i64>) {
        (&self.partition, self.producer.transaction_start)
    }
}

impl Search {
    /// # Errors
    /// Fails if neither a topic nor a broker limits the search, or a partition has no topic.
    pub(super) fn of(
        broker_id: Option<i32>,
        (topic, index): (Option<String>, Option<i32>),
        minutes: Option<i32>,
    ) -> Result<Self> {
        if topic.is_none() && broker_id.is_none() {
            bail!(
                "The `find-hanging` command requires either --topic or --broker-id to limit the \
                 scope of the search"
            );
        }
        if topic.is_none() && index.is_some() {
            bail!("The --partition argument requires --topic to be provided");
        }
        let timeout_ms = i64::from(minutes.unwrap_or(MINUTES)) * MINUTE_MS;
        Ok(Self { broker_id, topic, index, timeout_ms })
    }

    /// Returns the hanging transactions, sorted by partition.
    ///
    /// # Errors
    /// Fails if the cluster rejects a request or does not respond.
    pub(super) async fn execute(self, target: &Target, now_ms: i64) -> Result<Vec<Candidate>> {
        let first = match (&self.topic, self.index) {
            (None, _) => "listTopics",
            (Some(_), None) => "listNodes",
            (Some(_), Some(_)) => "describeProducers(api=METADATA)",
        };
        let admin = connect(target, first).await;
        let admin = admin.map_err(|error| match (&self.topic, self.index) {
            (None, _) => failed("Failed to list topics", &error),
            (Some(_), None) => failed("Failed to describe 1 topics", &error),
            (Some(_), Some(_)) => self.undescribed(1, &error),
        })?;
        if let Some(id) = self.broker_id {
            // An error is ignored here, because the search reports any other problem.
            let described = admin.describe_cluster().await;
            if described.is_ok_and(|cluster| cluster.nodes.iter().all(|broker| broker.id != id)) {
                terminal::warn(format_args!("broker {id} is not running, or does not exist"));
            }
        }
        let partitions = self.partitions(&admin).await?;
        let mut candidates = self.idle_since(&admin, &partitions, now_ms - self.timeout_ms).await?;
        if candidates.is_empty() {
            return Ok(candidates);
        }
        let known = known_transactions(&admin, &candidates).await?;
        candidates.retain(|candidate| is_hanging(candidate, &known));

        // A transaction may have ended between the responses of leader and coordinator.
        let mut partitions = Vec::from_iter(candidates.iter().map(|it| it.partition.clone()));
        partitions.dedup();
        let still_open = self.idle_since(&admin, &partitions, i64::MAX).await?;
        let still_open = still_open.iter().map(Candidate::start).collect_set();
        candidates.retain(|candidate| still_open.contains(&candidate.start()));

        if candidates.iter().any(|candidate| !known.contains_key(&candidate.producer.id))
            && let Err(reason) = collected(check_permissions(&admin).await)
        {
            terminal::warn(format_args!("the listed transactions may be healthy: {reason}"));
        }
        Ok(candidates)
    }

    async fn idle_since(
        &self,
        admin: &Admin,
        partitions: &[TopicPartition],
        since_ms: i64,
    ) -> Result<Vec<Candidate>> {
        let mut candidates = Vec::new();
        for batch in partitions.chunks(BATCH_COUNT) {
            let producers = admin.describe_producers(batch, self.broker_id).await.into_iter();
            let producers: client::Result<_> = producers.map(|(key, it)| Ok((key, it?))).collect();
            let producers =
                producers.map_err(|error| self.undescribed(batch.len(), &error.into()))?;
            candidates.extend(open_for_long(producers, since_ms));
        }
        Ok(candidates)
    }

    /// Builds the error for a failure to describe the producers of `count` partitions.
    fn undescribed(&self, count: usize, error: &anyhow::Error) -> anyhow::Error {
        let broker = optional(self.broker_id);
        let what = format!("Failed to describe producers for {count} partitions on broker");
        failed(format_args!("{what} {broker}"), error)
    }

    async fn partitions(&self, admin: &Admin) -> Result<Vec<TopicPartition>> {
        let topics = match (&self.topic, self.index) {
            (Some(topic), Some(index)) => return Ok(vec![TopicPartition::new(topic, index)]),
            (Some(topic), None) => vec![topic.clone()],
            (None, _) => {
                // Internal topics are included, because transactions also commit group offsets.
                let listed = admin.list_topics().await;
                let listed =
                    listed.map_err(|error| failed("Failed to list topics", &error.into()))?;
                listed.iter().map(|topic| topic.name.to_string()).collect()
            }
        };
        let mut partitions = Vec::new();
        for batch in topics.chunks(BATCH_COUNT) {
            let described = admin.describe_topics(batch).await.into_values();
            let described = described.collect::<client::Result<Vec<_>>>().map_err(|error| {
                failed(format_args!("Failed to describe {} topics", batch.len()), &error.into())
            })?;
            partitions.extend(described.iter().flat_map(|topic| self.replicas_of(topic)));
        }
        partitions.sort_unstable();
        Ok(partitions)
    }

    /// Returns the topic's partitions with a replica on the selected broker, or on any broker.
    fn replicas_of(&self, topic: &TopicDescription) -> Vec<TopicPartition> {
        let partitions = topic.partitions.iter();
        let here = partitions
            .filter(|partition| self.broker_id.is_none_or(|id| partition.replicas.contains(&id)));
        here.map(|it| TopicPartition::new(&topic.name, it.index)).collect()
    }
}

/// Returns the open transactions whose last write was before `since_ms`.
fn open_for_long(
    producers: BTreeMap<TopicPartition, Vec<ActiveProducer>>,
    since_ms: i64,
) -> Vec<Candidate> {
    let candidates = producers.into_iter().flat_map(|(partition, producers)| {
        let open = producers.into_iter().filter(move |producer| {
            producer.transaction_start.is_some() && producer.last_timestamp < since_ms
        });
        open.map(move |producer| Candidate { partition: partition.clone(), producer })
    });
    candidates.collect()
}

/// Returns the transactions that coordinators know for the candidates' producers, by producer id.
async fn known_transactions(
    admin: &Admin,
    candidates: &[Candidate],
) -> Result<BTreeMap<i64, DescribedTransaction>> {
    let producer_ids: BTreeSet<i64> = candidates.iter().map(|each| each.producer.id).collect_set();
    let filter = TransactionFilter {
        producer_ids: producer_ids.iter().copied().collect(),
        ..TransactionFilter::default()
    };
    let listed = admin.list_transactions(&filter).await.map_err(|error| {
        let what = format!("Failed to list transactions for {} producers", producer_ids.len());
        failed(what, &error.into())
    })?;
    let mut known = BTreeMap::new();
    let producer_of =
        listed.iter().map(|each| (&each.transactional_id, each.producer_id)).collect_map();
    let ids: Vec<_> = producer_of.keys().collect();
    for (id, described) in admin.describe_transactions(&ids).await {
        match described {
            Ok(described) => drop(known.insert(producer_of[&id], described)),
            Err(error) if error.code() == Some(ErrorCode::TRANSACTIONAL_ID_NOT_FOUND) => {}
            Err(error) => {
                let what = format!("Failed to describe {} transactions", listed.len());
                return Err(failed(what, &error.into()));
            }
        }
    }
    Ok(known)
}

async fn check_permissions(admin: &Admin) -> Result<()> {
    let probe = Probe::new(admin.cluster(), SILENCE);
    require_all_ids(&probe, &probe.responding_broker().await.context("no broker responds")?).await
}

/// Returns whether no coordinator will end the transaction. A coordinator lists each partition of a
/// transaction that still needs a marker.
fn is_hanging(candidate: &Candidate, known: &BTreeMap<i64, DescribedTransaction>) -> bool {
    let transaction = known.get(&candidate.producer.id);
    transaction.is_none_or(|known| !known.partitions.contains(&candidate.partition))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn producer(id: i64, transaction_start: Option<i64>) -> ActiveProducer {
        ActiveProducer {
            id,
            epoch: 0,
            last_sequence: 0,
            last_timestamp: 1_000,
            coordinator_epoch: None,
            transaction_start,
        }
    }

    fn partition(index: i32) -> TopicPartition {
        TopicPartition::new("a", index)
    }

    #[test]
    fn a_search_needs_a_topic_or_a_broker() {
        let of = |broker_id, topic: Option<&str>, index| {
            let search = Search::of(broker_id, (topic.map(str::to_owned), index), None);
            search.map(|search| search.timeout_ms).map_err(|error| error.to_string())
        };
        assert_eq!(of(Some(1), None, None), Ok(900_000));
        assert_eq!(of(None, Some("a"), Some(0)), Ok(900_000));
        let refusal = of(None, None, Some(0)).unwrap_err();
        assert!(refusal.starts_with("The `find-hanging` command requires"), "{refusal}");
        let refusal = "The --partition argument requires --topic to be provided";
        assert_eq!(of(Some(1), None, Some(0)), Err(refusal.to_owned()));
    }

    #[test]
    fn only_transactions_that_were_left_alone_for_long_are_looked_at() {
        let producers =
            || BTreeMap::from([(partition(0), vec![producer(1, None), producer(2, Some(7))])]);
        assert_eq!(open_for_long(producers(), 1_000), []);
        let expected = Candidate { partition: partition(0), producer: producer(2, Some(7)) };
        assert_eq!(open_for_long(producers(), 1_001), [expected]);
    }

    #[test]
    fn a_transaction_hangs_if_no_coordinator_has_its_partition() {
        let known = DescribedTransaction {
            coordinator_id: 1,
            producer_id: 2,
            producer_epoch: 0,
            state: "Ongoing".to_owned(),
            timeout_ms: 60_000,
            start_ms: Some(0),
            partitions: vec![partition(0)],
        };
        let known = BTreeMap::from([(2, known)]);
        let check = |id, index, expected| {
            let candidate =
                Candidate { partition: partition(index), producer: producer(id, Some(7)) };
            assert_eq!(is_hanging(&candidate, &known), expected, "{candidate:?}");
        };
        check(2, 0, false);
        check(2, 1, true);
        check(3, 0, true);
    }
}
