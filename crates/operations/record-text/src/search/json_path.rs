//! Paths to JSON fields, such as `order.items[0].sku`, `items[*].sku` and `["a.b"]`.
//!
//! Invariant: a lookup builds no tree and converts no number. It passes over the document at most
//! twice per step, and recurses only as deep as the path, however deep the document is.

use std::cell::RefCell;
use std::fmt;

use serde::Deserializer;
use serde::de::{IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

use super::{SearchError, Subject};
use crate::json_text::{self, Unescaped};

const STEP_COUNT_MAX: usize = 16;
const SEPARATOR: &[u8] = b", ";

/// The empty path selects all bytes, JSON or not.
#[derive(Debug)]
pub struct JsonPath(Vec<Step>);

#[derive(Debug)]
enum Step {
    Field(String),
    Index(usize),
    /// Every element or field.
    All,
}

type Test<'a> = &'a dyn Fn(Subject<'_>) -> bool;

/// Applies a step to an object or array.
struct Descent<'a> {
    step: &'a Step,
    rest: &'a [Step],
    test: Test<'a>,
}

impl JsonPath {
    pub(super) const WHOLE: Self = Self(Vec::new());

    pub fn compile(text: &str) -> Result<Self, SearchError> {
        Self::parse(text).ok_or_else(|| SearchError::Path(text.to_owned()))
    }

    fn parse(text: &str) -> Option<Self> {
        let mut rest = text.strip_prefix("$.").unwrap_or(text);
        let mut steps = Vec::new();
        while !rest.is_empty() {
            let (step, after) = if let Some(quoted) = rest.strip_prefix("[\"") {
                let (name, after) = quoted.split_once("\"]")?;
                (Step::Field(name.to_owned()), after)
            } else if let Some(bracketed) = rest.strip_prefix('[') {
                let (index, after) = bracketed.split_once(']')?;
                (if index == "*" { Step::All } else { Step::Index(index.parse().ok()?) }, after)
            } else {
                let named = rest.strip_prefix('.').unwrap_or(rest);
                let (name, after) = named.split_at(named.find(['.', '[']).unwrap_or(named.len()));
                ((!name.is_empty()).then(|| Step::Field(name.to_owned()))?, after)
            };
            steps.push(step);
            rest = after;
        }
        (steps.len() <= STEP_COUNT_MAX).then_some(Self(steps))
    }

    /// Whether a selected field passes the test.
    pub(super) fn any(&self, document: &[u8], test: Test<'_>) -> bool {
        let [step, rest @ ..] = &self.0[..] else { return test(Subject::Text(document)) };
        json_text::read(document, |json| Descent { step, rest, test }.apply(json)) == Some(true)
    }

    /// The selected fields that are not null, separated by commas.
    pub fn select(&self, document: &[u8]) -> Option<Vec<u8>> {
        let [step, rest @ ..] = &self.0[..] else { return Some(document.to_vec()) };
        let joined = json_text::read(document, |json| {
            let joined = RefCell::new(Vec::<u8>::new());
            let collect = |subject: Subject<'_>| {
                let (Subject::Text(bytes) | Subject::JsonNumber(bytes)) = subject;
                joined.borrow_mut().extend(SEPARATOR.iter().chain(bytes).copied());
                false
            };
            Descent { step, rest, test: &collect }.apply(json)?;
            Some(joined.take())
        })?;
        joined.strip_prefix(SEPARATOR).map(Vec::from)
    }
}

impl Descent<'_> {
    /// None if the JSON is invalid.
    fn apply(self, json: &str) -> Option<bool> {
        serde_json::Deserializer::from_str(json).deserialize_any(self).ok()
    }
}

fn any(json: &str, steps: &[Step], test: Test<'_>) -> bool {
    match (steps, json.trim_ascii_start().as_bytes()) {
        ([step, rest @ ..], [b'{' | b'[', ..]) => {
            Descent { step, rest, test }.apply(json) == Some(true)
        }
        ([_, ..], _) | ([], b"null") => false,
        ([], [b'"', ..]) => match serde_json::from_str(json) {
            Ok(Unescaped(text)) => test(Subject::Text(text.as_bytes())),
            // Half of a surrogate pair has no text.
            Err(_) => test(Subject::Text(json.as_bytes())),
        },
        ([], number @ [b'-' | b'0'..=b'9', ..]) => test(Subject::JsonNumber(number)),
        ([], other) => test(Subject::Text(other)),
    }
}

impl<'de> Visitor<'de> for Descent<'_> {
    type Value = bool;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object or an array")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<bool, A::Error> {
        let mut is_found = false;
        while let Some(Unescaped(key)) = fields.next_key()? {
            let is_named = matches!(self.step, Step::Field(name) if *name == key);
            if !is_found && (is_named || matches!(self.step, Step::All)) {
                is_found = any(fields.next_value::<&RawValue>()?.get(), self.rest, self.test);
            } else {
                fields.next_value::<IgnoredAny>()?;
            }
        }
        Ok(is_found)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<bool, A::Error> {
        let (mut index, mut is_found) = (0, false);
        while let Some(element) = elements.next_element::<&RawValue>()? {
            let is_named = matches!(self.step, Step::Index(wanted) if *wanted == index);
            if !is_found && (is_named || matches!(self.step, Step::All)) {
                is_found = any(element.get(), self.rest, self.test);
            }
            index += 1;
        }
        Ok(is_found)
    }
}
