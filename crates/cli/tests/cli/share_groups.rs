//! The tools for share groups against a node.

use std::process::Stdio;

use serde_json::json;

use crate::cluster::Cluster;
use crate::node::process::eventually;
use crate::program::Ran;

/// A node with ten records in topic `t`, which group `g` reads from the start.
fn start(name: &str) -> Cluster {
    let cluster = Cluster::start(name);
    cluster.fill("t", 1, 10);
    let reset = "--reset-offsets --group g --topic t --to-earliest --execute";
    let table = "\nGROUP           TOPIC           PARTITION  NEW-OFFSET\n\
                 g               t               0          0\n";
    cluster.expect("share-groups", reset, table);
    cluster
}

fn start_with_dead_letters(name: &str) -> Cluster {
    let cluster = start(name);
    cluster.run("features", "upgrade --feature share.version=2").succeeded();
    cluster
}

#[test]
fn records_are_printed_released_and_rejected_and_the_group_is_described_and_deleted() {
    let cluster = start("share-console");
    // With a backoff, the order of the deliveries would depend on the speed of the tools.
    cluster.run("configs", "--alter --group g --add-config share.release.backoff.ms=0").succeeded();
    let consume = |arguments: &str, expected: &str| {
        let common = "--topic t --group g --formatter-property print.delivery=true";
        let ran = cluster.run("console-share-consumer", &format!("{common} {arguments}"));
        assert_eq!((ran.code, &*ran.out), (Some(0), expected), "{ran:?}");
    };
    consume("--max-messages 2 --release", "Delivery:1\t0\nDelivery:1\t1\n");
    consume("--max-messages 1 --reject", "Delivery:2\t0\n");
    // A text of one digit is no long, so it is released.
    let long = "--value-deserializer org.apache.kafka.common.serialization.LongDeserializer";
    let failing = format!("--topic t --group g --max-messages 1 {long}");
    assert_eq!(cluster.run("console-share-consumer", &failing).code, Some(1));
    consume("--max-messages 2", "Delivery:3\t1\nDelivery:1\t2\n");
    consume(&format!("--max-messages 1 --reject-message-on-error {long}"), "");

    let offsets = "\nGROUP           TOPIC           PARTITION  START-OFFSET  LAG\n\
                   g               t               0          4             6\n";
    cluster.expect("share-groups", "--describe --group g", offsets);
    cluster.expect(
        "share-groups",
        "--list --state empty",
        "GROUP           STATE\ng               Empty\n",
    );
    let deleted = "\nTOPIC           STATUS\nt               Successful\n";
    cluster.expect("share-groups", "--delete-offsets --group g --topic t", deleted);
    cluster.expect(
        "share-groups",
        "--describe --all-groups",
        "\nShare group 'g' has no offset information.\n",
    );
    let results = cluster.run("share-groups", "--delete --group g --group other --output json");
    let errors = crate::program::objects(&results.out).into_iter().map(|it| it["error"].clone());
    assert_eq!(Vec::from_iter(errors), [json!(null), json!("Group 'other' is not a share group.")]);
    cluster.expect("share-groups", "--list", "");
}

#[test]
fn the_test_tools_accept_every_record() {
    let cluster = start("share-test-tools");
    let arguments = "--topic t --group g --num-records 10 --threads 2 --output json";
    let total = cluster.run("share-consumer-perf-test", arguments).objects().pop().unwrap();
    assert_eq!(total["recordCount"], 10);
    let described = cluster.run("share-groups", "--describe --group g --output json").objects();
    assert_eq!(described[0]["lag"], 0);

    let arguments = "--topic t --group-id v --max-messages 10 --offset-reset-strategy earliest";
    let events = cluster.run("verifiable-share-consumer", arguments).objects();
    let confirmed = events.iter().filter(|event| event["success"] == true);
    let offsets = confirmed.flat_map(|it| it["partitions"][0]["offsets"].as_array().unwrap());
    assert_eq!(Vec::from_iter(offsets.map(|it| it.as_i64().unwrap())), Vec::from_iter(0..10));
    assert_eq!(events[events.len() - 2]["name"], "shutdown_complete");
}

#[test]
fn dead_letters_are_resent_once_with_or_without_a_copy() {
    let cluster = start_with_dead_letters("share-dead-letters");
    let resend = |mode: &str| {
        cluster
            .run("share-groups", &format!("--resend-dead-letters --group g {mode} --output json"))
    };
    assert_eq!(resend("--execute").code, Some(1), "the group has no dead-letter topic");
    let enable = "errors.deadletterqueue.group.enable=true";
    cluster.run("topics", &format!("--create --topic dlq.t --config {enable}")).succeeded();
    let reject = |setting: &str, expected: &str| {
        let alter = format!("--alter --group g --add-config errors.deadletterqueue.{setting}");
        cluster.run("configs", &alter).succeeded();
        let arguments = "--topic t --group g --max-messages 2 --reject";
        assert_eq!(cluster.run("console-share-consumer", arguments).out, expected);
    };
    reject("topic.name=dlq.t", "0\n1\n");
    reject("copy.record.enable=true", "2\n3\n");
    let letters = "--topic dlq.t --from-beginning --max-messages 4";
    assert_eq!(cluster.run("console-consumer", letters).out, "null\nnull\n2\n3\n");

    assert_eq!(resend("--dry-run").objects()[0]["recordCount"], 4);
    let line = format!(
        "share-groups --bootstrap-server {} --resend-dead-letters --group g --execute",
        cluster.node.address
    );
    let runs = [0; 2].map(|_| {
        cluster
            .directory
            .command(&line)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap()
    });
    assert!(runs.map(|mut run| run.wait().unwrap().success()).contains(&true));
    cluster.expect("get-offsets", "--topic t", "t:0:14\n");
    assert_eq!(resend("--execute").out, "");
    let resent = "--topic t --partition 0 --offset 10 --max-messages 4 \
                  --formatter-property print.headers=true";
    let expected = "NO_HEADERS\t0\nNO_HEADERS\t1\nNO_HEADERS\t2\nNO_HEADERS\t3\n";
    assert_eq!(cluster.run("console-consumer", resent).out, expected);

    // The records of a recreated topic are not those of the letters.
    reject("copy.record.enable=false", "4\n5\n");
    let letters = "--topic dlq.t --partition 0 --offset 4 --max-messages 2";
    assert_eq!(cluster.run("console-consumer", letters).out, "null\nnull\n");
    cluster.run("topics", "--delete --topic t").succeeded();
    cluster.run("topics", "--create --topic t").succeeded();
    let fill = "--topic t --num-records 10 --record-size 1 --throughput -1";
    cluster.run("producer-perf-test", fill).succeeded();
    let refused = resend("--execute");
    assert_eq!(refused.code, Some(1));
    assert!(refused.out.contains(r#""recordCount":0,"missingCount":2"#), "{}", refused.out);
}

/// A compacted topic refuses the ten records without a key.
#[test]
fn a_refused_dead_letter_does_not_take_the_others_with_it() {
    let cluster = start_with_dead_letters("share-refused-letters");
    cluster.run("verifiable-producer", "--topic t --max-messages 2 --repeating-keys 2").succeeded();
    let enable = "errors.deadletterqueue.group.enable=true";
    let create =
        format!("--create --topic dlq.t --config {enable} --config cleanup.policy=compact");
    cluster.run("topics", &create).succeeded();
    for setting in ["topic.name=dlq.t", "copy.record.enable=true"] {
        let alter = format!("--alter --group g --add-config errors.deadletterqueue.{setting}");
        cluster.run("configs", &alter).succeeded();
    }
    let reject = "--topic t --group g --max-messages 12 --reject";
    assert_eq!(cluster.run("console-share-consumer", reject).code, Some(0));
    let letters = "--topic dlq.t --from-beginning --max-messages 2";
    assert_eq!(cluster.run("console-consumer", letters).out, "0\n1\n");
}

/// Gives the group `g` the topic `dlq.t`, with copies.
fn start_with_copies(name: &str) -> Cluster {
    let cluster = start_with_dead_letters(name);
    let create = "--create --topic dlq.t --config errors.deadletterqueue.group.enable=true";
    cluster.run("topics", create).succeeded();
    let settings = "errors.deadletterqueue.topic.name=dlq.t,\
                    errors.deadletterqueue.copy.record.enable=true";
    cluster.run("configs", &format!("--alter --group g --add-config {settings}")).succeeded();
    cluster
}

/// Rejects records, and waits for their letters.
fn reject(cluster: &Cluster, count: usize) {
    let reject = format!("--topic t --group g --max-messages {count} --reject");
    assert_eq!(cluster.run("console-share-consumer", &reject).code, Some(0));
    let letters = format!("--topic dlq.t --from-beginning --max-messages {count}");
    assert_eq!(cluster.run("console-consumer", &letters).code, Some(0));
}

fn reject_all_and_delete_six_letters(cluster: &Cluster) {
    reject(cluster, 10);
    let offsets = r#"{"version":1,"partitions":[{"topic":"dlq.t","partition":0,"offset":6}]}"#;
    cluster.directory.write("offsets.json", offsets);
    cluster.run("delete-records", "--offset-json-file offsets.json").succeeded();
}

fn resend(cluster: &Cluster) -> Ran {
    cluster.run("share-groups", "--resend-dead-letters --group g --execute --output json")
}

#[test]
fn a_record_that_its_topic_refuses_is_the_only_one_that_is_not_resent() {
    let cluster = start_with_copies("share-resend-refused");
    cluster.run("verifiable-producer", "--topic t --max-messages 5 --repeating-keys 5").succeeded();
    reject(&cluster, 15);
    cluster.run("configs", "--alter --topic t --add-config cleanup.policy=compact").succeeded();
    let resent = resend(&cluster);
    assert!(resent.out.contains(r#""recordCount":5,"missingCount":10"#), "{resent:?}");
}

#[test]
fn a_copy_with_only_headers_is_resent_and_an_empty_record_is_not_mistaken_for_another() {
    let cluster = start_with_copies("share-resend-headers");
    cluster.directory.write("lines", "job:A\tnull\nnull\tnull\n");
    let produce = "--topic t --reader-property parse.headers=true \
                   --reader-property null.marker=null";
    let mut command =
        cluster.directory.command(&format!("console-producer {}", cluster.with_address(produce)));
    let lines = std::fs::File::open(cluster.directory.path("lines")).unwrap();
    assert!(command.stdin(lines).status().unwrap().success());
    reject(&cluster, 12);
    cluster.run("topics", "--delete --topic t").succeeded();
    cluster.fill("t", 1, 20);
    let resent = resend(&cluster);
    assert!(resent.out.contains(r#""recordCount":11,"missingCount":1"#), "{resent:?}");
    let last = "--topic t --partition 0 --offset 30 --max-messages 1 \
                --formatter-property print.headers=true";
    assert_eq!(cluster.run("console-consumer", last).out, "job:A\tnull\n");
}

#[test]
fn letters_that_were_deleted_before_the_first_resend_are_reported_and_its_progress_is_kept() {
    let cluster = start_with_copies("share-resend-progress");
    reject_all_and_delete_six_letters(&cluster);
    let resent = resend(&cluster);
    assert_eq!(resent.code, Some(1));
    assert!(resent.errors.contains("dlq.t-0 has lost the offsets 0 to 5"), "{resent:?}");
    let read = "--topic __consumer_offsets --from-beginning --timeout-ms 2000 \
                --formatter org.apache.kafka.tools.consumer.OffsetsMessageFormatter";
    let commits = cluster.run("console-consumer", read).out;
    let last = commits.lines().rfind(|it| it.contains("g.resend")).unwrap();
    assert!(last.contains(r#""offset":10"#) && last.contains("expireTimestamp"), "{last}");
}

#[test]
fn a_stalled_resend_does_not_take_back_the_progress_of_its_successor() {
    let cluster = start_with_copies("share-resend-stalled");
    reject_all_and_delete_six_letters(&cluster);
    // Without a registry, the broker has the producer retry.
    let alter = |change| cluster.run("configs", &format!("--alter --topic t {change}")).succeeded();
    alter("--add-config confluent.value.schema.validation=true");
    let progress =
        |arguments| cluster.run("consumer-groups", &format!("--group g.resend {arguments}"));
    let resend = cluster.with_address("--resend-dead-letters --group g --execute");
    let mut command = cluster.directory.command(&format!("share-groups {resend}"));
    let stalled = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    eventually(|| progress("--describe").out.contains("dlq.t").then_some(()));
    progress("--reset-offsets --all-topics --to-latest --execute").succeeded();
    alter("--delete-config confluent.value.schema.validation");
    let stalled = Ran::from(stalled.wait_with_output().unwrap());
    assert!(stalled.errors.contains("another run has taken over"), "{stalled:?}");
}

#[test]
fn a_consumer_locks_no_more_than_its_count_of_a_large_batch() {
    let cluster = start("share-max-messages");
    let fill = "--topic t --num-records 2000 --record-size 1 --throughput -1 \
                --command-property linger.ms=5000 batch.size=1000000";
    assert_eq!(cluster.run("producer-perf-test", fill).code, Some(0));
    cluster.run("console-share-consumer", "--topic t --group g --max-messages 600");
    let rest = "--topic t --group g --max-messages 1410 --formatter-property print.delivery=true";
    let rest = cluster.run("console-share-consumer", rest).out;
    assert!(rest.lines().next_back().unwrap().starts_with("Delivery:1"));
}
