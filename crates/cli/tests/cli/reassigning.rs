//! `reassign-partitions` and `leader-election` against a node with two log directories.

use crate::cluster::{Cluster, start_broker};
use crate::node::process::Node;
use crate::program::TestDirectory;

fn cluster(name: &str) -> Cluster {
    let directory = TestDirectory::new(name, "unused");
    let directories = ["first", "second"].map(|name| path(&directory, name));
    let directories = format!("log.dirs={}", directories.join(","));
    let node = Node::start(&directory, &[&directories]);
    Cluster { directory, node }
}

fn path(directory: &TestDirectory, name: &str) -> String {
    directory.path(name).display().to_string()
}

#[test]
fn a_partition_moves_to_another_log_directory() {
    let cluster = cluster("reassigning");
    cluster.fill("moved", 1, 1000);
    let [first, second] = ["first", "second"].map(|name| path(&cluster.directory, name));
    let lies_in = |directory: &str| {
        let partition = r#""topic":"moved","partition":0,"replicas":[1]"#;
        let partition = format!(r#"{{{partition},"log_dirs":["{directory}"]}}"#);
        format!(r#"{{"version":1,"partitions":[{partition}]}}"#)
    };
    let topics = r#"{"topics": [{"topic": "moved"}], "version": 1}"#;
    cluster.directory.write("topics.json", topics);
    let generate = "--generate --topics-to-move-json-file topics.json --broker-list 1";
    let generated = cluster.run("reassign-partitions", generate).succeeded();
    let (current, proposed) = generated.split_once("\n\n").unwrap();
    let is_in_first = current.ends_with(&lies_in(&first));
    assert!(is_in_first || current.ends_with(&lies_in(&second)), "{current}");
    let any = format!("Proposed partition reassignment configuration\n{}\n", lies_in("any"));
    assert_eq!(proposed, any);

    let target = if is_in_first { second } else { first };
    cluster.directory.write("plan.json", &lies_in(&target));
    let plan = "--reassignment-json-file plan.json";
    let execute = format!("--execute {plan} --replica-alter-log-dirs-throttle 100000000");
    let executed = cluster.run("reassign-partitions", &execute).succeeded();
    let begun = format!(
        "The replica-alter-dir throttle limit was set to 100000000 B/s\n\
         Successfully started partition reassignment for moved-0\n\
         Successfully started moving log directory to {target} for replica moved-0 with broker 1 \n"
    );
    assert!(executed.ends_with(&begun), "{executed}");
    let verified = loop {
        let verify = format!("--verify {plan}");
        let verified = cluster.run("reassign-partitions", &verify).succeeded();
        if !verified.contains("still in progress") {
            break verified;
        }
    };
    let expected = "Status of partition reassignment:\n\
                    Reassignment of partition moved-0 is completed.\n\
                    Reassignment of replica moved-0-1 completed successfully.\n\
                    Clearing broker-level throttles on broker 1\n\
                    Clearing topic-level throttles on topic moved\n";
    assert_eq!(verified, expected);
    cluster.expect("get-offsets", "--topic moved", "moved:0:1000\n");
}

/// The controller hears from the broker, and nobody else reaches it.
#[test]
fn a_broker_that_does_not_answer_is_left_out() {
    let cluster = Cluster::start("reassigning-silent");
    let elsewhere = "advertised.listeners=PLAINTEXT://127.0.0.1:1\n";
    let _other = start_broker(&cluster.directory, &cluster.node, 2, elsewhere);
    cluster.create("moved", "--replica-assignment 1:2");
    let partition = r#"{"topic":"moved","partition":0,"replicas":[1,2]}"#;
    cluster.directory.write("plan.json", &format!(r#"{{"partitions":[{partition}]}}"#));
    let run = |arguments: &str| {
        let arguments = format!("{arguments} --reassignment-json-file plan.json");
        let ran = cluster.run("reassign-partitions", &arguments);
        assert_eq!(ran.code, Some(0), "{ran:?}");
        assert_eq!(ran.errors, "WARN broker 2 does not respond and is left out\n");
        ran.out
    };
    let executed = run("--execute --additional --throttle 1000000");
    let begun = "Successfully started partition reassignment for moved-0\n";
    assert!(executed.ends_with(begun), "{executed}");
    let limits = "--describe --entity-type topics --entity-name moved";
    let limited = cluster.run("configs", limits).succeeded();
    assert!(limited.contains("replication.throttled.replicas"), "{limited}");
    let cancelled = run("--cancel");
    let cleared = "Clearing broker-level throttles on broker 1\n\
                   Clearing topic-level throttles on topic moved\n";
    assert!(cancelled.ends_with(cleared), "{cancelled}");
    let limited = cluster.run("configs", limits).succeeded();
    assert!(!limited.contains("replication.throttled.replicas"), "{limited}");
    let described = cluster.run("log-dirs", "--describe");
    assert!(described.out.contains("from brokers 1\n"), "{described:?}");
}

#[test]
fn leaders_are_elected_where_there_is_a_need() {
    let cluster = Cluster::start("electing");
    cluster.create("led", "--partitions 2");
    let elect = "--election-type preferred --topic led --partition 1";
    let valid = "Valid replica already elected for partitions led-1\n";
    cluster.expect("leader-election", elect, valid);
    let all = "--election-type unclean --all-topic-partitions";
    cluster.expect("leader-election", all, "");
    let missing = "--election-type preferred --topic nope --partition 0";
    let ran = cluster.run("leader-election", missing);
    assert_eq!(ran.code, Some(1), "{ran:?}");
    let error = "Error completing leader election (PREFERRED) for partition: nope-0: ";
    assert!(ran.out.starts_with(error), "{ran:?}");
    assert_eq!(ran.errors, "1 replica(s) could not be elected\n");
}

#[test]
fn plans_that_cannot_be_carried_out_are_refused_before_anybody_is_asked() {
    let directory = TestDirectory::new("reassigning-arguments", "unused");
    directory.write(
        "twice.json",
        r#"{"partitions": [{"topic": "a", "partition": 0, "replicas": [1, 1]}]}"#,
    );
    let check = |arguments: &str, expected: &str| {
        let ran = directory.linked("kafka-reassign-partitions", arguments);
        assert_eq!(ran.code, Some(1), "{ran:?}");
        assert_eq!(ran.out, expected, "{arguments}");
    };
    check(
        "--bootstrap-server a:1 --execute --reassignment-json-file twice.json",
        "Error: Partition replica lists may not contain duplicate entries: a-0 contains multiple \
         entries for 1\n",
    );
    check(
        "--bootstrap-server a:1 --verify --reassignment-json-file nowhere",
        "Error: Unable to read file nowhere\n",
    );
}
