//! Parses the arguments of `klamm console-consumer`, and derives the properties of the consumer and
//! of the formatter from the arguments.

use anyhow::{Result, bail};
use client::Properties;
use client::consumer::SeekTo;
use target::{Target, cluster};
use terminal::arguments::Values;
use terminal::arguments::jopt::Tool;

use super::formatter::Formatter;
use super::options::TOOL;

#[derive(Debug)]
pub(super) struct Arguments {
    pub(super) source: Source,
    pub(super) consumer: Target,
    pub(super) formatter: Formatter,
    /// `None` means no limit.
    pub(super) message_count_max: Option<u64>,
    /// The longest wait for the next record.
    pub(super) timeout_ms: Option<u64>,
    /// Whether records that cannot be printed are skipped.
    pub(super) is_error_skipped: bool,
    /// Whether to print `shutdown_complete` at the end, because Kafka's system tests wait for it.
    pub(super) is_systest: bool,
    /// Deprecation warnings for standard output.
    pub(super) warnings: Vec<String>,
}

/// A function that turns a message into a usage error.
type Refuse<'a> = dyn Fn(String) -> anyhow::Error + 'a;

/// The topics or the partition to read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Source {
    Topic(String),
    /// The topics whose whole name the regular expression matches.
    Included(String),
    Partition {
        topic: String,
        partition: i32,
        start: SeekTo,
    },
}

/// Parses the arguments that follow `program`. If no group is given, the group id is derived from
/// `random`. Returns `None` for `--version`.
///
/// # Errors
/// Fails if the arguments are invalid, or if a file cannot be read.
pub(super) fn read(program: &str, arguments: &[String], random: u32) -> Result<Option<Arguments>> {
    read_with(&TOOL, Formatter::DEFAULT, program, arguments, random)
}

/// Like [`read`], but with the options of `tool` and with `class` as the default formatter.
pub(super) fn read_with(
    tool: &Tool,
    class: &str,
    program: &str,
    arguments: &[String],
    random: u32,
) -> Result<Option<Arguments>> {
    let values = tool.read(program, arguments)?.values;
    if values.has("version") {
        return Ok(None);
    }
    let refuse = |message: String| tool.refusal(program, &message);
    let source = source(&values).map_err(refuse)?;
    let warnings = deprecations(&values, "consumer.config").map_err(refuse)?;
    let as_error = |message| refuse(message).into();
    let consumer = consumer(&values, &source, random, &as_error)?;
    let formatter = formatter(&values, &consumer, class, &as_error)?;
    let (message_count_max, timeout_ms) = limits(&values).map_err(refuse)?;
    Ok(Some(Arguments {
        source,
        consumer,
        formatter,
        message_count_max,
        timeout_ms,
        is_error_skipped: values.has("skip-message-on-error"),
        is_systest: values.has("enable-systest-events"),
        warnings,
    }))
}

/// Returns the values of `--max-messages` and `--timeout-ms`. `None` means no limit.
pub(super) fn limits(values: &Values) -> Result<(Option<u64>, Option<u64>), String> {
    let count = values.number::<i32>("max-messages")?.filter(|count| *count != -1);
    let timeout = values.number::<i64>("timeout-ms")?;
    let count = count.map(|count| u64::try_from(count).unwrap_or(0));
    Ok((count, timeout.and_then(|timeout| u64::try_from(timeout).ok())))
}

pub(super) fn formatter(
    values: &Values,
    target: &Target,
    default: &str,
    refuse: &Refuse<'_>,
) -> Result<Formatter> {
    let class = values.last("formatter").unwrap_or(default);
    let properties = crate::schemas::with_registry(formatter_properties(values)?, target)?;
    let formatter = Formatter::configure(class, &properties);
    formatter.map_err(|error| refuse(format!("{error:#}")))
}

fn source(values: &Values) -> Result<Source, String> {
    let (topic, pattern) = (values.last("topic"), values.last("include"));
    let partition = values.number::<i32>("partition")?;
    let offset = values.last("offset");
    let topic = match (topic, pattern) {
        (Some(topic), None) => topic.to_owned(),
        (None, Some(_)) if partition.is_some() => {
            return Err("The topic is required when partition is specified.".to_owned());
        }
        (None, Some(_)) if offset.is_some() => {
            return Err("The partition is required when offset is specified.".to_owned());
        }
        (None, Some(pattern)) => return Ok(Source::Included(pattern.to_owned())),
        _ => {
            let message = "Exactly one of the following arguments is required:";
            return Err(format!("{message} [topic], [include]"));
        }
    };
    let is_from_beginning = values.has("from-beginning");
    let Some(partition) = partition else {
        return match offset {
            Some(_) => Err("The partition is required when offset is specified.".to_owned()),
            None => Ok(Source::Topic(topic)),
        };
    };
    let start = match offset {
        Some(_) if is_from_beginning => {
            let both = "Options from-beginning and offset cannot be specified together.";
            return Err(both.to_owned());
        }
        Some(offset) => start(offset)?,
        None if is_from_beginning => SeekTo::Beginning,
        None => SeekTo::End,
    };
    Ok(Source::Partition { topic, partition, start })
}

fn start(offset: &str) -> Result<SeekTo, String> {
    match offset.to_ascii_lowercase().as_str() {
        "earliest" => Ok(SeekTo::Beginning),
        "latest" => Ok(SeekTo::End),
        number => match number.parse() {
            Ok(number @ 0..) => Ok(SeekTo::Offset(number)),
            _ => Err(format!(
                "The provided offset value '{offset}' is incorrect. Valid values are 'earliest', \
                 'latest', or a non-negative long."
            )),
        },
    }
}

/// Returns a warning for each deprecated option. Fails if the option's replacement is given too.
pub(super) fn deprecations(values: &Values, old_file_option: &str) -> Result<Vec<String>, String> {
    let mut warnings = Vec::new();
    for (new, old) in [
        ("command-property", "consumer-property"),
        ("command-config", old_file_option),
        ("formatter-property", "property"),
    ] {
        if values.has(new) && values.has(old) {
            let message = "cannot be specified together.";
            return Err(format!("Options --{old} and --{new} {message}"));
        }
        if values.has(old) {
            let advice = format!("Use --{new} instead.");
            let what = "is deprecated and will be removed in a future version.";
            warnings.push(format!("Option --{old} {what} {advice}"));
        }
    }
    Ok(warnings)
}

/// Returns the consumer's properties and the group id. `--group`, the properties file and the
/// command-line properties can each set the group id, and must agree on it.
pub(super) fn given(
    values: &Values,
    old_file_option: &'static str,
    refuse: &Refuse<'_>,
) -> Result<(Target, Option<String>)> {
    let file = values.current("command-config", old_file_option);
    let pairs = values.current("command-property", "consumer-property");
    let settings = values.last(file).map(cluster::file).transpose()?.unwrap_or_default();
    let of_file = Properties::from_iter(cluster::with_values_of_providers(settings.clone())?);
    let given = cluster::properties(None, values.all(pairs))?;
    let groups = [values.last("group"), of_file.get("group.id"), given.get("group.id")];
    let mut groups: Vec<&str> = groups.into_iter().flatten().collect();
    groups.dedup();
    if groups.len() > 1 {
        let groups = groups.iter().map(|group| format!("'{group}'"));
        let groups = groups.collect::<Vec<_>>().join(", ");
        let where_from = format!(
            "(directly using '--group', via '--consumer-property', or via '--{old_file_option}')"
        );
        return Err(refuse(format!(
            "The group ids provided in different places {where_from} do not match. Detected \
             group ids: {groups}"
        )));
    }
    let group = groups.first().map(|group| (*group).to_owned());
    Ok((Target::of_settings(values, (values.last(file), settings), values.all(pairs))?, group))
}

fn consumer(values: &Values, source: &Source, random: u32, refuse: &Refuse<'_>) -> Result<Target> {
    let (mut target, group) = given(values, "consumer.config", refuse)?;
    let consumer = &mut target.properties;
    let is_partition = matches!(source, Source::Partition { .. });
    if group.is_some() && is_partition {
        let message = "Options group and partition cannot be specified together.";
        return Err(refuse(message.to_owned()));
    }
    reset(consumer, values.has("from-beginning"))?;
    consumer.set_default("client.id", "console-consumer");
    consumer.set_default("allow.auto.create.topics", "true");
    if matches!(source, Source::Included(_)) {
        // A short metadata age makes this tool find new topics sooner than Kafka's tool does.
        consumer.set_default("metadata.max.age.ms", "5000");
    }
    match values.last("isolation-level") {
        Some(level) => consumer.set("isolation.level", level),
        None => consumer.set_default("isolation.level", "read_uncommitted"),
    }
    match group {
        Some(group) => consumer.set("group.id", group),
        // A generated group is never used again, so committing its offsets would be useless.
        None => {
            consumer.set_default("enable.auto.commit", "false");
            if !is_partition {
                let number = random % 100_000;
                consumer.set("group.id", format!("console-consumer-{number}"));
                // The cooperative assignor lets the only member keep its partitions. Otherwise, the
                // member would lose its uncommitted positions when topics or partitions are added.
                if consumer
                    .get("group.protocol")
                    .is_none_or(|it| it.eq_ignore_ascii_case("classic"))
                {
                    consumer.set_default("partition.assignment.strategy", COOPERATIVE);
                }
            }
        }
    }
    Ok(target)
}

const COOPERATIVE: &str = "org.apache.kafka.clients.consumer.CooperativeStickyAssignor";

/// Sets `auto.offset.reset`, which decides where a group without committed offsets starts.
fn reset(consumer: &mut Properties, is_from_beginning: bool) -> Result<()> {
    let name = "auto.offset.reset";
    let default = match is_from_beginning {
        true => "earliest",
        false => "latest",
    };
    consumer.set_default(name, default);
    match consumer.get(name) {
        Some(given) if is_from_beginning && given != default => bail!(
            "Can't simultaneously specify --from-beginning and '{name}={given}', please remove \
             one option"
        ),
        _ => Ok(()),
    }
}

fn formatter_properties(values: &Values) -> Result<Properties> {
    let mut properties = cluster::properties(values.last("formatter-config"), std::iter::empty())?;
    for (option, property) in
        [("key-deserializer", "key.deserializer"), ("value-deserializer", "value.deserializer")]
    {
        if let Some(class) = values.last(option).filter(|class| !class.is_empty()) {
            properties.set(property, class);
        }
    }
    let pairs = values.current("formatter-property", "property");
    for pair in values.all(pairs) {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        properties.set(name, value);
    }
    Ok(properties)
}

#[cfg(test)]
mod tests;
