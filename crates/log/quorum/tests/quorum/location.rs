//! A metadata log that is not where the configuration has it.

use std::path::{Path, PathBuf};

use protocol::Uuid;
use quorum::{FormatOptions, InitialVoters, check_metadata_location, format};
use storage::disk::simulated::SimulatedDisk;
use storage::disk::{Disk, OpenMode};

use crate::node::{CLUSTER, format_options};
use crate::run;

const RECORDS: &str = "__cluster_metadata-0/00000000000000000000.log";
const VOTERS: &str = "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint";
const SNAPSHOT: &str = "__cluster_metadata-0/00000000000000000042-0000000003.checkpoint";
const PARTITION: &str = "orders-0/00000000000000000000.log";

fn disk_with(files: &[(&str, &str)]) -> SimulatedDisk {
    let disk = SimulatedDisk::new(1);
    run(async {
        for (path, content) in files {
            let path = Path::new(path);
            let directory = path.parent().unwrap();
            disk.create_directories(directory).await.unwrap();
            let file = disk.open(path, OpenMode::WriteOrCreate).await.unwrap();
            file.write_at(&[content.as_bytes()], 0).await.unwrap();
        }
    });
    disk
}

/// Checks what a node with the log directories `/a` and `/b` is refused for.
fn check(metadata_log_dir: &str, files: &[(&str, &str)], expected: Result<(), &str>) {
    let disk = disk_with(files);
    let log_dirs = ["/a", "/b"].map(PathBuf::from);
    let location = check_metadata_location(&disk, &log_dirs, Path::new(metadata_log_dir));
    let message = run(location).map_err(|error| error.to_string());
    let message = message.as_ref().map_err(|message| &**message);
    match (message, expected) {
        (Err(message), Err(part)) => assert!(message.contains(part), "{message}"),
        (message, expected) => assert_eq!(message.copied(), expected, "{files:?}"),
    }
}

#[test]
fn a_metadata_log_in_another_log_directory_is_named() {
    let named = Err("it is in /b, and a new metadata log would contain none of the topics; set \
                     metadata.log.dir=/b");
    for log in [RECORDS, SNAPSHOT, VOTERS] {
        let files = [(&*format!("/b/{log}"), "x")];
        check("/a", &files, named);
        check("/elsewhere", &files, named);
        check("/b", &files, Ok(()));
    }
    let formatted_anew = [(&*format!("/a/{VOTERS}"), "x"), (&*format!("/b/{RECORDS}"), "x")];
    check("/a", &formatted_anew, named);
    check("/b", &formatted_anew, Ok(()));
    let empty = [(&*format!("/b/{RECORDS}"), "")];
    check("/a", &empty, Ok(()));
}

#[test]
fn two_metadata_logs_are_refused_in_either_order() {
    let files = [(&*format!("/a/{RECORDS}"), "x"), (&*format!("/b/{SNAPSHOT}"), "x")];
    check("/a", &files, Err("found it, but a second metadata log is in /b"));
    check("/b", &files, Err("found it, but a second metadata log is in /a"));
}

#[test]
fn partitions_that_no_metadata_log_knows_are_not_set_aside() {
    let partition = (&*format!("/b/{PARTITION}"), "x");
    let lost =
        Err("there is none, but /b has partitions such as orders-0, which a new metadata log");
    check("/a", &[partition], lost);
    check("/elsewhere", &[partition], lost);
    check("/a", &[partition, (&*format!("/a/{VOTERS}"), "x")], lost);
    check("/a", &[partition, (&*format!("/a/{RECORDS}"), "x")], Ok(()));
    let left = "/b/orders-0.0123456789abcdef0123456789abcdef-delete/x";
    check("/a", &[(left, "x")], Ok(()));
}

#[test]
fn a_directory_of_zookeeper_times_is_named() {
    let meta = ("/a/meta.properties", "version=0\nbroker.id=1\ncluster.id=c\n");
    let refused = Err("it was written by Apache Kafka with ZooKeeper");
    check("/a", &[meta], refused);
    check("/a", &[meta, (&*format!("/a/{PARTITION}"), "x")], refused);
}

#[test]
fn directories_of_others_and_other_paths_of_one_directory_are_left_to_the_claim() {
    let meta = |node: i32, id: u128| {
        let id = Uuid::from_u128(id);
        format!("version=1\nnode.id={node}\ncluster.id=c\ndirectory.id={id}\n")
    };
    let check = |other: &str, expected| {
        let logs = ["/a", "/b"].map(|path| format!("{path}/{RECORDS}"));
        let files = [
            ("/a/meta.properties", &*meta(1, 500)),
            ("/b/meta.properties", other),
            (&*logs[0], "x"),
            (&*logs[1], "x"),
        ];
        check("/a", &files, expected);
    };
    check(&meta(1, 501), Err("a second metadata log is in /b"));
    check(&meta(2, 501), Ok(()));
    check(&meta(1, 500), Ok(()));
}

fn two_directories() -> FormatOptions {
    let log_dirs =
        vec![("/data".into(), Uuid::from_u128(500)), ("/other".into(), Uuid::from_u128(501))];
    FormatOptions { log_dirs, ignore_formatted: true, ..format_options(1000) }
}

#[test]
fn formatting_begins_no_metadata_log_beside_one_or_beside_partitions() {
    let options = two_directories();
    for found in [RECORDS, PARTITION] {
        let disk = disk_with(&[(&*format!("/other/{found}"), "x")]);
        let error = run(format(&disk, &options)).unwrap_err().to_string();
        assert!(error.contains("find metadata log in /data: "), "{error}");
        assert!(run(disk.list(Path::new("/data"))).is_err(), "it was created");
    }
}

/// It copies the metadata log from the controllers.
#[test]
fn a_broker_that_has_lost_its_copy_of_the_metadata_log_is_formatted_beside_its_partitions() {
    let options =
        FormatOptions { is_controller: false, voters: InitialVoters::Static, ..two_directories() };
    let meta = format!("version=1\nnode.id=1\ncluster.id={CLUSTER}\n");
    let disk =
        disk_with(&[("/other/meta.properties", &meta), (&format!("/other/{PARTITION}"), "x")]);
    let formatted = run(format(&disk, &options)).unwrap();
    assert_eq!(formatted.formatted, [PathBuf::from("/data")]);
    assert_eq!(formatted.ignored, [PathBuf::from("/other")]);
}

#[test]
fn formatting_again_allows_moving_the_metadata_log() {
    let options = FormatOptions { voters: InitialVoters::Static, ..two_directories() };
    let meta = format!("version=1\nnode.id=1\ncluster.id={CLUSTER}\n");
    let (records, partition) = (format!("/other/{RECORDS}"), format!("/other/{PARTITION}"));
    let disk = disk_with(&[("/other/meta.properties", &meta), (&records, "x"), (&partition, "x")]);
    let formatted = || run(format(&disk, &options)).unwrap().formatted;
    assert_eq!(formatted(), [PathBuf::from("/data")]);
    assert!(formatted().is_empty());
    run(disk.remove_file(Path::new(&records))).unwrap();
    assert!(formatted().is_empty());
}
