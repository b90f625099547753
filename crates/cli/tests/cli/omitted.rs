//! The program without its default features. `cargo xtask ci --only node-alone` runs these tests.

use crate::cluster::Cluster;
use crate::node::process::Node;
use crate::program::TestDirectory;

#[test]
fn a_command_or_option_of_an_omitted_product_names_its_feature() {
    let directory = TestDirectory::new("omitted", "unused");
    let reader = "--line-reader io.confluent.kafka.formatter.AvroMessageReader";
    let formatter = "--formatter io.confluent.kafka.formatter.AvroMessageFormatter";
    let topic = "--bootstrap-server 127.0.0.1:1 --topic a";
    for (command, feature) in [
        ("connect start", "connect"),
        ("connectors list --help", "connect"),
        ("console", "console"),
        ("server start --console", "console"),
        ("cluster start --console-port 0", "console"),
        ("schemas list", "schemas"),
        ("cluster start --schema-registry", "schemas"),
        (&format!("console-producer {topic} {reader}"), "schemas"),
        (&format!("console-consumer {topic} {formatter}"), "schemas"),
        ("zookeeper start", "zookeeper"),
        ("container run", "zookeeper"),
    ] {
        let refusal = directory.klamm(command).failed();
        assert!(refusal.contains(&format!("the feature `{feature}`")), "{command}: {refusal}");
    }
    assert!(!directory.path("klamm-cluster").exists() && !directory.path("klamm-data").exists());
    let refusal = directory.linked("zkCli.sh", "ls /").failed();
    assert!(refusal.starts_with("zkCli needs the feature `zookeeper`"), "{refusal}");
    assert!(directory.klamm("help").succeeded().contains("needs the feature `connect`"));
}

#[test]
fn a_node_without_schemas_refuses_writes_only_to_a_validated_topic() {
    let cluster = Cluster::start("omitted-validation");
    cluster.fill("plain", 1, 1);
    cluster.create("validated", "--config confluent.value.schema.validation=true");
    let ran = cluster.run(
        "producer-perf-test",
        "--topic validated --num-records 1 --payload-monotonic --throughput -1 \
         --command-property retries=0 enable.idempotence=false",
    );
    assert!(ran.errors.contains("built without the feature `schemas`"), "{ran:?}");
    cluster.expect("get-offsets", "", "plain:0:1\nvalidated:0:0\n");
}

#[test]
fn health_reports_a_node_that_has_a_registry_but_cannot_validate() {
    let directory = TestDirectory::new("omitted-health", "unused");
    let node = Node::start(&directory, &["confluent.schema.registry.url=http://127.0.0.1:1"]);
    let ran = directory.klamm(&format!("cluster health --bootstrap-server {}", node.address));
    assert!(ran.out.contains("built without the feature `schemas`"), "{ran:?}");
}
