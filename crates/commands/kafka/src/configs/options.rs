//! The options of `klamm configs`.

use terminal::arguments::OptionSpec;
use terminal::arguments::jopt::Tool;

pub const TOOL: Tool = Tool {
    about: "Describes and alters the configurations of topics, brokers, groups and client metrics, \
            the quotas of users, clients and IP addresses, and SCRAM credentials.",
    options: &[
        OptionSpec::optional(
            "bootstrap-server",
            "HOST:PORT,...",
            "The brokers to connect to. Required unless --bootstrap-controller is given.",
        ),
        OptionSpec::optional(
            "bootstrap-controller",
            "HOST:PORT,...",
            "The controllers to connect to, instead of brokers. They describe broker \
             configurations, and alter others too.",
        ),
        OptionSpec::COMMAND_CONFIG,
        OptionSpec::flag("describe", "Show the configuration of an entity."),
        OptionSpec::flag("alter", "Change the configuration of an entity."),
        OptionSpec::flag("all", "With --describe: include inherited and default values."),
        OptionSpec::optional(
            "entity-type",
            "topics|clients|users|brokers|broker-loggers|ips|client-metrics|groups",
            "The type of the entity. users and clients can be combined.",
        ),
        OptionSpec::optional(
            "entity-name",
            "NAME",
            "The name of the entity, or the id of a broker.",
        ),
        OptionSpec::flag(
            "entity-default",
            "Instead of a name: the default for all clients, users, brokers or ips.",
        ),
        OptionSpec::optional(
            "add-config",
            "NAME=VALUE,...",
            "The values to set. Put a value that contains commas in square brackets: a=1,b=[2,3]. \
             Users also take SCRAM-SHA-256=[iterations=8192,password=...] and SCRAM-SHA-512.",
        ),
        OptionSpec::optional(
            "add-config-file",
            "FILE",
            "A properties file with the values to set.",
        ),
        OptionSpec::optional("delete-config", "NAME,...", "The keys to remove."),
        OptionSpec::optional("topic", "TOPIC", "The topic name."),
        OptionSpec::optional("client", "ID", "The client id."),
        OptionSpec::flag("client-defaults", "The default for all clients."),
        OptionSpec::optional("user", "NAME", "The user name."),
        OptionSpec::flag("user-defaults", "The default for all users."),
        OptionSpec::optional("broker", "ID", "The broker id."),
        OptionSpec::flag("broker-defaults", "The default for all brokers."),
        OptionSpec::optional(
            "broker-logger",
            "ID",
            "The id of the broker whose loggers to select.",
        ),
        OptionSpec::flag("ip-defaults", "The default for all IP addresses."),
        OptionSpec::optional("ip", "ADDRESS", "The IP address."),
        OptionSpec::optional("group", "ID", "The group id."),
        OptionSpec::optional(
            "client-metrics",
            "NAME",
            "The name of the client metrics subscription.",
        ),
        OptionSpec::VERSION,
        OptionSpec::HELP,
    ],
};
