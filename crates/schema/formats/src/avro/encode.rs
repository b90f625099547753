//! Writes Avro's binary encoding. The schema decides the type of each value.
//!
//! Invariant: nothing is dropped, and only floating-point numbers are rounded. A field that the
//! schema lacks, and a decimal with too many places, are errors.

use std::borrow::Cow;

use bigdecimal::BigDecimal;
use bigdecimal::num_bigint::BigInt;

use super::times::Time;
use super::value::{ESCAPED_DOT, decimal_text, looks_like_fraction, looks_like_number};
use super::{AvroSchema, Field, Kind, Node, NodeId, Value};
use crate::limits::{Budget, DEPTH_MAX};
use crate::{DataError, Json, varint};

/// The largest change of a decimal's scale, which bounds the size of the result.
const SCALE_CHANGE_MAX: u64 = 1000;

/// In JSON, a string may stand for bytes, and an object may name a branch.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    Typed,
    /// The JSON of a user, whose decimals are checked for mistakes.
    Text,
    /// JSON with an [`ESCAPED_DOT`], whose author knows that a string has a decimal's bytes.
    Escaped,
    /// The JSON of a user who writes decimals as numbers, with or without quotes.
    Readable,
    /// The JSON of a default, which is read as in Java.
    Default,
}

/// The fit between a branch of a union and a value. The branches are tried in this order.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fit {
    Natural,
    Converted,
    Rounded,
}

struct Encoder<'a> {
    schema: &'a AvroSchema,
    source: Source,
    out: &'a mut Vec<u8>,
    /// Bounds the attempts with the branches of nested unions.
    budget: Budget,
    depth: usize,
}

type Result<T = ()> = std::result::Result<T, DataError>;
type Member<'a> = (Cow<'a, str>, Value<'a>);

impl AvroSchema {
    /// Appends the payload for a value. A missing field gets its default, and a union without a
    /// named branch gets the first that fits.
    ///
    /// # Errors
    /// When the value does not match the schema. `out` may then have a part of it.
    pub fn encode(&self, value: &Value<'_>, out: &mut Vec<u8>) -> Result {
        Encoder::new(self, Source::Typed, out).write_payload(value)
    }

    pub(crate) fn encode_json(
        &self,
        value: &Value<'_>,
        has_escaped_dot: bool,
        out: &mut Vec<u8>,
    ) -> Result {
        let source = if has_escaped_dot { Source::Escaped } else { Source::Text };
        Encoder::new(self, source, out).write_payload(value)
    }

    pub(crate) fn encode_readable_json(&self, value: &Value<'_>, out: &mut Vec<u8>) -> Result {
        Encoder::new(self, Source::Readable, out).write_payload(value)
    }

    pub(super) fn encode_default(&self, id: NodeId, default: &Json) -> Result<Vec<u8>> {
        let mut out = Vec::new();
        Encoder::new(self, Source::Default, &mut out)
            .write(id, &Value::of_json(default))
            .map(|()| out)
    }
}

impl<'a> Encoder<'a> {
    fn new(schema: &'a AvroSchema, source: Source, out: &'a mut Vec<u8>) -> Self {
        Self { schema, source, out, budget: Budget::default(), depth: 0 }
    }

    fn is_json(&self) -> bool {
        self.source != Source::Typed
    }

    fn write_payload(mut self, value: &Value<'_>) -> Result {
        if !self.schema.is_raw() {
            return self.write(self.schema.root, value);
        }
        let bytes = self.binary(self.schema.node(self.schema.root), value)?;
        self.out.extend_from_slice(&bytes);
        Ok(())
    }

    fn write(&mut self, id: NodeId, value: &Value<'_>) -> Result {
        self.budget.spend(1)?;
        let node = self.schema.node(id);
        match (&node.kind, value) {
            (Kind::Union(branches), _) => self.write_union(branches, value)?,
            (_, Value::Branch(_, value)) => self.write(id, value)?,
            (Kind::Primitive("string"), Value::String(text)) => self.put_bytes(text.as_bytes()),
            (Kind::Primitive("int" | "long"), Value::Int(number)) => self.put((*number).into()),
            (Kind::Primitive("long"), Value::Long(number)) => self.put(*number),
            (Kind::Primitive("int"), Value::Long(it)) if i32::try_from(*it).is_ok() => {
                self.put(*it)
            }
            (Kind::Primitive("int" | "long"), Value::String(text))
                if matches!(self.source, Source::Text | Source::Escaped | Source::Readable) =>
            {
                let time = Time::of(node).ok_or_else(|| mismatch(node, value))?;
                let invalid =
                    || DataError::new(format!("expected a value such as {}", time.example()));
                self.write(id, &Value::Long(time.parse(text).ok_or_else(invalid)?))?;
            }
            (Kind::Primitive("null"), Value::Null) => {}
            (Kind::Primitive("boolean"), Value::Boolean(it)) => self.out.push((*it).into()),
            (Kind::Primitive("double"), _) => {
                self.out.extend(self.real(node, value)?.to_le_bytes())
            }
            (Kind::Primitive("float"), _) => {
                let number = self.real(node, value)?;
                if number.is_finite() && (number as f32).is_infinite() {
                    return Err(mismatch(node, value));
                }
                self.out.extend((number as f32).to_le_bytes());
            }
            (Kind::Primitive("bytes"), _) => self.put_bytes(&self.binary(node, value)?),
            (Kind::Fixed(size), _) => self.write_fixed(node, *size as usize, value)?,
            (Kind::Enum { symbols, .. }, Value::String(symbol)) => {
                let index = symbols.iter().position(|it| it == symbol);
                self.put(index.ok_or_else(|| mismatch(node, value))? as i64);
            }
            (Kind::Record { fields, .. }, Value::Object(members)) => {
                self.nested(|it| it.write_record(fields, members))?;
            }
            (Kind::Array(id), Value::Array(items)) => {
                self.nested(|it| it.write_block(items, |it, item| it.write(*id, item)))?;
            }
            (Kind::Map(id), Value::Object(members)) => self.nested(|it| {
                it.write_block(members, |it, (key, value)| {
                    it.put_bytes(key.as_bytes());
                    it.write(*id, value)
                })
            })?,
            _ => return Err(mismatch(node, value)),
        }
        Ok(())
    }

    fn write_union(&mut self, branches: &[NodeId], value: &Value<'_>) -> Result {
        let (schema, start) = (self.schema, self.out.len());
        let (named, value) = match value {
            Value::Branch(name, value) => (Some((name, &**value)), &**value),
            Value::Object(members) if self.is_json() && members.len() == 1 => {
                (Some((&members[0].0, &members[0].1)), value)
            }
            _ => (None, value),
        };
        let all = || branches.iter().map(|id| (*id, schema.node(*id))).enumerate();
        let by_name = named.and_then(|(name, value)| {
            let exact = all().find(|(_, (_, node))| node.name() == *name);
            // The variants of Rust's enums are capitalized. In JSON, that would match a field.
            let is_named =
                |it: &str| it == name || !self.is_json() && it.eq_ignore_ascii_case(name);
            let found = exact.or_else(|| all().find(|it| is_named(it.1.1.simple_name())))?;
            Some((found, value))
        });
        let with_fit =
            |fit| all().filter(move |(_, (_, it))| Fit::of(it, value) == fit).map(|it| (it, value));
        let fitting = [Fit::Natural, Fit::Converted, Fit::Rounded].into_iter().flat_map(with_fit);
        let mut first_error = None;
        for ((index, (id, node)), value) in by_name.into_iter().chain(fitting) {
            self.put(index as i64);
            let Err(error) = self.write(id, value) else { return Ok(()) };
            self.out.truncate(start);
            self.budget.spend(1)?;
            if by_name.is_some() || Fit::of(node, value) == Fit::Natural {
                first_error.get_or_insert(error);
            }
        }
        Err(first_error.unwrap_or_else(|| {
            let names = Vec::from_iter(all().map(|(_, (_, node))| node.name())).join(", ");
            DataError::new(format!("{} is none of {names:.200}", value.description()))
        }))
    }

    fn write_record(&mut self, fields: &[Field], members: &[Member<'_>]) -> Result {
        let mut used_count = 0;
        for (index, field) in fields.iter().enumerate() {
            let is_named = |it: &&Member<'_>| it.0 == field.name;
            let member = members.get(index).filter(is_named);
            let member = member.or_else(|| members.iter().find(is_named));
            used_count += usize::from(member.is_some());
            let written = match (member, &field.default) {
                (Some((_, value)), _) => self.write(field.node, value),
                (None, Some(default)) => {
                    let source = std::mem::replace(&mut self.source, Source::Default);
                    let written = self.write(field.node, &Value::of_json(default));
                    self.source = source;
                    written
                }
                (None, None) => Err(DataError::new("the field is missing, and has no default")),
            };
            written.map_err(|error| error.in_field(&field.name))?;
        }
        let is_unknown = |member: &&Member<'_>| !fields.iter().any(|it| it.name == member.0);
        match (used_count < members.len()).then(|| members.iter().find(is_unknown)).flatten() {
            Some((name, _)) => Err(DataError::new("the schema has no such field").in_field(name)),
            None => Ok(()),
        }
    }

    fn write_block<T>(&mut self, items: &[T], write: impl Fn(&mut Self, &T) -> Result) -> Result {
        if !items.is_empty() {
            self.put(items.len() as i64);
            items.iter().try_for_each(|item| write(self, item))?;
        }
        self.put(0);
        Ok(())
    }

    /// A decimal is extended with its sign.
    fn write_fixed(&mut self, node: &Node, size: usize, value: &Value<'_>) -> Result {
        let bytes = self.binary(node, value)?;
        if bytes.len() > size || (bytes.len() < size && node.decimal_scale().is_none()) {
            return Err(mismatch(node, value));
        }
        self.budget.spend(size - bytes.len())?;
        let sign = if bytes.first().is_some_and(|it| *it >= 0x80) { 0xff } else { 0 };
        self.out.extend(std::iter::repeat_n(sign, size - bytes.len()).chain(bytes.iter().copied()));
        Ok(())
    }

    fn binary<'v>(&self, node: &Node, value: &'v Value<'_>) -> Result<Cow<'v, [u8]>> {
        let scale = node.decimal_scale();
        if let (Source::Readable, Some(_), Value::String(digits)) = (self.source, scale, value) {
            let number = Value::Number(digits.clone());
            let bytes = self.binary(node, &number).map_err(|_| mismatch(node, value))?;
            return Ok(Cow::Owned(bytes.into_owned()));
        }
        let decimal = |digits: &str| unscaled(digits, scale?);
        let bytes = match value {
            Value::Bytes(bytes) => return Ok(Cow::Borrowed(bytes)),
            Value::Decimal(bytes, own) if scale.is_none_or(|it| it == *own) => {
                return Ok(Cow::Borrowed(bytes));
            }
            Value::Decimal(bytes, own) => decimal(&decimal_text(bytes, *own)),
            Value::String(text) if self.is_json() => {
                text.chars().map(|it| it.try_into().ok()).collect()
            }
            Value::String(digits) | Value::Number(digits) => decimal(digits),
            Value::Int(number) => decimal(&number.to_string()),
            Value::Long(number) => decimal(&number.to_string()),
            // Serde has `Vec<u8>` as a sequence.
            Value::Array(items) if !self.is_json() => {
                let byte = |item: &Value<'_>| match item {
                    Value::Int(number) => u8::try_from(*number).ok(),
                    _ => None,
                };
                items.iter().map(byte).collect()
            }
            _ => None,
        };
        let bytes: Vec<u8> = bytes.ok_or_else(|| mismatch(node, value))?;
        if matches!(self.source, Source::Text | Source::Escaped | Source::Readable)
            && scale.is_some()
        {
            check_decimal(node, value, &bytes, self.source)?;
        }
        Ok(Cow::Owned(bytes))
    }

    fn real(&self, node: &Node, value: &Value<'_>) -> Result<f64> {
        let number = match value {
            Value::Double(number) => Some(*number),
            Value::Float(number) => Some((*number).into()),
            Value::Int(number) => Some((*number).into()),
            Value::Long(number) => Some(*number as f64),
            Value::Number(digits) => digits.parse().ok().filter(|it: &f64| it.is_finite()),
            Value::String(text) if self.is_json() && text.ends_with(['N', 'y']) => {
                text.parse().ok()
            }
            _ => None,
        };
        number.ok_or_else(|| mismatch(node, value))
    }

    fn nested(&mut self, write: impl FnOnce(&mut Self) -> Result) -> Result {
        if self.depth == DEPTH_MAX {
            return Err(DataError::new(format!("it is nested more than {DEPTH_MAX} levels deep")));
        }
        self.depth += 1;
        let written = write(self);
        self.depth -= 1;
        written
    }

    fn put(&mut self, number: i64) {
        varint::put(number, self.out);
    }

    fn put_bytes(&mut self, bytes: &[u8]) {
        self.put(bytes.len() as i64);
        self.out.extend_from_slice(bytes);
    }
}

impl Fit {
    fn of(node: &Node, value: &Value<'_>) -> Self {
        match (&node.kind, value) {
            (Kind::Primitive("null"), Value::Null)
            | (Kind::Primitive("boolean"), Value::Boolean(_))
            | (Kind::Primitive("int" | "long"), Value::Int(_) | Value::Long(_))
            | (Kind::Primitive("float"), Value::Float(_))
            | (Kind::Primitive("double"), Value::Double(_) | Value::Number(_))
            | (Kind::Primitive("string") | Kind::Enum { .. }, Value::String(_))
            | (Kind::Primitive("bytes") | Kind::Fixed(_), Value::Bytes(_) | Value::Decimal(..))
            | (Kind::Array(_), Value::Array(_))
            | (Kind::Record { .. } | Kind::Map(_), Value::Object(_)) => Self::Natural,
            (Kind::Primitive("float"), _) => Self::Rounded,
            _ => Self::Converted,
        }
    }
}

/// A string stands for the bytes of a decimal, so a number in quotes would become another number.
fn check_decimal(node: &Node, value: &Value<'_>, bytes: &[u8], source: Source) -> Result {
    let precision = node.property("precision").and_then(Json::as_integer::<u64>);
    let exceeds_precision = || {
        let digits = || BigDecimal::from(BigInt::from_signed_bytes_be(bytes)).digits();
        precision.is_some_and(|precision| digits() > precision)
    };
    let Value::String(_) = value else {
        let error = || DataError::new("the number has more digits than the decimal's precision");
        return if exceeds_precision() { Err(error()) } else { Ok(()) };
    };
    let is_fraction = source != Source::Escaped && looks_like_fraction(bytes);
    let is_short = matches!(node.kind, Kind::Fixed(size) if bytes.len() < size as usize);
    if is_short || is_fraction || looks_like_number(bytes) && exceeds_precision() {
        return Err(DataError::new(format!(
            "a string is read as a decimal's bytes; remove the quotes from a number, or write a \
             dot among bytes as {ESCAPED_DOT}"
        )));
    }
    Ok(())
}

/// None if the number cannot have this scale without rounding.
fn unscaled(digits: &str, scale: i32) -> Option<Vec<u8>> {
    let number: BigDecimal = digits.parse().ok()?;
    (number.fractional_digit_count().abs_diff(scale.into()) <= SCALE_CHANGE_MAX).then_some(())?;
    let scaled = number.with_scale(scale.into());
    (scaled == number).then(|| scaled.as_bigint_and_scale().0.to_signed_bytes_be())
}

fn mismatch(node: &Node, value: &Value<'_>) -> DataError {
    let name =
        node.decimal_scale().map_or_else(|| node.name(), |it| format!("decimal of scale {it}"));
    DataError::new(format!("{} is not a valid {name}", value.description()))
}
