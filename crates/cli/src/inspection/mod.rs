//! The state of a cluster as plain data, collected with standard Kafka requests.
//!
//! Not the job of this module: judging the state, and printing it.
//!
//! Invariants:
//! - Brokers are queried concurrently, so any number of silent brokers costs one timeout per step.
//! - The number of requests grows with the brokers, not with the topics or partitions.

mod log_dirs;
mod snapshot;
mod topology;
mod transactions;
mod transfers;

use std::future::poll_fn;
use std::task::Poll;

use anyhow::Result;

pub(crate) use log_dirs::LogDir;
pub(crate) use snapshot::{BrokerReport, Snapshot};
#[cfg(test)]
pub(crate) use topology::Broker;
pub(crate) use topology::{PartitionState, Topology};
pub(crate) use transactions::{OpenTransaction, Transactions};
pub(crate) use transfers::{Destination, Transfer, measure_transfers};

/// The result of a request, with the reason of a failure as text.
pub(crate) type Collected<T> = Result<T, String>;

fn collected<T>(result: Result<T>) -> Collected<T> {
    result.map_err(|error| crate::cluster::words_of(&error))
}

/// Runs futures concurrently on the current task, and returns their outputs in order.
async fn join_all<F: Future>(futures: impl IntoIterator<Item = F>) -> Vec<F::Output> {
    let mut slots: Vec<_> = futures.into_iter().map(|future| (Box::pin(future), None)).collect();
    poll_fn(|context| {
        for (future, output) in slots.iter_mut().filter(|(_, output)| output.is_none()) {
            if let Poll::Ready(ready) = future.as_mut().poll(context) {
                *output = Some(ready);
            }
        }
        let is_done = slots.iter().all(|(_, output)| output.is_some());
        if is_done { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    slots.into_iter().filter_map(|(_, output)| output).collect()
}

/// The indexes of sorted partitions, grouped by topic as requests list them.
fn by_topic<'a>(
    partitions: impl IntoIterator<Item = &'a (String, i32)>,
) -> Vec<(&'a str, Vec<i32>)> {
    let mut topics: Vec<(&str, Vec<i32>)> = Vec::new();
    for (topic, index) in partitions {
        match topics.last_mut() {
            Some((last, indexes)) if last == topic => indexes.push(*index),
            _ => topics.push((topic, vec![*index])),
        }
    }
    topics
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::{Instant, sleep};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn timeouts_of_several_brokers_overlap() {
        let start = Instant::now();
        let waits = [3, 1, 3].map(|seconds| async move {
            sleep(Duration::from_secs(seconds)).await;
            seconds
        });
        assert_eq!(join_all(waits).await, [3, 1, 3]);
        assert_eq!(start.elapsed(), Duration::from_secs(3));
    }
}
