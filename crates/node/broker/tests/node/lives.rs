//! A node that stops and starts again on the same disk.

use super::*;
use controller::testing::formatted_disk_at;
use metadata::features::MetadataVersion;
use partitions::testing::produce;
use protocol::generated::InitProducerIdRequest;
use protocol::records::ProducerFields;
use quorum::InitialVoters;
use replica::Acks;
use storage::checkpoint::{self, MetaProperties};

#[tokio::test(start_paused = true)]
async fn a_node_goes_on_with_what_it_had_when_it_stopped() {
    let disk = formatted_disk_with(&["/data"]).await;
    for life in 0..3 {
        let node = start(&disk, &[]).await.unwrap();
        for earlier in 0..life {
            assert_eq!(leaders(&node, &format!("t{earlier}")).await, [NODE; 2]);
        }
        let name = format!("t{life}");
        assert_eq!(create_topic(&node, &name, 2).await, ErrorCode::NONE);
        set(&node, "", "message.max.bytes", Some("2000")).await;
        assert_eq!(leaders(&node, &name).await, [NODE; 2]);
        node.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_that_is_taken_for_its_life_before_says_so_and_does_not_wait_for_ever() {
    let disk = formatted_disk_with(&["/data"]).await;
    let environment =
        Environment { random: Random::from_seed(1), ..environment(&disk, StoppedClock(NOON_MS)) };
    let node = start_with(&disk, &[], Random::from_seed(1)).await.unwrap();
    // A broker that leads something takes its leave in two steps, and the first one is remembered.
    assert_eq!(create_topic(&node, "t", 1).await, ErrorCode::NONE);
    assert_eq!(leaders(&node, "t").await, [NODE]);
    node.stop().await;
    let refused = start_in(environment.clone(), &[]).await.unwrap_err();
    assert!(matches!(refused, StartError::NotUsed), "{refused}");
    for port in [9092, 9093] {
        let free = environment.transport.listen(&Address::new("127.0.0.1", port)).await;
        assert!(free.is_ok(), "something still listens on {port}: {free:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_takes_leave_of_its_controller_unless_it_is_told_not_to() {
    for is_controlled in [true, false] {
        let disk = formatted_disk_with(&["/data"]).await;
        let setting = format!("controlled.shutdown.enable={is_controlled}");
        let node = start(&disk, &[&setting]).await.unwrap();
        assert_eq!(create_topic(&node, "t", 1).await, ErrorCode::NONE);
        assert_eq!(leaders(&node, "t").await, [NODE]);
        let metadata = Arc::clone(&node.context.metadata);
        node.stop().await;
        let published = metadata.current();
        let registration = published.image.cluster().broker(NODE).unwrap();
        assert_eq!(registration.in_controlled_shutdown, is_controlled);
    }
}

/// Kafka before 3.7 wrote no `directory.id`.
#[tokio::test(start_paused = true)]
async fn the_directory_of_the_metadata_log_gets_an_id_that_stays() {
    let disk = formatted_disk_at(MetadataVersion::LATEST, InitialVoters::Static, &["/data"]).await;
    let path = Path::new("/data").join(MetaProperties::FILE_NAME);
    let load = || checkpoint::load::<MetaProperties>(disk.as_ref(), &path);
    let mut meta = load().await.unwrap().unwrap();
    meta.directory_id = None;
    checkpoint::save(disk.as_ref(), &path, &meta).await.unwrap();
    let voters = format!("controller.quorum.voters={NODE}@127.0.0.1:9093");
    let mut ids = Vec::new();
    for _ in 0..2 {
        let node = start(&disk, &[&voters]).await.unwrap();
        assert_eq!(node.metadata_log.quorum().check_kraft_version_upgrade(), Ok(()));
        node.stop().await;
        ids.push(load().await.unwrap().unwrap().directory_id);
    }
    assert!(ids[0].is_some());
    assert_eq!(ids[0], ids[1]);
}

/// The metadata may have been restored from a backup.
#[tokio::test(start_paused = true)]
async fn a_producer_gets_no_id_that_records_have_although_the_metadata_have_not_given_it() {
    let disk = formatted_disk_with(&["/data"]).await;
    let node = start(&disk, &[]).await.unwrap();
    assert_eq!(create_topic(&node, "t", 1).await, ErrorCode::NONE);
    assert_eq!(leaders(&node, "t").await, [NODE]);
    for id in [3, 1_999] {
        let producer = Some(ProducerFields { id, epoch: 0, base_sequence: 0 });
        let template = BatchTemplate { producer, ..BatchTemplate::new(0) };
        let mut records = records::batch(template, &["old"], NOON_MS);
        let append = produce(Acks::Leader);
        let mut codecs = broker(&node).codecs.lend();
        broker(&node).partitions.all()[0].append(&mut records, append, &mut codecs).await.unwrap();
    }
    let connection = connect(&node, &node.listeners()[0].address.into()).await;
    let request =
        InitProducerIdRequest { transactional_id: None, ..InitProducerIdRequest::default() };
    let answer = connection.send(4, &request, Duration::from_secs(1)).await.unwrap();
    let response = answer.decode().unwrap();
    assert_eq!((response.error_code, response.producer_id), (ErrorCode::NONE, 2_000));
    node.stop().await;
}
