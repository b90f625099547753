//! `klamm cluster start --secure` and `klamm security setup`, with the commands that they print.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;

use serde_json::Value;

use super::clusters::{free_ports, klamm};
use super::stage::{Stage, ran};
use crate::program::Ran;

/// Runs a line in a shell. All machines are this one, so `ssh` and `scp` stay local.
fn paste(stage: &Stage, line: &str) -> Ran {
    let mut shell = Command::new("bash");
    let functions = r#"klamm() { "$KLAMM" "$@"; }; scp() { cp "$1" "$2" "${3#*:}"; }
        ssh() { bash -c "$2"; }"#;
    shell.args(["-c", &format!("{functions}; {line}")]).current_dir(stage.folder());
    shell.env("KLAMM", env!("CARGO_BIN_EXE_klamm"));
    stage.enter(&mut shell);
    ran(shell)
}

/// All files and folders in a folder, and the folder itself.
pub(super) fn tree(path: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(path).into_iter().flatten();
    entries.flat_map(|entry| tree(&entry.unwrap().path())).chain([path.to_owned()]).collect()
}

pub(super) fn admin_password(stage: &Stage, directory: &str) -> String {
    let file = stage.directory.read(&format!("{directory}/admin.properties"));
    file.split_once("password=\"").unwrap().1.split_once('"').unwrap().0.to_owned()
}

fn assert_private(path: &Path) {
    let mode = path.metadata().unwrap().permissions().mode() & 0o777;
    assert_eq!(mode, if path.is_dir() { 0o700 } else { 0o600 }, "{}", path.display());
}

fn contents(folder: &Path) -> BTreeMap<PathBuf, String> {
    let files = tree(folder).into_iter().filter(|path| path.is_file());
    files.map(|path| (path.clone(), fs::read_to_string(path).unwrap())).collect()
}

/// Runs the steps in their order; those on the nodes' machines at the same time.
fn follow(stage: &Stage, steps: &[Value]) {
    let run = |step: &Value| {
        for command in step["commands"].as_array().unwrap() {
            let ran = paste(stage, command.as_str().unwrap());
            // The exit code of the health check also depends on the free disk space.
            let is_checked = ran.out.contains("\nActive controller: ");
            assert!(ran.code == Some(0) || is_checked, "{command}: {ran:?}");
        }
    };
    for together in steps.chunk_by(|one, next| one["host"].is_string() && next["host"].is_string())
    {
        thread::scope(|scope| {
            for step in together {
                scope.spawn(|| run(step));
            }
        });
    }
}

#[test]
fn a_secured_cluster_serves_only_what_is_allowed_and_can_be_operated_like_any_other() {
    let stage = Stage::new("cluster-secure");
    let start = format!("cluster start --secure --port {}", free_ports());
    let started = klamm(&stage, &start).succeeded();
    let commands: Vec<_> = started.lines().skip_while(|line| !line.is_empty()).skip(1).collect();
    let [create, add_user, grant, produce, consume, _health, stop] = commands[..] else {
        panic!("{started}");
    };
    paste(&stage, create).succeeded();
    paste(&stage, add_user).succeeded();
    let produce = format!("echo secret | {produce}");
    let denied = paste(&stage, &produce);
    assert!(denied.errors.contains("uthoriz") && !denied.errors.contains("exist"), "{denied:?}");
    let (_, address) = produce.split_once("--bootstrap-server ").unwrap();
    let address = address.split(' ').next().unwrap();
    let refusal = klamm(&stage, &format!("topics --bootstrap-server {address} --list"));
    assert!(format!("{refusal:?}").contains("--command-config"), "{refusal:?}");
    paste(&stage, grant).succeeded();
    assert_eq!(paste(&stage, &produce).code, Some(0));
    assert_eq!(paste(&stage, consume).out, "secret\n");
    let denied = paste(&stage, &consume.replace("--group hello", "--group other"));
    assert!(denied.errors.contains("Not authorized to access group: other"), "{denied:?}");

    let files = ["", "ca.key", "admin.properties", "alice.credential", "node-1", "node-1/node.pem"];
    for name in files {
        assert_private(&stage.folder().join("klamm-cluster").join(name));
    }
    assert_eq!(klamm(&stage, "cluster add --output json").objects().len(), 4);
    let steps = klamm(&stage, "security setup klamm-cluster --renew --user bob --output json");
    follow(&stage, &steps.objects());
    let restarted = klamm(&stage, "server restart --node-id 2");
    assert_eq!(restarted.code, Some(0), "{restarted:?}");
    paste(&stage, stop).succeeded();

    assert!(klamm(&stage, "cluster start").succeeded().contains("alice.properties"));
    assert!(klamm(&stage, &start).succeeded().starts_with("all nodes are already running"));
    assert_eq!(klamm(&stage, "cluster status").code, Some(0));
    let consume = consume.replace("alice", "admin").replace("--group hello", "");
    assert_eq!(paste(&stage, &consume).out, "secret\n");
    let log = stage.directory.read("klamm-cluster/node-1/logs/kafkaServer.out");
    assert!(!(log + &started).contains(&admin_password(&stage, "klamm-cluster")));
}

#[test]
#[cfg(feature = "schemas")]
fn the_registry_of_a_secured_cluster_rejects_anonymous_writes() {
    use rest::{Method, RestClient, RestRequest, StatusCode};

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let stage = Stage::new("cluster-secure-registry");
    let (port, registry_port) = (free_ports(), free_ports());
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/schemas/order-1.avsc");
    let check = |options: &str| {
        klamm(&stage, &format!("cluster start {options}")).succeeded();
        let (anonymous, url) = (
            RestClient::new(security::ConfigMap::default()),
            format!("http://127.0.0.1:{registry_port}"),
        );
        let deletion = anonymous.send(&url, RestRequest::new(Method::DELETE, "/subjects/a", ""));
        let status = runtime.block_on(deletion).unwrap().status;
        let registered =
            klamm(&stage, &format!("schemas register a {file} --profile klamm-cluster"));
        klamm(&stage, "cluster stop").succeeded();
        assert_eq!(
            (status, registered.code),
            (StatusCode::UNAUTHORIZED, Some(0)),
            "{registered:?}"
        );
    };
    check(&format!("--secure --nodes 1 --port {port} --schema-registry-port {registry_port}"));
    // Earlier releases have written no password into the registry's file.
    let earlier = format!("listeners=http://127.0.0.1:{registry_port}\n");
    stage.directory.write("klamm-cluster/parts/schema-registry.properties", &earlier);
    check("");
}

#[test]
fn other_users_cannot_read_a_plaintext_cluster_and_an_existing_directory_keeps_its_mode() {
    let stage = Stage::new("cluster-private");
    let (new, existing) = (stage.folder().join("new"), stage.folder().join("existing"));
    fs::create_dir(&existing).unwrap();
    fs::set_permissions(&existing, fs::Permissions::from_mode(0o755)).unwrap();
    for name in ["new", "existing"] {
        let start = format!("cluster start --nodes 1 --port {} --data {name}", free_ports());
        klamm(&stage, &start).succeeded();
        klamm(&stage, &format!("cluster stop --data {name}")).succeeded();
    }
    assert_private(&new);
    assert_private(&existing.join("node-1"));
    assert_eq!(existing.metadata().unwrap().permissions().mode() & 0o777, 0o755);
}

#[test]
fn a_plaintext_cluster_is_not_started_as_a_secured_one() {
    let stage = Stage::new("cluster-not-secure");
    klamm(&stage, &format!("cluster start --nodes 1 --port {}", free_ports())).succeeded();
    let refusal = klamm(&stage, "cluster start --secure").failed();
    assert!(refusal.contains("docs/security/migration.md"), "{refusal}");
}

#[test]
fn the_steps_of_a_setup_start_a_cluster_and_add_a_broker_with_the_same_authority() {
    let stage = Stage::new("security-setup");
    let (here, files) = (stage.folder(), stage.folder().join("files"));
    let node = |id: u16| format!("--node {id}@127.0.0.1:{},localhost", free_ports());
    let setup = |options: &str| {
        klamm(&stage, &format!("security setup files {options} --output json")).objects()
    };
    let directories = format!("--install-dir {0}/etc --data-dir {0}/data", here.display());
    let first_node = node(1);
    let options = format!("{first_node} {} {} {directories} --user orders", node(2), node(3));
    let steps = setup(&options);
    follow(&stage, &steps);
    assert_eq!(stage.nodes().len(), 3);
    assert_private(&here.join("data/node-1"));

    let installed = "etc/node-1/server.properties";
    let config = stage.directory.read(installed);
    stage.directory.write(installed, &format!("{config}\nsuper.users=User:admin\n"));
    let refusal = klamm(&stage, "server restart").failed();
    assert!(refusal.contains("keeps running") && refusal.contains("super.users"), "{refusal}");
    stage.directory.write(installed, &config);

    let (first, password) = (contents(&files), admin_password(&stage, "files"));
    let authority_key = first[&files.join("ca.key")].lines().nth(2).unwrap();
    assert!(!format!("{steps:?}").contains(&password));
    for text in contents(&here.join("etc")).values() {
        assert!(!text.contains(authority_key) && !text.contains(&password));
    }
    assert_eq!(setup(&options), steps);
    assert_eq!(contents(&files), first);

    follow(&stage, &setup("--renew --days 30"));
    let store = files.join("node-1/node.pem");
    let renewed = stage.directory.read("etc/node-1/node.pem");
    let [old, new] = [&first[&store], &renewed].map(|it| it.split_once("BEGIN CERT").unwrap());
    assert!(old.0 == new.0 && old.1 != new.1);
    follow(&stage, &setup(&node(4)));
    assert_eq!(stage.nodes().len(), 4);
    for id in [1, 4] {
        let checked = klamm(&stage, &format!("takeover check etc/node-{id}/server.properties"));
        assert!(
            checked.out.contains(&format!("the node is User:CN=klamm-node-{id},")),
            "{checked:?}"
        );
    }
    fs::remove_dir_all(files.join("node-1")).unwrap();
    fs::remove_file(files.join("orders.properties")).unwrap();
    follow(&stage, &setup(&format!("{first_node} --user orders")));
    assert_eq!(
        stage.directory.read("etc/node-1/node.pem"),
        stage.directory.read("files/node-1/node.pem")
    );
    assert_eq!(
        stage.directory.read("files/orders.credential"),
        first[&files.join("orders.credential")]
    );
    tree(&files).iter().for_each(|path| assert_private(path));
}

#[test]
fn a_setup_that_is_refused_writes_nothing() {
    let stage = Stage::new("security-setup-refused");
    let check = |arguments: &[&str], expected: &str| {
        let arguments = [&["security", "setup"], arguments].concat();
        let refusal = ran(stage.command("klamm", &arguments)).failed();
        assert_eq!((refusal.lines().count(), refusal.contains(expected)), (1, true), "{refusal}");
    };
    check(&["files"], "name each node with --node ID@HOST");
    check(&["files", "--node", "1@a\nsuper.users=User:b"], "nor a host name");
    check(&["files", "--node", "1@a", "--node", "1@b"], "its id belongs to node 1@a:9092");
    check(&["files", "--node", "1@a", "--days", "0"], "--days takes a number from 1 to 3650");
    check(&["files", "--node", "1@a", "--install-dir", "etc"], "is not an absolute path");
    check(&[".", "--node", "1@a"], "is not empty");
    assert!(!stage.directory.path("files").exists());

    for directory in ["files", "other"] {
        klamm(&stage, &format!("security setup {directory} --node 1@a")).succeeded();
    }
    fs::copy(stage.directory.path("other/ca.key"), stage.directory.path("files/ca.key")).unwrap();
    let before = contents(&stage.directory.path("files"));
    check(&["files", "--node", "2@b"], "are not a pair");
    check(&["files", "--node", "2@b", "--port", "1"], "set up with --port 9092");
    check(&["files", "--user", "admin"], "is created with the cluster");
    assert_eq!(contents(&stage.directory.path("files")), before);
}
