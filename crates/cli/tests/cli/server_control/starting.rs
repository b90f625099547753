//! `klamm server start -daemon`.

use std::net::{SocketAddr, TcpListener};

use serde_json::Value;

use super::stage::{Process, Stage, ran};
use crate::node::process::{FREE_PORTS, port_taken};
use crate::program::{CONFIG, objects};

#[test]
fn a_node_in_the_background_is_ready_when_the_command_returns() {
    let stage = Stage::new("daemon");
    let said = stage.start(1);
    let mut lines = said.lines();
    let ready = lines.next().unwrap();
    assert!(ready.starts_with("node 1 of cluster "), "{said}");
    let nodes = stage.nodes();
    let [node] = &nodes[..] else {
        panic!("{nodes:?}");
    };
    let log = stage.directory.path("log-1/kafkaServer.out");
    let expected = format!(
        "it runs in the background as process {} and logs to {}",
        node["pid"],
        log.display()
    );
    assert_eq!(lines.next(), Some(&*expected));
    assert_eq!(lines.next(), None);
    assert!(stage.log(1).lines().any(|line| line == ready));
    // It has a session of its own, and nothing left of the command that started it.
    let stat = std::fs::read_to_string(format!("/proc/{}/stat", node["pid"])).unwrap();
    let fields: Vec<_> = stat.rsplit_once(')').unwrap().1.split_whitespace().collect();
    assert_eq!(Value::from(fields[3].parse::<u64>().unwrap()), node["pid"]);
    let descriptor = |number| {
        let path = format!("/proc/{}/fd/{number}", node["pid"]);
        std::fs::read_link(path).unwrap()
    };
    assert_eq!(descriptor(0).to_str(), Some("/dev/null"));
    assert_eq!(descriptor(1), log.canonicalize().unwrap());
    assert_eq!(descriptor(2), descriptor(1));
}

#[test]
fn in_json_a_node_and_its_log_are_objects() {
    let stage = Stage::new("daemon-json");
    let mut launch = stage.launch(1, &[]);
    let started = ran(launch.args(["--output", "json"])).objects();
    let [node] = &started[..] else {
        panic!("{started:?}");
    };
    assert_eq!((&node["state"], &node["nodeId"]), (&"ready".into(), &1.into()));
    let status = stage.server("status --output json").objects();
    assert_eq!(status.len(), 1);
    assert_eq!(status[0]["pid"], node["pid"]);
    let restarted = stage.server("restart --output json").objects();
    let [stopped, again] = &restarted[..] else {
        panic!("{restarted:?}");
    };
    assert_eq!((&stopped["state"], &stopped["pid"]), (&"stopped".into(), &node["pid"]));
    assert_eq!(again["state"], "ready");
    let stopped = stage.server("stop --output json").objects();
    assert_eq!((stopped.len(), &stopped[0]["pid"]), (1, &again["pid"]));
    let log = objects(&stage.log(1));
    assert_eq!(log.iter().filter(|line| line["state"] == "ready").count(), 2);
    assert!(log.iter().any(|line| line["message"] == "stopping on SIGTERM"));
}

#[test]
fn the_terminal_that_goes_takes_no_node_in_the_background_along() {
    let stage = Stage::new("daemon-hangup");
    stage.start(1);
    stage.signal("HUP");
    // Signals come in order only after they were taken: this one is answered by the end.
    let stopped = stage.server("stop").succeeded();
    assert!(stopped.contains("has stopped"), "{stopped}");
    let log = stage.log(1);
    assert!(log.contains("stopping on SIGTERM") && log.contains("closed log directory"), "{log}");
}

/// A zero byte is how a node says that it is ready.
#[test]
fn a_complaint_with_a_zero_byte_is_not_taken_for_readiness() {
    let stage = Stage::new("daemon-zero");
    let config = "process.roles=broker\\u0000,controller\nnode.id=1\n";
    stage.directory.write("server.properties", config);
    let failed = stage.server("start -daemon server.properties").failed();
    let expected = "Invalid value broker\\0 for configuration process.roles: ";
    assert!(failed.contains(expected), "{failed}");
}

#[test]
fn a_start_that_fails_in_the_background_is_told_with_its_exit_code() {
    let stage = Stage::new("daemon-fails");
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap();
    let listeners = format!("listeners=PLAINTEXT://{address},CONTROLLER://127.0.0.1:0");
    let complaint = format!("{}\n", port_taken(address));
    let failed = ran(stage.launch(1, &[&listeners])).failed();
    assert_eq!(failed, complaint);
    assert!(stage.log(1).ends_with(&complaint));
    assert_eq!(stage.server("status").code, Some(3));
    // What is refused before there is a process leaves no log.
    let refused = stage.server("start -daemon one two").failed();
    assert!(refused.contains("Found non argument parameters: two"), "{refused}");
    assert!(!stage.directory.path("logs").exists());
}

/// Formats the directory of a broker that waits 3 s for the controller there.
fn format_broker(stage: &Stage, controller: SocketAddr) {
    let config = format!(
        "process.roles=broker\nnode.id=1\nlog.dirs=data\nlisteners=PLAINTEXT://127.0.0.1:0\n\
         controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers={}\n\
         initial.broker.registration.timeout.ms=3000\n",
        controller
    );
    stage.directory.write("server.properties", &config);
    let format = "storage format --cluster-id AAAAAAAAAAAAAAAAAAAAAQ --config server.properties";
    stage.directory.klamm(format).succeeded();
}

#[test]
fn who_waits_for_a_node_that_waits_hears_for_what() {
    let stage = Stage::new("daemon-waits");
    let nobody = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    format_broker(&stage, nobody);
    let error = stage.server("start -daemon server.properties").failed();
    let log = stage.directory.path("logs/kafkaServer.out").canonicalize().unwrap();
    let expected = format!("the node is not ready yet; {} ends with: ", log.display());
    assert!(error.starts_with(&expected), "{error}");
    let (first, _) = error.split_once('\n').unwrap();
    assert!(first.contains("wait for the active controller: "), "{error}");
}

#[test]
fn a_start_that_fails_when_nobody_waits_any_more_leaves_its_reason_in_the_log() {
    let stage = Stage::new("daemon-unwaited");
    // It takes connections and never answers.
    let controller = TcpListener::bind("127.0.0.1:0").unwrap();
    format_broker(&stage, controller.local_addr().unwrap());
    let mut start = stage.command("klamm", &["server", "start", "-daemon", "server.properties"]);
    let mut waiting = start.spawn().unwrap();
    let node = loop {
        if let Some(node) = stage.nodes().first() {
            break Process::of(node);
        }
    };
    waiting.kill().unwrap();
    waiting.wait().unwrap();
    node.expect_end();
    let log = stage.directory.read("logs/kafkaServer.out");
    assert!(log.contains("register broker: "), "{log}");
}

#[test]
fn kafkas_script_starts_a_node_in_the_background_too() {
    let stage = Stage::new("daemon-script");
    stage.format(1);
    let arguments = ["-daemon", "server.properties"];
    let said = ran(stage.command("kafka-server-start.sh", &arguments)).succeeded();
    assert!(said.starts_with("node 1 of cluster "), "{said}");
    assert!(stage.directory.read("logs/kafkaServer.out").contains(" is ready: "));
    // By its name it is found again.
    stage.server("restart").succeeded();
    assert_eq!(stage.nodes().len(), 1);
}

#[test]
fn a_lost_meta_properties_is_written_again_by_the_command_that_the_start_names() {
    let stage = Stage::new("daemon-lost-meta");
    let config = format!("{CONFIG}{FREE_PORTS}\nlog.dirs=data,more\n");
    stage.directory.write("server.properties", &config);
    let format = "storage format -t AAAAAAAAAAAAAAAAAAAAAQ -c server.properties --standalone";
    stage.directory.klamm(format).succeeded();
    let start = "start -daemon server.properties";
    stage.server(start).succeeded();
    stage.server("stop").succeeded();
    let meta = stage.directory.read("data/meta.properties");
    stage.directory.write("data/meta.properties", "");
    let failed = stage.server(start).failed();
    assert!(failed.contains("has only lost its meta.properties"), "{failed}");
    let command = failed.split('`').nth(1).unwrap();
    let (_, arguments) = command.split_once("klamm ").unwrap();
    let written = stage.directory.klamm(arguments).succeeded();
    let id = meta.lines().find_map(|line| line.strip_prefix("directory.id=")).unwrap();
    let expected = format!(
        "Writing meta.properties of data again: its metadata log stays as it is, and the directory \
         has directory.id {id}, as the log has it.\n"
    );
    assert_eq!(written, expected);
    assert_eq!(stage.directory.read("data/meta.properties"), meta);
    stage.server(start).succeeded();
}

#[test]
fn metadata_is_restored_from_a_backup_while_the_node_is_stopped() {
    let stage = Stage::new("restore-metadata");
    stage.format(1);
    let start = || stage.server("start -daemon server.properties");
    start().succeeded();
    let (log, backup) = ("data/__cluster_metadata-0", "backup");
    std::fs::create_dir(stage.directory.path(backup)).unwrap();
    let segment = |directory| stage.directory.path(directory).join("00000000000000000000.log");
    std::fs::copy(segment(log), segment(backup)).unwrap();
    let restore = "storage restore-metadata --config server.properties --from backup";
    let refused = stage.directory.klamm(restore).failed();
    assert!(refused.contains("stop all nodes of the cluster first"), "{refused}");
    stage.server("stop").succeeded();
    let restored = stage.directory.klamm(&format!("{restore} --output json")).objects();
    assert_eq!(restored[0]["replacedFiles"], format!("{log}/before-restore.1"));
    assert!(restored[0]["nextProducerId"].as_i64() > Some(1_000_000), "{restored:?}");
    start().succeeded();
}
