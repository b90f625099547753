//! The commands of the balancer. `tests/compat/balancing` runs them under load and with faults.

use serde_json::{Value, json};

use crate::cluster::{Cluster, start_broker};
use crate::program::Ran;

/// The machine's disk may be fuller than the default limit.
const ANY_DISK: &str = "--max-disk-use 100";

/// Runs `klamm cluster NAME`.
fn run(cluster: &Cluster, name: &str, arguments: &str) -> Ran {
    cluster.run(&format!("cluster-{name}"), arguments)
}

fn of_type<'a>(rows: &'a [Value], kind: &str) -> Vec<&'a Value> {
    rows.iter().filter(|row| row["type"] == kind).collect()
}

#[test]
fn a_plan_explains_itself_and_changes_nothing() {
    let cluster = Cluster::start("balancing-plan");
    cluster.create("orders", "--partitions 4");
    let balance = format!("--sample-seconds 0 {ANY_DISK}");
    assert!(run(&cluster, "balance", &balance).succeeded().ends_with("The cluster is balanced.\n"));
    let _other = start_broker(&cluster.directory, &cluster.node, 2, "");
    let rows = run(&cluster, "balance", &format!("{balance} --plan-file plan.json --output json"))
        .objects();
    let counts = Vec::from_iter(of_type(&rows, "broker").iter().map(|row| &row["replicaCount"]));
    assert_eq!(counts, [&json!({"before": 4, "after": 2}), &json!({"before": 0, "after": 2})]);
    assert!(
        of_type(&rows, "move")
            .iter()
            .all(|row| row["to"] == json!([2]) && row["reason"].is_string())
    );
    cluster.expect("topics", "--list", "orders\n");
    cluster
        .run("reassign-partitions", "--execute --reassignment-json-file plan.json --wait")
        .succeeded();

    let refused = |name, arguments: &str| run(&cluster, name, arguments).errors;
    assert!(
        refused("balance", "--status --execute").contains("--status cannot be used with --execute")
    );
    assert!(refused("balance", "--throttle fast").contains("--throttle takes at least 2000 bytes"));
    assert!(refused("decommission", "--id 7").contains("broker 7 is not registered"));
    assert!(refused("decommission", "--id 1").contains("node 1 is the only controller"));
    assert!(refused("decommission", "--id 2 --log-dir /x").contains("has no log directory /x"));
    assert!(refused("maintenance", "--id 7").contains("broker 7 is not registered"));
}

#[test]
fn a_broker_hands_over_its_leaders_and_is_decommissioned() {
    let cluster = Cluster::start("balancing-decommission");
    // The topic of offsets must get only one replica.
    cluster.run("consumer-groups", "--describe --group any");
    let other = start_broker(&cluster.directory, &cluster.node, 2, "");
    cluster.create("wide", "--replica-assignment 2:1");
    let first = |topic: &str| {
        let described = cluster.run("topics", &format!("--describe --topic {topic} --output json"));
        described.objects()[0]["partitions"][0]["replicas"].take()
    };
    run(&cluster, "maintenance", "--id 2").succeeded();
    assert_eq!(first("wide"), json!([1, 2]));
    run(&cluster, "maintenance", "--id 2 --end").succeeded();
    assert_eq!(first("wide"), json!([2, 1]));

    let decommission = format!("--id 2 {ANY_DISK} --no-wait");
    let refused = run(&cluster, "decommission", &decommission).errors;
    assert!(refused.contains("(wide-0): too few other brokers"), "{refused}");
    cluster.run("topics", "--delete --topic wide").succeeded();
    cluster.create("sole", "--replica-assignment 2");
    let drained = run(&cluster, "decommission", &decommission).succeeded();
    assert!(drained.ends_with("Broker 2 has no replicas, and can be stopped.\n"), "{drained}");
    assert_eq!(first("sole"), json!([1]));
    let status = run(&cluster, "balance", "--status --output json").objects();
    assert_eq!(of_type(&status, "order")[0]["task"], "drain broker 2");
    other.stop();
    let ended = run(&cluster, "decommission", &format!("--id 2 {ANY_DISK}")).succeeded();
    assert!(ended.ends_with("Broker 2 is no longer registered.\n"), "{ended}");
}

#[test]
fn the_first_maintenance_of_a_cluster_also_returns_the_leaders_of_the_offsets_topic() {
    let cluster = Cluster::start("balancing-maintenance");
    let _other = start_broker(&cluster.directory, &cluster.node, 2, "");
    let preferred_count = || {
        let topic = cluster.run("topics", "--describe --topic __consumer_offsets --output json");
        let partitions = topic.objects()[0]["partitions"].take();
        partitions.as_array().unwrap().iter().filter(|it| it["replicas"][0] == 2).count()
    };
    run(&cluster, "maintenance", "--id 2").succeeded();
    assert_eq!(preferred_count(), 0);
    run(&cluster, "maintenance", "--id 2 --end").succeeded();
    assert_eq!(preferred_count(), 25);
}

#[test]
fn a_decommission_that_a_maintenance_prevents_does_not_advise_fewer_replicas() {
    let cluster = Cluster::start("balancing-prevented");
    let _others = [2, 3].map(|id| start_broker(&cluster.directory, &cluster.node, id, ""));
    cluster.create("pair", "--replica-assignment 1:3");
    run(&cluster, "maintenance", "--id 2").succeeded();
    let refused = run(&cluster, "decommission", &format!("--id 3 {ANY_DISK} --no-wait")).errors;
    assert!(refused.contains("maintenance --id 2 --end"), "{refused}");
    assert!(!refused.contains("replication factor"), "{refused}");
}

#[test]
fn a_log_directory_with_a_relative_path_is_emptied() {
    let cluster = Cluster::start("balancing-directory");
    cluster.run("consumer-groups", "--describe --group any");
    run(&cluster, "balance", "--pause").succeeded();
    run(&cluster, "balance", "--resume").succeeded();
    let _other = start_broker(&cluster.directory, &cluster.node, 2, "");
    let path = cluster.directory.path("data-2").canonicalize().unwrap();
    cluster.run("topics", "--create --topic sole --replica-assignment 2").succeeded();
    let drain = format!("--id 2 {ANY_DISK} --log-dir {}", path.display());
    let cordon = || cluster.run("configs", "--describe --broker 2").succeeded();
    assert!(run(&cluster, "decommission", &drain).succeeded().contains("No replica is left on"));
    assert!(cordon().contains("cordoned.log.dirs=data-2"));
    run(&cluster, "decommission", "--id 2 --cancel").succeeded();
    assert!(!cordon().contains("cordoned.log.dirs"));
}
