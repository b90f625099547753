//! Reads the options that select the records of `klamm consume`.

use std::sync::Arc;

use anyhow::{Context, Result, anyhow, ensure};
use client::ConsumerRecord;
use client::consumer::SeekTo;
use record_text::Subjects;
use record_text::decoder::Decoders;
use record_text::search::Conditions;
use serde_json::{Value, json};
use terminal::arguments::{OptionSpec, Values};

use super::{ALL, COUNT, FOLLOW, GREP, GROUP, KEY, LAST, OFFSET, PARTITION, SINCE, UNTIL};
use crate::short::moments::{self, Clock};

/// Each option with the options that contradict it, and the reason.
const EXCLUSIONS: [(OptionSpec, &[OptionSpec], &str); 7] = [
    (ALL, &[LAST, SINCE, OFFSET], "each says where to start"),
    (LAST, &[SINCE, OFFSET], "each says where to start"),
    (SINCE, &[OFFSET], "each says where to start"),
    (LAST, &[COUNT], "each says how many records to print"),
    (FOLLOW, &[UNTIL], "records can arrive late, so the command would never end"),
    (
        GROUP,
        &[LAST, SINCE, OFFSET, PARTITION],
        "a group reads from its own offsets; `klamm groups seek` moves a group",
    ),
    (GROUP, &[KEY, GREP, UNTIL], "the group would skip the records that are not printed"),
];

/// The first record to print.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Start {
    At(SeekTo),
    Last(usize),
}

pub(super) struct Selection {
    pub(super) start: Start,
    pub(super) partition: Option<i32>,
    /// The most records to print.
    pub(super) count: usize,
    /// Timestamps are not ordered, so the end of the period does not end the reading.
    since_ms: Option<i64>,
    until_ms: Option<i64>,
    conditions: Conditions,
}

impl Selection {
    pub(super) fn of(
        values: &Values,
        topic: &str,
        subjects: Option<Arc<Subjects>>,
    ) -> Result<Self> {
        for (option, others, reason) in EXCLUSIONS {
            let other =
                others.iter().find(|other| values.has(option.long) && values.has(other.long));
            if let Some(other) = other {
                return Err(anyhow!("--{} excludes --{}: {reason}", option.long, other.long));
            }
        }
        let clock = Clock::of_system();
        let since_ms = time(values, SINCE, |text| clock.moment_ms(text))?;
        let until_ms = time(values, UNTIL, |text| match since_ms {
            Some(since_ms) => clock.end_ms(text, since_ms),
            None => clock.moment_ms(text),
        })?;
        ensure!(
            since_ms.zip(until_ms).is_none_or(|(since_ms, until_ms)| since_ms < until_ms),
            "--until must be later than --since"
        );
        let start = match (number(values, LAST)?, number::<u64>(values, OFFSET)?, since_ms) {
            (Some(count), ..) => Start::Last(count),
            (_, Some(offset), _) => {
                Start::At(SeekTo::Offset(offset.try_into().unwrap_or(i64::MAX)))
            }
            (.., Some(since_ms)) => Start::At(SeekTo::Timestamp(since_ms)),
            _ if values.has(ALL.long) || until_ms.is_some() => Start::At(SeekTo::Beginning),
            _ => Start::At(SeekTo::End),
        };
        Ok(Self {
            start,
            partition: number(values, PARTITION)?,
            count: number(values, COUNT)?.unwrap_or(usize::MAX),
            since_ms,
            until_ms,
            conditions: conditions(values, topic, subjects)?,
        })
    }

    /// Describes the period, so that the user sees in which time zone the options were read.
    pub(super) fn period(&self) -> Option<String> {
        let bounds = [("since", self.since_ms), ("until", self.until_ms)].into_iter();
        let bounds = bounds.filter_map(|(word, ms)| Some(format!("{word} {}", moments::text(ms?))));
        Some(Vec::from_iter(bounds).join(" and ")).filter(|text| !text.is_empty())
    }

    /// Removes the records that the options do not select.
    ///
    /// # Errors
    /// Fails if the registry has failed, because the search may then have missed a record.
    pub(super) fn retain(&self, batch: &mut Vec<ConsumerRecord>) -> Result<()> {
        batch.retain(|record| {
            self.since_ms.is_none_or(|since_ms| record.timestamp >= since_ms)
                && self.until_ms.is_none_or(|until_ms| record.timestamp < until_ms)
                && self.conditions.hold_for(record)
        });
        self.conditions
            .check_schemas()
            .map_err(|error| anyhow!("{error}; --raw searches the bytes"))
    }
}

fn conditions(values: &Values, topic: &str, subjects: Option<Arc<Subjects>>) -> Result<Conditions> {
    let key =
        values.all(KEY.long).map(|text| json!({"part": "key", "operator": "eq", "operand": text}));
    ensure!(values.all(KEY.long).count() <= 1, "a record has one key, so pass --key only once");
    let patterns = values.all(GREP.long);
    let patterns =
        patterns.map(|text| json!({"part": "any", "operator": "matches", "operand": text}));
    let mut decoders = Decoders::default().for_topic(topic).with_subjects(subjects);
    decoders.has_dates = true;
    Ok(Conditions::parse(&Value::from_iter(key.chain(patterns)).to_string(), decoders)?)
}

fn time(
    values: &Values,
    option: OptionSpec,
    read: impl Fn(&str) -> Option<i64>,
) -> Result<Option<i64>> {
    let refusal =
        |text| format!("--{} takes a time {}, not `{text}`", option.long, moments::EXAMPLES);
    values.last(option.long).map(|text| read(text).with_context(|| refusal(text))).transpose()
}

fn number<T: std::str::FromStr>(values: &Values, option: OptionSpec) -> Result<Option<T>> {
    let refusal = |text| format!("--{} takes a number from 0 on, not `{text}`", option.long);
    values
        .last(option.long)
        .map(|text| text.parse().ok().with_context(|| refusal(text)))
        .transpose()
}
