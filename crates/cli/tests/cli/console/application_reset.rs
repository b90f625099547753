//! `klamm streams-application-reset` against a node.

use rustix::process::Signal;
use serde_json::json;

use super::stage::Stage;
use crate::program::Ran;

const INPUT: &str = "Reset-offsets for input topics [in]\n\
                     Following input topics offsets will be reset to (for consumer group app)\n";
const NO_INTERNAL_TOPICS: &str = "Deleting inferred internal topics []\nDone.\n";

/// A node with the topic `in`, which has ten records.
fn start(name: &str) -> Stage {
    let stage = Stage::start(name);
    stage.create_topic("in", 1);
    stage.produce("in", "", &"record\n".repeat(10)).succeeded();
    stage
}

fn reset(stage: &Stage, arguments: &str) -> Ran {
    let server = stage.node.address;
    let arguments = format!("--bootstrap-server {server} --application-id app {arguments}");
    stage.directory.linked("kafka-streams-application-reset.sh", &arguments)
}

/// The committed offsets, as lines of topic, partition and offset.
fn committed(stage: &Stage) -> Vec<String> {
    let rows = stage.tool("consumer-groups --describe --group app --output json").ended().objects();
    let rows = rows.iter().filter(|row| row["offset"].is_i64());
    rows.map(|row| {
        format!("{},{},{}", row["topic"].as_str().unwrap(), row["partition"], row["offset"])
    })
    .collect()
}

fn topics(stage: &Stage) -> Vec<String> {
    let listed = stage.tool("topics --list --exclude-internal").ended().succeeded();
    listed.lines().map(str::to_owned).collect()
}

#[test]
fn each_scenario_commits_the_offset_that_it_prints() {
    let stage = start("application-reset-offsets");
    let check = |arguments: &str, note: &str, offset: i64| {
        let out = reset(&stage, &format!("--input-topics in {arguments}")).succeeded();
        let row = format!("Topic: in Partition: 0 Offset: {offset}\nDone.\n");
        assert_eq!(out, format!("{INPUT}{note}{row}{NO_INTERNAL_TOPICS}"), "{arguments}");
        assert_eq!(committed(&stage), [format!("in,0,{offset}")], "{arguments}");
    };
    // Without a committed offset, the shift starts at the end.
    check("--shift-by -3", "", 7);
    check("--shift-by 1", "", 8);
    check("", "", 0);
    check("--to-latest", "", 10);
    check("--to-earliest", "", 0);
    check("--to-offset 4", "", 4);
    let high = "New offset (99) is higher than latest offset. Value will be set to 10\n";
    check("--to-offset 99", high, 10);
    let low = "New offset (-10) is lower than earliest offset. Value will be set to 0\n";
    check("--shift-by -20", low, 0);
    let empty = "Partition 0 from topic in is empty, without a committed record. Falling back to \
                 latest known offset.\n";
    check("--to-datetime 2999-01-01T00:00:00.000", empty, 10);
    check("--by-duration P1D", "", 0);
    stage.directory.write("plan.csv", "in,0,6\n");
    check("--from-file plan.csv", "", 6);

    stage.directory.write("plan.csv", "other,0,1\n");
    let ran = reset(&stage, "--input-topics in --from-file plan.csv");
    let expected = "ERROR: read plan: plan.csv has no offset for in-0\n";
    assert_eq!((ran.code, &*ran.errors), (Some(1), expected));
    let rows = reset(&stage, "--input-topics in --dry-run --output json").objects();
    assert_eq!(rows, [json!({"topic": "in", "partition": 0, "offset": 0})]);
    assert_eq!(committed(&stage), ["in,0,6"]);

    let ran = reset(&stage, "--input-topics missing --intermediate-topics in");
    let expected = "\
WARN: `--intermediate-topics` is deprecated and will be removed in a future release
Reset-offsets for input topics [missing]
Seek-to-end for intermediate topics [in]
Following input topics are not found, skipping them
Topic: missing
Following intermediate topics offsets will be reset to end (for consumer group app)
Topic: in
Done.
";
    assert_eq!((ran.code, ran.out), (Some(1), format!("{expected}{NO_INTERNAL_TOPICS}")));
    assert_eq!(committed(&stage), ["in,0,10"]);
}

#[test]
fn only_internal_topics_of_the_application_are_deleted() {
    let stage = Stage::start("application-reset-topics");
    let internal = [
        "app-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-0000000006-topic",
        "app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic",
        "app-a-changelog",
        "app-a-repartition",
        "app-a-subscription-registration-topic",
        "app-a-subscription-response-topic",
    ];
    let kept = [
        "app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-x-topic",
        "app-input-changelog",
        "app-output",
        "app2-a-changelog",
        "other-app-a-changelog",
    ];
    for topic in internal.iter().chain(&kept) {
        stage.create_topic(topic, 1);
    }
    let run = |more: &str| reset(&stage, &format!("--input-topics app-input-changelog {more}"));
    let out = run("--dry-run").succeeded();
    let listed = format!("Deleting inferred internal topics [{}]\nDone.\n", internal.join(", "));
    assert!(out.starts_with("----Dry run displays ") && out.ends_with(&listed), "{out}");
    let ran = run("--internal-topics app-a-changelog,app2-a-changelog");
    let refusal = "ERROR: java.lang.IllegalArgumentException: Invalid topic specified in the ";
    assert!(ran.code == Some(1) && ran.errors.starts_with(refusal), "{ran:?}");
    assert_eq!(topics(&stage).len(), internal.len() + kept.len());

    let out = run("--internal-topics app-a-changelog").succeeded();
    let listed = "Deleting specified internal topics [app-a-changelog]\nDone.\n";
    assert!(out.ends_with(listed), "{out}");
    assert_eq!(topics(&stage).len(), internal.len() + kept.len() - 1);
    run("").succeeded();
    assert_eq!(topics(&stage), kept);
}

#[test]
fn the_topics_of_applications_with_a_longer_id_are_kept() {
    let stage = start("application-reset-similar");
    let own = [
        "app-KSTREAM-AGGREGATE-STATE-STORE-0000000001-changelog",
        "app-eu-changelog",
        "app-order-totals-changelog",
        "app-word-counts-changelog",
    ];
    let kept = [
        "app-eu-counts-changelog",
        "app-us-KSTREAM-KEY-SELECT-0000000002-repartition",
        "app-us-counts-changelog",
        "in",
    ];
    own.iter().chain(&kept[..3]).for_each(|topic| stage.create_topic(topic, 1));
    // The application `app-eu` is stopped, `app-us` has no group, and `app-order` is a consumer.
    let commit = "consumer-groups --group app-eu --topic in --reset-offsets --to-latest --execute";
    assert_eq!(stage.tool(commit).ended().code, Some(0));
    let consumer = stage.consumer("--topic in --group app-order --from-beginning");
    assert_eq!(consumer.line(), "record");

    let ran = reset(&stage, "--input-topics in");
    let warning = "keeping topic app-eu-counts-changelog, which belongs to the application app-eu;";
    assert!(ran.code == Some(0) && ran.errors.contains(warning), "{ran:?}");
    assert_eq!(topics(&stage), kept);
    reset(&stage, "--internal-topics app-eu-counts-changelog").succeeded();
    assert_eq!(topics(&stage), kept[1..]);
}

#[test]
fn an_active_application_is_reset_only_with_force() {
    let stage = start("application-reset-active");
    let arguments = "--topic in --group app --from-beginning";
    for property in ["group.protocol=classic", "group.instance.id=a", "group.protocol=consumer"] {
        stage.create_topic("app-a-changelog", 1);
        let consumer = stage.consumer(&format!("{arguments} --command-property {property}"));
        assert_eq!(consumer.line(), "record");
        consumer.stopped(Signal::KILL);
        let out = reset(&stage, "--force --dry-run").succeeded();
        let forced = "Force deleting all active members in the group: app\n";
        assert!(out.starts_with(forced), "{out}");
        let refusal = reset(&stage, "--input-topics in").failed();
        let active = "ERROR: java.lang.IllegalStateException: Consumer group 'app' is still \
                      active and has following members: [(memberId=";
        assert!(refusal.starts_with(active), "{refusal}");
        assert_eq!(topics(&stage), ["app-a-changelog", "in"]);

        let out = reset(&stage, "--input-topics in --force").succeeded();
        assert!(out.starts_with(&format!("{forced}{INPUT}")), "{out}");
        assert_eq!(committed(&stage), ["in,0,0"]);
        assert_eq!(topics(&stage), ["in"]);
    }
}

#[test]
fn invalid_arguments_are_rejected() {
    let stage = Stage::start("application-reset-arguments");
    let check = |arguments: &str, message: &str| {
        assert_eq!(reset(&stage, arguments).failed().lines().next(), Some(message));
    };
    let clash = "Option \"[to-offset]\" can't be used with option \"[to-latest]\"";
    check("--to-latest --to-offset 1", clash);
    let clash = "Option \"[config-file]\" can't be used with option \"[command-config]\"";
    check("--config-file a --command-config a", clash);
    check("--shift-by x", "Cannot parse argument 'x' of option shift-by");
    check("--internal-topics=", "option internal-topics requires an argument");
    let refusal = stage.tool("streams-application-reset").ended().failed();
    assert!(refusal.starts_with("Missing required option(s) [application-id]\n"), "{refusal}");
    assert_eq!(reset(&stage, "--version").succeeded(), "4.4.0\n");
}
