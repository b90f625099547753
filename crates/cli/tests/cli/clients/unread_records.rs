//! `klamm cluster health` names the groups that are about to lose unread records to retention.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use client::admin::{ConfigOp, ConfigResource, NewTopic, OffsetSpec};
use client::{Admin, Consumer, Producer, Record, ShareConsumer, TopicPartition};

use super::{AT_ONCE, POLL, admin, cluster, run};
use crate::node::process::Node;
use crate::program::{TestDirectory, objects};

const HOUR_MS: i64 = 3_600_000;
/// An age at which the default retention of a week is nearly over.
const OLD_MS: i64 = 160 * HOUR_MS;

async fn create(admin: &Admin, name: &str, configs: &[(&str, &str)]) {
    let topic = configs
        .iter()
        .fold(NewTopic::new(name, 1, 1), |it, (key, value)| it.with_config(*key, *value));
    assert_eq!(admin.create_topics(&[topic]).await[name], Ok(()));
}

/// Writes ten records of 10,000 bytes, each in a batch of its own.
async fn write(admin: &Admin, producer: &Producer, topic: &str, age_ms: i64) {
    let record = Record::new(topic, vec![0; 10_000]).with_key("key");
    let record = record.with_timestamp(admin.cluster().wall_ms() - age_ms);
    for _ in 0..10 {
        producer.send_and_wait(record.clone()).await.unwrap();
    }
}

async fn commit(admin: &Admin, group: &str, topic: &str, offset: i64) {
    let offsets = BTreeMap::from([(TopicPartition::new(topic, 0), offset.into())]);
    let outcomes = admin.alter_consumer_group_offsets(group, &offsets).await;
    assert_eq!(Vec::from_iter(outcomes.into_values()), [Ok(())]);
}

/// Returns a member that stays at the given offset of a topic.
async fn stalled(address: SocketAddr, group: &str, topic: &str, offset: i64) -> Consumer {
    commit(&admin(address).await, group, topic, offset).await;
    let builder =
        Consumer::builder(&cluster(address).await).group_id(group).enable_auto_commit(false);
    let builder = if offset == 0 { builder.consumer_protocol() } else { builder };
    let mut consumer = builder.build().unwrap();
    consumer.subscribe([topic]).unwrap();
    while consumer.assignment().is_empty() {
        consumer.poll(POLL).await.unwrap();
    }
    consumer
}

/// Leaves a committed and an aborted transaction with old records. Only the offsets below 10 have
/// committed records.
async fn write_transactions(admin: &Admin, topic: &str) {
    let producer = Producer::builder(admin.cluster()).transactional_id("id").build().unwrap();
    producer.init_transactions().await.unwrap();
    producer.begin_transaction().unwrap();
    write(admin, &producer, topic, OLD_MS).await;
    producer.commit_transaction().await.unwrap();
    producer.begin_transaction().unwrap();
    write(admin, &producer, topic, OLD_MS).await;
    producer.abort_transaction().await.unwrap();
    let partition = [TopicPartition::new(topic, 0)];
    let end = async || admin.list_offsets(&partition, OffsetSpec::Latest).await.pop_first();
    // The broker writes the second marker after it has responded.
    while end().await.unwrap().1.unwrap().unwrap().offset < 22 {}
}

/// Leaves a share group without members, whose first job in the topic is unfinished.
async fn abandon_queue(admin: &Admin, group: &str, topic: &str) {
    let reset = vec![ConfigOp::set("share.auto.offset.reset", "earliest")];
    let changes = [(ConfigResource::group(group), reset)];
    assert_eq!(admin.incremental_alter_configs(&changes).await[&changes[0].0], Ok(()));
    let mut worker =
        ShareConsumer::builder(admin.cluster()).group_id(group).subscribe([topic]).unwrap();
    while worker.poll(POLL).await.unwrap().is_empty() {}
    worker.close().await;
}

#[test]
fn health_names_only_the_groups_whose_unread_records_are_about_to_be_deleted() {
    let directory = TestDirectory::new("unread-records", "unused");
    let node = Node::start(&directory, AT_ONCE);
    let address = node.address;
    let mut health = directory.command(&format!(
        "cluster health --bootstrap-server {address} --output json --timeout 20000"
    ));
    let printed = run(async {
        let admin = admin(address).await;
        let producer = Producer::builder(admin.cluster()).build().unwrap();
        for (topic, configs, age_ms) in [
            ("old", &[][..], OLD_MS),
            ("young", &[], HOUR_MS),
            ("compacted", &[("cleanup.policy", "compact")], OLD_MS),
            ("full", &[("retention.bytes", "100000")], HOUR_MS),
        ] {
            create(&admin, topic, configs).await;
            write(&admin, &producer, topic, age_ms).await;
        }
        create(&admin, "marked", &[]).await;
        write_transactions(&admin, "marked").await;
        abandon_queue(&admin, "queue", "old").await;
        commit(&admin, "stopped", "old", 0).await;
        commit(&admin, "moved-on", "old", 0).await;
        let members = [
            ("by-age", "old", 0),
            ("by-age-classic", "old", 9),
            ("by-size", "full", 1),
            ("caught-up", "old", 10),
            ("far-from-size", "full", 5),
            ("moved-on", "young", 0),
            ("of-compacted", "compacted", 0),
            ("past-records", "marked", 10),
            ("within-transaction", "marked", 9),
        ];
        let members = members.map(|(group, topic, offset)| stalled(address, group, topic, offset));
        let _members = client::probe::join_all(members).await;
        tokio::task::spawn_blocking(move || health.output().unwrap()).await.unwrap()
    });
    let report = objects(&String::from_utf8(printed.stdout).unwrap()).remove(0);
    let findings = report["findings"].as_array().unwrap().iter();
    let expiring = findings.filter(|finding| finding["check"] == "unread-records-expiring");
    let groups = expiring.map(|it| it["message"].as_str().unwrap().split('"').nth(1).unwrap());
    let expected = ["by-age", "by-age-classic", "by-size", "queue", "within-transaction"];
    assert_eq!(
        (Vec::from_iter(groups), printed.status.code()),
        (expected.into(), Some(2)),
        "{report}"
    );
    assert!(!report.to_string().contains("not-checked"), "{report}");
}
