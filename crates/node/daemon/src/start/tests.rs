//! Tests the preparation of a node, with an in-memory disk.

use std::path::PathBuf;

use context::loggers::NoLoggers;
use quorum::read_bootstrap;
use storage::checkpoint::{self, MetaProperties};
use storage::disk::simulated::SimulatedDisk;
use tokio::runtime::Handle;

use super::*;
use crate::formatting::InitialLevels;

const SYSTEM: OperatingSystem = OperatingSystem {
    connections_max: usize::MAX,
    memory_bytes: Some(256 << 20),
    canonical_name: |_| Some("kafka-0.kafka.svc".to_owned()),
};

/// Prepares a node that has no configuration file, with these overrides.
async fn prepare_with(disk: &Arc<dyn Disk>, overrides: &[&str]) -> Result<Prepared> {
    let arguments = StartArguments {
        overrides: overrides.iter().map(|text| (*text).to_owned()).collect(),
        ..StartArguments::default()
    };
    let invocation = Invocation {
        arguments: &arguments,
        variables: &[("KAFKA_NUM_PARTITIONS".to_owned(), "7".to_owned())],
        data_directory: Path::new("/data"),
        mounted_file: Path::new("/nowhere/mounted.properties"),
        working_directory: Path::new("/"),
    };
    prepare(&invocation, Arc::clone(disk), SYSTEM, handles(), Arc::new(NoLoggers)).await
}

fn empty_disk() -> Arc<dyn Disk> {
    Arc::new(SimulatedDisk::new(1))
}

async fn meta(disk: &Arc<dyn Disk>, directory: &str) -> Option<MetaProperties> {
    let path = Path::new(directory).join(MetaProperties::FILE_NAME);
    checkpoint::load(disk.as_ref(), &path).await.unwrap()
}

async fn error_with(disk: &Arc<dyn Disk>, overrides: &[&str]) -> String {
    format!("{:#}", prepare_with(disk, overrides).await.unwrap_err())
}

async fn error_with_file(disk: &Arc<dyn Disk>, file: &Path) -> String {
    let arguments = StartArguments { file: Some(file.to_owned()), ..StartArguments::default() };
    let invocation = Invocation {
        arguments: &arguments,
        variables: &[],
        data_directory: Path::new("/unused"),
        mounted_file: Path::new("/nowhere/mounted.properties"),
        working_directory: Path::new("/"),
    };
    let prepared =
        prepare(&invocation, Arc::clone(disk), SYSTEM, handles(), Arc::new(NoLoggers)).await;
    format!("{:#}", prepared.unwrap_err())
}

#[tokio::test]
async fn without_a_file_an_empty_directory_becomes_that_of_a_new_cluster() {
    let disk = empty_disk();
    let prepared = prepare_with(&disk, &["num.network.threads=2"]).await.unwrap();
    assert_eq!(prepared.config.node.log_dirs, [PathBuf::from("/data")]);
    assert_eq!(prepared.config.topics.partition_count, 7);
    let meta = meta(&disk, "/data").await.unwrap();
    assert_eq!(meta.node_id, Some(1));
    assert_eq!(meta.cluster_id.as_deref(), Some(prepared.directories.cluster_id()));
    assert!(meta.directory_id.is_some());
    let bootstrap = read_bootstrap(disk.as_ref(), Path::new("/data")).await.unwrap();
    let levels = InitialLevels::of_new_clusters().of_records;
    assert_eq!(bootstrap.unwrap().len(), levels.len());
    let log = disk.list(Path::new("/data/__cluster_metadata-0")).await;
    let names: Vec<_> = log.unwrap().into_iter().map(|entry| entry.name).collect();
    assert_eq!(names, ["00000000000000000000-0000000000.checkpoint"]);
}

#[tokio::test]
async fn a_listener_without_a_host_gets_the_canonical_name_of_the_machine() {
    let prepared = prepare_with(&empty_disk(), &["listeners=PLAINTEXT://:9092"]).await.unwrap();
    assert_eq!(prepared.environment.transport.host_name(), "kafka-0.kafka.svc");
}

#[tokio::test]
async fn the_cleaners_default_buffer_fits_the_memory() {
    for (setting, mebibytes) in [
        ("log.cleaner.threads=1", 32),
        ("log.cleaner.threads=40", 41),
        ("log.cleaner.dedupe.buffer.size=134217728", 128),
    ] {
        let prepared = prepare_with(&empty_disk(), &[setting]).await.unwrap();
        assert_eq!(prepared.config.compaction.map_bytes, mebibytes << 20, "{setting}");
    }
}

#[tokio::test]
async fn a_directory_named_like_shell_syntax_is_not_created() {
    let error = error_with(&empty_disk(), &["log.dirs=~/data"]).await;
    assert!(error.starts_with("directory name `~/data` is taken literally: ~ is not"), "{error}");
}

#[tokio::test]
async fn the_next_start_finds_the_same_cluster() {
    let disk = empty_disk();
    let first = prepare_with(&disk, &[]).await.unwrap();
    let cluster_id = first.directories.cluster_id().to_owned();
    drop(first);
    let second = prepare_with(&disk, &[]).await.unwrap();
    assert_eq!(second.directories.cluster_id(), cluster_id);
}

#[tokio::test]
async fn a_directory_that_is_new_may_be_that_of_a_missing_disk() {
    let disk = empty_disk();
    drop(prepare_with(&disk, &[]).await.unwrap());
    let error = error_with(&disk, &["log.dirs=/data,/more"]).await;
    assert!(error.contains("claim log directory /more: it is not formatted"), "{error}");
}

#[tokio::test]
async fn a_directory_in_use_or_of_another_node_is_refused() {
    let disk = empty_disk();
    let held = prepare_with(&disk, &[]).await.unwrap();
    let error = error_with(&disk, &[]).await;
    assert!(error.starts_with("format log directory /data: another process uses it"), "{error}");
    drop(held);
    let error = error_with(&disk, &["node.id=2"]).await;
    let expected = "prepare log directories: claim log directory /data: it belongs to node 1";
    assert!(error.starts_with(expected), "{error}");
}

#[tokio::test]
async fn a_node_that_is_no_controller_does_not_begin_a_cluster() {
    let overrides = ["process.roles=broker", "listeners=PLAINTEXT://127.0.0.1:9092"];
    let disk = empty_disk();
    let error = error_with(&disk, &overrides).await;
    assert!(
        error.starts_with("format log directory /data: a node that is not a controller"),
        "{error}"
    );
    assert_eq!(meta(&disk, "/data").await, None);
}

/// Checks the format command that is suggested to a node with this file and an empty directory.
async fn check_format_advice(content: &str, expected: &str) {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("server.properties");
    let common = "node.id=1\nlog.dirs=/data\ncontroller.listener.names=CONTROLLER\n\
                  controller.quorum.bootstrap.servers=127.0.0.1:9093";
    fs::write(&file, format!("{common}{content}")).unwrap();
    let disk = empty_disk();
    let error = error_with_file(&disk, &file).await;
    let expected = expected.replace("FILE", &file.display().to_string());
    let refusal = "prepare log directories: claim log directory /data: it is not formatted";
    assert_eq!(error, format!("{refusal}; format it with {expected}"));
    assert_eq!(meta(&disk, "/data").await, None);
}

#[tokio::test]
async fn with_a_file_the_directories_must_be_formatted() {
    check_format_advice(
        "\nprocess.roles=broker,controller\n\
         listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n",
        "`klamm storage format --standalone --config FILE --cluster-id ID`, where `klamm storage \
         random-uuid` generates the id of a new cluster",
    )
    .await;
}

#[tokio::test]
async fn one_of_several_controllers_does_not_begin_a_cluster_of_its_own() {
    check_format_advice(
        ",127.0.0.2:9093\nprocess.roles=broker,controller\n\
         listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n",
        "`klamm storage format --no-initial-controllers --config FILE --cluster-id ID`, where \
         `klamm cluster cluster-id --bootstrap-server HOST:PORT` prints the id of the cluster that \
         it is to join; the first nodes of a new one are formatted with --initial-controllers \
         instead",
    )
    .await;
}

#[tokio::test]
async fn a_broker_is_formatted_for_the_cluster_that_there_is() {
    check_format_advice(
        "\nprocess.roles=broker\nlisteners=PLAINTEXT://127.0.0.1:9092\n",
        "`klamm storage format --config FILE --cluster-id ID`, where `klamm cluster cluster-id \
         --bootstrap-server HOST:PORT` prints the id of the cluster that the broker is to join",
    )
    .await;
}

#[test]
fn a_mounted_file_is_read_if_no_file_is_named_and_hides_no_data() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("mounted.properties");
    let content = "process.roles=broker\nnode.id=5\ncontroller.listener.names=CONTROLLER\n\
                   controller.quorum.voters=1@controller:9093\n";
    fs::write(&file, content).unwrap();
    let invocation = Invocation {
        arguments: &StartArguments::default(),
        variables: &[("KAFKA_NODE_ID".to_owned(), "7".to_owned())],
        data_directory: Path::new("/unused"),
        mounted_file: &file,
        working_directory: Path::new("/"),
    };
    let node = invocation.load_config().unwrap().node;
    let earlier = file.with_extension("data");
    fs::create_dir(&earlier).unwrap();
    fs::write(earlier.join("meta.properties"), "").unwrap();
    let invocation = Invocation { data_directory: &earlier, ..invocation };
    assert_eq!(invocation.load_config().unwrap().node.log_dirs, [earlier.as_path()]);
    fs::write(&file, fs::read_to_string(&file).unwrap() + "\nlog.dirs=/elsewhere").unwrap();
    let beside_data = invocation.load_config();
    assert_eq!((node.id.0, node.roles.controller), (7, false));
    assert!(beside_data.unwrap_err().to_string().contains("has the data of a node"));
}

#[tokio::test]
async fn a_configuration_that_is_refused_names_its_source() {
    let disk = empty_disk();
    let error = error_with(&disk, &["num.partitions=x"]).await;
    let expected = "read configuration: Invalid value x for configuration num.partitions: ";
    assert!(error.starts_with(expected), "{error}");
    let error = error_with_file(&disk, Path::new("/nowhere/server.properties")).await;
    assert!(error.starts_with("read configuration /nowhere/server.properties: No such"), "{error}");
}

fn handles() -> Handles {
    Handles { control: Handle::current(), tls: Handle::current(), bulk: Handle::current() }
}
