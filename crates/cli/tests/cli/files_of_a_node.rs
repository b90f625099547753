//! Tools that look at the files and the metrics of a node while it runs.

use std::fs;
use std::path::Path;

use crate::cluster::Cluster;
use crate::node::process::Node;
use crate::program::TestDirectory;

/// Everything below a directory, with sizes and times of change.
fn listing(path: &Path) -> Vec<String> {
    let mut found = Vec::new();
    for entry in fs::read_dir(path).unwrap() {
        let path = entry.unwrap().path();
        let metadata = fs::metadata(&path).unwrap();
        if metadata.is_dir() {
            found.extend(listing(&path));
        } else {
            let changed = metadata.modified().unwrap();
            found.push(format!("{} {} {changed:?}", path.display(), metadata.len()));
        }
    }
    found.sort();
    found
}

#[test]
fn files_are_verified_beside_a_node_and_after_its_end() {
    let cluster = Cluster::start("verify-files");
    cluster.fill("full", 1, 300);
    let verify = |arguments: &str| {
        let arguments = format!("log verify --log-dirs klamm-data {arguments}");
        cluster.directory.klamm(&arguments)
    };
    let told = verify("--topic full --verbose").succeeded();
    assert!(told.contains("klamm-data/full-0: 1 segment, "), "{told}");
    assert!(told.contains("Checked 1 partition, 1 segment, "), "{told}");
    assert!(told.ends_with(": no problems found.\n"), "{told}");
    assert!(verify("").succeeded().ends_with(": no problems found.\n"));
    let Cluster { directory, node } = cluster;
    node.stop();

    let before = listing(&directory.path("klamm-data"));
    let verify = || directory.klamm("log verify --log-dirs klamm-data");
    assert!(verify().succeeded().ends_with(": no problems found.\n"));
    assert_eq!(listing(&directory.path("klamm-data")), before, "nothing is changed");

    let name = "klamm-data/full-0/00000000000000000000.log";
    let mut bytes = fs::read(directory.path(name)).unwrap();
    bytes[80] ^= 1;
    fs::write(directory.path(name), bytes).unwrap();
    let ran = verify();
    assert_eq!((ran.code, &*ran.errors), (Some(1), ""));
    assert!(ran.out.starts_with(&format!("{name}: position 0: ")), "{ran:?}");
    assert!(ran.out.contains(" of them in records.\n"), "{ran:?}");
}

#[test]
fn the_metadata_is_shown_beside_a_node() {
    let cluster = Cluster::start("metadata-shell");
    cluster.create("seen", "--partitions 2 --config retention.ms=77");
    let show = |command: &str| {
        let arguments = format!("--directory klamm-data {command}");
        cluster.directory.linked("kafka-metadata-shell.sh", &arguments)
    };
    assert_eq!(show("ls /image/topics/byName/seen").succeeded(), "0\n1\nid\nname\n");
    assert_eq!(show("cat /image/configs/TOPIC:seen/*").succeeded(), "77\n");
    let nothing = "cat: /nope: No such file or directory.\n";
    assert_eq!(show("cat /nope").succeeded(), nothing);
    let refusal = cluster.directory.klamm("metadata-shell --snapshot nope ls /").failed();
    assert!(refusal.starts_with("read nope: "), "{refusal}");
    let refusal = cluster.directory.klamm("metadata-shell ls /").failed();
    let missing = "one of the arguments --snapshot/-s --directory/-d is required\n";
    assert!(refusal.ends_with(missing), "{refusal}");
}

#[test]
fn metrics_have_the_names_of_kafkas_objects() {
    let directory = TestDirectory::new("metrics-tool", "unused");
    let node = Node::start(&directory, &["klamm.metrics.listener=127.0.0.1:0"]);
    let mut printed = node.printed.iter();
    let (_, address) =
        printed.find_map(|line| line.split_once("serving metrics address=")).unwrap();
    let address = address.split_whitespace().next().unwrap();
    let url = format!("service:jmx:rmi:///jndi/rmi://{address}/jmxrmi");
    let ask = |arguments: &str| {
        let arguments = format!("--jmx-url {url} --one-time {arguments}");
        directory.linked("kafka-jmx.sh", &arguments)
    };
    let state = "kafka.server:type=KafkaServer,name=BrokerState";
    let ran = ask(&format!("--object-name {state} --report-format properties"));
    assert_eq!(ran.code, Some(0), "{ran:?}");
    let (time, rest) = ran.out.split_once('\n').unwrap();
    assert!(time.starts_with("time=1"), "{time}");
    assert_eq!(rest, format!("{state}:Value=3\n"));
    assert_eq!(ran.errors, format!("Trying to connect to {url}\n"));

    let ran = ask("--object-name kafka.server:type=ReplicaManager,* --attributes Value --wait");
    let first = "\"time\",\"kafka.server:type=ReplicaManager,name=AtMinIsrPartitionCount:Value\",";
    assert!(ran.out.starts_with(first), "{ran:?}");
    assert_eq!(ran.out.lines().count(), 2);

    let ran = ask(&format!("--object-name {state} --output json"));
    let value = &ran.objects()[0];
    assert_eq!((&value["object"], &value["value"]), (&state.into(), &3.into()));

    let ran = ask("--object-name kafka.server:type=Nothing");
    let refusal = "No matched attributes for the queried objects [kafka.server:type=Nothing].\n";
    assert_eq!(ran.code, Some(1));
    assert!(ran.errors.ends_with(refusal), "{ran:?}");
    assert_eq!(ask("--object-name nothing").code, Some(1));
}
