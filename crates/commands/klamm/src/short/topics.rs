//! `klamm topics list`, `describe`, `create`, `set`, `unset` and `delete`.

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use client::admin::{ConfigEntry, ConfigOp, ConfigResource, NewPartitions, NewTopic};
use client::probe::{Probe, join_all};
use client::{Address, Admin, ErrorCode};
use commands_kafka::topics::DescribeArguments;
use config::{topic_keys, unknown_topic_key_message};
use inspection::failure::first_failure;
use inspection::topic_owner::TopicOwner;
use inspection::topic_settings::{
    add_inherited_retention, inherited_value, may_lose_records, with_units, without_units,
};
use protocol::generated::MetadataRequest;
use protocol::generated::metadata_request::MetadataRequestTopic;
use target::YES;
use terminal::arguments::{Control, OptionSpec, Values};
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::measures::count_of;
use terminal::output::{Cell, Column, Layout, Output, Table, Width};

use super::{
    Request, check_name, existing_topic, refuse_platform_topic, retention, run, suggestion,
};
use crate::short_options;

const ALL: OptionSpec =
    OptionSpec::flag("all", "Include the topics of the brokers, the schema registry and Connect.");
const PARTITIONS: OptionSpec =
    OptionSpec::optional("partitions", "NUMBER", "The number of partitions.").with_short('p');
const REPLICAS: OptionSpec =
    OptionSpec::optional("replicas", "NUMBER", "The number of replicas of each partition.")
        .with_short('r');
const IF_MISSING: OptionSpec = OptionSpec::flag("if-missing", "Succeed if the topic exists.");

/// The longest wait until the brokers know a new topic.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(5);

pub const LIST: Control =
    Control { about: "Lists the topics.", options: short_options![ALL], operand: "" };

pub const DESCRIBE: Control = Control {
    about: "Shows the settings, leaders and replicas of topics.",
    options: short_options![],
    operand: "TOPIC...",
};

pub const CREATE: Control = Control {
    about: "Creates a topic. Numbers and settings that are left out take the cluster's defaults. \
            Example: klamm topics create orders -p 6 retention.ms=7d",
    options: short_options![PARTITIONS, REPLICAS, IF_MISSING, YES],
    operand: "NAME [KEY=VALUE]...",
};

pub const SET: Control = Control {
    about: "Changes settings of a topic, or adds partitions. Durations and sizes take units. \
            Example: klamm topics set orders retention.ms=7d retention.bytes=10GiB",
    options: short_options![PARTITIONS, YES],
    operand: "TOPIC [KEY=VALUE]...",
};

pub const UNSET: Control = Control {
    about: "Returns settings of a topic to the cluster's defaults.",
    options: short_options![YES],
    operand: "TOPIC KEY...",
};

pub const DELETE: Control = Control {
    about: "Deletes topics with all their records.",
    options: short_options![YES],
    operand: "TOPIC...",
};

pub fn list(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(&LIST, call, out, async |request, out| {
        let mut topics = request.target.admin().await?.list_topics().await?;
        topics.retain(|topic| {
            request.values.has(ALL.long) || !TopicOwner::is_certainly_platform(&topic.name)
        });
        let rows = topics.iter().map(|topic| {
            let replica_count = topic.partitions.iter().map(|it| it.replicas.len()).min();
            vec![Cell::of(&*topic.name), Cell::of(topic.partitions.len()), Cell::of(replica_count)]
        });
        let columns = vec![
            Column::fitted("topic", "TOPIC").essential(),
            Column::fitted("partitionCount", "PARTITIONS"),
            Column::new("replicationFactor", "REPLICAS", Width::Fixed(0)),
        ];
        out.table(&Table { layout: Layout::HEADED_AT_ONCE, columns, rows: rows.collect() })?;
        Ok(ExitCode::SUCCESS)
    })
}

pub fn describe(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(&DESCRIBE, call, out, async |request, out| {
        let admin = request.target.admin().await?;
        for name in &request.operands {
            existing_topic(admin.cluster(), name).await?;
        }
        DescribeArguments::default().execute(&admin, request.operands.clone(), out).await?;
        Ok(ExitCode::SUCCESS)
    })
}

pub fn create(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(&CREATE, call, out, async |Request { values, operands, target }, out| {
        let name = &operands[0];
        check_name(name)?;
        let topic = NewTopic {
            name: name.clone(),
            partition_count: count(values, PARTITIONS)?.map(i32::from),
            replication_factor: count(values, REPLICAS)?,
            assignment: Vec::new(),
            configs: settings(&operands[1..])?,
        };
        let admin = target.admin().await?;
        let mut settings = topic.configs.iter();
        match settings.find_map(|(key, value)| retention::unit_warning(name, key, value)) {
            Some(warning) => target.insist(&warning)?,
            None => target.announce(),
        }
        let outcome = admin.create_topics(std::slice::from_ref(&topic)).await.remove(name);
        let is_new = match outcome.transpose() {
            Err(error) if error.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS) => {
                ensure!(values.has(IF_MISSING.long), "the topic {name} already exists");
                false
            }
            Err(error) => return Err(explain(error, topic.configs.keys())),
            Ok(_) => true,
        };
        wait_for_brokers(&admin, name).await;
        let row = Object::new().with("topic", name.as_str()).with("isCreated", is_new);
        out.rows([row], || match is_new {
            true => format!("Created topic {name}.\n"),
            false => format!("The topic {name} already exists.\n"),
        })?;
        Ok(ExitCode::SUCCESS)
    })
}

pub fn set(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(&SET, call, out, async |request, out| {
        let settings = settings(&request.operands[1..])?.into_iter();
        change(request, settings.map(|(key, value)| (key, Some(value))).collect(), out).await
    })
}

pub fn unset(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(&UNSET, call, out, async |request, out| {
        change(request, request.operands[1..].iter().map(|key| (key.clone(), None)).collect(), out)
            .await
    })
}

pub fn delete(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(&DELETE, call, out, async |Request { operands: names, target, .. }, out| {
        let admin = target.admin().await?;
        for name in names {
            existing_topic(admin.cluster(), name).await?;
            refuse_platform_topic(name, "`klamm topics --delete` deletes it")?;
        }
        target.confirm(&format!("delete {} with all records", names.join(", ")))?;
        let mut failures = Vec::new();
        for (name, outcome) in admin.delete_topics(names).await {
            let row = Object::new().with("topic", name.as_str()).with("isDeleted", true);
            match outcome {
                Ok(()) => out.rows([row], || format!("Deleted topic {name}.\n"))?,
                Err(error) => failures.push(format!("delete {name}: {error}")),
            }
        }
        ensure!(failures.is_empty(), failures.join("\n"));
        Ok(ExitCode::SUCCESS)
    })
}

/// Sets the keys that have a value, and resets the other keys. All changes are validated first.
async fn change(
    Request { values, operands, target }: &Request,
    settings: Vec<(String, Option<String>)>,
    out: &mut dyn Output,
) -> Result<ExitCode> {
    let (name, total) = (&operands[0], count(values, PARTITIONS)?);
    ensure!(!settings.is_empty() || total.is_some(), "name a setting after the topic");
    let admin = target.admin().await?;
    let topic = existing_topic(admin.cluster(), name).await?;
    let partition_count = topic.partitions.len();
    let resource = ConfigResource::topic(name);
    let described = admin.describe_configs(std::slice::from_ref(&resource), true).await;
    let mut entries = described.into_values().next().transpose()?.unwrap_or_default();
    add_inherited_retention(&admin, entries.iter_mut()).await;
    let operations = settings.iter().map(|(key, value)| match value {
        Some(value) => ConfigOp::set(key, value),
        None => ConfigOp::delete(key),
    });
    let changes = [(resource, operations.collect())];
    let changes = if settings.is_empty() { &[] } else { &changes[..] };
    for outcome in admin.validate_config_changes(changes).await.into_values() {
        outcome.map_err(|error| explain(error, settings.iter().map(|(key, _)| key)))?;
    }
    let total = total.filter(|total| usize::try_from(*total) != Ok(partition_count));
    let growth = Vec::from_iter(total.map(|it| NewPartitions::increase_to(name, it.into())));
    first_failure(admin.validate_partitions(&growth).await)?;

    let differences = settings.iter().map(|(key, value)| Difference::of(key, value, &entries));
    let mut differences = differences.collect::<Result<Vec<_>>>()?;
    let is_risky =
        |it: &&Difference<'_>| may_lose_records(it.key, it.before.as_deref(), it.after.as_deref());
    let risky = Vec::from_iter(differences.iter().filter(is_risky).map(|it| it.key)).join(" and ");
    let mut lasting = Vec::new();
    if !risky.is_empty() {
        refuse_platform_topic(name, &format!("`klamm configs` changes its {risky}"))?;
        lasting.push(format!("change {risky} of {name}, which can delete records,"));
    }
    lasting.extend(total.map(|_| format!("add partitions to {name}, which cannot be undone,")));
    let after = |key: &str| match differences.iter().find(|it| it.key == key) {
        Some(difference) => difference.after.clone(),
        None => entries.iter().find(|entry| entry.name == key)?.value.clone(),
    };
    let is_changed = |key: &str| differences.iter().filter(is_risky).any(|it| it.key == key);
    let mut losses = Vec::new();
    // A retention applies only with the policy `delete`, and takes effect when that is added.
    if after("cleanup.policy").is_none_or(|policy| policy.contains("delete")) {
        let keys = ["retention.ms", "retention.bytes"].into_iter();
        for key in keys.filter(|key| is_changed(key) || is_changed("cleanup.policy")) {
            let value = after(key).unwrap_or_default();
            losses.extend(retention::loss(&admin, &topic, key, &value).await);
        }
    }
    match (losses.is_empty(), lasting.is_empty()) {
        (false, _) => target.insist(&losses.join(" and "))?,
        (true, false) => target.confirm(&lasting.join(" and "))?,
        (true, true) => target.announce(),
    }
    first_failure(admin.incremental_alter_configs(changes).await)?;
    differences.drain(..).try_for_each(|difference| difference.print(name, out))?;
    if let Some(total) = total {
        first_failure(admin.create_partitions(&growth).await).context("add partitions")?;
        let row = Object::new().with("topic", name.as_str()).with("partitionCount", total);
        let count = count_of(total.unsigned_abs().into(), "partition");
        out.rows([row], || format!("{name} has {count} now, so keys map to other partitions.\n"))?;
    }
    Ok(ExitCode::SUCCESS)
}

/// The effective value of a key before and after a change.
struct Difference<'a> {
    key: &'a str,
    before: Option<String>,
    after: Option<String>,
}

impl<'a> Difference<'a> {
    fn of(key: &'a str, value: &Option<String>, entries: &[ConfigEntry]) -> Result<Self> {
        let entry = entries.iter().find(|entry| entry.name == key);
        // Brokers accept the removal of any key, so a typing error would go unnoticed.
        if entry.is_none() && value.is_none() && !is_topic_key(key) {
            bail!(unknown_key(key));
        }
        let after = value.clone().or_else(|| inherited_value(entry?));
        Ok(Self { key, before: entry.and_then(|entry| entry.value.clone()), after })
    }

    fn print(self, topic: &str, out: &mut dyn Output) -> std::io::Result<()> {
        let Self { key, before, after } = self;
        let shown = |value: &Option<String>| {
            value.as_ref().map_or_else(|| "the default".to_owned(), |value| with_units(key, value))
        };
        let text = match (shown(&before), shown(&after)) {
            (old, new) if old == new => format!("{topic}: {key} is still {new}.\n"),
            (old, new) => format!("{topic}: {key} was {old}, and is now {new}.\n"),
        };
        let row = Object::new().with("topic", topic).with("key", key);
        out.rows([row.with("before", before).with("after", after)], || text)
    }
}

/// Reads `KEY=VALUE` operands.
fn settings(operands: &[String]) -> Result<BTreeMap<String, String>> {
    let mut settings = BTreeMap::new();
    for operand in operands {
        let pair = operand.split_once('=');
        let (key, value) = pair.with_context(|| format!("`{operand}` is not KEY=VALUE"))?;
        settings.insert(key.to_owned(), without_units(key, value)?);
    }
    Ok(settings)
}

fn count(values: &Values, option: OptionSpec) -> Result<Option<i16>> {
    let parse = |text: &str| {
        let count = text.parse().ok().filter(|count| *count > 0);
        count.with_context(|| {
            format!("--{} takes a number from 1 to 32767, not `{text}`", option.long)
        })
    };
    values.last(option.long).map(parse).transpose()
}

/// Replaces the broker's error about an unknown key with one that suggests a key.
fn explain<'a>(error: client::Error, mut keys: impl Iterator<Item = &'a String>) -> anyhow::Error {
    match keys.find(|key| !is_topic_key(key) && error.message().contains(key.as_str())) {
        Some(key) => anyhow::Error::msg(unknown_key(key)),
        None => error.into(),
    }
}

fn is_topic_key(name: &str) -> bool {
    topic_keys().iter().any(|key| key.name == name)
}

/// The error for a key that topics do not have.
pub fn unknown_key(name: &str) -> String {
    let names = || topic_keys().iter().map(|key| key.name);
    let with_unit = format!("{name}.ms");
    let hint = suggestion(name, names()).or_else(|| suggestion(&with_unit, names()));
    format!("{}{}", unknown_topic_key_message(name), hint.unwrap_or_default())
}

/// The controller responds before the brokers know a new topic, so this function waits for each
/// broker. The next command then finds the topic. A timeout is not an error, as the topic exists.
async fn wait_for_brokers(admin: &Admin, name: &str) {
    let _ = tokio::time::timeout(PROPAGATION_TIMEOUT, async {
        let probe = Probe::new(admin.cluster(), inspection::SILENCE / 3);
        let metadata = admin.cluster().metadata();
        let waits = metadata.nodes().iter().map(async |node| {
            while lacks_topic(&probe, &node.address, name).await == Some(true) {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        });
        join_all(waits).await
    })
    .await;
}

async fn lacks_topic(probe: &Probe, address: &Address, name: &str) -> Option<bool> {
    let topic = MetadataRequestTopic { name: Some(name.into()), ..Default::default() };
    let topics = Some(vec![topic]);
    let request =
        MetadataRequest { topics, allow_auto_topic_creation: false, ..Default::default() };
    let response = probe.send(address, &request).await.ok()?;
    Some(
        response.decode().ok()?.topics.first()?.error_code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
    )
}
