//! The values of Protobuf messages in Connect's data model.
//!
//! Invariant: no value is lost. A field whose value Connect cannot hold is null, and the value goes
//! to [`Extra`], as do extensions. A time with digits beyond milliseconds keeps them, and also goes
//! there for the sinks that write milliseconds.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine};
use connect_api::data::logical::decimal_from_bytes;
use connect_api::data::{Schema, Struct, Type, Value};
use java::calendar::{MS_PER_DAY, day_of_date};
use schema::formats::{DataError, Json, Notation};
use schema::prost_reflect::{DynamicMessage, Kind, ReflectMessage, Value as Proto};

use super::{DATE, DECIMAL, MARKER, NANOSECONDS_PER_MS, TIME, TIMESTAMP, marker};
use crate::converter::{Converted, mismatch};
use crate::extra::Extra;
use crate::logical::{integer, parts};

/// The key of the fields that the schema lacks, which are kept in Protobuf's encoding and Base64.
const UNKNOWN_FIELDS: &str = "[unknown]";

pub(super) struct Reader<'a> {
    pub(super) file: &'a schema::formats::Schema,
}

impl Reader<'_> {
    /// Reads a record. A record that is only a date or a time may not fit its Connect type.
    pub(super) fn root(
        &self,
        schema: &Schema,
        data: &DynamicMessage,
        extra: &mut Extra,
    ) -> Converted<Value> {
        match self.message(schema, data, extra) {
            Err(_) if !matches!(schema.kind, Type::Struct(_)) => Ok(extra.keep_whole_record()),
            value => value,
        }
    }

    fn message(
        &self,
        schema: &Schema,
        data: &DynamicMessage,
        extra: &mut Extra,
    ) -> Converted<Value> {
        let number = |number| {
            let field = data.get_field_by_number(number);
            field.and_then(|it| it.as_i64().or(it.as_i32().map(i64::from))).unwrap_or_default()
        };
        let (whole_ms, nanoseconds) = match data.descriptor().full_name() {
            // A `Struct` or a recursive message becomes JSON text.
            _ if matches!(schema.kind, Type::String) => {
                return Ok(self.file.message_to_json(data, Notation::Plain)?.into());
            }
            DECIMAL => {
                let bytes = data.get_field_by_number(1).and_then(|it| it.as_bytes().cloned());
                return Ok(decimal_from_bytes(&bytes.unwrap_or_default(), number(3) as i32).into());
            }
            DATE => {
                // The year 0 means a date without a year, such as an anniversary.
                let day = day_of_date(number(1), number(2), number(3)).filter(|_| number(1) != 0);
                (day.and_then(|it| it.checked_mul(MS_PER_DAY)), 0)
            }
            TIME => (Some((number(1) * 3600 + number(2) * 60 + number(3)) * 1000), number(4)),
            TIMESTAMP => (number(1).checked_mul(1000), number(2)),
            _ => return self.fields(schema, data, extra),
        };
        if nanoseconds % NANOSECONDS_PER_MS != 0 {
            extra.keep(self.json_of(data)?);
        }
        let at_ms =
            whole_ms.and_then(|it| it.checked_add(nanoseconds.div_euclid(NANOSECONDS_PER_MS)));
        let date =
            at_ms.map(|it| Value::date(it, nanoseconds.rem_euclid(NANOSECONDS_PER_MS) as u32));
        date.ok_or_else(|| DataError::new("a date or a time is out of range"))
    }

    fn fields(
        &self,
        schema: &Schema,
        data: &DynamicMessage,
        extra: &mut Extra,
    ) -> Converted<Value> {
        let (descriptor, mut values) = (data.descriptor(), Vec::new());
        let (mut markers, mut unknown) = (Vec::new(), Vec::new());
        for field in data.unknown_fields() {
            let mut encoded = Vec::new();
            field.encode(&mut encoded);
            match field.number() {
                MARKER => markers.push(encoded),
                _ => unknown.extend(encoded),
            }
        }
        markers.sort_unstable();
        let is_marked =
            |number| !markers.is_empty() && markers.binary_search(&marker(number)).is_ok();
        for (own, field) in schema.fields().iter().zip(descriptor.fields()) {
            let is_marked = is_marked(field.number());
            if (is_marked || self.file.has_presence(&field)) && !data.has_field(&field) {
                values.push(match own.schema.kind {
                    Type::Float32 if is_marked => Value::Float32(-0.0),
                    Type::Float64 if is_marked => Value::Float64(-0.0),
                    _ => Value::Null,
                });
                continue;
            }
            let (before, proto) = (extra.len(), data.get_field(&field));
            let value = self.value(&own.schema, &field.kind(), &proto, extra).or_else(|_| {
                extra.truncate(before);
                let mut alone = DynamicMessage::new(descriptor.clone());
                alone.set_field(&field, proto.into_owned());
                self.member_of(&alone, &own.name).map(|json| extra.keep(json)).map(|()| Value::Null)
            });
            extra.prefix(before, &own.name);
            values.push(value.map_err(|error| error.in_field(&own.name))?);
        }
        for (extension, proto) in data.extensions() {
            let mut alone = DynamicMessage::new(descriptor.clone());
            alone.set_extension(&extension, proto.clone());
            let json = self.member_of(&alone, extension.json_name())?;
            extra.within(extension.json_name(), |extra| extra.keep(json));
        }
        if !unknown.is_empty() {
            let json = Json::Text(BASE64_STANDARD.encode(unknown));
            extra.within(UNKNOWN_FIELDS, |extra| extra.keep(json));
        }
        Ok(Struct::new(schema.clone(), values).into())
    }

    fn value(
        &self,
        schema: &Schema,
        kind: &Kind,
        data: &Proto,
        extra: &mut Extra,
    ) -> Converted<Value> {
        match (data, parts(Some(schema))) {
            (Proto::Bool(is_true), _) => Ok((*is_true).into()),
            (Proto::I32(number), _) => integer(schema, (*number).into()),
            (Proto::I64(number), _) => integer(schema, *number),
            (Proto::U32(number), _) => integer(schema, (*number).into()),
            (Proto::U64(number), _) => {
                integer(schema, i64::try_from(*number).map_err(DataError::new)?)
            }
            (Proto::F32(number), _) => Ok((*number).into()),
            (Proto::F64(number), _) => Ok((*number).into()),
            (Proto::String(text), _) => Ok(text.as_str().into()),
            (Proto::Bytes(bytes), _) => Ok(bytes.clone().into()),
            (Proto::EnumNumber(number), _) => {
                let symbol = kind.as_enum().and_then(|it| it.get_value(*number));
                Ok(symbol.map_or_else(|| number.to_string(), |it| it.name().to_owned()).into())
            }
            (Proto::Message(nested), _) => self.message(schema, nested, extra),
            (Proto::List(elements), (_, Some(items))) => {
                let elements = elements.iter().enumerate().map(|(index, it)| {
                    extra.within(index, |extra| self.value(items, kind, it, extra))
                });
                elements.collect::<Converted<_>>().map(Value::Array)
            }
            (Proto::Map(entries), (Some(keys), Some(values))) => {
                let kind = kind.as_message().ok_or_else(mismatch)?.map_entry_value_field().kind();
                let entries = BTreeMap::from_iter(entries).into_iter().map(|(key, it)| {
                    let key = self.value(keys, &kind, &key.clone().into(), extra)?;
                    let value = extra.within(&key, |extra| self.value(values, &kind, it, extra))?;
                    Ok((key, value))
                });
                entries.collect::<Converted<_>>().map(Value::Map)
            }
            _ => Err(mismatch()),
        }
    }

    fn json_of(&self, message: &DynamicMessage) -> Converted<Json> {
        self.file.message_to_json(message, Notation::Plain)?.parse().map_err(DataError::new)
    }

    /// The JSON of a message's only field. The JSON of a wrapper type is that of its field.
    fn member_of(&self, message: &DynamicMessage, name: &str) -> Converted<Json> {
        let json = self.json_of(message)?;
        Ok(json.get(name).cloned().unwrap_or(json))
    }
}
