//! The transforms that add and remove headers: `InsertHeader`, `DropHeaders` and `HeaderFrom`.

use connect_api::config::{ConfigDef, ParsedConfig};
use connect_api::data::{Nulls, Schema, SchemaAndValue, SchemaCache, Struct, Text, Type, Value};
use connect_api::{Error, Header, Origin, Parts, Record, Result, Transformation};

use super::keys::{self, Configurable};
use super::maps::{self, MapCopy};
use super::part::{PartTransform, Rest};
use super::structs::{self, Projection};
use crate::{exception, literal, schemas};

pub(super) struct InsertHeader(Header);

pub(super) struct DropHeaders(Vec<Text>);

pub(super) struct HeaderFrom {
    fields: Vec<Text>,
    /// One name for each field.
    headers: Vec<Text>,
    is_move: bool,
    nulls: Nulls,
    remainders: SchemaCache<Projection>,
}

impl Configurable for InsertHeader {
    fn config_def() -> ConfigDef {
        ConfigDef::new([
            keys::string("header", "The header to add.").required(),
            keys::string("value.literal", "Its value, whose type is inferred.").required(),
        ])
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        let value = literal::parse(&config.string("value.literal").into());
        Ok(Self(Header { key: config.string("header").into(), value }))
    }
}

impl Transformation for InsertHeader {
    fn apply(&mut self, mut record: Record, _: Option<&Origin>) -> Result<Option<Record>> {
        record.headers.push(self.0.clone());
        Ok(Some(record))
    }

    fn inspects(&self) -> Parts {
        Parts::HEADERS
    }

    fn routes(&self) -> bool {
        false
    }
}

impl Configurable for DropHeaders {
    fn config_def() -> ConfigDef {
        ConfigDef::new([keys::required_names("headers", "The headers to remove.")])
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        Ok(Self(keys::distinct(config.list("headers"))))
    }
}

impl Transformation for DropHeaders {
    fn apply(&mut self, mut record: Record, _: Option<&Origin>) -> Result<Option<Record>> {
        record.headers.retain(|header| !self.0.contains(&header.key));
        Ok(Some(record))
    }

    fn inspects(&self) -> Parts {
        Parts::HEADERS
    }

    fn routes(&self) -> bool {
        false
    }
}

impl Configurable for HeaderFrom {
    fn config_def() -> ConfigDef {
        ConfigDef::new([
            keys::list("fields", "The fields that become headers.", keys::non_empty_list)
                .required(),
            keys::list("headers", "One header name for each field.", keys::non_empty_list)
                .required(),
            keys::choice("operation", "Whether to move or copy the fields.", &["move", "copy"])
                .required(),
            Nulls::key(),
        ])
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        let names = |key| Vec::from_iter(config.list(key).iter().cloned().map(Text::from));
        let (fields, headers) = (names("fields"), names("headers"));
        if fields.len() != headers.len() {
            return Err(Error::config(
                "'fields' config must have the same number of elements as 'headers' config.",
            ));
        }
        let (is_move, nulls) = (config.string("operation") == "move", Nulls::of(config));
        Ok(Self { fields, headers, is_move, nulls, remainders: SchemaCache::default() })
    }
}

impl PartTransform for HeaderFrom {
    const OTHER_PARTS: Parts = Parts::HEADERS;

    fn apply(&mut self, data: SchemaAndValue, rest: Rest<'_>) -> Result<SchemaAndValue> {
        let purpose = if self.is_move { "header move" } else { "header copy" };
        let Some(schema) = data.schema else {
            let mut entries = MapCopy::of(data.value, purpose)?.into_entries();
            self.add_headers(rest.record, |name| {
                let value = maps::get(&entries, name);
                Ok(SchemaAndValue { schema: value.as_struct().map(Struct::schema).cloned(), value })
            })?;
            if self.is_move {
                entries.retain(
                    |(key, _)| !matches!(key, Value::String(key) if self.fields.contains(key)),
                );
            }
            return Ok(SchemaAndValue::schemaless(Value::Map(entries)));
        };
        let source = structs::require(data.value, purpose)?;
        // Kafka reports an invalid remaining field before a missing one.
        let added = self.add_headers(rest.record, |name| field_value(&source, name, self.nulls));
        let data = if self.is_move {
            let derive = || Ok(remainder(source.schema(), &self.fields));
            self.remainders.get_or_derive(source.schema(), derive)?.apply(source, self.nulls)?
        } else {
            SchemaAndValue::new(schema, source)
        };
        added.map(|()| data)
    }
}

impl HeaderFrom {
    fn add_headers(
        &self,
        record: &mut Record,
        read: impl Fn(&str) -> Result<SchemaAndValue>,
    ) -> Result<()> {
        for (field, key) in self.fields.iter().zip(&self.headers) {
            record.headers.push(Header { key: key.clone(), value: read(field)? });
        }
        Ok(())
    }
}

fn field_value(source: &Struct, name: &str, nulls: Nulls) -> Result<SchemaAndValue> {
    let Some(index) = source.schema().field_index(name) else {
        return Err(
            Error::data(format!("Unknown field: {name}")).with_class(exception::NULL_POINTER)
        );
    };
    let (field, value) = (&source.schema().fields()[index], structs::get(source, index, nulls));
    if value.is_null() {
        field.validate(&value)?;
    }
    Ok(SchemaAndValue::new(field.schema.clone(), value))
}

fn remainder(schema: &Schema, moved: &[Text]) -> Projection {
    let fields = schema.fields().iter().cloned().enumerate();
    let (sources, fields) = fields.filter(|(_, field)| !moved.contains(&field.name)).unzip();
    Projection { schema: schemas::derived(schema, Type::Struct(fields)).build(), sources }
}
