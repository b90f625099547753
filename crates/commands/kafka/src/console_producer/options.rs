//! The options of `klamm console-producer`. The module `arguments` interprets them.

use terminal::arguments::OptionSpec;
use terminal::arguments::jopt::Tool;

pub const TOOL: Tool = Tool {
    about: "Reads lines from standard input and writes each to a topic as a record.",
    options: OPTIONS,
};

pub const SCHEMA_TOOL: Tool = Tool {
    about: "Reads lines of JSON and writes each to a topic as a record with a schema. Further \
            reader properties: schema.registry.url (http://localhost:8081); value.schema, \
            value.schema.file, value.schema.id or use.latest.version; value.refs, \
            value.schema.full.name; the same with key, or key.serializer.",
    options: OPTIONS,
};

const OPTIONS: &[OptionSpec] = &[
    OptionSpec::BOOTSTRAP_SERVER,
    OptionSpec::required("topic", "TOPIC", "The topic to write to."),
    OptionSpec::flag(
        "sync",
        "Wait for each record to be acknowledged before sending the next, and exit on the first \
         failure.",
    ),
    OptionSpec::optional(
        "compression-codec",
        "[none|gzip|snappy|lz4|zstd]",
        "none, gzip, snappy, lz4 or zstd; gzip if the option has no value. Default: none.",
    ),
    OptionSpec::optional("batch-size", "BYTES", "The producer's batch.size. Default: 16384."),
    OptionSpec::optional(
        "message-send-max-retries",
        "COUNT",
        "The producer's retries. Default: 3.",
    ),
    OptionSpec::optional(
        "retry-backoff-ms",
        "MS",
        "The producer's retry.backoff.ms. Default: 100.",
    ),
    OptionSpec::optional(
        "timeout",
        "MS",
        "The producer's linger.ms. Default: 1000, but unless one of the two is set, a batch is \
         sent as soon as no more input is waiting.",
    ),
    OptionSpec::optional(
        "request-required-acks",
        "ACKS",
        "The producer's acks: 0, 1, -1 or all. Default: -1.",
    ),
    OptionSpec::optional(
        "request-timeout-ms",
        "MS",
        "The producer's request.timeout.ms. Default: 1500.",
    ),
    OptionSpec::optional(
        "metadata-expiry-ms",
        "MS",
        "The age at which metadata is refreshed. Default: 300000.",
    ),
    OptionSpec::optional(
        "max-block-ms",
        "MS",
        "Maximum time that a record waits for metadata or buffer memory. Default: 60000.",
    ),
    OptionSpec::optional(
        "max-memory-bytes",
        "BYTES",
        "The producer's buffer.memory. Default: 33554432.",
    ),
    OptionSpec::optional("max-partition-memory-bytes", "BYTES", "Deprecated: use --batch-size."),
    OptionSpec::optional(
        "socket-buffer-size",
        "BYTES",
        "The producer's send.buffer.bytes. Default: 102400.",
    ),
    OptionSpec::optional(
        "line-reader",
        "CLASS",
        "The class that reads lines: org.apache.kafka.tools.LineMessageReader, or a reader of \
         io.confluent.kafka.formatter.",
    ),
    OptionSpec::optional(
        "reader-property",
        "NAME=VALUE",
        "A reader property: parse.key, key.separator (default: tab), parse.headers, \
         headers.delimiter (tab), headers.separator (,), headers.key.separator (:), ignore.error, \
         null.marker. A line holds headers, key and value, in this order.",
    ),
    OptionSpec::optional(
        "reader-config",
        "FILE",
        "A file of reader properties. --reader-property takes precedence.",
    ),
    OptionSpec::optional("property", "NAME=VALUE", "Deprecated: use --reader-property."),
    OptionSpec::optional("command-property", "NAME=VALUE", "A producer property."),
    OptionSpec::optional(
        "command-config",
        "FILE",
        "A properties file for the producer. --command-property takes precedence.",
    ),
    OptionSpec::optional("producer-property", "NAME=VALUE", "Deprecated: use --command-property."),
    OptionSpec::optional("producer.config", "FILE", "Deprecated: use --command-config."),
    OptionSpec::VERSION,
    OptionSpec::HELP,
];
