//! The life of brokers beside a real controller, in virtual time.

use super::ControlledShutdownError;
use crate::testing::{ControlPlane, NODE, Options, formatted_disk, leader, pass, topic};
use context::testing::environment::directory_id;
use metadata::image::NO_LEADER;
use protocol::generated::create_topics_request::CreatableTopic;
use protocol::{ErrorCode, Uuid};
use std::time::Duration;
use storage::disk::DiskErrorKind;
use storage::disk::simulated::{Fault, Operation};
use tokio::time::Instant;

const OTHER: i32 = 2;

#[tokio::test(start_paused = true)]
async fn a_start_waits_for_no_interval() {
    let plane = ControlPlane::start(&formatted_disk().await).await;
    let start = Instant::now();
    let broker = plane.running_broker().await;
    assert_eq!(start.elapsed(), Duration::ZERO);
    let image = plane.published().await.image.clone();
    let registration = image.cluster().broker(NODE).unwrap();
    assert_eq!(Some(registration.epoch), broker.broker_epoch());
    assert_eq!(registration.directories, [directory_id(0)]);
    assert_eq!(registration.endpoint("PLAINTEXT").unwrap().port, 9092);
}

#[tokio::test(start_paused = true)]
async fn a_broker_is_fenced_until_its_node_is_ready_and_keeps_its_session_meanwhile() {
    let plane = ControlPlane::start(&formatted_disk().await).await;
    let broker = plane.lifecycle();
    pass(Duration::from_secs(60)).await;
    assert!(broker.broker_epoch().is_some());
    assert!(!plane.published().await.image.cluster().is_alive(NODE));
    let start = Instant::now();
    broker.become_ready().await.unwrap();
    assert_eq!(start.elapsed(), Duration::ZERO);
    pass(Duration::from_secs(60)).await;
    assert!(plane.published().await.image.cluster().is_alive(NODE));
}

#[tokio::test(start_paused = true)]
async fn a_controlled_shutdown_gives_up_everything_and_waits_for_nobody_else_alone() {
    let plane = ControlPlane::start(&formatted_disk().await).await;
    let broker = plane.running_broker().await;
    plane.create(topic("t", 1)).await;
    let start = Instant::now();
    assert_eq!(broker.shut_down().await, Ok(()));
    assert!(start.elapsed() < Duration::from_millis(100));
    let image = plane.published().await.image.clone();
    assert!(!image.cluster().is_alive(NODE));
    assert_eq!(leader(&image, "t"), NO_LEADER);
    let again = plane.running_broker().await;
    assert!(again.broker_epoch() > broker.broker_epoch());
    let image = plane.published().await.image.clone();
    assert_eq!(leader(&image, "t"), NODE);
}

#[tokio::test(start_paused = true)]
async fn a_controlled_shutdown_waits_until_others_know_of_the_new_leaders() {
    let plane = ControlPlane::start(&formatted_disk().await).await;
    let broker = plane.running_broker().await;
    let other = plane.lifecycle_with(|settings| {
        settings.broker_id = OTHER;
        settings.directories = vec![Uuid::from_u128(0x77_0000_0000_0000_0002)];
    });
    other.become_ready().await.unwrap();
    let replicated = CreatableTopic { replication_factor: 2, ..topic("t", 2) };
    assert_eq!(plane.create(replicated).await, ErrorCode::NONE);
    pass(Duration::from_secs(1)).await;
    let start = Instant::now();
    assert_eq!(broker.shut_down().await, Ok(()));
    assert!(
        start.elapsed() < Duration::from_millis(200),
        "the other does not wait for its interval"
    );
    let image = plane.published().await.image.clone();
    let created = image.topics().by_name("t").unwrap();
    for partition in created.partitions.values() {
        assert_eq!((partition.leader, &partition.isr), (OTHER, &vec![OTHER]));
    }
    assert!(image.cluster().is_alive(OTHER));
}

#[tokio::test(start_paused = true)]
async fn registration_is_tried_until_the_controller_is_there() {
    let disk = formatted_disk().await;
    let plane = ControlPlane::start_unawaited(&disk, Options::default()).await;
    disk.stall();
    let broker = plane.lifecycle();
    pass(Duration::from_secs(5)).await;
    assert_eq!(broker.broker_epoch(), None);
    disk.resume();
    broker.become_ready().await.unwrap();
    assert!(plane.published().await.image.cluster().is_alive(NODE));
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_the_controller_does_not_take_is_fatal_in_the_end() {
    let mut plane = ControlPlane::start(&formatted_disk().await).await;
    let start = Instant::now();
    let broker = plane.lifecycle_with(|settings| settings.cluster_id = "other".to_owned());
    assert!(broker.become_ready().await.is_err());
    assert_eq!(start.elapsed(), Duration::from_secs(60));
    let report = plane.fatal_report().unwrap();
    assert!(report.contains("INCONSISTENT_CLUSTER_ID"), "{report}");
}

#[tokio::test(start_paused = true)]
async fn an_incarnation_that_lives_keeps_its_place() {
    let plane = ControlPlane::start(&formatted_disk().await).await;
    let first = plane.running_broker().await;
    let second = plane.lifecycle();
    pass(Duration::from_secs(30)).await;
    assert_eq!(second.broker_epoch(), None);
    drop(first);
    let start = Instant::now();
    second.become_ready().await.unwrap();
    assert!(start.elapsed() < Duration::from_secs(12));
}

#[tokio::test(start_paused = true)]
async fn an_offline_directory_loses_its_leaderships_at_once() {
    let plane = ControlPlane::start(&formatted_disk().await).await;
    let broken = Uuid::from_u128(0x55_0000_0000_0000_0055);
    let broker = plane.lifecycle_with(|settings| settings.directories = vec![broken]);
    broker.become_ready().await.unwrap();
    plane.create(topic("t", 1)).await;
    let end_offset = plane.published().await.end_offset;
    broker.report_offline_directory(broken);
    let published = plane.cache.wait_until_applied(end_offset.next()).await;
    assert_eq!(leader(&published.image, "t"), NO_LEADER);
}

#[tokio::test(start_paused = true)]
async fn a_stop_before_the_registration_waits_for_nothing() {
    let disk = formatted_disk().await;
    let plane = ControlPlane::start_unawaited(&disk, Options::default()).await;
    disk.stall();
    let broker = plane.lifecycle();
    let start = Instant::now();
    assert_eq!(broker.shut_down().await, Err(ControlledShutdownError::Refused));
    assert_eq!(start.elapsed(), Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn a_leave_that_nobody_grants_is_taken_in_the_end() {
    let disk = formatted_disk().await;
    let plane = ControlPlane::start(&disk).await;
    let broker = plane.lifecycle_with(|settings| settings.controlled_shutdown_timeout_ms = 3000);
    broker.become_ready().await.unwrap();
    disk.stall();
    let start = Instant::now();
    assert_eq!(broker.shut_down().await, Err(ControlledShutdownError::TimedOut));
    assert_eq!(start.elapsed(), Duration::from_secs(3));
}

#[tokio::test(start_paused = true)]
async fn a_leave_that_no_controller_answers_is_taken_when_the_session_is_over() {
    let disk = formatted_disk().await;
    let plane = ControlPlane::start(&disk).await;
    let broker = plane.running_broker().await;
    pass(Duration::from_secs(60)).await;
    disk.stall();
    let start = Instant::now();
    let unanswered = ControlledShutdownError::Unanswered { session_timeout_ms: 9000 };
    assert_eq!(broker.shut_down().await, Err(unanswered));
    assert_eq!(start.elapsed(), Duration::from_secs(9));
}

#[tokio::test(start_paused = true)]
async fn a_leave_goes_on_while_the_controller_answers() {
    let plane = ControlPlane::start(&formatted_disk().await).await;
    let session = Duration::from_secs(3);
    let broker = plane.lifecycle_with(|settings| settings.session_timeout_ms = 3000);
    broker.become_ready().await.unwrap();
    let other = plane.lifecycle_with(|settings| {
        settings.broker_id = OTHER;
        settings.directories = vec![Uuid::from_u128(0x77_0000_0000_0000_0002)];
    });
    other.become_ready().await.unwrap();
    let replicated = CreatableTopic { replication_factor: 2, ..topic("t", 2) };
    assert_eq!(plane.create(replicated).await, ErrorCode::NONE);
    pass(Duration::from_secs(1)).await;
    // Until it is fenced, the controller waits for it to know of the new leaders.
    drop(other);
    let start = Instant::now();
    assert_eq!(broker.shut_down().await, Ok(()));
    assert!(start.elapsed() > session);
}

#[tokio::test(start_paused = true)]
async fn a_leave_that_cannot_be_written_is_taken_at_once() {
    let disk = formatted_disk().await;
    let plane = ControlPlane::start(&disk).await;
    let broker = plane.lifecycle();
    broker.become_ready().await.unwrap();
    disk.order_fault(Fault::new(
        Operation::Write,
        "__cluster_metadata-0/00000000000000000000.log",
        DiskErrorKind::NoSpace,
    ));
    let start = Instant::now();
    assert_eq!(broker.shut_down().await, Err(ControlledShutdownError::Refused));
    assert!(start.elapsed() < Duration::from_secs(10));
}

#[tokio::test(start_paused = true)]
async fn a_second_broker_with_the_same_id_gives_up_and_names_the_first() {
    let mut plane = ControlPlane::start(&formatted_disk().await).await;
    let first = plane.running_broker().await;
    let second = plane.lifecycle_with(|settings| settings.listeners[0].port = 9192);
    assert!(second.become_ready().await.is_err());
    let report = plane.fatal_report().unwrap();
    assert!(report.contains("broker 1 at 127.0.0.1:9092 is still registered"), "{report}");
    assert!(report.contains("DUPLICATE_BROKER_REGISTRATION"), "{report}");
    let image = plane.published().await.image.clone();
    let registered = image.cluster().broker(NODE).unwrap();
    assert_eq!((Some(registered.epoch), registered.fenced), (first.broker_epoch(), false));
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_no_controller_answers_is_not_sure_to_be_in() {
    let plane = ControlPlane::start(&formatted_disk().await).await;
    let lifecycle = plane.running_broker().await;
    let membership = lifecycle.membership();
    pass(Duration::from_secs(20)).await;
    assert!(membership.is_sure());
    plane.stop().await;
    pass(Duration::from_secs(20)).await;
    assert!(!membership.is_sure());
}
