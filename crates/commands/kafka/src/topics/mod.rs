//! `klamm topics` (`kafka-topics`): creates, lists, describes, changes and deletes topics.
//!
//! Differences from Kafka's tool:
//! - Topics are described in sorted order, whereas Kafka's tool has no fixed order.
//! - `--partition-size-limit-per-response` is ignored, because the admin client sets the page size.
//! - `--delete` and `--alter` take a legal topic name literally, not as a pattern.

mod alter;
mod assignment;
mod create;
mod describe;
mod described_topic;
mod options;

use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Result, bail};
use client::Topic;
use client::exception::Exception;
use inspection::failure;
use process::runtime;
use protocol::Uuid;
use target::Target;
use target::cluster::{self, ADMIN_CLIENT_ID, FirstCall};
use terminal::arguments::jopt::Parsed;
use terminal::arguments::print_version;
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;

use crate::support::outcome;
use crate::support::single_value::SingleValue;
use crate::support::topic_pattern::TopicPattern;

use alter::Alteration;
use create::Creation;
pub use describe::DescribeArguments;
pub use options::TOOL;

#[derive(Debug)]
enum Action {
    Create(Creation),
    List,
    Describe(DescribeArguments),
    Alter(Alteration),
    Delete,
}

/// The topics that the arguments select.
#[derive(Debug)]
struct Selection {
    topic: Option<String>,
    pattern: Option<TopicPattern>,
    exclude_internal: bool,
    if_exists: bool,
}

/// Runs the tool, which prints its own failures as Kafka's tool does.
///
/// # Errors
/// Fails if the arguments are invalid.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = options::read(&call.program, &call.arguments)?;
    if parsed.values.has("version") {
        return print_version(out);
    }
    if parsed.values.has("delete-config") {
        terminal::warn(format_args!("delete-config has no effect; use kafka-configs --alter"));
    }
    if ["describe", "if-exists", "topic", "topic-id"].map(|option| parsed.values.has(option))
        == [true; 4]
    {
        writeln!(
            out,
            "Only topic id will be used when both --topic and --topic-id are specified and \
             topicId is not Uuid.ZERO_UUID"
        )?;
    }
    let mut target = parsed.target()?;
    target.properties.set_default("client.id", ADMIN_CLIENT_ID);
    let outcome = execute(&parsed, &target, out);
    outcome::print_outcome(outcome, "topic", out)
}

fn execute(parsed: &Parsed, target: &Target, out: &mut dyn Output) -> Result<()> {
    let action = Action::of(parsed)?;
    let selection = Selection::of(parsed)?;
    runtime::run(async {
        let first = FirstCall::new(action.first_call());
        let admin = cluster::admin(target, first).await?;
        let known = match action {
            // Creating a topic does not need the list of topics, which may be long.
            Action::Create(_) => Vec::new(),
            _ => admin.list_topics().await?,
        };
        match action {
            Action::Create(creation) => creation.execute(&admin, out).await,
            Action::List => {
                let rows = selection.selected(&known).map(to_object);
                let names = || selection.topics(&known).join("\n") + "\n";
                Ok(out.rows(rows, names)?)
            }
            Action::Describe(arguments) => {
                let topics = arguments.topics(&selection, &known)?;
                arguments.execute(&admin, topics, out).await
            }
            Action::Alter(alteration) => {
                alteration.execute(&admin, selection.existing(&known)?).await
            }
            Action::Delete => {
                failure::first_failure(admin.delete_topics(&selection.existing(&known)?).await)
            }
        }
    })
}

/// A topic as JSON, when topics are listed.
fn to_object(topic: &Topic) -> Object {
    Object::new()
        .with("topic", &*topic.name)
        .with("topicId", id_text(topic.id))
        .with("partitionCount", topic.partitions.len())
        .with("isInternal", topic.is_internal)
}

/// Returns the id as text, or `None` if the brokers do not send topic ids.
fn id_text(id: Uuid) -> Option<String> {
    (!id.is_zero()).then(|| id.to_string())
}

impl Action {
    fn of(parsed: &Parsed) -> Result<Self> {
        let has = |action| parsed.values.has(action);
        Ok(match () {
            () if has("create") => Self::Create(Creation::of(parsed)?),
            () if has("list") => Self::List,
            () if has("describe") => Self::Describe(DescribeArguments::of(parsed)?),
            () if has("alter") => Self::Alter(Alteration::of(parsed)?),
            () if has("delete") => Self::Delete,
            () => bail!("run topics: no action"),
        })
    }

    /// Returns the name of the first admin call that Kafka's tool makes for this action.
    const fn first_call(&self) -> &'static str {
        match self {
            Self::Create(_) => "createTopics",
            Self::List | Self::Describe(_) | Self::Alter(_) | Self::Delete => "listTopics",
        }
    }
}

impl Selection {
    fn of(parsed: &Parsed) -> Result<Self, Exception> {
        let topic = parsed.single("topic")?;
        let is_change = parsed.values.has("delete") || parsed.values.has("alter");
        let parse = if is_change { TopicPattern::parse_for_change } else { TopicPattern::parse };
        let pattern = topic.filter(|_| !parsed.values.has("create")).map(parse);
        Ok(Self {
            topic: topic.map(str::to_owned),
            pattern: pattern.transpose()?,
            exclude_internal: parsed.values.has("exclude-internal"),
            if_exists: parsed.values.has("if-exists"),
        })
    }

    /// The selected topics, ordered by name.
    fn selected<'a>(&self, known: &'a [Arc<Topic>]) -> impl Iterator<Item = &'a Topic> {
        known.iter().map(Arc::as_ref).filter(move |topic| {
            let is_allowed =
                |pattern: &TopicPattern| pattern.allows(&topic.name, self.exclude_internal);
            !(self.exclude_internal && topic.is_internal)
                && self.pattern.as_ref().is_none_or(is_allowed)
        })
    }

    fn topics(&self, known: &[Arc<Topic>]) -> Vec<String> {
        let selected = self.selected(known);
        selected.map(|topic| topic.name.to_string()).collect()
    }

    /// Returns the names of the selected topics. Fails if `--topic` matches no topic, unless
    /// `--if-exists` is given.
    fn existing(&self, known: &[Arc<Topic>]) -> Result<Vec<String>> {
        let topics = self.topics(known);
        match &self.topic {
            Some(topic) if topics.is_empty() && !topic.is_empty() && !self.if_exists => {
                let message = format!("Topic '{topic}' does not exist as expected");
                Err(Exception::illegal_argument(message).into())
            }
            _ => Ok(topics),
        }
    }
}
