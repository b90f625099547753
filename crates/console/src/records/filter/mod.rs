//! Search conditions on keys, values, headers and JSON fields.
//!
//! Invariant: a filter is data. It has a bounded size, and matching takes time linear in the size
//! of the record.

mod decimal;
mod json_path;
mod pattern;
#[cfg(test)]
mod tests;

use std::cmp::Ordering;

use serde::Deserialize;
use thiserror::Error;

use super::chunk::Entry;
use super::decoder::{Decoder, Decoders};
use super::json_text::unescaped;
use decimal::Decimal;
use pattern::Pattern;

pub(super) use json_path::JsonPath;

const CONDITION_COUNT_MAX: usize = 8;
const OPERAND_BYTES_MAX: usize = 1024;

/// Conditions that must all hold.
#[derive(Debug, Default)]
pub(crate) struct Filter {
    conditions: Vec<Condition>,
    /// Excludes markers, and the records of aborted and open transactions.
    pub(super) is_committed_only: bool,
    pub(super) since_ms: Option<i64>,
    pub(super) until_ms: Option<i64>,
    /// A condition tests both the bytes and their decoded text.
    pub(super) decoders: Decoders,
}

#[derive(Debug, Error)]
pub(crate) enum FilterError {
    #[error("read search conditions: {0}")]
    Malformed(#[from] serde_json::Error),
    #[error("a search has at most {CONDITION_COUNT_MAX} conditions")]
    TooMany,
    #[error("a search text has at most {OPERAND_BYTES_MAX} bytes")]
    TooLong,
    #[error("invalid regular expression: {0}")]
    Regex(#[from] regex::Error),
    #[error("invalid JSON field {0:?}: write it as in order.items[0].sku, items[*] or [\"a.b\"]")]
    Path(String),
}

/// A condition as a request states it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Stated {
    part: StatedPart,
    /// The name of a header, or the path of a JSON field; empty for all headers or all bytes.
    #[serde(default)]
    name: String,
    operator: Operator,
    #[serde(default)]
    operand: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
enum StatedPart {
    Any,
    Key,
    Value,
    Header,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Operator {
    Contains,
    NotContains,
    Matches,
    Eq,
    Ne,
    Lt,
    Le,
    Gt,
    Ge,
    Null,
    NotNull,
}

#[derive(Debug)]
struct Condition {
    part: Part,
    test: Test,
    /// Holds if nothing in the part passes the test.
    is_negated: bool,
}

#[derive(Debug)]
enum Part {
    Any,
    Key(JsonPath),
    Value(JsonPath),
    /// The names and values of all headers.
    Headers,
    Header(String),
}

#[derive(Debug)]
enum Test {
    Pattern(Pattern),
    Equals(String),
    Orders(fn(Ordering) -> bool, String),
    Exists,
}

/// Something to test. Null and missing parts are never tested.
#[derive(Clone, Copy)]
enum Subject<'a> {
    Text(&'a [u8]),
    JsonNumber(&'a [u8]),
}

impl Filter {
    /// Compiles a JSON array of conditions.
    pub(crate) fn parse(json: &str, is_committed_only: bool) -> Result<Self, FilterError> {
        let stated: Vec<Stated> = serde_json::from_str(json)?;
        if stated.len() > CONDITION_COUNT_MAX {
            return Err(FilterError::TooMany);
        }
        let conditions = stated.into_iter().map(Condition::compile).collect::<Result<_, _>>()?;
        Ok(Self { conditions, is_committed_only, ..Self::default() })
    }

    pub(super) const fn has_conditions(&self) -> bool {
        !self.conditions.is_empty()
    }

    /// Fails if a condition was tested without the schema of a record.
    pub(super) fn check_schemas(&self) -> schema::Result<()> {
        self.decoders.failure().filter(|_| self.has_conditions()).map_or(Ok(()), Err)
    }

    /// The key and value of a marker are not user data, so a marker fails every condition.
    pub(super) fn matches(&self, entry: &Entry<'_>) -> bool {
        (!self.is_committed_only || entry.state.is_committed())
            && self.since_ms.is_none_or(|since_ms| entry.record.timestamp_ms >= since_ms)
            && self.until_ms.is_none_or(|until_ms| entry.record.timestamp_ms < until_ms)
            && self
                .conditions
                .iter()
                .all(|it| !entry.state.is_control() && it.holds(entry, &self.decoders))
    }
}

impl Condition {
    fn compile(Stated { part, name, operator, operand }: Stated) -> Result<Self, FilterError> {
        if name.len().max(operand.len()) > OPERAND_BYTES_MAX {
            return Err(FilterError::TooLong);
        }
        let path = || JsonPath::compile(&name);
        let part = match part {
            StatedPart::Any => Part::Any,
            StatedPart::Key => Part::Key(path()?),
            StatedPart::Value => Part::Value(path()?),
            StatedPart::Header if name.is_empty() => Part::Headers,
            StatedPart::Header => Part::Header(name),
        };
        let pattern = |source: &str| Pattern::compile(source).map(Test::Pattern);
        let test = match operator {
            Operator::Contains | Operator::NotContains => {
                pattern(&format!("(?i){}", regex::escape(&operand)))?
            }
            Operator::Matches => pattern(&operand)?,
            Operator::Eq | Operator::Ne => Test::Equals(operand),
            Operator::Lt => Test::Orders(Ordering::is_lt, operand),
            Operator::Le => Test::Orders(Ordering::is_le, operand),
            Operator::Gt => Test::Orders(Ordering::is_gt, operand),
            Operator::Ge => Test::Orders(Ordering::is_ge, operand),
            Operator::Null | Operator::NotNull => Test::Exists,
        };
        let is_negated = matches!(operator, Operator::NotContains | Operator::Ne | Operator::Null);
        Ok(Self { part, test, is_negated })
    }

    fn holds(&self, Entry { record, .. }: &Entry<'_>, decoders: &Decoders) -> bool {
        let test = |subject: Subject<'_>| self.test.accepts(subject);
        let passes = |bytes: Option<&[u8]>| bytes.map(Subject::Text).is_some_and(test);
        let in_header = |value: Option<&[u8]>| {
            passes(value) || value.is_some_and(|it| passes(Decoder::Auto.read(it).text()))
        };
        let in_headers = || record.headers().any(|it| passes(Some(it.key)) || in_header(it.value));
        let selects =
            |path: &JsonPath, bytes: Option<&[u8]>| bytes.is_some_and(|it| path.any(it, &test));
        let in_key = |path: &JsonPath| {
            selects(path, record.key) || selects(path, decoders.key(record).text())
        };
        let in_value = |path: &JsonPath| {
            selects(path, record.value) || selects(path, decoders.value(record).text())
        };
        let is_found = match &self.part {
            Part::Any => in_key(&JsonPath::WHOLE) || in_value(&JsonPath::WHOLE) || in_headers(),
            Part::Key(path) => in_key(path),
            Part::Value(path) => in_value(path),
            Part::Headers => in_headers(),
            Part::Header(name) => {
                record.headers().any(|it| it.key == name.as_bytes() && in_header(it.value))
            }
        };
        is_found != self.is_negated
    }
}

impl Test {
    fn accepts(&self, subject: Subject<'_>) -> bool {
        let (Subject::Text(bytes) | Subject::JsonNumber(bytes)) = subject;
        let compare = |operand: &str| match Decimal::parse(operand.as_bytes()) {
            Some(number) => Decimal::parse(bytes).map(|found| found.compare(&number)),
            None => Some(bytes.cmp(operand.as_bytes())),
        };
        match (self, subject) {
            (Self::Pattern(pattern), _) => {
                pattern.is_match(bytes) || unescaped(bytes).is_some_and(|it| pattern.is_match(&it))
            }
            // The key 007 is not the key 7.
            (Self::Equals(operand), Subject::Text(_)) => bytes == operand.as_bytes(),
            (Self::Equals(operand), _) => compare(operand).is_some_and(Ordering::is_eq),
            (Self::Orders(is_wanted, operand), _) => compare(operand).is_some_and(is_wanted),
            (Self::Exists, _) => true,
        }
    }
}
