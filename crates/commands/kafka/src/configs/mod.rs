//! `klamm configs` (`kafka-configs`): describes and changes the configurations of topics, brokers,
//! groups and client metrics, as well as log levels, quotas and SCRAM credentials.
//!
//! Unlike Kafka's tool, this tool sorts entities and quotas by name, and hides secrets when an
//! error message repeats the arguments.

mod arguments;
mod changes;
mod credentials;
mod entities;
mod entry;
mod options;
mod quotas;
mod resources;

use std::io;
use std::process::ExitCode;

use anyhow::Result;
use client::exception::Exception;
use inspection::administration::Administration;
use inspection::failure;
use process::failure::is_io_error;
use process::runtime;
use target::cluster::{self, ADMIN_CLIENT_ID, FirstCall};
use terminal::Style;
use terminal::arguments::jopt::Parsed;
use terminal::arguments::print_version;
use terminal::call::Call;
use terminal::output::Output;

use crate::support::outcome;
use crate::support::single_value::SingleValue;

use arguments::{Action, Arguments};
use changes::Changes;
use entities::{Entities, EntityType};
pub use options::TOOL;

/// Runs the tool.
///
/// # Errors
/// Fails on invalid arguments or a broken pipe. Other failures are printed as in Kafka's tool.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = arguments::read(&call.program, &call.arguments)?;
    if parsed.values.has("version") {
        return print_version(out);
    }
    let Err(error) = execute(&parsed, out) else {
        return Ok(ExitCode::SUCCESS);
    };
    // Only an error in the arguments has a qualified class name. Such an error is printed without
    // the command line.
    let is_own = |exception: &Exception| exception.class.contains('.');
    if error.downcast_ref().is_some_and(is_own) || is_io_error(&error, io::ErrorKind::BrokenPipe) {
        return Err(error);
    }
    let class = match failure::find_exception(&error) {
        Some(_) => "java.util.concurrent.ExecutionException: ",
        None => "",
    };
    let text = format!(
        "Error while executing config command with args '{}'\n{class}{}",
        without_secrets(&call.arguments).join(" "),
        outcome::exception_of(&error)
    );
    terminal::complain(&text, &text, Style::Failure);
    Ok(ExitCode::FAILURE)
}

fn execute(parsed: &Parsed, out: &mut dyn Output) -> Result<()> {
    let arguments = Arguments::of(parsed)?;
    let mut target = parsed.target()?;
    target.properties.set_default("client.id", ADMIN_CLIENT_ID);
    runtime::run(async {
        let first = FirstCall::new(arguments.first_call());
        let cluster = cluster::administration(&target, first).await?;
        let entities = &arguments.entities;
        match arguments.action {
            Action::Describe { all } => describe(&cluster, entities, all, out).await,
            Action::Alter(changes) => {
                alter(&cluster, entities, changes).await?;
                Ok(writeln!(out, "{}", completion_message(entities))?)
            }
        }
    })
}

async fn describe(
    cluster: &Administration,
    entities: &Entities,
    all: bool,
    out: &mut dyn Output,
) -> Result<()> {
    match entities.first_type() {
        EntityType::User | EntityType::Client => {
            quotas::describe(cluster, entities, out).await?;
            let is_of_users = !entities.types.contains(&EntityType::Client);
            if is_of_users && !entities.has_default() {
                credentials::describe(cluster, &entities.names, out).await?;
            }
            Ok(())
        }
        EntityType::Ip => quotas::describe(cluster, entities, out).await,
        entity_type => {
            let name = entities.names.first().map(String::as_str);
            resources::describe(cluster, entity_type, name, all, out).await
        }
    }
}

async fn alter(cluster: &Administration, entities: &Entities, changes: Changes) -> Result<()> {
    let name = entities.names.first().map_or("", String::as_str);
    match entities.first_type() {
        EntityType::User | EntityType::Client => {
            if quotas::check_of_clients(entities, &changes)? {
                return quotas::alter(cluster, entities, changes).await;
            }
            credentials::alter(cluster, name, changes).await
        }
        EntityType::Ip => {
            quotas::check_of_addresses(&changes)?;
            quotas::alter(cluster, entities, changes).await
        }
        EntityType::BrokerLogger => resources::alter_loggers(cluster, name, changes).await,
        entity_type => resources::alter(cluster, entity_type, name, changes).await,
    }
}

fn completion_message(entities: &Entities) -> String {
    let entity_type = entities.first_type();
    match entities.names.first().map(String::as_str) {
        None | Some("") => {
            format!("Completed updating default config for {entity_type} in the cluster.")
        }
        Some(name) => {
            let entity_type = entity_type.singular();
            format!("Completed updating config for {entity_type} {name}.")
        }
    }
}

/// Returns the arguments for an error message, and hides each argument that may contain a secret.
fn without_secrets(arguments: &[String]) -> Vec<&str> {
    let mut shown: Vec<&str> = Vec::new();
    for argument in arguments {
        let lower_case = argument.to_ascii_lowercase();
        let is_secret = ["password", "jaas", "secret", "scram", "ssl.keystore.key"]
            .iter()
            .any(|word| lower_case.contains(word) && lower_case.contains('='));
        shown.push(if is_secret { "[hidden]" } else { argument });
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_changed_is_named() {
        let of = |entity_type, name: &str| {
            completion_message(&Entities { types: vec![entity_type], names: vec![name.to_owned()] })
        };
        let topic = "Completed updating config for topic t.";
        assert_eq!(of(EntityType::Topic, "t"), topic);
        let brokers = "Completed updating default config for brokers in the cluster.";
        assert_eq!(of(EntityType::Broker, ""), brokers);
        let metrics = "Completed updating config for client-metric m.";
        assert_eq!(of(EntityType::ClientMetrics, "m"), metrics);
    }

    #[test]
    fn secrets_are_not_repeated() {
        let line = "--user a --add-config SCRAM-SHA-256=[password=x] --command-config password";
        let arguments: Vec<_> = line.split(' ').map(str::to_owned).collect();
        let expected = ["--user", "a", "--add-config", "[hidden]", "--command-config", "password"];
        assert_eq!(without_secrets(&arguments), expected);
        let without_its_name = ["scram-sha-512=x".to_owned()];
        assert_eq!(without_secrets(&without_its_name), ["[hidden]"]);
    }
}
