//! The variables that wurstmeister's image introduced: values from commands, a host and a port
//! instead of listeners, and topics to create.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use client::admin::NewTopic;

use super::environment::Environment;
use super::node_settings::NodeSettings;
use crate::machine::Machine;

/// Variables with a command, and the key that gets its output. Those with a prefix are Bitnami's.
const KEY_COMMANDS: [(&str, &str); 5] = [
    ("KAFKA_NODE_ID_COMMAND", "node.id"),
    ("KAFKA_BROKER_ID_COMMAND", "broker.id"),
    ("KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND", "controller.quorum.voters"),
    ("BROKER_ID_COMMAND", "broker.id"),
    ("RACK_COMMAND", "broker.rack"),
];

pub(super) fn apply(settings: &mut NodeSettings<'_, '_>) -> Result<()> {
    for (name, key) in KEY_COMMANDS {
        match evaluate(settings.environment, name)? {
            Some(value) if name.starts_with("KAFKA_") => settings.set(key, value),
            Some(value) => settings.set_default(key, value),
            None => {}
        }
    }
    let found_host = substitute(settings.environment, "HOSTNAME_COMMAND")?;
    substitute(settings.environment, "PORT_COMMAND")?;
    let keys = ["host.name", "port", "advertised.host.name", "advertised.port"];
    let [host, port, advertised_host, advertised_port] = keys.map(|key| settings.take(key));
    let advertised_host = advertised_host.or(found_host);
    let is_advertised = advertised_host.is_some() || advertised_port.is_some();
    if settings.get("advertised.listeners").is_some() {
        return Ok(());
    }
    if is_advertised || host.is_some() || port.is_some() {
        let (host, port) = (host.unwrap_or_default(), port.unwrap_or_else(|| "9092".to_owned()));
        settings.set_default("listeners", format!("PLAINTEXT://{host}:{port}"));
        if is_advertised {
            let (host, port) = (advertised_host.unwrap_or(host), advertised_port.unwrap_or(port));
            settings.set("advertised.listeners", format!("PLAINTEXT://{host}:{port}"));
        }
    }
    Ok(())
}

pub(super) fn take_topics(environment: &mut Environment<'_>) -> Result<Vec<NewTopic>> {
    let separators = environment.take("KAFKA_CREATE_TOPICS_SEPARATOR");
    // `$'\n'` is the documented spelling of a line break.
    let separators = separators.as_deref().unwrap_or(",").replace(r"$'\n'", "\n");
    let text = environment.take("KAFKA_CREATE_TOPICS").unwrap_or_default();
    let entries = text.split(|it: char| it.is_whitespace() || separators.contains(it));
    let topics = entries.filter(|entry| !entry.is_empty()).map(|entry| {
        parse_topic(entry).with_context(|| {
            format!("KAFKA_CREATE_TOPICS: `{entry}` is not NAME:PARTITIONS:REPLICAS[:POLICY]")
        })
    });
    topics.collect()
}

/// The image's log directories, which end with the host name of the container that wrote them.
pub(super) fn log_directories(machine: &dyn Machine) -> Vec<String> {
    let names = machine.list(Path::new("/kafka")).unwrap_or_default().into_iter();
    names.filter(|it| it.starts_with("kafka-logs-")).map(|it| format!("/kafka/{it}")).collect()
}

fn parse_topic(entry: &str) -> Option<NewTopic> {
    let mut fields = entry.splitn(4, ':');
    let name = fields.next()?;
    let partition_count = fields.next().unwrap_or("-1").parse().ok()?;
    let topic = NewTopic::new(name, partition_count, fields.next().unwrap_or("-1").parse().ok()?);
    Some(match fields.next() {
        Some(policy) => topic.with_config("cleanup.policy", policy),
        None => topic,
    })
}

/// Replaces `_{NAME}` in all values by the output of the command in `NAME`, and returns it.
fn substitute(environment: &mut Environment<'_>, name: &str) -> Result<Option<String>> {
    let output = evaluate(environment, name)?;
    if let Some(output) = &output {
        for (variable, value) in environment.variables() {
            environment.set(&variable, value.replace(&format!("_{{{name}}}"), output));
        }
    }
    Ok(output)
}

fn evaluate(environment: &mut Environment<'_>, name: &str) -> Result<Option<String>> {
    let Some(command) = environment.take(name).filter(|it| !it.trim().is_empty()) else {
        return Ok(None);
    };
    let output = environment.machine.evaluate(&command).with_context(|| format!("run {name}"))?;
    ensure!(!output.trim().is_empty(), "run {name}: it printed nothing");
    Ok(Some(output.trim().to_owned()))
}
