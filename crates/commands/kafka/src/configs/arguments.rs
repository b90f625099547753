//! Validates the arguments of `klamm configs`, in the order and with the messages of Kafka's tool.

#[cfg(test)]
mod tests;

use anyhow::Result;
use terminal::arguments::UsageError;
use terminal::arguments::jopt::Parsed;

use super::changes::Changes;
use super::entities::{Entities, EntityType};
use super::options::TOOL;
use crate::refusal;

/// An action and the entities to which the action applies.
#[derive(Debug)]
pub(super) struct Arguments {
    pub(super) entities: Entities,
    pub(super) action: Action,
}

#[derive(Debug)]
pub(super) enum Action {
    /// Shows the values that are set explicitly, or all values if `all` is true.
    Describe { all: bool },
    /// Sets and deletes values.
    Alter(Changes),
}

/// Parses the arguments. [`Arguments::of`] checks most combinations later, because Kafka's tool
/// reports those errors without printing its help.
///
/// # Errors
/// Fails on an unknown option, on an option that conflicts with the action, or unless exactly one
/// action is given.
pub(super) fn read(program: &str, arguments: &[String]) -> Result<Parsed, UsageError> {
    TOOL.read_checked(program, arguments, |values| {
        if values.has("alter") == values.has("describe") {
            return Err("Command must include exactly one action: --describe, --alter".to_owned());
        }
        values.exclude("describe", &["add-config", "delete-config"])
    })
}

impl Arguments {
    /// Checks the combination of arguments, and returns the action with its entities.
    ///
    /// # Errors
    /// Fails if the arguments conflict, or are incomplete or malformed.
    pub(super) fn of(parsed: &Parsed) -> Result<Self> {
        let has = |option: &str| parsed.values.has(option);
        let (server, controller) =
            (parsed.values.provides("bootstrap-server"), has("bootstrap-controller"));
        if !server && !controller {
            return refusal(
                "Either --bootstrap-server or --bootstrap-controller must be specified.",
            );
        }
        let entities = Entities::of(parsed)?;
        if server && controller {
            return refusal(
                "Only one of --bootstrap-server or --bootstrap-controller can be specified",
            );
        }
        entities.check_names()?;
        if has("describe") {
            check_description(parsed, &entities)?;
        } else {
            check_alteration(parsed, &entities)?;
        }
        if has("describe") {
            let action = Action::Describe { all: has("all") };
            return Ok(Self { entities, action });
        }
        if entities.types.len() != entities.names.len() {
            return refusal("An entity name must be specified for every entity type");
        }
        let action = Action::Alter(Changes::of(parsed)?);
        Ok(Self { entities, action })
    }

    /// Returns the name of the first request that Kafka's tool sends for these arguments.
    pub(super) fn first_call(&self) -> &'static str {
        match (&self.action, self.entities.first_type()) {
            (_, EntityType::User | EntityType::Client | EntityType::Ip) => "describeClientQuotas",
            (_, EntityType::BrokerLogger) => "describeConfigs",
            (Action::Alter(_), _) => "incrementalAlterConfigs",
            (Action::Describe { .. }, EntityType::Topic) => "listTopics",
            (Action::Describe { .. }, EntityType::Broker) => "listNodes",
            (Action::Describe { .. }, EntityType::ClientMetrics) => "listConfigResources",
            (Action::Describe { .. }, EntityType::Group) => "listGroups",
        }
    }
}

fn check_description(parsed: &Parsed, entities: &Entities) -> Result<()> {
    let types = entities.type_list();
    if parsed.values.has("entity-default") && !entities.may_have_defaults() {
        return refusal(format!(
            "--entity-default must not be specified with --describe of {types}"
        ));
    }
    if types == "broker-loggers" && !entities.has_name() {
        return refusal(format!("An entity name must be specified with --describe of {types}"));
    }
    Ok(())
}

fn check_alteration(parsed: &Parsed, entities: &Entities) -> Result<()> {
    let has = |option: &str| parsed.values.has(option);
    if entities.may_have_defaults() {
        if !entities.has_name() && !entities.has_default() {
            return refusal(
                "An entity-name or default entity must be specified with --alter of users, \
                 clients, brokers or ips",
            );
        }
    } else if !entities.has_name() {
        let types = entities.type_list();
        return refusal(format!("An entity name must be specified with --alter of {types}"));
    }
    if has("add-config") && has("add-config-file") {
        return refusal("Only one of --add-config or --add-config-file must be specified");
    }
    let changes = ["add-config", "add-config-file", "delete-config"];
    if !changes.into_iter().any(has) {
        return refusal(
            "At least one of --add-config, --add-config-file, or --delete-config must be \
             specified with --alter",
        );
    }
    Ok(())
}
