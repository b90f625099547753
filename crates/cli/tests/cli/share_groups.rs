//! The tools for share groups against a node.

use serde_json::json;

use crate::cluster::Cluster;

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

#[test]
fn records_are_printed_released_and_rejected_and_the_group_is_described_and_deleted() {
    let cluster = start("share-console");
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
