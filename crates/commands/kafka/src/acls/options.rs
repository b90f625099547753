//! The options of the tool, and the combinations that it rejects.

use terminal::arguments::jopt::Tool;
use terminal::arguments::{OptionSpec, Values};

pub const TOOL: Tool = Tool {
    about: "Adds, removes and lists ACLs, and explains what they allow. Options that name \
            resources, principals, hosts or operations may be repeated.",
    options: &[
        OptionSpec::flag("add", "Add ACLs."),
        OptionSpec::optional(
            "allow-host",
            "HOST",
            "An IP address or CIDR range for --allow-principal. Default: * for all.",
        ),
        OptionSpec::optional(
            "allow-principal",
            "PRINCIPAL",
            "A principal to allow, such as User:alice; User:* for all.",
        ),
        OptionSpec {
            value: Some("HOST:PORT,..."),
            ..OptionSpec::BOOTSTRAP_CONTROLLER.not_required()
        },
        OptionSpec::BOOTSTRAP_SERVER.not_required(),
        OptionSpec::flag("cluster", "The cluster as a resource."),
        OptionSpec::COMMAND_CONFIG,
        OptionSpec::flag(
            "consumer",
            "Instead of --operation: Read and Describe on the topics, and Read on the groups.",
        ),
        OptionSpec::optional("delegation-token", "ID", "A delegation token; * for all."),
        OptionSpec::optional(
            "deny-host",
            "HOST",
            "An IP address or CIDR range for --deny-principal. Default: * for all.",
        ),
        OptionSpec::optional(
            "deny-principal",
            "PRINCIPAL",
            "A principal to deny. A Deny overrides every Allow.",
        ),
        OptionSpec::flag(
            "explain",
            "Show whether --principal may do the operations, which rule decides, and the commands \
             that would allow them.",
        ),
        OptionSpec::flag("force", "Remove ACLs without asking."),
        OptionSpec::optional("group", "GROUP", "A group; * for all."),
        OptionSpec::HELP,
        OptionSpec::optional("host", "ADDRESS", "With --explain: the IP address of the client."),
        OptionSpec::flag("idempotent", "With --producer: also IdempotentWrite on the cluster."),
        OptionSpec::flag("list", "List the ACLs of the resources, or all ACLs."),
        OptionSpec::optional(
            "operation",
            "OPERATION",
            "Read, Write, Create, Delete, Alter, Describe, ClusterAction, DescribeConfigs, \
             AlterConfigs, IdempotentWrite, CreateTokens, DescribeTokens, TwoPhaseCommit or All. \
             Default: All.",
        ),
        OptionSpec::optional("principal", "[PRINCIPAL]", "The principal to list or to explain."),
        OptionSpec::flag(
            "producer",
            "Instead of --operation: Write, Describe and Create on the topics, and Write and \
             Describe on the transactional ids.",
        ),
        OptionSpec::flag("remove", "Remove ACLs. Without a principal, all of the resources."),
        OptionSpec::optional(
            "resource-pattern-type",
            "literal|prefixed|any|match",
            "Default: literal. With --list and --remove, any selects both types, and match all \
             patterns that apply to the name, including *.",
        ),
        OptionSpec::optional("topic", "TOPIC", "A topic; * for all."),
        OptionSpec::optional("transactional-id", "ID", "A transactional id; * for all."),
        OptionSpec::optional(
            "user-principal",
            "PRINCIPAL",
            "A user as a resource, for CreateTokens and DescribeTokens.",
        ),
        OptionSpec::VERSION,
    ],
};

const ACTIONS: [&str; 4] = ["add", "remove", "list", "explain"];
const ENTRY_OPTIONS: [&str; 4] = ["allow-host", "allow-principal", "deny-host", "deny-principal"];

pub(super) fn check(values: &Values) -> Result<(), String> {
    let has = |option: &str| values.has(option);
    let require = |holds: bool, message: &str| if holds { Ok(()) } else { Err(message.to_owned()) };
    let bootstrap = "--bootstrap-server or --bootstrap-controller must be specified";
    let (has_server, has_controller) =
        (values.provides("bootstrap-server"), has("bootstrap-controller"));
    require(!(has_server && has_controller), &format!("Only one of {bootstrap}"))?;
    require(has_server || has_controller, &format!("One of {bootstrap}"))?;
    require(
        ACTIONS.into_iter().filter(|action| has(action)).count() == 1,
        "Command must include exactly one action: --list, --add, --remove. ",
    )?;
    values.exclude("list", &["producer", "consumer"])?;
    values.exclude("list", &ENTRY_OPTIONS)?;
    values.exclude("explain", &ENTRY_OPTIONS)?;
    values.exclude("explain", &["resource-pattern-type"])?;
    for role in ["producer", "consumer"] {
        values.exclude(role, &["operation", "deny-principal", "deny-host"])?;
    }
    require(
        !has("principal") || has("list") || has("explain"),
        "The --principal option is only available if --list is set",
    )?;
    require(
        !has("host") || has("explain"),
        "The --host option is only available if --explain is set",
    )?;
    require(!has("producer") || has("topic"), "With --producer you must specify a --topic")?;
    require(
        !has("idempotent") || has("producer"),
        "The --idempotent option is only available if --producer is set",
    )?;
    let has_unused = !has("producer") && (has("cluster") || has("transactional-id"));
    require(
        !has("consumer") || (has("topic") && has("group") && !has_unused),
        "With --consumer you must specify a --topic and a --group and no --cluster or \
         --transactional-id option should be specified.",
    )
}
