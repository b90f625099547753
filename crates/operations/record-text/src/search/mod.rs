//! Search conditions on keys, values, headers and JSON fields.
//!
//! Invariant: a search is data. It has a bounded size, and matching takes time linear in the size
//! of the record.

mod decimal;
mod json_path;
mod pattern;
#[cfg(test)]
mod tests;

use std::cmp::Ordering;

use serde::Deserialize;
use thiserror::Error;

use crate::decoder::{Decoder, Decoders};
use crate::json_text::{Unescaped, unescaped};
use crate::{Content, Field, RegistryError};
use decimal::Decimal;
use pattern::Pattern;

pub use json_path::JsonPath;

const CONDITION_COUNT_MAX: usize = 8;
const OPERAND_BYTES_MAX: usize = 1024;

/// Conditions that must all hold.
#[derive(Debug, Default)]
pub struct Conditions {
    conditions: Vec<Condition>,
    /// A condition tests both the bytes and their decoded text.
    pub decoders: Decoders,
}

#[derive(Debug, Error)]
pub enum SearchError {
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

impl Conditions {
    /// Compiles a JSON array of conditions.
    pub fn parse(json: &str, decoders: Decoders) -> Result<Self, SearchError> {
        let stated: Vec<Stated> = serde_json::from_str(json)?;
        if stated.len() > CONDITION_COUNT_MAX {
            return Err(SearchError::TooMany);
        }
        let conditions = stated.into_iter().map(Condition::compile).collect::<Result<_, _>>()?;
        Ok(Self { conditions, decoders })
    }

    pub const fn is_empty(&self) -> bool {
        self.conditions.is_empty()
    }

    /// Fails if a condition was tested without the schema of a record. The search may then have
    /// missed that record.
    pub fn check_schemas(&self) -> Result<(), RegistryError> {
        self.decoders.failure().filter(|_| !self.is_empty()).map_or(Ok(()), Err)
    }

    pub fn hold_for(&self, record: &impl Content) -> bool {
        self.conditions.iter().all(|condition| condition.holds(record, &self.decoders))
    }
}

impl Condition {
    fn compile(Stated { part, name, operator, operand }: Stated) -> Result<Self, SearchError> {
        if name.len().max(operand.len()) > OPERAND_BYTES_MAX {
            return Err(SearchError::TooLong);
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

    fn holds(&self, record: &impl Content, decoders: &Decoders) -> bool {
        let test = |subject: Subject<'_>| self.test.accepts(subject);
        let passes = |bytes: Option<&[u8]>| bytes.map(Subject::Text).is_some_and(test);
        let in_header = |value: Option<&[u8]>| {
            passes(value) || value.is_some_and(|it| passes(Decoder::Auto.read(it).text()))
        };
        let in_headers =
            || record.each_header().any(|it| passes(Some(it.key)) || in_header(it.value));
        let selects =
            |path: &JsonPath, bytes: Option<&[u8]>| bytes.is_some_and(|it| path.any(it, &test));
        let in_key = |path: &JsonPath| {
            selects(path, record.field(Field::Key)) || selects(path, decoders.key(record).text())
        };
        let in_value = |path: &JsonPath| {
            selects(path, record.field(Field::Value))
                || selects(path, decoders.value(record).text())
        };
        let is_found = match &self.part {
            Part::Any => in_key(&JsonPath::WHOLE) || in_value(&JsonPath::WHOLE) || in_headers(),
            Part::Key(path) => in_key(path),
            Part::Value(path) => in_value(path),
            Part::Headers => in_headers(),
            Part::Header(name) => {
                record.each_header().any(|it| it.key == name.as_bytes() && in_header(it.value))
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
            // The key 007 is not the key 7. A key with a schema is decoded to a string in quotes.
            (Self::Equals(operand), Subject::Text(_)) => {
                let unquoted = || serde_json::from_slice::<Unescaped<'_>>(bytes).ok();
                bytes == operand.as_bytes()
                    || bytes.starts_with(b"\"") && unquoted().is_some_and(|text| text.0 == *operand)
            }
            (Self::Equals(operand), _) => compare(operand).is_some_and(Ordering::is_eq),
            (Self::Orders(is_wanted, operand), _) => compare(operand).is_some_and(is_wanted),
            (Self::Exists, _) => true,
        }
    }
}
