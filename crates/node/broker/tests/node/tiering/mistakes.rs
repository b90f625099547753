//! Operating mistakes that would destroy or hide the only copy of some records.

use metadata::restore::{TOPIC_RESTORE, TopicRestore};
use protocol::generated::CreateTopicsRequest;
use protocol::generated::create_topics_request::{CreatableTopic, CreatableTopicConfig};

use super::*;

/// The offsets 0 to 5 are only remote, and everything is durable.
async fn with_history(broker_count: i32) -> Cluster {
    let keys = "log.index.size.max.bytes=4096\nlog.flush.interval.messages=1";
    let cluster = Cluster::tiered(broker_count, broker_count as i16, keys, "0").await;
    cluster.fill(6).await;
    cluster.until_local_start(6).await;
    pass(10 * SECOND).await;
    cluster
}

impl Cluster {
    /// Restores `t` with two partitions from the prefix `p/`.
    async fn restore(&self, topic_id: protocol::Uuid, is_borrowed: bool) {
        let prefix = "p/".to_owned();
        let restore =
            TopicRestore { topic_id, leader_epoch: 9, next_producer_id: 0, is_borrowed, prefix };
        let configs =
            [("remote.storage.enable", "true".to_owned()), (TOPIC_RESTORE, restore.to_string())];
        let configs = configs.map(|(name, value)| CreatableTopicConfig {
            name: name.into(),
            value: Some(value.into()),
        });
        let topics = vec![CreatableTopic { configs: configs.into(), ..topic("t", 2) }];
        let request = CreateTopicsRequest { topics, timeout_ms: 1000, ..Default::default() };
        self.controller.context.controller.ask(&request, 7).await.unwrap();
    }

    /// Restarts broker 1 without the files and directories whose names begin like this.
    async fn lose(&mut self, names: &[&str]) {
        let remove = async |cluster: &mut Self| {
            let (disk, data) = (cluster.machines.disk(1), Path::new("/data"));
            let mut entries = disk.list(data).await.unwrap();
            entries.retain(|entry| names.iter().any(|name| entry.name.starts_with(name)));
            for entry in entries {
                match entry.is_directory {
                    true => disk.remove_directory(&data.join(entry.name)).await.unwrap(),
                    false => disk.remove_file(&data.join(entry.name)).await.unwrap(),
                }
            }
        };
        self.restart(1, "", remove).await;
        pass(30 * SECOND).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_clone_suspends_all_deletions_until_an_operator_names_the_owner() {
    let (cluster, mut machines) = (with_history(1).await, Machines::new(1).await);
    machines.store = cluster.machines.store.clone();
    for id in [1, CONTROLLER] {
        machines.insert_disk(id, Arc::new(cluster.machines.disk(id).snapshot()));
    }
    let clone = Cluster::start_on(machines, "").await;
    assert_eq!(clone.delete("t").await, ErrorCode::NONE);
    pass(10 * SECOND).await;
    cluster.led().delete_records(Some(Offset(3)), 1000).await.unwrap();
    pass(600 * SECOND).await;
    assert_eq!(cluster.object_count(), 6);

    let advice = findings(&cluster.brokers[0]).remove(0).next_step;
    let (key, dispute) =
        advice.trim_end_matches("`.").rsplit_once(' ').unwrap().1.split_once('=').unwrap();
    configure(&cluster, ConfigResource::all_brokers(), key, Some(dispute)).await;
    cluster.until_healthy().await;
    pass(600 * SECOND).await;
    assert_eq!(cluster.object_count(), 3);
    cluster.assert_readable(3..6).await;
    assert!(findings(&clone.brokers[0])[0].message.contains("named another cluster"));
    clone.stop().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_store_without_conditional_writes_is_reported_and_still_deletes() {
    let cluster = with_history(1).await;
    cluster.machines.store.state().rejects_conditions = true;
    cluster.until_finding("no conditional writes").await;
    cluster.led().delete_records(Some(Offset(3)), 1000).await.unwrap();
    cluster.until("a segment is deleted", |it| it.object_count() == 3).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn segments_are_deleted_in_a_store_that_forbids_overwriting_or_listing() {
    for forbids_overwriting in [true, false] {
        let cluster = with_history(1).await;
        cluster.machines.store.state().forbids_overwriting = forbids_overwriting;
        cluster.machines.store.state().denies_listing = !forbids_overwriting;
        if forbids_overwriting {
            cluster.until_finding("does not allow overwriting").await;
        }
        cluster.led().delete_records(Some(Offset(3)), 1000).await.unwrap();
        cluster.until("a segment is deleted", |it| it.object_count() == 3).await;
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn nothing_is_written_to_a_directory_whose_volume_is_not_mounted() {
    let keys = "klamm.remote.storage.url=file:///tier";
    let mut cluster = Cluster::tiered(1, 1, keys, "0").await;
    cluster.fill(6).await;
    cluster.until_local_start(6).await;
    cluster.machines.store.state().usual = Fate::Fails;
    cluster.fill(4).await;
    let store = cluster.machines.store.clone();
    let mut volume = objects::memory::State { is_unmounted: true, ..Default::default() };
    cluster.restart(1, keys, async |_| std::mem::swap(&mut *store.state(), &mut volume)).await;
    pass(120 * SECOND).await;
    assert!(cluster.object_count() == 0 && store.state().versioned.is_empty());
    assert_eq!(cluster.led().log().local_start_offset(), Offset(6));
    assert_eq!(cluster.fetch(0).await, Err(ErrorCode::KAFKA_STORAGE_ERROR));
    cluster.until_finding("Tiered storage fails").await;

    volume.usual = Fate::Succeeds;
    *store.state() = volume;
    // The backoffs of the store and of the partition have each grown to 30 s, and can add up.
    pass(30 * SECOND).await;
    cluster.until_local_start(10).await;
    cluster.assert_readable(0..10).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn deleted_records_stay_deleted_in_a_restored_topic() {
    for start in [4, 6] {
        let (mut former, mut machines) = (with_history(1).await, Machines::new(1).await);
        let store = former.machines.store.clone();
        // After a restart, a broker deletes no object for some time.
        former.restart(1, "", async |_| ()).await;
        pass(2 * SECOND).await;
        former.led().delete_records(Some(Offset(start)), 1000).await.unwrap();
        pass(SECOND).await;
        assert_eq!(former.object_count(), 6);
        let topic_id = former.led().id().topic_id;
        former.stop().await;

        machines.store = store.clone();
        store.state().versioned.retain(|key, _| !key.contains("klamm-owner"));
        let cluster = Cluster::start_on(machines, "").await;
        pass(SECOND).await;
        cluster.restore(topic_id, false).await;
        pass(10 * SECOND).await;
        assert_eq!(cluster.offset(OffsetQuery::Earliest).await, Some(start));
        cluster.fill(1).await;
        cluster.assert_readable(start..7).await;
        cluster.until("the deleted segment is gone", |it| it.key(0, ".log").is_none()).await;

        assert_eq!(cluster.delete("t").await, ErrorCode::NONE);
        cluster.until("only the marker is left", |_| store.state().versioned.len() == 1).await;
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_follower_with_another_prefix_keeps_its_segments() {
    let mut cluster = with_history(2).await;
    let (leader, isr) = cluster.registered();
    let follower = 3 - leader;
    cluster.restart(follower, "klamm.remote.storage.url=s3://bucket/q", async |_| ()).await;
    cluster.until_in_sync(&isr).await;
    cluster.fill(6).await;
    pass(120 * SECOND).await;
    let node = &cluster.brokers[follower as usize - 1];
    assert_eq!(replica(node).unwrap().log().local_start_offset(), Offset(6));
    assert!(findings(node).iter().any(|it| it.next_step.contains("same store")));

    cluster.restart(follower, "", async |_| ()).await;
    cluster.until_local_start(12).await;
    cluster.until_healthy().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_lost_replica_continues_after_the_tier_and_aborts_its_open_transaction() {
    let mut cluster = Cluster::tiered(1, 1, "", "7000").await;
    append_in_transaction(&cluster.brokers[0], "committed", 0).await;
    cluster.fill(4).await;
    cluster.machines.store.state().uploads_left = Some(3);
    end_transaction(&cluster.brokers[0], TransactionResult::Commit, *b"END1").await;
    cluster.until("the first segment is copied", |it| it.object_count() == 3).await;
    cluster.set("unclean.leader.election.enable", "true").await;
    cluster.lose(&["t-0"]).await;
    cluster.until_finding("1 open transactions were aborted").await;
    cluster.fill(1).await;
    cluster.assert_readable(0..6).await;
    assert_eq!(cluster.fetch(0).await.unwrap().1, [0]);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn lost_records_of_segments_are_rebuilt_from_the_manifests() {
    let mut cluster = with_history(1).await;
    configure(
        &cluster,
        ConfigResource::all_brokers(),
        "unclean.leader.election.enable",
        Some("true"),
    )
    .await;
    cluster.lose(&["__remote_log_metadata", "klamm-remote-log-snapshot"]).await;
    cluster.fill(3).await;
    cluster.until_local_start(9).await;
    cluster.assert_readable(0..9).await;
    assert_eq!(cluster.object_count(), 9);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_metadata_topic_with_fewer_replicas_than_the_data_is_reported() {
    let keys = "rlmm.config.remote.log.metadata.topic.replication.factor=1";
    let cluster = Cluster::tiered(2, 2, keys, "0").await;
    cluster.until_finding("__remote_log_metadata has 1 replicas").await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_restored_partition_waits_for_its_origin_while_another_one_is_being_created() {
    let (former, mut machines) = (with_history(1).await, Machines::new(1).await);
    machines.store = former.machines.store.clone();
    let topic_id = former.led().id().topic_id;
    former.stop().await;
    let cluster = Cluster::start_on(machines, "klamm.remote.storage.url=s3://bucket/q").await;
    pass(SECOND).await;

    cluster.machines.disk(1).stall_below(Path::new("/data/t-1"));
    cluster.restore(topic_id, true).await;
    pass(SECOND).await;
    cluster.machines.disk(1).resume();
    pass(10 * SECOND).await;
    cluster.assert_readable(0..6).await;
    cluster.stop().await;
}
