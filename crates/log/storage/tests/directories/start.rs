//! Starts on directories in different states.

use std::path::Path;
use std::sync::Arc;

use protocol::Uuid;
use protocol::ids::Offset;
use storage::directories::{
    ClaimError, ClaimedDirectories, ConfiguredDirectory, DirectoryState, ExpectedNode, FormatError,
    NodeIdentity, PartitionLog, format,
};
use storage::disk::simulated::{Fault, Operation, SimulatedDisk};
use storage::disk::{Disk, DiskErrorKind};

use crate::node::{
    BROKER_EPOCH, DELETE_DELAY_MS, NOW_MS, Node, PATHS, append, claim, config, configured, list,
    read, settings, topic_partition, values, write,
};
use crate::{disk, run};

fn both() -> [ConfiguredDirectory; 2] {
    PATHS.map(|path| configured(Path::new(path)))
}

/// Both directories claimed, with this in the first one's `meta.properties`.
async fn claim_with(meta: &str) -> Result<ClaimedDirectories, ClaimError> {
    let (_, disk) = disk();
    disk.create_directories(Path::new(PATHS[0])).await.unwrap();
    write(disk.as_ref(), "/data/d1/meta.properties", meta).await;
    claim(&disk, &both()).await
}

fn check_refused(claimed: Result<ClaimedDirectories, ClaimError>, message: &str) {
    assert_eq!(claimed.unwrap_err().to_string(), message);
}

#[test]
fn missing_directories_are_made_and_formatted_durably() {
    let (simulated, disk) = disk();
    run(async {
        claim(&disk, &both()).await.unwrap();
        simulated.crash();
        let content = read(disk.as_ref(), "/data/d1/meta.properties").await.unwrap();
        let id = both()[0].new_id.unwrap();
        let expected = format!("node.id=1\ndirectory.id={id}\nversion=1\ncluster.id=cluster\n");
        assert_eq!(content, expected);
        let claimed = claim(&disk, &both()).await.unwrap();
        assert_eq!(claimed.directories()[0].id(), Some(id));
        assert_eq!(claimed.previous_broker_epoch(), None);
    });
}

#[test]
fn a_directory_is_formatted_once() {
    let (_, disk) = disk();
    let identity = NodeIdentity { node_id: 1, cluster_id: "cluster".to_owned() };
    run(async {
        for (path, id) in [(PATHS[0], 501), (PATHS[1], 502)] {
            let id = Uuid::from_u128(id);
            format(disk.as_ref(), Path::new(path), &identity, id).await.unwrap();
        }
        let again = format(disk.as_ref(), Path::new(PATHS[0]), &identity, Uuid::from_u128(503));
        assert!(matches!(again.await, Err(FormatError::AlreadyFormatted { .. })));
        let node = ExpectedNode { node_id: 1, cluster_id: None };
        let configured = PATHS.map(|path| ConfiguredDirectory { path: path.into(), new_id: None });
        let claimed = ClaimedDirectories::claim(disk, &node, &configured).await.unwrap();
        assert_eq!(claimed.cluster_id(), "cluster");
        assert_eq!(claimed.directories()[1].id(), Some(Uuid::from_u128(502)));
    });
}

#[test]
fn directories_of_others_are_refused() {
    run(async {
        let id = Uuid::from_u128(5000);
        let meta = |node: i32, cluster: &str, id: Uuid| {
            format!("version=1\nnode.id={node}\ncluster.id={cluster}\ndirectory.id={id}\n")
        };
        check_refused(
            claim_with(&meta(2, "cluster", id)).await,
            "claim log directory /data/d1: it belongs to node 2, not 1; set node.id to 2, or \
             log.dirs to directories of node 1",
        );
        check_refused(
            claim_with(&meta(1, "other", id)).await,
            "claim log directory /data/d1: it belongs to cluster other, not cluster",
        );
        let id = both()[1].new_id.unwrap();
        check_refused(
            claim_with(&meta(1, "cluster", id)).await,
            &format!("claim log directory /data/d2: /data/d1 has the same id {id}"),
        );
        let id = Uuid::from_u128(99);
        check_refused(
            claim_with(&meta(1, "cluster", id)).await,
            &format!("claim log directory /data/d1: id {id} is reserved"),
        );
    });
}

#[test]
fn directories_that_cannot_be_told_apart_or_are_not_formatted_are_refused() {
    let (_, disk) = disk();
    run(async {
        let twice = [both()[0].clone(), both()[0].clone()];
        check_refused(
            claim(&disk, &twice).await,
            "claim log directory /data/d1: it is configured twice",
        );
        let mut unformatted = both();
        unformatted[1].new_id = None;
        check_refused(
            claim(&disk, &unformatted).await,
            "claim log directory /data/d2: it is not formatted",
        );
        let nobody = ExpectedNode { node_id: 1, cluster_id: None };
        check_refused(
            ClaimedDirectories::claim(disk, &nobody, &both()).await,
            "claim log directory /data/d2: it is not formatted",
        );
    });
}

#[test]
fn a_directory_without_an_id_gets_one() {
    run(async {
        let claimed = claim_with("version=1\nnode.id=1\ncluster.id=cluster\nmy.note=x\n").await;
        let claimed = claimed.unwrap();
        assert_eq!(claimed.directories()[0].id(), both()[0].new_id);
    });
}

#[test]
fn a_directory_in_use_is_refused_and_free_again_when_its_user_is_gone() {
    let (_, disk) = disk();
    run(async {
        let node = Node::start(&disk).await;
        check_refused(
            claim(&disk, &both()[1..]).await,
            "claim log directory /data/d2: another process uses it",
        );
        drop(node);
        claim(&disk, &both()).await.unwrap();
    });
}

#[test]
fn a_directory_that_fails_is_offline_and_the_others_serve() {
    let faults =
        [(Operation::Lock, ".lock"), (Operation::Open, "meta.properties"), (Operation::List, "d1")];
    for (operation, suffix) in faults {
        let (simulated, disk) = disk();
        drop(run(claim(&disk, &both())).unwrap());
        simulated.order_fault(Fault::new(operation, suffix, DiskErrorKind::PermissionDenied));
        run(async {
            let node = Node::start(&disk).await;
            let states = node.logs.directories().iter().map(|directory| directory.state());
            let states: Vec<_> = states.collect();
            assert!(
                matches!(states[..], [DirectoryState::Offline(_), DirectoryState::Online]),
                "{operation:?}: {states:?}"
            );
            let partition = node.create("t-0", 1001).await.unwrap();
            assert_eq!(partition.directory().path(), Path::new(PATHS[1]));
        });
    }
}

#[test]
fn malformed_properties_take_a_directory_offline_and_no_directory_is_no_start() {
    run(async {
        let claimed = claim_with("version=1\n").await.unwrap();
        let DirectoryState::Offline(failure) = claimed.directories()[0].state() else {
            panic!("the directory works");
        };
        assert_eq!(
            failure.to_string(),
            "use /data/d1: read /data/d1/meta.properties: property node.id is missing"
        );
        let (_, disk) = disk();
        write(disk.as_ref(), "/file", "").await;
        let configured = [ConfiguredDirectory { path: "/file/d".into(), new_id: None }];
        let refused = claim(&disk, &configured).await.unwrap_err();
        assert!(matches!(refused, ClaimError::AllOffline { .. }), "{refused}");
    });
}

/// Starts, appends a record or not, and returns whether the clean shutdown syncs the log of `t-0`.
async fn shutdown_syncs(simulated: &SimulatedDisk, disk: &Arc<dyn Disk>, appends: bool) -> bool {
    let node = Node::start(disk).await;
    let partition = node.find("t-0").unwrap();
    if appends {
        append(&partition, "b").await;
    }
    let before = simulated.counters();
    partition.log().close(NOW_MS).await.unwrap();
    let after = simulated.counters();
    (before.syncs, before.directory_syncs) != (after.syncs, after.directory_syncs)
}

#[test]
fn a_clean_shutdown_syncs_a_log_unless_it_is_unchanged_since_the_last_one() {
    // The file that is removed before the start, whether a record is appended, and the result.
    let cases = [
        (None, false, false),
        (None, true, true),
        (Some(".kafka_cleanshutdown"), false, true),
        // As after a takeover from Apache Kafka.
        (Some("klamm-segment-inventory"), false, true),
        (Some("t-0/00000000000000000000.timeindex"), false, true),
    ];
    for (removed, appends, syncs) in cases {
        let (simulated, disk) = disk();
        run(async {
            let node = Node::start(&disk).await;
            append(&node.create("t-0", 1001).await.unwrap(), "a").await;
            node.close().await;
            drop(node);
            if let Some(name) = removed {
                disk.remove_file(&Path::new(PATHS[0]).join(name)).await.unwrap();
            }
            assert_eq!(shutdown_syncs(&simulated, &disk, appends).await, syncs, "{removed:?}");
        });
    }
}

#[test]
fn a_power_failure_after_any_clean_shutdown_changes_no_segment_file() {
    let (simulated, disk) = disk();
    run(async {
        let directory = Path::new(PATHS[0]).join("t-0");
        let segment_files = async || {
            let mut entries = disk.list(&directory).await.unwrap();
            entries.retain(|entry| entry.name.starts_with('0'));
            entries
        };
        for round in 0..24 {
            let node = Node::start(&disk).await;
            let partition = node.create("t-0", 1001).await.unwrap();
            assert_eq!(values(&partition).await.len(), round / 2);
            if round % 2 == 1 {
                append(&partition, "a").await;
            }
            node.close().await;
            drop((partition, node));
            let closed = segment_files().await;
            simulated.crash();
            assert_eq!(segment_files().await, closed, "round {round}");
        }
    });
}

#[test]
fn a_clean_stop_is_believed_once() {
    let (simulated, disk) = disk();
    run(async {
        let node = Node::start(&disk).await;
        let partition = node.create("t-0", 1001).await.unwrap();
        append(&partition, "a").await;
        node.close().await;
        drop((partition, node));
        simulated.crash();

        let claimed = claim(&disk, &both()).await.unwrap();
        assert_eq!(claimed.previous_broker_epoch(), Some(BROKER_EPOCH));
        let node = Node::load(claimed).await;
        assert!(node.reports.iter().all(|report| report.clean_stop));
        let loaded = &node.reports[0].logs[0];
        assert_eq!(loaded.topic_partition, topic_partition("t-0"));
        assert_eq!(loaded.topic_id, Some(Uuid::from_u128(1001)));
        assert_eq!((loaded.log_start_offset, loaded.log_end_offset), (Offset(0), Offset(1)));
        assert_eq!(loaded.recovered_from, None);
        drop(node);
        simulated.crash();

        let claimed = claim(&disk, &both()).await.unwrap();
        assert_eq!(claimed.previous_broker_epoch(), None);
        let node = Node::load(claimed).await;
        assert!(!node.reports.iter().any(|report| report.clean_stop));
        assert_eq!(node.reports[0].logs[0].recovered_from, Some(Offset(1)));
        assert_eq!(values(&node.find("t-0").unwrap()).await, ["a"]);
    });
}

#[test]
fn what_is_no_partition_is_told_and_left_alone() {
    let (_, disk) = disk();
    run(async {
        drop(Node::start(&disk).await);
        let suffix = "97e1f48803c44740bf996c1b39133113";
        let names = [
            format!("t-0.{suffix}-delete"),
            format!("t-1.{suffix}-future"),
            format!("t-2.{suffix}-stray"),
            "lost+found".to_owned(),
            "remote-log-index-cache".to_owned(),
            "__cluster_metadata-0".to_owned(),
            "t-3".to_owned(),
        ];
        for name in &names {
            let path = Path::new(PATHS[0]).join(name);
            disk.create_directories(&path).await.unwrap();
        }
        write(disk.as_ref(), "/data/d1/notes", "").await;
        write(disk.as_ref(), "/data/d1/bootstrap.checkpoint", "").await;
        let node = Node::start(&disk).await;
        assert_eq!(node.names(), ["t-3"]);
        let survey = &node.reports[0].survey;
        assert_eq!(survey.partitions, [topic_partition("t-3")]);
        assert_eq!(survey.deleted, names[..1]);
        assert_eq!(survey.future, names[1..2]);
        assert_eq!(survey.ignored, ["lost+found", "notes"]);

        let early = node.remove_due(NOW_MS + DELETE_DELAY_MS - 1).await;
        assert_eq!((early.directories, early.next_due_ms), (0, Some(NOW_MS + DELETE_DELAY_MS)));
        let removed = node.remove_due(NOW_MS + DELETE_DELAY_MS).await;
        assert_eq!((removed.directories, removed.next_due_ms), (2, None));
        let left = list(disk.as_ref(), PATHS[0]).await;
        assert!(!left.contains(&names[0]));
        assert!(!left.contains(&names[1]), "a copy of nothing");
        assert!(names[2..].iter().all(|name| left.contains(name)), "{left:?}");
    });
}

/// Creates partitions in one directory while the other one is not configured.
async fn fill_alone(disk: &Arc<dyn Disk>, path: &str, partitions: &[(&str, &[&str])]) {
    let node = Node::load(claim(disk, &[configured(Path::new(path))]).await.unwrap()).await;
    for (name, values) in partitions {
        let partition = node.create(name, 1001).await.unwrap();
        for value in *values {
            append(&partition, value).await;
        }
    }
    node.close().await;
}

#[test]
fn partitions_with_records_in_two_directories_stop_the_start_before_anything_is_changed() {
    let (_, disk) = disk();
    run(async {
        let records: &[&str] = &["a"];
        let partitions = [("t-0", records), ("t-1", records), ("t-2", &[])];
        for path in PATHS {
            fill_alone(&disk, path, &partitions).await;
        }
        let claimed = claim(&disk, &both()).await.unwrap();
        let error = claimed.load(settings(), &|_| config(), &|_| None, NOW_MS).await.unwrap_err();
        let expected = "load log directories: t-0 is in /data/d1 and in /data/d2, t-1 is in \
                        /data/d1 and in /data/d2; move the unwanted copy";
        assert!(error.to_string().starts_with(expected), "{error}");
        for path in PATHS {
            let names = list(disk.as_ref(), path).await;
            assert!(
                [".kafka_cleanshutdown", "t-2"]
                    .iter()
                    .all(|name| names.contains(&(*name).to_owned()))
            );
        }
    });
}

#[test]
fn a_copy_outside_the_assigned_directory_of_a_replicated_partition_is_set_aside() {
    for (assigned, other) in [(0, 1), (1, 0)] {
        let (_, disk) = disk();
        run(async {
            for path in PATHS {
                fill_alone(&disk, path, &[("t-0", &["a"])]).await;
            }
            let claimed = claim(&disk, &both()).await.unwrap();
            let directory = claimed.directories()[assigned].id();
            let replica = storage::directories::ReplicatedLog {
                leader_epoch: protocol::ids::LeaderEpoch(0),
                directory,
            };
            let loaded = claimed.load(settings(), &|_| config(), &|_| Some(replica), NOW_MS).await;
            let (_, reports) = loaded.unwrap();
            assert_eq!((reports[assigned].logs.len(), reports[other].logs.len()), (1, 0));
            let kept = format!("{}/{}", PATHS[other], reports[other].survey.set_aside[0]);
            assert!(list(disk.as_ref(), &kept).await.iter().any(|name| name.contains(".log")));
        });
    }
}

#[test]
fn two_copies_stop_the_start_while_the_assignment_of_the_directory_is_pending() {
    let (_, disk) = disk();
    run(async {
        for path in PATHS {
            fill_alone(&disk, path, &[("t-0", &["a"])]).await;
        }
        let replica = storage::directories::ReplicatedLog {
            leader_epoch: protocol::ids::LeaderEpoch(0),
            directory: Some(Uuid::from_u128(0)),
        };
        let claimed = claim(&disk, &both()).await.unwrap();
        let loaded = claimed.load(settings(), &|_| config(), &|_| Some(replica), NOW_MS).await;
        assert!(loaded.unwrap_err().to_string().contains("move the unwanted copy"));
        for path in PATHS {
            assert!(list(disk.as_ref(), path).await.contains(&"t-0".to_owned()));
        }
    });
}

#[test]
fn partitions_that_began_empty_elsewhere_give_way_when_their_directory_is_back() {
    for (full, empty) in [(0, 1), (1, 0)] {
        let (_, disk) = disk();
        run(async {
            fill_alone(&disk, PATHS[full], &[("t-0", &["a"]), ("t-1", &[])]).await;
            fill_alone(&disk, PATHS[empty], &[("t-0", &[]), ("t-1", &[])]).await;
            let node = Node::start(&disk).await;
            assert_eq!(node.names(), ["t-0", "t-1"]);
            assert_eq!(values(&node.find("t-0").unwrap()).await, ["a"]);
            assert!(node.reports[empty].survey.superseded.contains(&topic_partition("t-0")));
            assert!(!list(disk.as_ref(), PATHS[empty]).await.contains(&"t-0".to_owned()));
        });
    }
}

/// A directory has failed during the creation, which then continued in the other one.
#[test]
fn an_unfinished_creation_is_removed_if_the_partition_is_in_another_directory() {
    let (_, disk) = disk();
    run(async {
        fill_alone(&disk, PATHS[1], &[("t-0", &["a"])]).await;
        fill_alone(&disk, PATHS[0], &[]).await;
        disk.create_directories(Path::new("/data/d1/t-0")).await.unwrap();
        write(disk.as_ref(), "/data/d1/t-0/partition.metadata.tmp", "version: 0\n").await;
        let node = Node::start(&disk).await;
        assert_eq!(values(&node.find("t-0").unwrap()).await, ["a"]);
    });
}

#[test]
fn two_topics_of_one_name_are_kept_until_one_is_set_aside() {
    for (stale, current) in [(0, 1), (1, 0)] {
        let (_, disk) = disk();
        run(async {
            // Each is created while the other one's directory is not there.
            for (path, topic_id) in PATHS.iter().zip([1001, 1002]) {
                let alone = claim(&disk, &[configured(Path::new(path))]).await.unwrap();
                let node = Node::load(alone).await;
                let partition = node.create("a-0", topic_id).await.unwrap();
                append(&partition, path).await;
                node.close().await;
            }
            let node = Node::start(&disk).await;
            assert_eq!(node.names(), ["a-0", "a-0"]);
            node.close().await;
            drop(node);

            let node = Node::start(&disk).await;
            let partitions = node.logs.partitions().into_iter();
            let is_stale =
                |it: &Arc<PartitionLog>| it.directory().path() == Path::new(PATHS[stale]);
            let partition = partitions.into_iter().find(is_stale).unwrap();
            let unique = Uuid::from_u128(7);
            let set_aside = node.logs.set_aside(&partition, unique, NOW_MS).await;
            set_aside.unwrap();
            let left = node.find("a-0").unwrap();
            assert_eq!(values(&left).await, [PATHS[current]]);
            let names = list(disk.as_ref(), PATHS[stale]).await;
            let stray = format!("a-0.{:032x}-stray", 7);
            assert!(names.contains(&stray) && !names.contains(&"a-0".to_owned()));
            let counts = node.logs.directories().iter();
            let counts: Vec<_> = counts.map(|each| each.partition_count()).collect();
            assert_eq!((counts[stale], counts[current]), (0, 1));
        });
    }
}

#[test]
fn of_two_names_of_one_identity_the_other_is_left_when_one_is_set_aside() {
    for stray in ["a-0", "b-0"] {
        let (_, disk) = disk();
        run(async {
            drop(Node::start(&disk).await);
            for path in ["/data/d1/a-0", "/data/d2/b-0"] {
                disk.create_directories(Path::new(path)).await.unwrap();
                let path = format!("{path}/partition.metadata");
                let content = format!("version: 0\ntopic_id: {}", Uuid::from_u128(1001));
                write(disk.as_ref(), &path, &content).await;
            }
            let node = Node::start(&disk).await;
            assert_eq!(node.names(), ["a-0", "b-0"]);
            let partition = node.find(stray).unwrap();
            node.logs.set_aside(&partition, Uuid::from_u128(7), NOW_MS).await.unwrap();
            let id = partition.topic_id_partition().unwrap();
            let left = node.logs.partition(id).unwrap().unwrap();
            assert_ne!(left.topic_partition(), partition.topic_partition());
        });
    }
}

#[test]
fn a_malformed_or_exaggerating_checkpoint_is_not_believed() {
    for (content, is_malformed) in [("0\n1\nt 0 x\n", true), ("0\n1\nt 0 99\n", false)] {
        let (_, disk) = disk();
        run(async {
            let node = Node::start(&disk).await;
            let partition = node.create("t-0", 1001).await.unwrap();
            for value in ["a", "b", "c"] {
                append(&partition, value).await;
            }
            partition.log().flush(Offset(3), NOW_MS).await.unwrap();
            drop((partition, node));
            let path = "/data/d1/recovery-point-offset-checkpoint";
            write(disk.as_ref(), path, content).await;

            let node = Node::start(&disk).await;
            let report = &node.reports[0];
            assert_eq!(report.malformed_checkpoints.len(), usize::from(is_malformed));
            let expected = if is_malformed { Offset(0) } else { Offset(3) };
            assert_eq!(report.logs[0].recovered_from, Some(expected));
            let partition = node.find("t-0").unwrap();
            assert_eq!(values(&partition).await, ["a", "b", "c"]);
            let end = partition.log().recovery_point().0;
            let written = read(disk.as_ref(), path).await.unwrap();
            assert_eq!(written, format!("0\n1\nt 0 {end}\n"));
        });
    }
}

#[test]
fn a_log_that_cannot_be_opened_takes_its_directory_offline() {
    let (simulated, disk) = disk();
    run(async {
        let node = Node::start(&disk).await;
        for (name, id) in [("a-0", 1001), ("b-0", 1002), ("c-0", 1003)] {
            node.create(name, id).await.unwrap();
        }
        node.close().await;
        drop(node);
        simulated.order_fault(Fault::new(
            Operation::Open,
            "a-0/00000000000000000000.log",
            DiskErrorKind::Failed,
        ));
        let node = Node::start(&disk).await;
        assert!(matches!(node.logs.directories()[0].state(), DirectoryState::Offline(_)));
        assert!(node.find("b-0").is_some());
        assert_eq!(node.names(), ["b-0"], "the other directory is offline");
        let reports = node.logs.close(None, &|_| None, NOW_MS).await;
        assert!(reports[0].failure.is_some() && reports[1].failure.is_none());
        let is_marked = async |path| {
            let names = list(disk.as_ref(), path).await;
            names.contains(&".kafka_cleanshutdown".to_owned())
        };
        assert!(!is_marked(PATHS[0]).await && is_marked(PATHS[1]).await);
    });
}
