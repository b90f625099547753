//! Small files of the metadata log that are gone or empty, as a crash of the machine may leave
//! them: what the message says can be done is done here.

use std::path::Path;
use std::sync::Arc;

use protocol::Uuid;
use quorum::{Formatted, QuorumLogConfig, Restored, format, read_bootstrap};
use raft::SnapshotRetention;
use storage::disk::simulated::SimulatedDisk;
use storage::disk::{self, Disk};

use crate::node::{
    LOG, at, commit, committed, directory_id, format_options, format_standalone, read, start,
    start_with,
};
use crate::run;

const BOOTSTRAP: &str = "/data/bootstrap.checkpoint";

/// A disk on which one record was committed.
async fn used() -> Arc<dyn Disk> {
    let disk: Arc<dyn Disk> = Arc::new(SimulatedDisk::new(1));
    format_standalone(disk.as_ref()).await.unwrap();
    let (quorum, epoch) = start(&disk).await;
    commit(&quorum, epoch, &["first"]).await;
    quorum.close().await.unwrap();
    disk
}

async fn empty(disk: &dyn Disk, path: &str) {
    disk::replace_whole(disk, Path::new(path), b"").await.unwrap();
}

async fn remove(disk: &dyn Disk, path: &str) {
    disk.remove_file(Path::new(path)).await.unwrap();
}

async fn content(disk: &dyn Disk) -> Vec<Vec<u8>> {
    let mut content = vec![read(disk, BOOTSTRAP).await];
    for entry in disk.list(LOG.as_ref()).await.unwrap() {
        content.push(read(disk, &format!("{LOG}/{}", entry.name)).await);
    }
    content
}

/// Formats again, as if the directory was to get a new id.
async fn format_again(disk: &dyn Disk) -> Formatted {
    let mut options = format_options(9000);
    options.log_dirs[0].1 = Uuid::from_u128(777);
    format(disk, &options).await.unwrap()
}

#[test]
fn a_log_without_its_meta_properties_keeps_its_directory_id_and_everything_else() {
    run(async {
        let disk = used().await;
        let before = content(disk.as_ref()).await;
        let meta = read(disk.as_ref(), "/data/meta.properties").await;
        for is_there in [false, true] {
            match is_there {
                true => empty(disk.as_ref(), "/data/meta.properties").await,
                false => remove(disk.as_ref(), "/data/meta.properties").await,
            }
            let restored =
                Restored { path: "/data".into(), directory_id: directory_id(), is_from_log: true };
            let expected = Formatted { restored: Some(restored), ..Formatted::default() };
            assert_eq!(format_again(disk.as_ref()).await, expected);
            assert_eq!(read(disk.as_ref(), "/data/meta.properties").await, meta);
            assert_eq!(content(disk.as_ref()).await, before);
        }
        assert_eq!(committed(&start(&disk).await.0).await, ["first"]);
    });
}

#[test]
fn a_log_that_no_metadata_was_written_to_gets_its_first_records_again() {
    run(async {
        let disk: Arc<dyn Disk> = Arc::new(SimulatedDisk::new(1));
        format_standalone(disk.as_ref()).await.unwrap();
        start(&disk).await.0.close().await.unwrap();
        let bootstrap = read_bootstrap(disk.as_ref(), Path::new("/data")).await.unwrap();
        empty(disk.as_ref(), BOOTSTRAP).await;
        let error = read_bootstrap(disk.as_ref(), Path::new("/data")).await.unwrap_err();
        let advice = "remove meta.properties beside it and format the log directory again";
        assert!(error.to_string().contains(advice), "{error}");
        remove(disk.as_ref(), "/data/meta.properties").await;
        let formatted = format_again(disk.as_ref()).await;
        assert_eq!(formatted.restored.unwrap().directory_id, directory_id());
        let again = read_bootstrap(disk.as_ref(), Path::new("/data")).await.unwrap();
        assert_eq!(again, bootstrap);
        start(&disk).await;
    });
}

#[test]
fn an_empty_bootstrap_checkpoint_of_a_cluster_that_has_begun_can_be_removed() {
    run(async {
        let disk = used().await;
        empty(disk.as_ref(), BOOTSTRAP).await;
        let error = read_bootstrap(disk.as_ref(), Path::new("/data")).await.unwrap_err();
        assert!(error.to_string().starts_with("read /data/bootstrap.checkpoint: "), "{error}");
        assert!(error.to_string().ends_with("does not need the file any more: remove it"));
        remove(disk.as_ref(), BOOTSTRAP).await;
        assert_eq!(read_bootstrap(disk.as_ref(), Path::new("/data")).await.unwrap(), None);
    });
}

#[test]
fn an_empty_quorum_state_or_partition_metadata_can_be_removed() {
    for name in ["quorum-state", "partition.metadata"] {
        run(async {
            let disk = used().await;
            let path = format!("{LOG}/{name}");
            empty(disk.as_ref(), &path).await;
            let error = start_with(&disk, QuorumLogConfig::default()).await.unwrap_err();
            let text = error.to_string();
            assert!(text.starts_with(&format!("read {path}: ")), "{text}");
            assert!(text.contains("the file can be removed"), "{text}");
            remove(disk.as_ref(), &path).await;
            let (quorum, epoch) = start(&disk).await;
            assert_eq!(epoch.0, 2);
            assert_eq!(committed(&quorum).await, ["first"]);
            assert!(!read(disk.as_ref(), &path).await.is_empty());
        });
    }
}

#[test]
fn a_log_is_checked_for_its_node_without_a_change() {
    run(async {
        let disk = used().await;
        let before = content(disk.as_ref()).await;
        let check = async |directory_id, is_observer| {
            let local = raft::ReplicaKey { id: 1, directory_id: Some(directory_id) };
            let checked = quorum::check_metadata_voters(
                disk.as_ref(),
                Path::new("/data"),
                local,
                <_>::default(),
                is_observer,
            );
            checked.await.map_err(|error| error.to_string())
        };
        assert_eq!(check(directory_id(), false).await, Ok(()));
        let as_broker = check(directory_id(), true).await.unwrap_err();
        assert!(as_broker.contains("process.roles"), "{as_broker}");
        let elsewhere = check(Uuid::from_u128(777), false).await.unwrap_err();
        assert!(elsewhere.contains(&directory_id().to_string()), "{elsewhere}");
        assert_eq!(content(disk.as_ref()).await, before);
    });
}

/// The node would vote, and its controller never become active.
#[test]
fn a_log_without_the_snapshot_that_it_begins_behind_is_not_opened() {
    run(async {
        let disk: Arc<dyn Disk> = Arc::new(SimulatedDisk::new(1));
        format_standalone(disk.as_ref()).await.unwrap();
        let config = QuorumLogConfig {
            segment_bytes: 200,
            retention: SnapshotRetention { bytes_max: Some(0), ms_max: None },
            ..QuorumLogConfig::default()
        };
        let (quorum, epoch) = start_with(&disk, config.clone()).await.unwrap();
        let mut end_offset = commit(&quorum, epoch, &["first"]).await;
        for _ in 0..9 {
            end_offset = commit(&quorum, epoch, &["one more"]).await;
        }
        let id = quorum.snapshot(end_offset, ["all"], at(4000)).await.unwrap();
        quorum.clean(at(4000)).await.unwrap();
        quorum.close().await.unwrap();
        remove(disk.as_ref(), &format!("{LOG}/{id}.checkpoint")).await;
        let error = start_with(&disk, config).await.map(drop).unwrap_err().to_string();
        assert!(error.contains(", and no snapshot covers the earlier records: "), "{error}");
    });
}
