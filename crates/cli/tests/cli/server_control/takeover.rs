//! `klamm takeover check`.

use std::fs;
use std::path::PathBuf;
use std::time::SystemTime;

use super::clusters::{free_ports, klamm};
use super::secured::{admin_password, tree};
use super::stage::{Stage, ran};
use crate::program::{Ran, objects};

const CERTIFICATES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/certificates");
const NODE: &str = "klamm-cluster/node-1";

fn check_node(stage: &Stage, options: &[&str]) -> Ran {
    let mut command = stage.command("klamm", &["takeover", "check", "server.properties"]);
    command.args(options).current_dir(stage.directory.path(NODE));
    ran(command)
}

/// The time of the last change and the content of everything in the stage.
fn state(stage: &Stage) -> Vec<(PathBuf, SystemTime, Option<Vec<u8>>)> {
    let paths = tree(&stage.directory.path("klamm-cluster")).into_iter();
    let of = |path: PathBuf| {
        let (modified, content) = (path.metadata().unwrap().modified().unwrap(), fs::read(&path));
        (path, modified, content.ok())
    };
    paths.map(of).collect()
}

fn assert_has(ran: &Ran, verdict: &str, text: &str) {
    let has = ran.out.lines().any(|line| line.starts_with(verdict) && line.contains(text));
    assert!(has, "{verdict} {text}: {}", ran.out);
}

#[test]
fn a_secured_node_is_checked_while_it_runs_and_nothing_is_changed() {
    let stage = Stage::new("takeover-secured");
    klamm(&stage, &format!("cluster start --secure --nodes 1 --port {}", free_ports())).succeeded();
    let running = check_node(&stage, &[]);
    assert_eq!(running.code, Some(0), "{running:?}");
    assert_has(&running, "OK", "must stop first");
    assert_has(&running, "OK", "metadata.version=4.3-IV0");
    assert_has(&running, "OK", "SCRAM users: 1, ACLs: 0, delegation tokens: 0");
    assert_has(&running, "OK", "listener INTERNAL: the node is User:CN=klamm-node-1, a super user");
    assert_has(&running, "OK", "listener SASL_SSL: the stores are readable");
    assert!(!running.out.contains(&admin_password(&stage, "klamm-cluster")));

    klamm(&stage, "cluster stop").succeeded();
    fs::remove_file(stage.directory.path(&format!("{NODE}/data/.lock"))).unwrap();
    let before = state(&stage);
    let json = check_node(&stage, &["--json"]).succeeded();
    assert_eq!(json, check_node(&stage, &["--output", "json"]).succeeded());
    assert!(objects(&json).iter().any(|it| it["verdict"] == "ok" && it["area"] == "metadata"));

    let denied = check_node(&stage, &["--override", "super.users=User:admin"]);
    assert_has(&denied, "WARNING", "the node is User:CN=klamm-node-1, which other nodes deny");
    let expired =
        format!("listener.name.internal.ssl.keystore.location={CERTIFICATES}/expired.pem");
    let overrides = [
        &*expired,
        "listener.name.controller.ssl.truststore.location=missing.jks",
        "listener.name.controller.ssl.truststore.password=hunter2",
        "listener.name.controller.ssl.truststore.type=JKS",
        "authorizer.class.name=com.example.Authorizer",
        "create.topic.policy.class.name=com.example.Policy",
        "log.retention.huors=1",
        "log.dirs=data,new",
    ];
    let refused = check_node(&stage, &overrides.map(|it| ["--override", it]).concat());
    assert_eq!(refused.code, Some(2), "{refused:?}");
    assert_has(&refused, "REFUSED", "com.example.Authorizer");
    assert_has(&refused, "REFUSED", "create.topic.policy.class.name");
    assert_has(&refused, "REFUSED", "load trust store missing.jks");
    assert_has(&refused, "REFUSED", "new has no meta.properties");
    assert_has(&refused, "REFUSED", "expired on");
    assert_has(&refused, "DIFFERS", "did you mean log.retention.hours?");
    assert!(!format!("{refused:?}").contains("hunter2"));
    assert!(state(&stage) == before);
}

#[test]
fn a_node_with_zookeeper_is_refused() {
    let stage = Stage::new("takeover-zookeeper");
    fs::create_dir(stage.directory.path("unused")).unwrap();
    let meta = "version=0\nbroker.id=1\ncluster.id=AAAAAAAAAAAAAAAAAAAAAQ\n";
    stage.directory.write("unused/meta.properties", meta);
    stage.directory.write("old.properties", "broker.id=1\nzookeeper.connect=localhost:2181\n");
    for file in ["server.properties", "old.properties"] {
        let refused = klamm(&stage, &format!("takeover check {file}"));
        assert_eq!(refused.code, Some(2), "{refused:?}");
        assert_has(&refused, "REFUSED", "with ZooKeeper");
    }
    let unread = klamm(&stage, "takeover check missing.properties").failed();
    assert!(unread.starts_with("read configuration missing.properties"), "{unread}");
}
