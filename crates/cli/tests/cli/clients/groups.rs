//! Members of a group share the partitions of a topic.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use client::ConsumerRecord;
use client::admin::NewPartitions;
use client::consumer::{OffsetStore, Rebalance, RebalanceListener, SeekTo};
use client::group::Partitions;
use tokio::sync::{Notify, oneshot};
use tokio::task::JoinHandle;

use super::{POLL, admin, produce, read, subscribed, subscribed_as, with_topic};

#[test]
fn members_share_a_topic_more_of_them_idle_and_those_left_take_over() {
    with_topic("client-groups", 3, async |address| {
        let changed = Arc::new(Notify::new());
        let mut members =
            vec![Member::join(address, &changed).await, Member::join(address, &changed).await];
        await_shares(&members, &changed, &[1, 2]).await;
        members
            .extend([Member::join(address, &changed).await, Member::join(address, &changed).await]);
        await_shares(&members, &changed, &[0, 1, 1, 1]).await;
        for _ in 0..3 {
            members.remove(0).leave().await;
        }
        await_shares(&members, &changed, &[3]).await;
    });
}

#[test]
fn whoever_takes_over_goes_on_behind_what_was_committed() {
    with_topic("client-resume", 1, async |address| {
        produce(address, &[], "topic", &[("a", "1"), ("a", "2")]).await;
        let mut first = subscribed(address).await;
        assert_eq!(read(&mut first, 2).await.len(), 2);
        first.close().await.unwrap();
        produce(address, &[], "topic", &[("a", "3")]).await;
        let mut second = subscribed(address).await;
        let records = read(&mut second, 1).await;
        let offsets = records.iter().map(|record| record.offset);
        assert_eq!(offsets.collect::<Vec<_>>(), [2]);
        second.close().await.unwrap();
    });
}

/// Finishes the records up to its own during a revocation.
struct Draining(OffsetStore, ConsumerRecord);

impl RebalanceListener for Draining {
    async fn on_revoked(&mut self, _: &mut Rebalance) -> client::Result<()> {
        self.0.store_up_to(&self.1);
        Ok(())
    }
}

#[test]
fn no_commit_passes_a_record_that_is_still_being_processed() {
    with_topic("client-offset-store", 1, async |address| {
        produce(address, &[], "topic", &[("a", "1"); 5]).await;
        assert!(subscribed_as(address, &[("group.id", "other")]).await.offset_store().is_err());
        let settings = [("enable.auto.offset.store", "false")];
        let mut consumer = subscribed_as(address, &settings).await;
        let (records, offsets) = (read(&mut consumer, 5).await, consumer.offset_store().unwrap());
        let (admin, partition) = (admin(address).await, records[0].topic_partition());
        let committed =
            async || admin.list_consumer_group_offsets("group").await.unwrap()[&partition].offset;
        for (index, expected) in [(1, 0), (0, 2), (4, 2)] {
            let (offsets, record) = (offsets.clone(), records[index].clone());
            let processing = async move {
                offsets.store(&record);
                offsets.commit().await
            };
            net::spawn(processing).await.unwrap().unwrap();
            assert_eq!(committed().await, expected);
        }
        offsets.store(&records[2]);
        net::spawn(consumer.close()).await.unwrap().unwrap();
        assert_eq!(committed().await, 3);
        // The partition is revoked, so its next owner repeats the record.
        offsets.store(&records[3]);
        offsets.commit().await.unwrap();
        let mut next = subscribed_as(address, &settings).await;
        let (records, offsets) = (read(&mut next, 2).await, next.offset_store().unwrap());
        assert_eq!(records[0].offset, 3);
        let assignment = next.assignment();
        let storing = async { offsets.store_up_to(&records[1]) };
        tokio::join!(biased; offsets.wait_until_stored(&assignment), storing);
        next.commit_positions().await.unwrap();
        assert_eq!(committed().await, 5);
        next.seek(&partition, SeekTo::Offset(1)).unwrap();
        assert!(offsets.offsets().is_empty());
        let late = read(&mut next, 4).await.remove(3);
        next.set_rebalance_listener(Draining(offsets, late)).unwrap();
        next.close().await.unwrap();
        assert_eq!(committed().await, 5, "the commit before the callback has only reached 1");
    });
}

#[test]
fn a_rejected_commit_of_an_offset_store_is_an_error_and_is_repeated() {
    with_topic("client-offset-store-rejected", 1, async |address| {
        produce(address, &[], "topic", &[("a", "1")]).await;
        let mut member = subscribed_as(address, &[("enable.auto.commit", "false")]).await;
        let partition = read(&mut member, 1).await[0].topic_partition();
        // The coordinator rejects commits from outside while the group has a member.
        let mut outsider = subscribed_as(address, &[("enable.auto.offset.store", "false")]).await;
        outsider.unsubscribe().await.unwrap();
        outsider.assign([partition.clone()]).unwrap();
        let (records, offsets) = (read(&mut outsider, 1).await, outsider.offset_store().unwrap());
        offsets.store(&records[0]);
        assert!(offsets.commit().await.is_err());
        member.close().await.unwrap();
        offsets.commit().await.unwrap();
        let committed = admin(address).await.list_consumer_group_offsets("group").await;
        assert_eq!(committed.unwrap()[&partition].offset, 1);
    });
}

/// Its old assignment is still in force, so that it does not divide the partitions.
#[test]
fn a_static_member_that_comes_back_gets_the_partitions_that_were_added_meanwhile() {
    with_topic("client-static", 1, async |address| {
        for partition_count in [1, 3] {
            if partition_count > 1 {
                let added = [NewPartitions::increase_to("topic", partition_count)];
                let outcomes = admin(address).await.create_partitions(&added).await;
                assert_eq!(outcomes["topic"], Ok(()));
            }
            let settings = [("group.instance.id", "one")];
            let mut consumer = subscribed_as(address, &settings).await;
            while consumer.assignment().len() < partition_count as usize {
                consumer.poll(POLL).await.unwrap();
            }
            consumer.close().await.unwrap();
        }
    });
}

/// A consumer that polls all the time, as one in a loop of its own does.
struct Member {
    share: Share,
    stop: oneshot::Sender<()>,
    polling: JoinHandle<()>,
}

/// The partitions of a member.
#[derive(Clone)]
struct Share {
    partitions: Arc<Mutex<Partitions>>,
    changed: Arc<Notify>,
}

impl RebalanceListener for Share {
    async fn on_assigned(&mut self, rebalance: &mut Rebalance) -> client::Result<()> {
        self.partitions.lock().unwrap().extend(rebalance.partitions().clone());
        self.changed.notify_one();
        Ok(())
    }

    async fn on_revoked(&mut self, rebalance: &mut Rebalance) -> client::Result<()> {
        let mut owned = self.partitions.lock().unwrap();
        owned.retain(|partition| !rebalance.partitions().contains(partition));
        self.changed.notify_one();
        Ok(())
    }
}

impl Member {
    async fn join(address: SocketAddr, changed: &Arc<Notify>) -> Self {
        let share = Share { partitions: Arc::default(), changed: Arc::clone(changed) };
        let mut consumer = subscribed(address).await;
        consumer.set_rebalance_listener(share.clone()).unwrap();
        let (stop, mut stopped) = oneshot::channel::<()>();
        let polling = net::spawn(async move {
            loop {
                tokio::select! {
                    biased;
                    _ = &mut stopped => break,
                    polled = consumer.poll(POLL) => drop(polled.unwrap()),
                }
            }
            consumer.close().await.unwrap();
        });
        Self { share, stop, polling }
    }

    async fn leave(self) {
        drop(self.stop);
        self.polling.await.unwrap();
    }
}

/// Waits until the members own these numbers of partitions, in some order, and all of them.
async fn await_shares(members: &[Member], changed: &Notify, shares: &[usize]) {
    loop {
        let mut all = Partitions::new();
        let mut counts = Vec::new();
        for member in members {
            let partitions = member.share.partitions.lock().unwrap();
            counts.push(partitions.len());
            all.extend(partitions.iter().cloned());
        }
        counts.sort_unstable();
        if counts == shares && all.len() == 3 {
            return;
        }
        changed.notified().await;
    }
}
