//! A leader without room for writes gives way to the other replica.

use super::node::*;
use metadata::image::DIRECTORY_LOST;
use protocol::Uuid;
use protocol::generated::metadata::{MetadataRecord, PartitionChangeRecord};
use protocol::ids::Offset;
use replica::Acks;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use storage::disk::simulated::SimulatedDisk;

use crate::partition::shared::assignments::Assignment;
use storage::directories::TopicIdPartition;

type Reports = BTreeMap<TopicIdPartition, Assignment>;

impl Node {
    /// A leader whose replica is in this directory, as far as the controller knows.
    async fn leading_in(directory: Uuid) -> Self {
        let node = Self::start(&Arc::new(SimulatedDisk::new(1))).await;
        let mut registration = registration(0, &[1, 2]);
        registration.directories = vec![directory, directory_id(7)];
        let registration = MetadataRecord::Partition(registration);
        node.apply(&[broker(1), broker(2), topic(), registration]).await;
        node
    }

    /// Takes the reports for the controller that are due after a moment.
    async fn reports(&self) -> Reports {
        self.environment.timers.sleep(Duration::from_millis(1)).await;
        self.partitions.shared.moves.assignments.take()
    }
}

fn directories(reports: &Reports) -> Vec<Uuid> {
    reports.values().map(|report| report.directory).collect()
}

#[tokio::test(start_paused = true)]
async fn an_abdication_goes_on_when_the_controller_has_heard_an_earlier_report() {
    let node = Node::leading_in(directory_id(5)).await;
    let partition = node.find(0);
    let earlier = node.reports().await;
    assert_eq!(directories(&earlier), [partition.log_directory().id().unwrap()]);
    append(&partition, "a", Acks::Leader).await.unwrap();
    partition.log_directory().set_full(true);
    let later = node.reports().await;
    assert_eq!(directories(&later), [DIRECTORY_LOST]);
    node.partitions.on_reports_acknowledged(&earlier, true);
    // The controller removes the successor from the ISR before it gets the later report.
    let MetadataRecord::PartitionChange(election) = elected(0, -2) else { unreachable!() };
    let shrink = PartitionChangeRecord { isr: Some(vec![1]), ..election };
    node.apply(&[MetadataRecord::PartitionChange(shrink)]).await;
    assert_eq!(partition.high_watermark(), Offset(0));
    follower_fetches(&partition, 1).await.unwrap();
    assert_eq!(partition.high_watermark(), Offset(1));
    node.partitions.on_reports_acknowledged(&later, true);
    assert!(!partition.is_leader());
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_is_in_no_directory_already_says_so_again() {
    let node = Node::leading_in(DIRECTORY_LOST).await;
    node.reports().await;
    node.find(0).log_directory().set_full(true);
    assert_eq!(directories(&node.reports().await), [DIRECTORY_LOST]);
}
