//! Avro's schemas and values in Connect's data model.

use std::collections::HashMap;

use connect_api::data::{Field, Schema, SchemaBuilder, Struct, Type, Value};
use schema::formats::avro::{AvroSchema, Kind, Node, NodeId, Value as Avro};
use schema::formats::{Json, Notation};

use super::{
    ANYTHING, ENUM, HAS_FIELD_DEFAULT, MAP_ENTRY, PRECISION, PRECISION_DEFAULT, RECORD_DOC,
};
use super::{UNION, UNNAMED, parameter_of};
use crate::converter::{Converted, mismatch};
use crate::json::with_parameters;
use crate::json_text::free_form;
use crate::logical::{binary, integer, integer_type, parts};
use crate::nesting::Nesting;
use crate::options::Options;

struct Reader<'a> {
    options: Options,
    avro: &'a AvroSchema,
    /// A named type is converted once, however often it is used.
    converted: HashMap<NodeId, SchemaBuilder>,
    records: Nesting<NodeId>,
}

pub(super) fn schema(options: Options, avro: &AvroSchema) -> Converted<Option<Schema>> {
    if avro.node(avro.root()).name() == ANYTHING {
        return Ok(None);
    }
    let mut reader = Reader { options, avro, converted: HashMap::new(), records: Nesting::new() };
    Ok(Some(reader.convert(avro.root())?.build()))
}

impl Reader<'_> {
    fn convert(&mut self, id: NodeId) -> Converted<SchemaBuilder> {
        if let Some(builder) = self.converted.get(&id) {
            return Ok(builder.clone());
        }
        let node = self.avro.node(id);
        let is_record = matches!(node.kind, Kind::Record { .. });
        if is_record && !self.records.enter(id) {
            return Ok(free_form("object"));
        }
        let builder = self.convert_kind(node)?;
        let builder = match is_record && self.records.leave() && !self.records.is_empty() {
            true => free_form("object"),
            false => self.with_metadata(builder, id),
        };
        Ok(self.converted.entry(id).or_insert(builder).clone())
    }

    fn convert_kind(&mut self, node: &Node) -> Converted<SchemaBuilder> {
        let text = |name| node.property(name).and_then(Json::as_str);
        let kind = match (&node.kind, text("logicalType")) {
            _ if node.decimal_scale().is_some() => return Ok(decimal(node)),
            (Kind::Primitive("int"), Some("date")) => return Ok(Schema::date()),
            (Kind::Primitive("int"), Some("time-millis")) => return Ok(Schema::time()),
            (Kind::Primitive("long"), Some("timestamp-millis")) => return Ok(Schema::timestamp()),
            (Kind::Primitive("int"), _) => integer_type(text("connect.type"), Type::Int32),
            (Kind::Primitive("long"), logical) => {
                let name = logical.and_then(time_name).filter(|_| text("connect.name").is_none());
                return Ok(SchemaBuilder {
                    name: name.map(Into::into),
                    ..Schema::builder(Type::Int64)
                });
            }
            (Kind::Primitive("float"), _) => Type::Float32,
            (Kind::Primitive("double"), _) => Type::Float64,
            (Kind::Primitive("boolean"), _) => Type::Boolean,
            (Kind::Primitive("string"), _) => Type::String,
            (Kind::Primitive("bytes") | Kind::Fixed(_), _) => Type::Bytes,
            (Kind::Array(items), _) => match self.entry_types(*items) {
                Some([keys, values]) => Type::Map {
                    keys: self.convert(keys)?.build(),
                    values: self.convert(values)?.build(),
                },
                None => Type::Array(self.convert(*items)?.build()),
            },
            (Kind::Map(values), _) => Type::Map {
                keys: Schema::required(Type::String),
                values: self.convert(*values)?.build(),
            },
            (Kind::Enum { symbols, default }, _) => {
                return Ok(self.enumeration(node, symbols, default.as_deref()));
            }
            (Kind::Record { fields, .. }, _) => return self.record(node, fields),
            (Kind::Union(branches), _) => return self.union(branches),
            // Connect has no type for null alone.
            _ => return Ok(Schema::builder(Type::String).optional()),
        };
        Ok(Schema::builder(kind))
    }

    fn record(
        &mut self,
        node: &Node,
        fields: &[schema::formats::avro::Field],
    ) -> Converted<SchemaBuilder> {
        let mut converted = Vec::new();
        for field in fields {
            let mut builder = self.convert(field.node).map_err(|it| it.in_field(&field.name))?;
            // As in `AvroData`, that of a union is left out: it would replace each null.
            let is_union = matches!(self.avro.node(field.node).kind, Kind::Union(_));
            if let Some(default) = field.default.as_ref().filter(|_| !is_union) {
                let had_default = !builder.default.is_null();
                builder = self.with_default(builder, field.node, default);
                if !had_default && !builder.default.is_null() {
                    builder = builder.parameter(HAS_FIELD_DEFAULT, "true");
                }
            }
            converted.push(Field::new(field.name.as_str(), builder.build()));
        }
        let of_fields =
            fields.iter().map(|it| (parameter_of("field.doc", &it.name), it.doc.as_deref()));
        let docs = [(RECORD_DOC.to_owned(), node.doc())].into_iter().chain(of_fields);
        Ok(self.with_docs(Schema::builder(Type::Struct(converted)), docs))
    }

    fn enumeration(&self, node: &Node, symbols: &[String], default: Option<&str>) -> SchemaBuilder {
        let attributes = [("enum.doc", node.doc()), ("enum.default", default)];
        let attributes = attributes.map(|(name, it)| (parameter_of(name, node.simple_name()), it));
        let mut builder =
            self.with_docs(Schema::builder(Type::String), attributes).parameter(ENUM, node.name());
        let symbols = symbols.iter().map(|it| (format!("{ENUM}.{it}").into(), it.as_str().into()));
        builder.parameters.extend(symbols);
        builder
    }

    fn union(&mut self, branches: &[NodeId]) -> Converted<SchemaBuilder> {
        let avro = self.avro;
        let types = Vec::from_iter(branches.iter().copied().filter(|it| !avro.node(*it).is_null()));
        let is_optional = types.len() < branches.len();
        if let (&[only], true) = (&types[..], is_optional) {
            return Ok(self.convert(only)?.optional());
        }
        let mut fields: Vec<Field> = Vec::new();
        let mut name_counts = HashMap::<&str, usize>::new();
        types
            .iter()
            .for_each(|id| *name_counts.entry(avro.node(*id).simple_name()).or_default() += 1);
        for id in types {
            let node = avro.node(id);
            let needs_namespace = self.options.is_enhanced || name_counts[node.simple_name()] > 1;
            let name = if needs_namespace { node.name() } else { node.simple_name().into() };
            fields.push(Field::new(name, self.convert(id)?.optional().build()));
        }
        Ok(SchemaBuilder { is_optional, ..Schema::builder(Type::Struct(fields)).name(UNION) })
    }

    /// The types of the key and the value, if an array of this type is a map.
    fn entry_types(&self, id: NodeId) -> Option<[NodeId; 2]> {
        let node = self.avro.node(id);
        let Kind::Record { fields, .. } = &node.kind else { return None };
        let is_entry = node.name() == MAP_ENTRY || node.property("connect.internal.type").is_some();
        match &fields[..] {
            [key, value] if is_entry && key.name == "key" => Some([key.node, value.node]),
            _ => None,
        }
    }

    fn with_docs<'d>(
        &self,
        mut builder: SchemaBuilder,
        docs: impl IntoIterator<Item = (String, Option<&'d str>)>,
    ) -> SchemaBuilder {
        let docs = docs.into_iter().filter(|_| self.options.has_metadata);
        builder.parameters.extend(docs.filter_map(|(name, doc)| Some((name.into(), doc?.into()))));
        builder
    }

    fn with_metadata(&self, mut builder: SchemaBuilder, id: NodeId) -> SchemaBuilder {
        let node = self.avro.node(id);
        let text = |name| node.property(name).and_then(Json::as_str);
        if self.options.has_metadata {
            builder.doc = text("connect.doc").map(Into::into).or(builder.doc);
            builder = with_parameters(builder, node.property("connect.parameters"));
        }
        builder.version =
            node.property("connect.version").and_then(Json::as_integer).or(builder.version);
        for (name, value) in node.properties.iter().filter(|it| it.0.starts_with("avro")) {
            let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            builder = builder.parameter(name.as_str(), value);
        }
        let own = node.full_name().filter(|name| {
            let is_unnamed = name
                .strip_prefix(UNNAMED)
                .is_some_and(|it| it.bytes().all(|it| it.is_ascii_digit()));
            !is_unnamed && !matches!(node.kind, Kind::Fixed(_))
        });
        builder.name =
            builder.name.or(text("connect.name").map(str::to_owned).or(own).map(Into::into));
        match node.property("connect.default") {
            Some(default) => self.with_default(builder, id, default),
            None => builder,
        }
    }

    /// As in Confluent's converter, a default that is not of its type is ignored.
    fn with_default(&self, builder: SchemaBuilder, id: NodeId, default: &Json) -> SchemaBuilder {
        let default = self.avro.default_value(id, default);
        match default.and_then(|it| value(Some(&builder.clone().build()), it)) {
            Ok(default) => builder.default_value(default),
            Err(_) => builder,
        }
    }
}

/// Debezium's name for a time that Connect has no type for. The name tells transforms and sinks the
/// unit. Nanoseconds stay a plain number, because a column of a time type would round them.
fn time_name(logical_type: &str) -> Option<&'static str> {
    match logical_type {
        "time-micros" => Some("io.debezium.time.MicroTime"),
        "local-timestamp-millis" => Some("io.debezium.time.Timestamp"),
        "timestamp-micros" | "local-timestamp-micros" => Some("io.debezium.time.MicroTimestamp"),
        _ => None,
    }
}

fn decimal(node: &Node) -> SchemaBuilder {
    let builder = Schema::decimal(node.decimal_scale().unwrap_or_default());
    match node.property("precision").and_then(Json::as_integer::<i32>) {
        None | Some(PRECISION_DEFAULT) => builder,
        Some(precision) => builder.parameter(PRECISION, precision.to_string()),
    }
}

pub(super) fn value(schema: Option<&Schema>, data: Avro<'_>) -> Converted<Value> {
    match (schema, data) {
        (_, Avro::Null) => Ok(Value::Null),
        (Some(schema), data) if schema.name.as_deref() == Some(UNION) => branch(schema, data),
        (Some(schema), data) => typed(schema, data),
        (None, Avro::Object(members)) => match members.into_iter().find(|it| it.1 != Avro::Null) {
            None => Ok(Value::Null),
            Some((name, Avro::Array(entries))) if name == "map" => map_of_entries(None, entries),
            Some((_, Avro::Array(items))) => array(None, items),
            Some((_, Avro::Int(number))) => Ok(number.into()),
            Some((_, Avro::Long(number))) => Ok(number.into()),
            Some((_, scalar)) => typed(&Schema::required(Type::Bytes), scalar),
        },
        (None, _) => Err(mismatch()),
    }
}

fn typed(schema: &Schema, data: Avro<'_>) -> Converted<Value> {
    let (keys, items) = parts(Some(schema));
    match data {
        Avro::Boolean(is_true) => Ok(is_true.into()),
        Avro::Int(number) => integer(schema, number.into()),
        Avro::Long(number) => integer(schema, number),
        Avro::Float(number) => Ok(number.into()),
        Avro::Double(number) => Ok(number.into()),
        Avro::String(text) => Ok(text.into_owned().into()),
        Avro::Bytes(bytes) | Avro::Decimal(bytes, _) => binary(schema, &bytes),
        Avro::Array(entries) if keys.is_some() => map_of_entries(Some(schema), entries),
        Avro::Array(elements) => array(items, elements),
        // A recursive type becomes JSON text.
        Avro::Object(_) if matches!(schema.kind, Type::String) => {
            Ok(data.to_json(Notation::Plain).to_string().into())
        }
        Avro::Object(members) if keys.is_some() => {
            let entries = members
                .into_iter()
                .map(|(key, it)| Ok((key.into_owned().into(), value(items, it)?)));
            entries.collect::<Converted<_>>().map(Value::Map)
        }
        Avro::Object(members) => {
            // Collecting results would grow the vector several times for each record.
            let mut values = Vec::with_capacity(members.len());
            for (field, (_, it)) in schema.fields().iter().zip(members) {
                values.push(value(Some(&field.schema), it).map_err(|it| it.in_field(&field.name))?);
            }
            Ok(Struct::new(schema.clone(), values).into())
        }
        Avro::Null | Avro::Number(_) | Avro::Branch(..) => Err(mismatch()),
    }
}

/// The only branch of a union has no name.
fn branch(union: &Schema, data: Avro<'_>) -> Converted<Value> {
    let (index, data) = match data {
        Avro::Branch(name, data) => {
            let simple = name.rsplit('.').next().unwrap_or_default();
            (
                union
                    .field_index(&name)
                    .or_else(|| union.field_index(simple))
                    .ok_or_else(mismatch)?,
                *data,
            )
        }
        data => (0, data),
    };
    let mut values = vec![Value::Null; index];
    values.push(value(Some(&union.fields().get(index).ok_or_else(mismatch)?.schema), data)?);
    Ok(Struct::new(union.clone(), values).into())
}

fn array(items: Option<&Schema>, elements: Vec<Avro<'_>>) -> Converted<Value> {
    elements.into_iter().map(|it| value(items, it)).collect::<Converted<_>>().map(Value::Array)
}

fn map_of_entries(schema: Option<&Schema>, entries: Vec<Avro<'_>>) -> Converted<Value> {
    let (keys, values) = parts(schema);
    let entry = |entry| {
        let Avro::Object(members) = entry else { return Err(mismatch()) };
        let [(_, key), (_, it)] = <[_; 2]>::try_from(members).map_err(|_| mismatch())?;
        Ok((value(keys, key)?, value(values, it)?))
    };
    entries.into_iter().map(entry).collect::<Converted<_>>().map(Value::Map)
}
