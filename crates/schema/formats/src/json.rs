//! JSON that keeps the order of its members and the digits of its numbers, as Jackson does. Both
//! are part of a schema's identity, and `serde_json::Value` keeps neither.

use std::collections::HashMap;
use std::fmt::{self, Write};

use crate::limits::DEPTH_MAX;
use crate::{Order, Result, SchemaError};

/// Jackson's limit.
const DIGIT_COUNT_MAX: usize = 1000;

/// A JSON value whose members keep their order, and whose numbers keep their digits.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are the types")]
pub enum Json {
    Null,
    Bool(bool),
    Integer(String),
    /// Also `NaN` and `Infinity`, which are printed as text.
    Decimal(String),
    Text(String),
    Array(Vec<Self>),
    /// A repeated name has its first position and its last value.
    Object(Members),
}

pub(crate) type Members = Vec<(String, Json)>;

/// Avro allows comments, and reads decimals as doubles.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dialect {
    Avro,
    Standard,
}

struct Parser<'a> {
    rest: &'a str,
    dialect: Dialect,
}

/// The error is what was expected at the current position.
type Parsed<T> = Result<T, &'static str>;

impl Json {
    pub(crate) fn parse(text: &str, dialect: Dialect) -> Result<Self> {
        let mut parser = Parser { rest: text, dialect };
        parser.document().map_err(|expected| {
            let before = &text[..text.len() - parser.rest.len()];
            let line = before.split('\n').count();
            let column = before.chars().rev().take_while(|it| *it != '\n').count() + 1;
            SchemaError::new(format!("expected {expected} at line {line}, column {column}"))
        })
    }

    /// A string.
    pub fn text(text: impl Into<String>) -> Self {
        Self::Text(text.into())
    }

    /// A number as Java prints it.
    pub fn double(number: f64) -> Self {
        Self::Decimal(java::number::double(number))
    }

    /// The members of an object; none of any other value.
    pub fn members(&self) -> &[(String, Self)] {
        if let Self::Object(members) = self { members } else { &[] }
    }

    /// A member of an object.
    pub fn get(&self, name: &str) -> Option<&Self> {
        self.members().iter().find(|(key, _)| key == name).map(|(_, value)| value)
    }

    /// The content of a string.
    pub fn as_str(&self) -> Option<&str> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }

    /// The elements of an array.
    pub fn as_array(&self) -> Option<&[Self]> {
        if let Self::Array(elements) = self { Some(elements) } else { None }
    }

    /// An integer, if it fits into the type.
    pub fn as_integer<T: std::str::FromStr>(&self) -> Option<T> {
        if let Self::Integer(digits) = self { digits.parse().ok() } else { None }
    }

    /// The text at this depth. Only an array of scalars stays on one line.
    pub(crate) fn indented(&self, depth: usize) -> String {
        let is_container = |it: &Self| matches!(it, Self::Array(_) | Self::Object(_));
        let ([open, close], lines): (_, Vec<String>) = match self {
            Self::Array(elements) if elements.iter().any(is_container) => {
                (['[', ']'], elements.iter().map(|it| it.indented(depth + 1)).collect())
            }
            Self::Object(members) if !members.is_empty() => {
                let line = |(name, it): &(String, Self)| {
                    format!("{}: {}", Self::text(name), it.indented(depth + 1))
                };
                (['{', '}'], members.iter().map(line).collect())
            }
            _ => return self.to_string(),
        };
        let margin = "  ".repeat(depth);
        format!("{open}\n{margin}  {}\n{margin}{close}", lines.join(&format!(",\n{margin}  ")))
    }

    /// A copy in which all objects have their members in this order.
    pub(crate) fn in_order(&self, order: Order) -> Self {
        match self {
            Self::Array(elements) => {
                Self::Array(elements.iter().map(|it| it.in_order(order)).collect())
            }
            Self::Object(members) => Self::Object(members_in_order(members, order)),
            other => other.clone(),
        }
    }
}

impl std::str::FromStr for Json {
    type Err = SchemaError;

    fn from_str(text: &str) -> Result<Self> {
        Self::parse(text, Dialect::Standard)
    }
}

pub(crate) fn members_in_order(members: &Members, order: Order) -> Members {
    let mut members: Members =
        members.iter().map(|(name, value)| (name.clone(), value.in_order(order))).collect();
    if order == Order::Sorted {
        members.sort_by(|(one, _), (other, _)| one.cmp(other));
    }
    members
}

impl Parser<'_> {
    fn document(&mut self) -> Parsed<Json> {
        let value = self.value(0)?;
        if java::trim(self.rest).is_empty() { Ok(value) } else { Err("the end of the text") }
    }

    fn value(&mut self, depth: usize) -> Parsed<Json> {
        self.skip_blanks()?;
        match self.rest.as_bytes().first() {
            Some(b'{' | b'[') if depth == DEPTH_MAX => Err("at most 256 levels of nesting"),
            Some(b'{') => self.object(depth + 1),
            Some(b'[') => self.array(depth + 1),
            Some(b'"') => self.string().map(Json::Text),
            _ => self.scalar(),
        }
    }

    fn array(&mut self, depth: usize) -> Parsed<Json> {
        let mut elements = Vec::new();
        self.skip("[")?;
        while !self.skip("]")? {
            if !elements.is_empty() && !self.skip(",")? {
                return Err("a comma or a closing bracket");
            }
            elements.push(self.value(depth)?);
        }
        Ok(Json::Array(elements))
    }

    fn object(&mut self, depth: usize) -> Parsed<Json> {
        let (mut members, mut positions) = (Members::new(), HashMap::new());
        self.skip("{")?;
        while !self.skip("}")? {
            if !members.is_empty() && !self.skip(",")? {
                return Err("a comma or a closing brace");
            }
            self.skip_blanks()?;
            let name = self.string()?;
            if !self.skip(":")? {
                return Err("a colon");
            }
            let value = self.value(depth)?;
            match *positions.entry(name.clone()).or_insert(members.len()) {
                position if position < members.len() => members[position].1 = value,
                _ => members.push((name, value)),
            }
        }
        Ok(Json::Object(members))
    }

    fn string(&mut self) -> Parsed<String> {
        let mut strings = serde_json::Deserializer::from_str(self.rest).into_iter::<String>();
        let text = strings.next().and_then(Result::ok).ok_or("a valid string in double quotes")?;
        self.take(strings.byte_offset());
        Ok(text)
    }

    fn scalar(&mut self) -> Parsed<Json> {
        let is_end = |it: char| !it.is_ascii_alphanumeric() && !"+-.".contains(it);
        let token = &self.rest[..self.rest.find(is_end).unwrap_or(self.rest.len())];
        let is_number = || {
            token.len() <= DIGIT_COUNT_MAX
                && serde_json::from_str::<&serde_json::value::RawValue>(token).is_ok()
        };
        let value = match token {
            "null" => Json::Null,
            "true" | "false" => Json::Bool(token == "true"),
            _ if !is_number() => return Err("a JSON value"),
            "-0" => Json::Integer("0".into()),
            _ if !token.contains(['.', 'e', 'E']) => Json::Integer(token.into()),
            _ if self.dialect == Dialect::Standard => Json::Decimal(token.into()),
            _ => Json::double(token.parse().map_err(|_| "a number")?),
        };
        self.take(token.len());
        Ok(value)
    }

    /// Skips blanks, and then `token` if it is next. Returns whether it was.
    fn skip(&mut self, token: &str) -> Parsed<bool> {
        self.skip_blanks()?;
        Ok(self.rest.strip_prefix(token).map(|rest| self.rest = rest).is_some())
    }

    fn skip_blanks(&mut self) -> Parsed<()> {
        loop {
            self.rest = self.rest.trim_start_matches([' ', '\t', '\n', '\r']);
            let size = match self.rest.as_bytes() {
                _ if self.dialect == Dialect::Standard => return Ok(()),
                [b'/', b'/', ..] => self.rest.find(['\n', '\r']).unwrap_or(self.rest.len()),
                [b'/', b'*', ..] => self.rest[2..].find("*/").ok_or("the end of the comment")? + 4,
                _ => return Ok(()),
            };
            self.take(size);
        }
    }

    fn take(&mut self, size: usize) {
        self.rest = &self.rest[size..];
    }
}

/// Without blanks, and with Jackson's escapes.
impl fmt::Display for Json {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => formatter.write_str("null"),
            Self::Bool(value) => write!(formatter, "{value}"),
            Self::Decimal(text) if text.ends_with(['N', 'y']) => write!(formatter, "\"{text}\""),
            Self::Integer(text) | Self::Decimal(text) => formatter.write_str(text),
            Self::Text(text) => write_text(formatter, text),
            Self::Array(elements) => {
                formatter.write_char('[')?;
                for (index, element) in elements.iter().enumerate() {
                    formatter.write_str(if index == 0 { "" } else { "," })?;
                    element.fmt(formatter)?;
                }
                formatter.write_char(']')
            }
            Self::Object(members) => {
                formatter.write_char('{')?;
                for (index, (name, value)) in members.iter().enumerate() {
                    formatter.write_str(if index == 0 { "" } else { "," })?;
                    write_text(formatter, name)?;
                    formatter.write_char(':')?;
                    value.fmt(formatter)?;
                }
                formatter.write_char('}')
            }
        }
    }
}

fn write_text(formatter: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    write!(formatter, "{}", protocol::json::Json::Text(text.to_owned()))
}
