//! `abort`: aborts a transaction in one partition, even if no coordinator knows the transaction.

use anyhow::{Result, anyhow, bail};
use client::TopicPartition;
use client::admin::{ActiveProducer, OpenTransaction};
use target::Target;

use super::{connect, failed, producers_of};

/// The arguments that identify the transaction.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Abort {
    /// The start offset of the transaction. The partition's leader is queried for the producer.
    At { partition: TopicPartition, start_offset: i64 },
    /// The producer of the transaction, for brokers before 3.0.
    Of(OpenTransaction),
}

/// The optional arguments for the producer id, the producer epoch and the coordinator epoch.
type Producer = (Option<i64>, Option<i16>, Option<i32>);

impl Abort {
    /// # Errors
    /// Fails unless the arguments have a start offset or all three values of the producer.
    pub(super) fn of(
        partition: TopicPartition,
        start_offset: Option<i64>,
        producer: Producer,
    ) -> Result<Self> {
        if let Some(start_offset) = start_offset {
            return Ok(Self::At { partition, start_offset });
        }
        let (producer_id, producer_epoch, coordinator_epoch) = match producer {
            (None, ..) => bail!(
                "The transaction to abort must be identified either with --start-offset (for \
                 brokers on 3.0 or above) or with --producer-id, --producer-epoch, and \
                 --coordinator-epoch (for older brokers)"
            ),
            (_, None, _) => bail!("Missing required argument --producer-epoch"),
            (.., None) => bail!("Missing required argument --coordinator-epoch"),
            (Some(id), Some(epoch), Some(coordinator_epoch)) => (id, epoch, coordinator_epoch),
        };
        Ok(Self::Of(OpenTransaction {
            partition,
            producer_id,
            producer_epoch,
            // If a producer's first transaction hangs, the partition has no coordinator epoch for
            // that producer and reports -1.
            coordinator_epoch: coordinator_epoch.max(0),
        }))
    }

    /// # Errors
    /// Fails if no transaction starts at the offset, or the cluster rejects a request.
    pub(super) async fn execute(self, target: &Target) -> Result<()> {
        let (connected, transaction) = match self {
            Self::Of(transaction) => {
                (connect(target, "abortTransaction(api=METADATA)").await, transaction)
            }
            Self::At { partition, start_offset } => {
                let found = async {
                    let first = "describeProducers(api=METADATA)";
                    let admin = connect(target, first).await?;
                    let producers = producers_of(&admin, &partition, None).await?;
                    anyhow::Ok((admin, producers))
                };
                let (admin, producers) = found.await.map_err(|error| {
                    let what = "Failed to validate producer state for partition";
                    failed(format_args!("{what} {partition}"), &error)
                })?;
                let transaction = transaction_at(start_offset, &partition, &producers);
                let transaction = transaction.ok_or_else(|| {
                    anyhow!(
                        "Could not find any open transactions starting at offset {start_offset} \
                         on partition {partition}"
                    )
                })?;
                (Ok(admin), transaction)
            }
        };
        let aborted = async { anyhow::Ok(connected?.abort_transaction(&transaction).await?) };
        aborted.await.map_err(|error| {
            failed(format_args!("Failed to abort transaction {transaction}"), &error)
        })
    }
}

/// The transaction that begins at this offset.
fn transaction_at(
    start_offset: i64,
    partition: &TopicPartition,
    producers: &[ActiveProducer],
) -> Option<OpenTransaction> {
    let mut producers = producers.iter();
    let producer = producers.find(|each| each.transaction_start == Some(start_offset))?;
    Some(OpenTransaction {
        partition: partition.clone(),
        producer_id: producer.id,
        producer_epoch: i16::try_from(producer.epoch).ok()?,
        coordinator_epoch: producer.coordinator_epoch.unwrap_or(0),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partition() -> TopicPartition {
        TopicPartition::new("a", 1)
    }

    #[test]
    fn a_transaction_is_identified_by_its_offset_or_by_all_of_its_producer() {
        let of = |start_offset, producer| {
            Abort::of(partition(), start_offset, producer).map_err(|error| error.to_string())
        };
        let at = Abort::At { partition: partition(), start_offset: 7 };
        assert_eq!(of(Some(7), (None, None, None)), Ok(at));
        let transaction = OpenTransaction {
            partition: partition(),
            producer_id: 5,
            producer_epoch: 2,
            coordinator_epoch: 0,
        };
        assert_eq!(of(None, (Some(5), Some(2), Some(-1))), Ok(Abort::Of(transaction)));
        let missing = |option: &str| Err(format!("Missing required argument {option}"));
        assert_eq!(of(None, (Some(5), None, None)), missing("--producer-epoch"));
        assert_eq!(of(None, (Some(5), Some(2), None)), missing("--coordinator-epoch"));
        let nothing = of(None, (None, Some(2), Some(3))).unwrap_err();
        assert!(nothing.starts_with("The transaction to abort must be identified"), "{nothing}");
    }

    #[test]
    fn the_partition_knows_who_began_at_an_offset() {
        let producer = |id, transaction_start| ActiveProducer {
            id,
            epoch: 3,
            last_sequence: 0,
            last_timestamp: 0,
            coordinator_epoch: None,
            transaction_start,
        };
        let producers = [producer(1, None), producer(2, Some(4)), producer(3, Some(9))];
        let found = transaction_at(9, &partition(), &producers).unwrap();
        let expected = "AbortTransactionSpec(topicPartition=a-1, producerId=3, producerEpoch=3, \
                        coordinatorEpoch=0)";
        assert_eq!(found.to_string(), expected);
        assert_eq!(transaction_at(5, &partition(), &producers), None);
    }
}
