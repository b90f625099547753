//! Nodes without a file: members of a cluster, environments for Kafka with ZooKeeper, and derived
//! listeners.

use std::path::Path;

use super::loading::load_over;
use super::*;

/// The listeners of a node without a file, as `NAME://HOST:PORT`.
fn listeners(environment: &[(&str, &str)], overrides: &[&str]) -> String {
    let base = Base::Standalone(Path::new("/data"));
    let (config, _) = load_over(base, environment, overrides).unwrap();
    let listeners = config.listeners.listeners.iter().map(|listener| {
        let host = listener.host.as_deref().unwrap_or_default();
        format!("{}://{host}:{}", listener.name, listener.port)
    });
    listeners.collect::<Vec<_>>().join(",")
}

#[test]
fn a_compose_file_of_zookeeper_times_starts_a_node() {
    let protocols = "PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT";
    let environment = [
        ("KAFKA_BROKER_ID", "1"),
        ("KAFKA_ZOOKEEPER_CONNECT", "zookeeper:2181"),
        ("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", protocols),
        ("KAFKA_INTER_BROKER_LISTENER_NAME", "PLAINTEXT"),
        ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://kafka:29092, PLAINTEXT_HOST://localhost:9092"),
    ];
    let derived = "PLAINTEXT://:29092,PLAINTEXT_HOST://:9092,CONTROLLER://127.0.0.1:9093";
    assert_eq!(listeners(&environment, &[]), derived);
    let given = "KAFKA_LISTENERS";
    let environment = [&environment[..], &[(given, "PLAINTEXT://:1,PLAINTEXT_HOST://:2")]].concat();
    let completed = "PLAINTEXT://:1,PLAINTEXT_HOST://:2,CONTROLLER://127.0.0.1:9093";
    assert_eq!(listeners(&environment, &[]), completed);
}

#[test]
fn listeners_that_were_not_given_so_are_named_with_that_of_the_controller() {
    let check = |environment: &[(&str, &str)], expected: &str| {
        let base = Base::Standalone(Path::new("/data"));
        let (_, warnings) = load_over(base, environment, &[]).unwrap();
        let notices = warnings.iter().filter(|warning| warning.is_notice());
        let notices: Vec<_> = notices.map(ToString::to_string).collect();
        let of_listeners = notices.iter().find(|notice| notice.contains(" listeners"));
        assert_eq!(of_listeners.map(String::as_str).unwrap_or_default(), expected);
    };
    check(
        &[("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://kafka:29092")],
        "listeners is not set: listening on the advertised ports with \
         listeners=PLAINTEXT://:29092,CONTROLLER://127.0.0.1:9093",
    );
    check(
        &[("KAFKA_LISTENERS", "PLAINTEXT://:29092")],
        "configuration listeners has no controller listener: listening with \
         listeners=PLAINTEXT://:29092,CONTROLLER://127.0.0.1:9093",
    );
    check(&[("KAFKA_LISTENERS", "PLAINTEXT://:1,CONTROLLER://:2")], "");
    check(&[], "");
}

#[test]
fn the_controller_gets_a_listener_where_there_is_none() {
    let check = |texts: &str, expected: &str| {
        assert_eq!(listeners(&[], &[&format!("listeners={texts}")]), expected);
    };
    check("PLAINTEXT://h:9093", "PLAINTEXT://h:9093,CONTROLLER://127.0.0.1:9094");
    check("PLAINTEXT://:0,controller://:0", "PLAINTEXT://:0,CONTROLLER://:0");
    let roles = "process.roles=broker";
    assert_eq!(listeners(&[], &[roles, "listeners=PLAINTEXT://:1"]), "PLAINTEXT://:1");
    let names = [("KAFKA_CONTROLLER_LISTENER_NAMES", "CTRL")];
    let protocols = "listener.security.protocol.map=CTRL:PLAINTEXT,PLAINTEXT:PLAINTEXT";
    let expected = "PLAINTEXT://127.0.0.1:9092,CTRL://127.0.0.1:9093";
    assert_eq!(listeners(&names, &[protocols]), expected);
}

#[test]
fn a_file_of_zookeeper_times_is_refused_with_the_lines_that_start_it() {
    let check = |file: &str| {
        let refused = load_file(file).unwrap_err();
        let ConfigError::OfZookeeper { lines } = refused else {
            panic!("{refused}");
        };
        let (config, _) = load_file(&format!("{file}{lines}")).unwrap();
        assert!(config.node.roles.broker && config.node.roles.controller, "{lines}");
        lines
    };
    let of_kafka_2_8 = "broker.id=0\nlog.dirs=/data\noffsets.topic.replication.factor=1\n\
                        zookeeper.connect=localhost:2181\n";
    let expected = "\nprocess.roles=broker,controller\ncontroller.listener.names=CONTROLLER\n\
                    controller.quorum.bootstrap.servers=127.0.0.1:9093\n\
                    listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093";
    assert_eq!(check(of_kafka_2_8), expected);
    check(
        "broker.id=3\nzookeeper.connect=z:1\nlisteners=IN://:9092,OUT://:9093\n\
         listener.security.protocol.map=IN:PLAINTEXT,OUT:PLAINTEXT\n\
         inter.broker.listener.name=IN\nadvertised.listeners=IN://k:9092,OUT://k:9093\n",
    );
}

const THREE_VOTERS: (&str, &str) = ("KAFKA_CONTROLLER_QUORUM_VOTERS", "1@a:7,12@b:8,2@c:9");
const SOLE_VOTER: (&str, &str) = ("KAFKA_CONTROLLER_QUORUM_VOTERS", "2@c:9");
const NODE_2: (&str, &str) = ("KAFKA_NODE_ID", "2");

fn load_container(environment: &[(&str, &str)]) -> (BrokerConfig, Vec<String>) {
    let (config, warnings) =
        load_over(Base::Standalone(Path::new("/d")), environment, &[]).unwrap();
    let warnings = warnings.iter().filter(|warning| !warning.is_notice());
    (config, warnings.map(ToString::to_string).collect())
}

#[test]
fn only_a_single_node_rebalances_without_a_delay() {
    let check = |environment: &[(&str, &str)], expected| {
        let groups = load_container(environment).0.groups;
        assert_eq!(groups.initial_rebalance_delay_ms, expected, "{environment:?}");
    };
    let (single, kafka) = (0, 3000);
    check(&[NODE_2, SOLE_VOTER], single);
    check(&[NODE_2, THREE_VOTERS], kafka);
    check(&[NODE_2, ("KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS", "a:1,b:1")], kafka);
    check(&[("KAFKA_NODE_ID", "5"), ("KAFKA_PROCESS_ROLES", "broker"), SOLE_VOTER], kafka);
    check(&[NODE_2, SOLE_VOTER, ("KAFKA_DEFAULT_REPLICATION_FACTOR", "3")], kafka);
}

#[test]
fn a_member_of_a_cluster_needs_a_node_id() {
    let error = load_over(Base::Standalone(Path::new("/d")), &[THREE_VOTERS], &[]).unwrap_err();
    assert_eq!(error, ConfigError::Missing("node.id"));
}

#[test]
fn a_controller_that_joins_through_one_bootstrap_server_is_a_member() {
    let bootstrap = ("KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS", "first:9093");
    let joins = ("KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE", "true");
    let error = load_over(Base::Standalone(Path::new("/d")), &[bootstrap, joins], &[]).unwrap_err();
    assert_eq!(error, ConfigError::Missing("node.id"));
}

#[test]
fn derived_listeners_of_a_member_are_reachable_from_other_machines() {
    assert_eq!(listeners(&[NODE_2, THREE_VOTERS], &[]), "PLAINTEXT://:9092,CONTROLLER://:9");
    let blank = ("KAFKA_ADVERTISED_LISTENERS", "");
    let controller = [NODE_2, THREE_VOTERS, ("KAFKA_PROCESS_ROLES", "controller"), blank];
    assert_eq!(listeners(&controller, &[]), "CONTROLLER://:9");
}

#[test]
fn variables_that_kubernetes_sets_for_services_cause_no_warning() {
    let (_, warnings) = load_container(&[
        ("KAFKA_UI_SERVICE_HOST", "10.0.0.1"),
        ("KAFKA_0_EXTERNAL_PORT", "tcp://10.0.0.1:9092"),
        ("KAFKA_0_EXTERNAL_PORT_9092_TCP_PROTO", "tcp"),
    ]);
    assert_eq!(warnings, [""; 0]);
}

#[test]
fn an_environment_for_zookeeper_is_told_that_it_forms_its_own_cluster() {
    let (_, warnings) = load_container(&[("KAFKA_ZOOKEEPER_CONNECT", "z:2181")]);
    assert!(warnings[0].contains("forms a cluster of its own"), "{warnings:?}");
}

#[test]
fn all_variables_override_a_mounted_file() {
    let environment = [("KAFKA_NUM_PARTITIONS", "7")];
    let (config, _) = load_over(Base::Mounted(BASE.as_bytes()), &environment, &[]).unwrap();
    assert_eq!(config.topics.partition_count, 7);
    assert_eq!(config.node.log_dirs, [Path::new("/data")]);
}

#[test]
fn a_sole_controller_listens_where_the_voters_say() {
    let named = listeners(&[NODE_2, SOLE_VOTER], &[]);
    assert_eq!(named, "PLAINTEXT://127.0.0.1:9092,CONTROLLER://:9");
    let local = listeners(&[NODE_2, (SOLE_VOTER.0, "2@localhost:9093")], &[]);
    assert_eq!(local, "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093");
}
