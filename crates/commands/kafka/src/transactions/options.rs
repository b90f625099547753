//! The options of the tool.

use terminal::arguments::OptionSpec;
use terminal::arguments::argparse::{Subcommand, Tool};

pub static TOOL: Tool = Tool {
    about: "Lists and describes transactions, and finds and aborts hanging ones.",
    before: Subcommand {
        options: &[
            OptionSpec { short: Some('v'), ..OptionSpec::VERSION },
            OptionSpec::COMMAND_CONFIG,
            // The option takes a single value, because the next word is the subcommand.
            OptionSpec { value: Some("HOST:PORT"), ..OptionSpec::BOOTSTRAP_SERVER },
        ],
        ..Subcommand::NONE
    },
    subcommands: &[
        Subcommand {
            name: "list",
            about: "List the transactions known to the coordinators.",
            options: &[
                OptionSpec::optional(
                    "duration-filter",
                    "DURATION_FILTER",
                    "Only transactions open for longer than this many milliseconds; all if \
                     negative.",
                ),
                OptionSpec::optional(
                    "transactional-id-pattern",
                    "TRANSACTIONAL_ID_PATTERN",
                    "Only transactional ids that match this regular expression.",
                ),
            ],
            exclusive: &[],
        },
        Subcommand {
            name: "describe",
            about: "Describe the transaction of a transactional id.",
            options: &[OptionSpec::required(
                "transactional-id",
                "TRANSACTIONAL_ID",
                "The transactional id.",
            )],
            exclusive: &[],
        },
        Subcommand {
            name: "describe-producers",
            about: "Describe the active producers of a partition.",
            options: &[
                OptionSpec::optional(
                    "broker-id",
                    "BROKER_ID",
                    "Query the replica on this broker instead of the leader.",
                ),
                TOPIC,
                PARTITION,
            ],
            exclusive: &[],
        },
        Subcommand {
            name: "abort",
            about: "Abort a hanging transaction in one partition.",
            options: &[
                TOPIC,
                PARTITION,
                OptionSpec::optional(
                    "start-offset",
                    "START_OFFSET",
                    "The first offset of the transaction, which is enough to identify it.",
                ),
                OptionSpec::optional(
                    "producer-id",
                    "PRODUCER_ID",
                    "The producer id, instead of --start-offset for brokers before 3.0.",
                ),
                OptionSpec::optional(
                    "producer-epoch",
                    "PRODUCER_EPOCH",
                    "With --producer-id: the epoch of the producer.",
                ),
                OptionSpec::optional(
                    "coordinator-epoch",
                    "COORDINATOR_EPOCH",
                    "With --producer-id: the epoch of the coordinator.",
                ),
            ],
            exclusive: &[],
        },
        Subcommand {
            name: "find-hanging",
            about: "Find open transactions that no coordinator will complete.",
            options: &[
                OptionSpec::optional(
                    "broker-id",
                    "BROKER_ID",
                    "Search the replicas on this broker.",
                ),
                OptionSpec::optional(
                    "max-transaction-timeout",
                    "MAX_TRANSACTION_TIMEOUT",
                    "Ignore transactions written to within this many minutes. Default: 15.",
                ),
                TOPIC.not_required(),
                PARTITION.not_required(),
            ],
            exclusive: &[],
        },
        Subcommand {
            name: "forceTerminateTransaction",
            about: "Abort the transaction of a transactional id, and fence its producer.",
            options: &[
                OptionSpec::required("transactionalId", "TRANSACTIONALID", "The transactional id."),
                OptionSpec::required(
                    "transactional-id",
                    "TRANSACTIONAL_ID",
                    "An alias of --transactionalId.",
                ),
            ],
            exclusive: &["transactionalId", "transactional-id"],
        },
    ],
};

const TOPIC: OptionSpec = OptionSpec::required("topic", "TOPIC", "The topic.");

const PARTITION: OptionSpec =
    OptionSpec::required("partition", "PARTITION", "The partition number.");
