//! The JSON form of schemas. As in Kafka, an optional property of the wrong type is ignored.

use connect_api::data::{Schema, SchemaBuilder, Text, Type};
use connect_api::{Error, Result};

use super::node::Node;
use super::read::Reader;
use super::scan::{self, Content, Kind};
use super::write::{self, Writer};
use crate::schemas::{self, Fields};

/// Parses a schema, or `null` for none.
pub(super) fn parse(text: &Text, reader: Reader) -> Result<Option<Schema>> {
    let mut tokens = Vec::new();
    scan::scan(text, Content::Schema, &mut tokens).map_err(Error::data)?;
    read(Node::root(text, &tokens), reader)
}

pub(super) fn serialize(schema: &Schema, writer: Writer) -> Result<Vec<u8>> {
    let mut out = Vec::new();
    write(schema, None, writer, &mut out).map(|()| out)
}

fn read(node: Node<'_>, reader: Reader) -> Result<Option<Schema>> {
    if node.kind() == Kind::Null {
        return Ok(None);
    }
    let kind = match node.get("type").and_then(Node::as_str).as_deref() {
        Some("array") => read_array(node, reader),
        Some("map") => read_map(node, reader),
        Some("struct") => read_struct(node, reader),
        name => primitive(name),
    };
    read_properties(kind?, node, reader).map(Some)
}

fn primitive(name: Option<&str>) -> Result<Type> {
    use Type::{Boolean, Bytes, Float32, Float64, Int8, Int16, Int32, Int64, String};
    let name = name.ok_or_else(|| Error::data("Schema must contain 'type' field"))?;
    let kinds = [Boolean, Bytes, Float32, Float64, Int8, Int16, Int32, Int64, String];
    let kind = kinds.into_iter().find(|kind| type_name(kind) == name);
    kind.ok_or_else(|| Error::data(format!("Unknown schema type: {name}")))
}

fn read_array(node: Node<'_>, reader: Reader) -> Result<Type> {
    let missing = || Error::data("Array schema did not specify the element type");
    read(node.get("items").ok_or_else(missing)?, reader)?.map(Type::Array).ok_or_else(missing)
}

fn read_map(node: Node<'_>, reader: Reader) -> Result<Type> {
    let missing = |part| Error::data(format!("Map schema did not specify the {part} type"));
    let keys = node.get("keys").ok_or_else(|| missing("key"))?;
    let values = node.get("values").ok_or_else(|| missing("value"))?;
    match (read(keys, reader)?, read(values, reader)?) {
        (Some(keys), Some(values)) => Ok(Type::Map { keys, values }),
        (None, _) => Err(schemas::invalid("keySchema cannot be null.")),
        (_, None) => Err(schemas::invalid("valueSchema cannot be null.")),
    }
}

fn read_struct(node: Node<'_>, reader: Reader) -> Result<Type> {
    let Some(nodes) = node.get("fields").filter(|fields| fields.kind() == Kind::Array) else {
        return Err(Error::data("Struct schema's \"fields\" argument is not an array."));
    };
    let unnamed = || Error::data("Struct schema's field name not specified properly");
    let mut fields = Fields::default();
    for node in nodes.children() {
        let name = node.get("field").and_then(Node::text).ok_or_else(unnamed)?;
        fields.add(name, read(node, reader)?.ok_or_else(unnamed)?)?;
    }
    Ok(fields.into_type())
}

fn read_properties(kind: Type, node: Node<'_>, reader: Reader) -> Result<Schema> {
    let parameters = node.get("parameters").into_iter().flat_map(Node::distinct_members);
    let parameters: Option<_> =
        parameters.map(|(name, value)| Some((name, value.text()?))).collect();
    let builder = SchemaBuilder {
        is_optional: node.get("optional").is_some_and(Node::is_true),
        name: node.get("name").and_then(Node::text),
        version: node.get("version").and_then(Node::integer).map(|version| version as i32),
        doc: node.get("doc").and_then(Node::text),
        parameters: parameters
            .ok_or_else(|| Error::data("Schema parameters must have string values."))?,
        ..Schema::builder(kind)
    };
    let schema = builder.build();
    match node.get("default") {
        None => Ok(schema),
        Some(default) => match reader.value(&schema, Some(default)) {
            // Kafka accepts a mistyped default, so the records themselves may be right.
            Err(_) if default.kind() != Kind::Null => Ok(schema),
            default => schemas::with_default(&schema, default?),
        },
    }
}

fn write(schema: &Schema, field: Option<&str>, writer: Writer, out: &mut Vec<u8>) -> Result<()> {
    out.extend_from_slice(b"{\"type\":");
    write::string(type_name(&schema.kind), out);
    match &schema.kind {
        Type::Array(items) => write(items, None, writer, property("items", out))?,
        Type::Map { keys, values } => {
            write(keys, None, writer, property("keys", out))?;
            write(values, None, writer, property("values", out))?;
        }
        Type::Struct(fields) => {
            write::join(*b"[]", fields, property("fields", out), |field, out| {
                write(&field.schema, Some(&field.name), writer, out)
            })?
        }
        _ => {}
    }
    write_properties(schema, writer, out)?;
    if let Some(field) = field {
        write::string(field, property("field", out));
    }
    out.push(b'}');
    Ok(())
}

fn write_properties(schema: &Schema, writer: Writer, out: &mut Vec<u8>) -> Result<()> {
    write::boolean(schema.is_optional, property("optional", out));
    if let Some(name) = &schema.name {
        write::string(name, property("name", out));
    }
    if let Some(version) = schema.version {
        write::integer(version, property("version", out));
    }
    if let Some(doc) = &schema.doc {
        write::string(doc, property("doc", out));
    }
    if !schema.parameters.is_empty() {
        write::join(
            *b"{}",
            &schema.parameters,
            property("parameters", out),
            |(name, value), out| {
                write::name(name, out);
                write::string(value, out);
                Ok(())
            },
        )?;
    }
    // A struct's schema cannot contain itself, and Java's converter cannot read such a default.
    let is_foreign = schema.default.as_struct().is_some_and(|it| it.schema() != schema);
    if !schema.default.is_null() && !is_foreign {
        writer.value(Some(schema), &schema.default, property("default", out))?;
    }
    Ok(())
}

/// Starts a further member of the open object.
fn property<'a>(name: &str, out: &'a mut Vec<u8>) -> &'a mut Vec<u8> {
    out.push(b',');
    write::name(name, out);
    out
}

const fn type_name(kind: &Type) -> &'static str {
    match kind {
        Type::Int8 => "int8",
        Type::Int16 => "int16",
        Type::Int32 => "int32",
        Type::Int64 => "int64",
        Type::Float32 => "float",
        Type::Float64 => "double",
        Type::Boolean => "boolean",
        Type::String => "string",
        Type::Bytes => "bytes",
        Type::Array(_) => "array",
        Type::Map { .. } => "map",
        Type::Struct(_) => "struct",
    }
}
