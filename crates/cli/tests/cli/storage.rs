//! `klamm storage`: what it prints, where, and how it ends.

use std::fs;
use std::process::Command;

use serde_json::json;

use crate::program::{CONFIG, TestDirectory, objects, remove_variables};

const STANDALONE: &str =
    "storage format -t iykqZaBdSNekMPfftoQUpg -c server.properties --standalone";
const INFO: &str = "storage info -c server.properties";

/// The first line that formatting prints, for the latest release.
const BOOTSTRAP: &str = "Bootstrap metadata: BootstrapMetadata(records=[\
    ApiMessageAndVersion(FeatureLevelRecord(name='metadata.version', featureLevel=30) \
    at version 0), \
    ApiMessageAndVersion(FeatureLevelRecord(name='eligible.leader.replicas.version', \
    featureLevel=1) at version 0), \
    ApiMessageAndVersion(FeatureLevelRecord(name='group.version', featureLevel=1) at version 0), \
    ApiMessageAndVersion(FeatureLevelRecord(name='share.version', featureLevel=1) at version 0), \
    ApiMessageAndVersion(FeatureLevelRecord(name='streams.version', featureLevel=1) at version 0), \
    ApiMessageAndVersion(FeatureLevelRecord(name='transaction.version', featureLevel=2) \
    at version 0)], metadataVersionLevel=30, source=format command)\n";

const CHECKPOINT: &str = "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint";

#[test]
fn formatting_prints_what_the_cluster_begins_with_and_each_directory() {
    let directory = TestDirectory::new("format", "d2,d1");
    let expected = format!(
        "{BOOTSTRAP}Formatting data directory d1 with metadata.version 4.3-IV0.\n\
         Formatting dynamic metadata voter directory d2 with metadata.version 4.3-IV0.\n"
    );
    assert_eq!(directory.klamm(STANDALONE).succeeded(), expected);
    assert!(directory.path("d1/bootstrap.checkpoint").exists());
    assert!(!directory.path("d1/__cluster_metadata-0").exists());
    assert!(directory.path("d2").join(CHECKPOINT).exists());
}

#[test]
fn formatting_needs_no_jaas_file_and_warns_if_the_nodes_have_no_scram_user() {
    let scram = "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT\n\
                 inter.broker.listener.name=PLAINTEXT\n\
                 sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512\n\
                 sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512\n";
    for (name, option) in [("none", ""), ("user", "--add-scram SCRAM-SHA-512=[name=a,password=b]")]
    {
        let directory = TestDirectory::new(&format!("format-scram-{name}"), "d1");
        directory.write("server.properties", &(directory.read("server.properties") + scram));
        let ran = directory.klamm(&format!("{STANDALONE} {option}"));
        assert_eq!(ran.code, Some(0), "{ran:?}");
        assert_eq!(ran.errors.contains("--add-scram"), option.is_empty(), "{ran:?}");
    }
}

#[test]
fn a_user_file_may_have_a_byte_order_mark() {
    let directory = TestDirectory::new("format-user-file", "d1");
    directory.write("users", "\u{feff}SCRAM-SHA-512=[name=a,password=b]\r\n");
    let ran = directory.klamm(&format!("{STANDALONE} --user-file users"));
    assert_eq!(ran.code, Some(0), "{ran:?}");
}

#[test]
fn info_shows_whose_the_directories_are() {
    let directory = TestDirectory::new("info", "d1,d2");
    directory.klamm(STANDALONE).succeeded();
    let meta = directory.read("d1/meta.properties");
    let id = meta.lines().find_map(|line| line.strip_prefix("directory.id="));
    let expected = format!(
        "Found log directories:\n  d1\n  d2\n\n\
         Found metadata: {{cluster.id=iykqZaBdSNekMPfftoQUpg, directory.id={}, node.id=1, \
         version=1}}\n\n",
        id.unwrap()
    );
    assert_eq!(directory.klamm(INFO).succeeded(), expected);
}

#[test]
fn in_json_each_directory_and_each_problem_is_an_object() {
    let directory = TestDirectory::new("storage-json", "d1,d2");
    let json = |arguments: &str| directory.klamm(&format!("{arguments} --output json"));
    let formatted = json(STANDALONE).objects();
    let expected = json!({
        "logDir": "d1",
        "kind": "dynamic metadata voter directory",
        "nodeId": 1,
        "clusterId": "iykqZaBdSNekMPfftoQUpg",
        "metadataVersion": "4.3-IV0",
    });
    assert_eq!((formatted.len(), &formatted[0]), (2, &expected));
    let again = json(&format!("{STANDALONE} --ignore-formatted")).objects();
    let message = "All of the log directories are already formatted.";
    assert_eq!(again, [json!({"message": message})]);
    let found = json(INFO).objects();
    assert_eq!(found.len(), 2);
    assert_eq!((&found[1]["logDir"], &found[1]["nodeId"]), (&json!("d2"), &json!(1)));
    assert_eq!(found[1]["directoryId"].as_str().map(str::len), Some(22));
    fs::remove_file(directory.path("d2/meta.properties")).unwrap();
    let found = objects(&json(INFO).out);
    assert_eq!(found[1]["isFormatted"], false);
    assert_eq!(found[2], json!({"error": "d2 is not formatted."}));
    let uuid = json("storage random-uuid").objects();
    assert_eq!(uuid[0]["uuid"].as_str().map(str::len), Some(22));
}

#[test]
fn info_ends_with_one_when_anything_is_wrong() {
    let directory = TestDirectory::new("problems", "d1,d2,d3");
    let problems = |expected: &str| {
        let ran = directory.klamm(INFO);
        assert_eq!((ran.code, ran.out.as_str(), ran.errors.as_str()), (Some(1), expected, ""));
    };
    fs::create_dir(directory.path("d1")).unwrap();
    directory.write("d2", "no directory");
    problems(
        "Found log directory:\n  d1\n\nFound problems:\n  d1 is not formatted.\n  \
         d2 is not a directory\n  d3 does not exist\n\n",
    );
    directory.write("server.properties", &format!("{CONFIG}log.dirs=d1,d3\n"));
    directory.klamm(STANDALONE).succeeded();
    let other = directory.read("d3/meta.properties").replace("node.id=1", "node.id=2");
    directory.write("d3/meta.properties", &other);
    let ran = directory.klamm(INFO);
    let problem = "Found problem:\n  Mismatched node IDs between storage directories.\n\n";
    assert!(ran.out.ends_with(problem), "{ran:?}");
    directory.write("d3/meta.properties", &other.replace("cluster.id=", "cluster.id=x"));
    let ran = directory.klamm(INFO);
    let problem = "Found problem:\n  Mismatched cluster IDs between storage directories.\n\n";
    assert!(ran.out.ends_with(problem), "{ran:?}");
}

#[test]
fn what_is_formatted_is_refused_or_left_alone() {
    let directory = TestDirectory::new("twice", "d1");
    directory.klamm(STANDALONE).succeeded();
    let meta = directory.read("d1/meta.properties");
    let expected = "Log directory d1 is already formatted. Use --ignore-formatted to ignore this \
                    directory and format the others.\n";
    assert_eq!(directory.klamm(STANDALONE).failed(), expected);
    let again = format!("{STANDALONE} --ignore-formatted");
    let expected = "All of the log directories are already formatted.\n";
    assert_eq!(directory.klamm(&again).succeeded(), expected);
    directory.write("server.properties", &format!("{CONFIG}log.dirs=d1,d2\n"));
    let expected =
        format!("{BOOTSTRAP}Formatting data directory d2 with metadata.version 4.3-IV0.\n");
    assert_eq!(directory.klamm(&again).succeeded(), expected);
    assert_eq!(directory.read("d1/meta.properties"), meta);
    let other = again.replace("iykqZaBdSNekMPfftoQUpg", "other");
    let expected = "format log directory d1: it belongs to cluster iykqZaBdSNekMPfftoQUpg, not \
                    other\n";
    assert_eq!(directory.klamm(&other).failed(), expected);
}

#[test]
fn a_broker_that_has_lost_its_copy_of_the_metadata_log_gets_its_directory_back() {
    let directory = TestDirectory::new("storage-broker", "unused");
    let config = "process.roles=broker\nnode.id=1\nlisteners=PLAINTEXT://127.0.0.1:19092\n\
                  controller.listener.names=CONTROLLER\nlog.dirs=d1,d2\n\
                  controller.quorum.bootstrap.servers=127.0.0.1:19093\n";
    directory.write("server.properties", config);
    let format = "storage format --ignore-formatted -t x -c server.properties";
    directory.klamm(format).succeeded();
    fs::create_dir(directory.path("d2/orders-0")).unwrap();
    fs::remove_dir_all(directory.path("d1")).unwrap();
    let formatted = directory.klamm(format).succeeded();
    assert!(formatted.contains("Formatting metadata directory d1 "), "{formatted}");
    directory.klamm(INFO).succeeded();
}

#[test]
fn the_command_that_a_start_names_formats_the_directories_of_the_node_from_anywhere() {
    let directory = TestDirectory::new("storage named", "d1");
    let refused = directory.klamm("server start server.properties").failed();
    let command = refused.split('`').find(|part| part.contains("klamm storage format")).unwrap();
    let program = env!("CARGO_BIN_EXE_klamm");
    let command = command.replace("klamm storage", &format!("{program} storage"));
    let mut shell = Command::new("sh");
    remove_variables(&mut shell);
    shell.args(["-c", &command]).current_dir(directory.path("").parent().unwrap());
    let ran = shell.output().unwrap();
    assert!(ran.status.success(), "{command}: {ran:?}");
    directory.klamm(INFO).succeeded();
}

#[test]
fn the_first_voters_are_given_in_one_way() {
    let directory = TestDirectory::new("voters", "d1");
    let format = |options: &str| {
        let arguments = format!("storage format -t x -c server.properties {options}");
        directory.klamm(&arguments)
    };
    let missing = "Because controller.quorum.voters is not set on this controller, you must \
                   specify one of the following: --standalone, --initial-controllers, or \
                   --no-initial-controllers.\n";
    assert_eq!(format("").failed(), missing);
    let both = format("-s -N").failed();
    assert!(
        both.ends_with("--no-initial-controllers/-N: not allowed with argument --standalone/-s\n")
    );
    assert!(!directory.path("d1").exists());
    let listed = "-I 1@localhost:19093:JEXY6aqzQY-32P5TStzaFg";
    let printed = format(listed).succeeded();
    assert!(printed.contains("Formatting dynamic metadata voter directory d1 "), "{printed}");
    assert!(directory.read("d1/meta.properties").contains("directory.id=JEXY6aqzQY-32P5TStzaFg\n"));
    fs::remove_dir_all(directory.path("d1")).unwrap();
    let printed = format(&listed.replace("1@", "2@")).succeeded();
    assert!(printed.contains("Formatting dynamic metadata directory d1 "), "{printed}");
    assert!(directory.path("d1").join(CHECKPOINT).exists());
    fs::remove_dir_all(directory.path("d1")).unwrap();
    let printed = format("-N").succeeded();
    assert!(printed.contains("Formatting metadata directory d1 "), "{printed}");
    assert!(!directory.path("d1/__cluster_metadata-0").exists());
}

#[test]
fn configured_voters_exclude_those_of_the_command() {
    let directory = TestDirectory::new("static", "d1");
    let config = format!("{CONFIG}log.dirs=d1\ncontroller.quorum.voters=1@127.0.0.1:19093\n");
    directory.write("server.properties", &config);
    let error = directory.klamm(STANDALONE).failed();
    assert!(error.starts_with("You cannot specify controller.quorum.voters and format"), "{error}");
    let printed = directory.klamm("storage format -t x -c server.properties").succeeded();
    assert!(printed.contains("Formatting metadata directory d1 "), "{printed}");
}

#[test]
fn a_release_and_features_change_what_the_cluster_begins_with() {
    let directory = TestDirectory::new("levels", "d1");
    let old = format!("{STANDALONE} -r 3.9.1");
    let expected = "Bootstrap metadata: BootstrapMetadata(records=[\
        ApiMessageAndVersion(FeatureLevelRecord(name='metadata.version', featureLevel=21) at \
        version 0)], metadataVersionLevel=21, source=format command)\n\
        Formatting dynamic metadata voter directory d1 with metadata.version 3.9-IV0.\n";
    assert_eq!(directory.klamm(&old).succeeded(), expected);
    fs::remove_dir_all(directory.path("d1")).unwrap();
    let error = directory.klamm(&format!("{STANDALONE} -f x=1")).failed();
    assert!(error.starts_with("Unsupported feature: x. Supported features are: "), "{error}");
    let error = directory.klamm(&format!("{STANDALONE} -S SCRAM-SHA-256=[name=a]")).failed();
    assert_eq!(error, "You must supply one of 'password' or 'saltedpassword' to add-scram\n");
    assert!(!directory.path("d1").exists());
}

#[test]
fn mistakes_in_arguments_show_the_usage() {
    let directory = TestDirectory::new("mistakes", "d1");
    let check = |arguments: &str, message: &str| {
        let error = directory.klamm(arguments).failed();
        assert!(error.starts_with("usage: klamm storage "), "{error}");
        let last = error.lines().last();
        assert_eq!(last, Some(&*format!("klamm storage: error: {message}")));
    };
    check("storage", "too few arguments");
    check("storage info", "argument --config/-c is required");
    check("storage info -c x --bogus", "unrecognized arguments: '--bogus'");
    check("storage random-uuid more", "unrecognized arguments: 'more'");
    let error = directory.klamm("storage info -c nope.properties").failed();
    let expected = "read configuration nope.properties: No such file or directory (os error 2)\n";
    assert_eq!(error, expected);
    directory.write("server.properties", "node.id=1\n");
    let error = directory.klamm(INFO).failed();
    assert!(error.contains("Missing required configuration \"process.roles\""), "{error}");
}

#[test]
fn each_random_uuid_is_another() {
    let directory = TestDirectory::new("uuid", "d1");
    let draw = || directory.klamm("storage random-uuid").succeeded();
    let (one, other) = (draw(), draw());
    assert_eq!(one.trim_end().len(), 22, "{one}");
    assert_ne!(one, other);
}

#[test]
fn feature_tables_are_printed() {
    let directory = TestDirectory::new("features", "d1");
    let mapping = directory.klamm("storage version-mapping").succeeded();
    assert!(mapping.starts_with("metadata.version=30 (4.3-IV0)\nkraft.version=1\n"), "{mapping}");
    let needs = directory.klamm("storage feature-dependencies -f group.version=1").succeeded();
    assert_eq!(needs, "group.version=1 has no dependencies.\n");
    let error = directory.klamm("storage feature-dependencies -f group.version=9").failed();
    assert_eq!(error, "Feature level 9 is not supported for feature group.version\n");
}

#[test]
fn a_link_with_the_name_of_kafkas_tool_is_that_tool() {
    let directory = TestDirectory::new("link", "d1");
    let direct = directory.klamm("storage version-mapping").succeeded();
    for name in ["kafka-storage", "kafka-storage.sh"] {
        assert_eq!(directory.linked(name, "version-mapping").succeeded(), direct);
    }
    let error = directory.linked("kafka-storage", "info").failed();
    let expected = "usage: kafka-storage info [-h] --config CONFIG\n\
                    kafka-storage: error: argument --config/-c is required\n";
    assert_eq!(error, expected);
}
