//! The options of `klamm console-consumer`. The module `arguments` interprets them.

use terminal::arguments::OptionSpec;
use terminal::arguments::jopt::Tool;

pub const TOOL: Tool = Tool {
    about: "Reads records from topics and prints them to standard output.",
    options: OPTIONS,
};

pub const SCHEMA_TOOL: Tool = Tool {
    about: "Reads records in Avro, Protobuf or JSON Schema and prints them as JSON. Further \
            formatter properties: schema.registry.url (http://localhost:8081), print.schema.ids, \
            schema.id.separator (tab).",
    options: OPTIONS,
};

const OPTIONS: &[OptionSpec] = &[
    OptionSpec::BOOTSTRAP_SERVER,
    OptionSpec::optional("topic", "TOPIC", "The topic to read."),
    OptionSpec::optional(
        "include",
        "PATTERN",
        "Read all topics whose whole name matches this regular expression, including topics \
         created later.",
    ),
    OptionSpec::optional(
        "partition",
        "PARTITION",
        "Read this partition only, from its end unless --offset or --from-beginning is given.",
    ),
    OptionSpec::optional(
        "offset",
        "OFFSET",
        "The offset to start at in the partition: a number, earliest or latest. Default: latest.",
    ),
    OptionSpec::flag(
        "from-beginning",
        "Start at the earliest record if the group has no committed offset.",
    ),
    MAX_MESSAGES,
    TIMEOUT,
    OptionSpec::optional(
        "group",
        "GROUP",
        "The consumer group id. Default: console-consumer- and a random number.",
    ),
    OptionSpec::optional(
        "isolation-level",
        "read_committed|read_uncommitted",
        "read_committed skips the records of open and aborted transactions. Default: \
         read_uncommitted.",
    ),
    FORMATTER,
    FORMATTER_PROPERTY,
    FORMATTER_CONFIG,
    PROPERTY,
    KEY_DESERIALIZER,
    VALUE_DESERIALIZER,
    OptionSpec::flag(
        "skip-message-on-error",
        "Skip a record that cannot be printed, instead of exiting.",
    ),
    COMMAND_PROPERTY,
    COMMAND_CONFIG,
    CONSUMER_PROPERTY,
    OptionSpec::optional("consumer.config", "FILE", "Deprecated: use --command-config."),
    SYSTEST_EVENTS,
    OptionSpec::VERSION,
    OptionSpec::HELP,
];

// The share consumer also uses the following options.
pub(super) const MAX_MESSAGES: OptionSpec = OptionSpec::optional(
    "max-messages",
    "COUNT",
    "Exit after this many records. Default: no limit.",
);
pub(super) const TIMEOUT: OptionSpec = OptionSpec::optional(
    "timeout-ms",
    "MS",
    "Exit if no record arrives for this long. Default: no limit.",
);
pub(super) const FORMATTER: OptionSpec = OptionSpec::optional(
    "formatter",
    "CLASS",
    "A class in org.apache.kafka.tools.consumer: DefaultMessageFormatter (the default), \
         LoggingMessageFormatter, NoOpMessageFormatter, OffsetsMessageFormatter, \
         GroupMetadataMessageFormatter, ShareGroupMessageFormatter, \
     TransactionLogMessageFormatter or \
         group.share.ShareGroupStateMessageFormatter.",
);
pub(super) const FORMATTER_PROPERTY: OptionSpec = OptionSpec::optional(
    "formatter-property",
    "NAME=VALUE",
    "A formatter property: print.timestamp, print.partition, print.offset, print.delivery, \
         print.epoch, print.headers, print.key, print.value (by default only the value is \
         printed); key.separator (tab), line.separator, headers.separator (,), null.literal \
         (null); key.deserializer, value.deserializer, headers.deserializer (classes in \
         org.apache.kafka.common.serialization).",
);
pub(super) const FORMATTER_CONFIG: OptionSpec = OptionSpec::optional(
    "formatter-config",
    "FILE",
    "A file of formatter properties. --formatter-property takes precedence.",
);
pub(super) const PROPERTY: OptionSpec =
    OptionSpec::optional("property", "NAME=VALUE", "Deprecated: use --formatter-property.");
pub(super) const KEY_DESERIALIZER: OptionSpec = OptionSpec::optional(
    "key-deserializer",
    "CLASS",
    "Sets the formatter property key.deserializer.",
);
pub(super) const VALUE_DESERIALIZER: OptionSpec = OptionSpec::optional(
    "value-deserializer",
    "CLASS",
    "Sets the formatter property value.deserializer.",
);
pub(super) const COMMAND_PROPERTY: OptionSpec =
    OptionSpec::optional("command-property", "NAME=VALUE", "A consumer property.");
pub(super) const COMMAND_CONFIG: OptionSpec = OptionSpec::optional(
    "command-config",
    "FILE",
    "A properties file for the consumer. --command-property takes precedence.",
);
pub(super) const CONSUMER_PROPERTY: OptionSpec =
    OptionSpec::optional("consumer-property", "NAME=VALUE", "Deprecated: use --command-property.");
pub(super) const SYSTEST_EVENTS: OptionSpec = OptionSpec::flag(
    "enable-systest-events",
    "Print shutdown_complete at the end, for Kafka's system tests.",
);
