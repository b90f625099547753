//! `klamm server restart`.

use std::collections::BTreeSet;
use std::fs;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::process::Command;

use protocol::ErrorCode;
use serde_json::Value;

use super::stage::{Stage, ran};
use crate::node::client::Client;
use crate::node::process::{FREE_PORTS, Node, command};
use crate::program::CONFIG;

fn client(node: &Value) -> Client {
    let port = node["listeners"][0]["port"].as_u64().unwrap();
    Client::connect(SocketAddr::from((Ipv4Addr::LOCALHOST, port.try_into().unwrap())))
}

/// Arguments and environment that a process was started with.
fn origin(node: &Value) -> (String, BTreeSet<String>) {
    let read = |name: &str| fs::read_to_string(format!("/proc/{}/{name}", node["pid"])).unwrap();
    let variables = read("environ");
    let variables = variables.split('\0').filter(|text| !text.starts_with("KLAMM_STARTER="));
    (read("cmdline"), variables.map(str::to_owned).collect())
}

#[test]
fn data_arguments_directory_and_environment_stay() {
    let stage = Stage::new("restart");
    let mut launch = stage.launch(1, &["num.partitions=3"]);
    launch.env("KAFKA_LOG_RETENTION_HOURS", "2=3 4");
    // An environment that is refused says that it is read at all.
    assert!(ran(&mut launch).failed().contains("log.retention.hours"));
    ran(launch.env("KAFKA_LOG_RETENTION_HOURS", "5").env("EMPTY", "")).succeeded();
    stage.start(2);
    let before = stage.nodes();
    assert_eq!(client(&before[0]).create_topic("kept", 1, &[]).0, ErrorCode::NONE);
    // From elsewhere, where the relative paths of the node mean something else.
    let mut restart = stage.command("klamm", &["server", "restart", "--node-id", "1"]);
    let restarted = ran(restart.current_dir("/")).succeeded();
    let lines: Vec<_> = restarted.lines().collect();
    assert!(lines[0].ends_with(" has stopped"), "{restarted}");
    assert!(lines[1].contains(" is ready: "), "{restarted}");
    let after = stage.nodes();
    assert_ne!(after[0]["pid"], before[0]["pid"]);
    assert_eq!(after[1], {
        let mut other = before[1].clone();
        other["memoryAnonymousBytes"] = after[1]["memoryAnonymousBytes"].clone();
        other
    });
    for key in ["clusterId", "logDirs", "workingDirectory", "logFile"] {
        assert_eq!(after[0][key], before[0][key], "{key}");
    }
    let (arguments, variables) = origin(&after[0]);
    assert!(arguments.contains("num.partitions=3"), "{arguments}");
    assert!(variables.contains("KAFKA_LOG_RETENTION_HOURS=5"), "{variables:?}");
    assert!(variables.contains("EMPTY="), "{variables:?}");
    let again = client(&after[0]).create_topic("kept", 1, &[]).0;
    assert_eq!(again, ErrorCode::TOPIC_ALREADY_EXISTS);
    assert!(stage.log(1).contains("closed log directory"));
    // And once more, the same.
    stage.server("restart --node-id 1").succeeded();
    assert_eq!(origin(&stage.nodes()[0]), (arguments, variables));
}

#[test]
fn all_nodes_restart_one_after_the_other() {
    let stage = Stage::new("restart-all");
    stage.start(2);
    stage.start(1);
    let restarted = stage.server("restart").succeeded();
    let order: Vec<_> = restarted.lines().map(|line| line.split(' ').take(2)).collect();
    let order: Vec<_> =
        order.into_iter().map(|words| words.collect::<Vec<_>>().join(" ")).collect();
    let of_one = ["node 1", "node 1", "it runs", "node 2", "node 2", "it runs"];
    assert_eq!(order, of_one, "{restarted}");
    assert_eq!(stage.nodes().len(), 2);
}

#[test]
fn a_node_in_the_foreground_comes_back_in_the_background() {
    let stage = Stage::new("restart-foreground");
    let mut start = command(&stage.directory, &[]);
    stage.enter(&mut start);
    let node = Node::start_as(start);
    let before = stage.nodes();
    stage.server("restart").succeeded();
    assert_eq!(node.wait().code(), Some(143));
    let after = stage.nodes();
    assert_eq!(origin(&after[0]).0.split('\0').nth(1), Some("server"));
    assert_eq!(after[0]["clusterId"], before[0]["clusterId"]);
    let log = stage.folder().join("logs/kafkaServer.out");
    assert_eq!(after[0]["logFile"], log.to_str().unwrap());
}

#[test]
fn a_node_whose_working_directory_is_gone_goes_on() {
    let stage = Stage::new("restart-nowhere");
    let folder = stage.directory.path("gone");
    fs::create_dir(&folder).unwrap();
    let data = format!("log.dirs={}", stage.directory.path("data").display());
    let mut launch = stage.launch(1, &[&data]);
    launch.current_dir(&folder).env("LOG_DIR", stage.folder());
    ran(launch).succeeded();
    fs::remove_dir_all(&folder).unwrap();
    let before = stage.nodes();
    let failed = stage.server("restart").failed();
    let expected = "restart node 1, which keeps running: enter working directory ";
    assert!(failed.starts_with(expected), "{failed}");
    assert_eq!(stage.nodes()[0]["pid"], before[0]["pid"]);
}

#[test]
fn a_node_whose_configuration_would_be_refused_now_goes_on() {
    let stage = Stage::new("restart-refused");
    let config = stage.format(4);
    stage.server("start -daemon server.properties").succeeded();
    let before = stage.nodes();
    let file = stage.folder().join("server.properties");
    assert_eq!(before[0]["configFile"], file.to_str().unwrap());
    stage.directory.write("server.properties", &format!("{config}num.partitions=x\n"));
    let failed = stage.server("restart --config server.properties").failed();
    let expected = "restart node 4, which keeps running: read configuration ";
    assert!(failed.starts_with(expected) && failed.contains("num.partitions"), "{failed}");
    assert_eq!(stage.nodes()[0]["pid"], before[0]["pid"]);
    stage.directory.write("server.properties", &config);
    stage.server("restart --config server.properties").succeeded();
    assert_ne!(stage.nodes()[0]["pid"], before[0]["pid"]);
}

#[test]
fn a_node_goes_on_that_could_not_start_again() {
    let stage = Stage::new("restart-impossible");
    let config = stage.format(4);
    stage.server("start -daemon server.properties").succeeded();
    let pid = stage.nodes()[0]["pid"].clone();
    let folder = stage.folder();
    let check = |expected: &str| {
        let failed = stage.server("restart").failed();
        assert!(failed.starts_with("restart node 4, which keeps running: "), "{failed}");
        assert!(failed.contains(expected), "{failed}");
        assert_eq!(stage.nodes()[0]["pid"], pid);
    };
    let check_config = |old: &str, new: &str, expected: &str| {
        assert!(config.contains(old));
        stage.directory.write("server.properties", &config.replace(old, new));
        check(expected);
    };
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap();
    let in_use = format!("listen on {address} for listener PLAINTEXT: Address already in use");
    check_config("127.0.0.1:0,", &format!("{address},"), &in_use);
    let of_metrics = format!("klamm.metrics.listener={address}\nnode.id=4");
    check_config("node.id=4", &of_metrics, "for listener klamm.metrics.listener: ");
    // The voter, too: otherwise the configuration is refused by itself.
    let data = folder.join("data");
    let other_node = format!("claim log directory {}: it belongs to node 4, not 5", data.display());
    let as_five = config.replace("node.id=4", "node.id=5").replace("=4@", "=5@");
    stage.directory.write("server.properties", &as_five);
    check(&other_node);
    check_config("log.dirs=data", "log.dirs=new,data", "it is in ");
    check_config("log.dirs=data", "log.dirs=new", "/new: it is not formatted; format it with ");
    assert!(!folder.join("new").exists());
    stage.directory.write("server.properties", &config);
    // A running node would exit at its next checkpoint while its log directory is away.
    stage.signal("STOP");
    fs::rename(&data, folder.join("moved")).unwrap();
    check("/data: it is not formatted");
    fs::rename(folder.join("moved"), &data).unwrap();
    stage.signal("CONT");
    stage.server("restart").succeeded();
    assert_ne!(stage.nodes()[0]["pid"], pid);
}

#[test]
fn a_node_goes_on_if_its_replaced_program_refuses_its_arguments() {
    let stage = Stage::new("restart-refused-arguments");
    let program = stage.directory.path("installed");
    // A file that this process writes could be held open by a fork of another test.
    let install = |source: &str| {
        let mut copy = Command::new("cp");
        ran(copy.args(["--remove-destination", source]).arg(&program)).succeeded();
    };
    install(env!("CARGO_BIN_EXE_klamm"));
    let mut start = stage.command("installed", &["server", "start", "--daemon"]);
    start.args(["--override", FREE_PORTS]);
    ran(start).succeeded();
    let pid = stage.nodes()[0]["pid"].clone();
    install("/bin/false");
    let failed = stage.server("restart").failed();
    assert!(failed.starts_with("restart node 1, which keeps running: run "), "{failed}");
    assert!(failed.contains("with the node's arguments: exit status: 1"), "{failed}");
    assert_eq!(stage.nodes()[0]["pid"], pid);
}

#[test]
fn a_node_without_a_file_does_not_begin_a_new_cluster_in_place_of_its_own() {
    let stage = Stage::new("restart-moved");
    stage.start(1);
    let pid = stage.nodes()[0]["pid"].clone();
    let data = stage.directory.path("data-1");
    // A running node would exit at its next checkpoint while its log directory is away.
    stage.signal("STOP");
    fs::rename(&data, stage.directory.path("moved")).unwrap();
    let mut restart = stage.command("klamm", &["server", "restart"]);
    let failed = ran(restart.current_dir("/")).failed();
    assert!(failed.contains("/data-1: it is not formatted"), "{failed}");
    assert_eq!(stage.nodes()[0]["pid"], pid);
    assert!(!data.exists());
}

#[test]
fn a_node_goes_on_whose_next_log_directory_another_process_uses() {
    let stage = Stage::new("restart-locked");
    stage.start(1);
    let config = stage.format(4);
    stage.server("start -daemon server.properties").succeeded();
    let nodes = stage.nodes();
    stage.directory.write("server.properties", &config.replace("log.dirs=data", "log.dirs=copy"));
    let folder = stage.folder();
    fs::create_dir(folder.join("copy")).unwrap();
    // The lock of the other node, as if it had this directory.
    fs::hard_link(folder.join("data-1/.lock"), folder.join("copy/.lock")).unwrap();
    fs::copy(folder.join("data/meta.properties"), folder.join("copy/meta.properties")).unwrap();
    let failed = stage.server("restart --node-id 4").failed();
    let expected = format!(
        "/copy: another process uses it: lock {0}/copy/.lock: locked by another process; in use by \
         node 1 (process {1}); stop it with `klamm server stop --data {0}/data-1`\n",
        folder.display(),
        nodes[0]["pid"]
    );
    assert!(failed.ends_with(&expected), "{failed}");
    assert_eq!(stage.nodes()[1]["pid"], nodes[1]["pid"]);
}

#[test]
fn a_node_goes_on_that_would_wait_for_itself_as_a_controller() {
    let stage = Stage::new("restart-roles");
    let listeners = "listeners=PLAINTEXT://127.0.0.1:0";
    let config = format!("{CONFIG}{FREE_PORTS}\nlog.dirs=data\n");
    stage.directory.write("server.properties", &config);
    let format = "storage format -t AAAAAAAAAAAAAAAAAAAAAQ -c server.properties --standalone";
    stage.directory.klamm(format).succeeded();
    stage.server("start -daemon server.properties").succeeded();
    let pid = stage.nodes()[0]["pid"].clone();
    let as_broker = config.replace("broker,controller", "broker").replace(FREE_PORTS, listeners);
    stage.directory.write("server.properties", &as_broker);
    let failed = stage.server("restart").failed();
    assert!(failed.ends_with("so its process.roles need `controller`\n"), "{failed}");
    assert_eq!(stage.nodes()[0]["pid"], pid);
}

#[test]
fn secured_nodes_are_queried_with_their_own_credentials_and_their_stores_are_checked() {
    let stage = Stage::new("restart-secured");
    let certificates = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/certificates");
    let install = |name: &str, source: &str| {
        fs::copy(format!("{certificates}/{source}"), stage.folder().join(name)).unwrap();
    };
    install("node.pem", "node.pem");
    install("ca.crt", "ca.crt");
    let overrides = [
        "listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:SSL",
        "inter.broker.listener.name=PLAINTEXT",
        "ssl.keystore.location=node.pem",
        "ssl.truststore.location=ca.crt",
        "sasl.enabled.mechanisms=PLAIN",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        "listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.\
         PlainLoginModule required username=node password=a user_node=a;",
    ];
    for node_id in [1, 2] {
        ran(stage.launch(node_id, &overrides)).succeeded();
    }
    let before = stage.nodes();
    ran(stage.command("klamm", &["server", "restart"]).current_dir("/")).succeeded();
    let after = stage.nodes();
    assert_ne!(after[1]["pid"], before[1]["pid"]);
    install("node.pem", "ca.crt");
    let failed = stage.server("restart").failed();
    assert!(failed.starts_with("restart node 1, which keeps running: listener "), "{failed}");
    assert_eq!(stage.nodes()[0]["pid"], after[0]["pid"]);
}

#[test]
fn a_node_whose_oauth_key_set_is_gone_keeps_running() {
    let stage = Stage::new("restart-oauth");
    let keys = stage.folder().join("jwks.json");
    fs::copy(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/oauth/jwks.json"), &keys).unwrap();
    let overrides = [
        "listeners=PLAINTEXT://127.0.0.1:0,OAUTH://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OAUTH:SASL_PLAINTEXT,\
         CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms=OAUTHBEARER",
        "listener.name.oauth.oauthbearer.sasl.server.callback.handler.class=\
         org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
        &format!("sasl.oauthbearer.jwks.endpoint.url=file:{}", keys.display()),
        "sasl.oauthbearer.expected.issuer=a",
        "sasl.oauthbearer.expected.audience=b",
    ];
    let allowed = "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=*";
    ran(stage.launch(1, &overrides).env("KAFKA_OPTS", allowed)).succeeded();
    fs::remove_file(&keys).unwrap();
    let failed = stage.server("restart").failed();
    assert!(failed.starts_with("restart node 1, which keeps running: listener OAUTH"), "{failed}");
}
