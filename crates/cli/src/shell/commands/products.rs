//! The rows of the commands that a build can omit.

use commands_kafka::schemas::Format;
use commands_kafka::{console_consumer, console_producer};
#[cfg(feature = "apply")]
use commands_klamm::apply;
#[cfg(feature = "connect")]
use commands_klamm::connectors;
#[cfg(feature = "schemas")]
use commands_klamm::schemas::{administration, evolution, reading, transfer};
#[cfg(not(all(
    feature = "apply",
    feature = "connect",
    feature = "console",
    feature = "schemas",
    feature = "zookeeper"
)))]
use terminal::arguments::Grammar;

use super::{Command, ZOOKEEPER_SHELL};
#[cfg(feature = "connect")]
use crate::connect::worker;
#[cfg(feature = "console")]
use crate::console;
#[cfg(feature = "schemas")]
use crate::schemas::registry;
#[cfg(feature = "zookeeper")]
use crate::{container, zookeeper};

/// A row for a command of an optional product. In a build without the product's feature, the
/// command keeps its names, and fails with the name of the feature.
macro_rules! optional {
    (
        feature: $feature:literal,
        words: $words:expr,
        tool: $tool:expr,
        about: $about:literal,
        grammar: $grammar:expr,
        run: $run:expr,
    ) => {
        Command {
            words: $words,
            tool: $tool,
            marks_failures: false,
            #[cfg(feature = $feature)]
            about: $about,
            #[cfg(feature = $feature)]
            grammar: $grammar,
            #[cfg(feature = $feature)]
            run: $run,
            #[cfg(not(feature = $feature))]
            about: concat!("Omitted: needs the feature `", $feature, "`."),
            #[cfg(not(feature = $feature))]
            grammar: Grammar::of_options(concat!("This build omits `", $feature, "`."), &[]),
            #[cfg(not(feature = $feature))]
            run: |call, _| Err(process::omitted::error(&call.program, $feature)),
        }
    };
}

pub(super) const COMMANDS: &[Command] = &[
    optional! {
        feature: "apply",
        words: &["apply"],
        tool: "kafka-apply",
        about: "Make a cluster match a YAML file.",
        grammar: apply::APPLY.grammar(),
        run: apply::apply,
    },
    optional! {
        feature: "apply",
        words: &["export"],
        tool: "kafka-export",
        about: "Print the definitions of a cluster as YAML.",
        grammar: apply::EXPORT.grammar(),
        run: apply::export,
    },
    optional! {
        feature: "console",
        words: &["console"],
        tool: "kafka-web-console",
        about: "Show a cluster in a web browser.",
        grammar: console::CONTROL.grammar(),
        run: console::run,
    },
    optional! {
        feature: "connect",
        words: &["connect", "start"],
        tool: "connect-start",
        about: "Start a Connect worker; no configuration is needed.",
        grammar: worker::START.grammar(),
        run: worker::start,
    },
    optional! {
        feature: "connect",
        words: &["connect", "stop"],
        tool: "connect-stop",
        about: "Stop the Connect workers on this machine.",
        grammar: crate::stop_workers::CONTROL.grammar(),
        run: crate::stop_workers::run,
    },
    optional! {
        feature: "connect",
        words: &["connect-distributed"],
        tool: "connect-distributed",
        about: "Start a distributed Connect worker.",
        grammar: worker::DISTRIBUTED.grammar(),
        run: worker::distributed,
    },
    optional! {
        feature: "connect",
        words: &["connect-standalone"],
        tool: "connect-standalone",
        about: "Start a standalone Connect worker.",
        grammar: worker::STANDALONE.grammar(),
        run: worker::standalone,
    },
    optional! {
        feature: "connect",
        words: &["connectors", "list"],
        tool: "kafka-connectors-list",
        about: "List connectors.",
        grammar: connectors::status::LIST.grammar(),
        run: connectors::status::list,
    },
    optional! {
        feature: "connect",
        words: &["connectors", "status"],
        tool: "kafka-connectors-status",
        about: "Show the states and failures of connectors.",
        grammar: connectors::status::STATUS.grammar(),
        run: connectors::status::status,
    },
    optional! {
        feature: "connect",
        words: &["connectors", "apply"],
        tool: "kafka-connectors-apply",
        about: "Create or update connectors from files.",
        grammar: connectors::apply::CONTROL.grammar(),
        run: connectors::apply::run,
    },
    optional! {
        feature: "connect",
        words: &["connectors", "restart"],
        tool: "kafka-connectors-restart",
        about: "Restart connectors and their tasks.",
        grammar: connectors::lifecycle::RESTART.grammar(),
        run: connectors::lifecycle::restart,
    },
    optional! {
        feature: "connect",
        words: &["connectors", "pause"],
        tool: "kafka-connectors-pause",
        about: "Pause connectors.",
        grammar: connectors::lifecycle::PAUSE.grammar(),
        run: connectors::lifecycle::pause,
    },
    optional! {
        feature: "connect",
        words: &["connectors", "resume"],
        tool: "kafka-connectors-resume",
        about: "Resume connectors.",
        grammar: connectors::lifecycle::RESUME.grammar(),
        run: connectors::lifecycle::resume,
    },
    optional! {
        feature: "connect",
        words: &["connectors", "stop"],
        tool: "kafka-connectors-stop",
        about: "Stop connectors.",
        grammar: connectors::lifecycle::STOP.grammar(),
        run: connectors::lifecycle::stop,
    },
    optional! {
        feature: "connect",
        words: &["connectors", "delete"],
        tool: "kafka-connectors-delete",
        about: "Delete connectors.",
        grammar: connectors::delete::CONTROL.grammar(),
        run: connectors::delete::run,
    },
    optional! {
        feature: "connect",
        words: &["connectors", "offsets"],
        tool: "kafka-connectors-offsets",
        about: "Show, alter or reset the offsets of a connector.",
        grammar: connectors::offsets::CONTROL.grammar(),
        run: connectors::offsets::run,
    },
    optional! {
        feature: "connect",
        words: &["connectors", "snapshot"],
        tool: "kafka-connectors-snapshot",
        about: "Send the existing rows of captured tables.",
        grammar: connectors::snapshot::CONTROL.grammar(),
        run: connectors::snapshot::run,
    },
    optional! {
        feature: "schemas",
        words: &["schema-registry", "start"],
        tool: "schema-registry-local-start",
        about: "Start a schema registry; no configuration is needed.",
        grammar: registry::START.grammar(),
        run: registry::start,
    },
    optional! {
        feature: "schemas",
        words: &["schema-registry", "stop"],
        tool: "schema-registry-stop",
        about: "Stop the schema registries on this machine.",
        grammar: crate::stop_workers::REGISTRIES.grammar(),
        run: crate::stop_workers::stop_registries,
    },
    optional! {
        feature: "schemas",
        words: &["schema-registry-start"],
        tool: "schema-registry-start",
        about: "Start a schema registry with a properties file.",
        grammar: registry::START_WITH_FILE.grammar(),
        run: registry::start_with_file,
    },
    optional! {
        feature: "schemas",
        words: &["schemas", "list"],
        tool: "kafka-schemas-list",
        about: "List subjects, or the versions of one.",
        grammar: reading::LIST.grammar(),
        run: reading::list,
    },
    optional! {
        feature: "schemas",
        words: &["schemas", "get"],
        tool: "kafka-schemas-get",
        about: "Print a schema.",
        grammar: reading::GET.grammar(),
        run: reading::get,
    },
    optional! {
        feature: "schemas",
        words: &["schemas", "register"],
        tool: "kafka-schemas-register",
        about: "Register a schema.",
        grammar: evolution::REGISTER.grammar(),
        run: evolution::register,
    },
    optional! {
        feature: "schemas",
        words: &["schemas", "check"],
        tool: "kafka-schemas-check",
        about: "Check whether a schema is compatible.",
        grammar: evolution::CHECK.grammar(),
        run: evolution::check,
    },
    optional! {
        feature: "schemas",
        words: &["schemas", "diff"],
        tool: "kafka-schemas-diff",
        about: "Compare two versions of a schema.",
        grammar: evolution::DIFF.grammar(),
        run: evolution::diff,
    },
    optional! {
        feature: "schemas",
        words: &["schemas", "compatibility"],
        tool: "kafka-schemas-compatibility",
        about: "Show or set the compatibility of a subject.",
        grammar: administration::COMPATIBILITY.grammar(),
        run: administration::compatibility,
    },
    optional! {
        feature: "schemas",
        words: &["schemas", "delete"],
        tool: "kafka-schemas-delete",
        about: "Delete a subject or one of its versions.",
        grammar: administration::DELETE.grammar(),
        run: administration::delete,
    },
    optional! {
        feature: "schemas",
        words: &["schemas", "export"],
        tool: "kafka-schemas-export",
        about: "Print all schemas and settings of a registry.",
        grammar: transfer::EXPORT.grammar(),
        run: transfer::export,
    },
    optional! {
        feature: "schemas",
        words: &["schemas", "import"],
        tool: "kafka-schemas-import",
        about: "Load an export into a registry, with its ids.",
        grammar: transfer::IMPORT.grammar(),
        run: transfer::import,
    },
    optional! {
        feature: "schemas",
        words: &["avro-console-producer"],
        tool: "kafka-avro-console-producer",
        about: "Write lines of JSON to a topic in Avro.",
        grammar: console_producer::SCHEMA_TOOL.grammar(),
        run: |call, out| console_producer::run_with_schemas(Format::Avro, call, out),
    },
    optional! {
        feature: "schemas",
        words: &["avro-console-consumer"],
        tool: "kafka-avro-console-consumer",
        about: "Print records in Avro as JSON.",
        grammar: console_consumer::SCHEMA_TOOL.grammar(),
        run: console_consumer::run_with_schemas,
    },
    optional! {
        feature: "schemas",
        words: &["protobuf-console-producer"],
        tool: "kafka-protobuf-console-producer",
        about: "Write lines of JSON to a topic in Protobuf.",
        grammar: console_producer::SCHEMA_TOOL.grammar(),
        run: |call, out| console_producer::run_with_schemas(Format::Protobuf, call, out),
    },
    optional! {
        feature: "schemas",
        words: &["protobuf-console-consumer"],
        tool: "kafka-protobuf-console-consumer",
        about: "Print records in Protobuf as JSON.",
        grammar: console_consumer::SCHEMA_TOOL.grammar(),
        run: console_consumer::run_with_schemas,
    },
    optional! {
        feature: "schemas",
        words: &["json-schema-console-producer"],
        tool: "kafka-json-schema-console-producer",
        about: "Write lines of JSON to a topic in JSON Schema.",
        grammar: console_producer::SCHEMA_TOOL.grammar(),
        run: |call, out| console_producer::run_with_schemas(Format::Json, call, out),
    },
    optional! {
        feature: "schemas",
        words: &["json-schema-console-consumer"],
        tool: "kafka-json-schema-console-consumer",
        about: "Print records in JSON Schema as JSON.",
        grammar: console_consumer::SCHEMA_TOOL.grammar(),
        run: console_consumer::run_with_schemas,
    },
    optional! {
        feature: "zookeeper",
        words: &["zookeeper", "start"],
        tool: "zookeeper-start",
        about: "Start a ZooKeeper server for other applications.",
        grammar: zookeeper::start::CONTROL.grammar(),
        run: zookeeper::start::run,
    },
    optional! {
        feature: "zookeeper",
        words: &["zookeeper", "stop"],
        tool: "zookeeper-stop",
        about: "Stop the ZooKeeper servers on this machine.",
        grammar: zookeeper::stop::CONTROL.grammar(),
        run: zookeeper::stop::run,
    },
    optional! {
        feature: "zookeeper",
        words: &["zookeeper", "export"],
        tool: "zookeeper-export",
        about: "Write a server's data as files of Apache ZooKeeper.",
        grammar: zookeeper::export::CONTROL.grammar(),
        run: zookeeper::export::run,
    },
    optional! {
        feature: "zookeeper",
        words: &["zookeeper", "status"],
        tool: "zookeeper-status",
        about: "Show the ZooKeeper servers on this machine.",
        grammar: zookeeper::status::CONTROL.grammar(),
        run: zookeeper::status::run,
    },
    optional! {
        feature: "zookeeper",
        words: &["zookeeper", "shell"],
        tool: ZOOKEEPER_SHELL,
        about: "Read and change znodes, as zkCli.sh does.",
        grammar: zookeeper_shell::GRAMMAR,
        run: zookeeper_shell::run,
    },
    optional! {
        feature: "zookeeper",
        words: &["zookeeper", "server"],
        tool: "zkServer",
        about: "Control a ZooKeeper server as zkServer.sh does.",
        grammar: zookeeper::script::CONTROL.grammar(),
        run: zookeeper::script::run,
    },
    optional! {
        feature: "zookeeper",
        words: &["container", "run"],
        tool: "kafka-container-run",
        about: "Start the server that a container's variables describe.",
        grammar: container::run::CONTROL.grammar(),
        run: container::run::run,
    },
    optional! {
        feature: "zookeeper",
        words: &["container", "health"],
        tool: "kafka-container-health",
        about: "Check whether a container's server is ready.",
        grammar: container::health::CONTROL.grammar(),
        run: container::health::run,
    },
    optional! {
        feature: "zookeeper",
        words: &["container", "configure"],
        tool: "kafka-container-configure",
        about: "Write a container's variables as a properties file.",
        grammar: container::configure::CONTROL.grammar(),
        run: container::configure::run,
    },
];
