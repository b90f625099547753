//! Prints an Avro schema as Java's `Schema.toString` does. Unlike the Parsing Canonical Form, that
//! text keeps documentation, defaults and properties.

use std::collections::HashSet;

use super::{AvroSchema, Field, Identity, Kind, Name, NodeId, PRIMITIVES};
use crate::json::{Json, Members, members_in_order};
use crate::limits::Budget;
use crate::{Order, Result};

const COMPLEX_TYPES: [&str; 6] = ["record", "enum", "array", "map", "union", "fixed"];

struct Printer<'a> {
    schema: &'a AvroSchema,
    order: Order,
    /// Named types before this node are printed only by name.
    first_defined: NodeId,
    printed: HashSet<NodeId>,
    /// Counts levels of JSON, so that the text can be parsed again.
    budget: Budget,
}

/// The types of dependencies appear by name.
pub(crate) fn print(schema: &AvroSchema, order: Order) -> Result<String> {
    print_from(schema, order, schema.first_own)
}

/// The types of dependencies are defined in place.
pub(crate) fn print_resolved(schema: &AvroSchema) -> Result<String> {
    print_from(schema, Order::AsWritten, 0)
}

fn print_from(schema: &AvroSchema, order: Order, first_defined: NodeId) -> Result<String> {
    let (printed, budget) = (HashSet::new(), Budget::default());
    let mut printer = Printer { schema, order, first_defined, printed, budget };
    Ok(printer.node(schema.root, None)?.to_string())
}

impl Printer<'_> {
    fn node(&mut self, id: NodeId, space: Option<&str>) -> Result<Json> {
        let node = &self.schema.nodes[id];
        match (&node.identity, &node.kind) {
            (Some(identity), _) if id < self.first_defined || !self.printed.insert(id) => {
                return Ok(qualified(&identity.name, space));
            }
            (_, Kind::Primitive(name)) if node.properties.is_empty() => {
                return Ok(Json::text(*name));
            }
            _ => {}
        }
        self.budget.enter()?;
        let json = match &node.kind {
            Kind::Union(branches) => {
                Json::Array(branches.iter().map(|it| self.node(*it, space)).collect::<Result<_>>()?)
            }
            _ => Json::Object(self.definition(id, space)?),
        };
        self.budget.leave();
        Ok(json)
    }

    fn definition(&mut self, id: NodeId, space: Option<&str>) -> Result<Members> {
        let node = &self.schema.nodes[id];
        let mut members = vec![("type".to_owned(), Json::text(node.kind.name()))];
        let own_space = node.identity.as_ref().and_then(|it| it.name.space.as_deref());
        if let Some(Identity { name, doc, .. }) = &node.identity {
            put(&mut members, "name", Some(Json::text(&name.simple)));
            let namespace = (own_space != space).then(|| Json::text(own_space.unwrap_or_default()));
            put(&mut members, "namespace", namespace);
            put(&mut members, "doc", doc.as_ref().map(Json::text));
        }
        let content = match &node.kind {
            Kind::Record { fields, .. } => Some(("fields", self.fields(fields, own_space)?)),
            Kind::Enum { symbols, default } => {
                put(
                    &mut members,
                    "symbols",
                    Some(Json::Array(symbols.iter().map(Json::text).collect())),
                );
                default.as_ref().map(|symbol| ("default", Json::text(symbol)))
            }
            Kind::Fixed(size) => Some(("size", Json::Integer(size.to_string()))),
            Kind::Array(items) => Some(("items", self.node(*items, space)?)),
            Kind::Map(values) => Some(("values", self.node(*values, space)?)),
            Kind::Primitive(_) | Kind::Union(_) | Kind::Pending { .. } => None,
        };
        members.extend(content.map(|(name, value)| (name.to_owned(), value)));
        members.extend(members_in_order(&node.properties, self.order));
        let aliases = node.identity.iter().flat_map(|identity| &identity.aliases);
        put(&mut members, "aliases", self.aliases(aliases.map(|it| qualified(it, own_space))));
        Ok(members)
    }

    fn fields(&mut self, fields: &[Field], space: Option<&str>) -> Result<Json> {
        // The array, and the object of each field.
        self.budget.enter().and_then(|()| self.budget.enter())?;
        let mut printed = Vec::new();
        for field in fields {
            let mut members = vec![("name".to_owned(), Json::text(&field.name))];
            put(&mut members, "type", Some(self.node(field.node, space)?));
            put(&mut members, "doc", field.doc.as_ref().map(Json::text));
            put(&mut members, "default", field.default.as_ref().map(|it| it.in_order(self.order)));
            put(&mut members, "order", field.order.map(Json::text));
            put(&mut members, "aliases", self.aliases(field.aliases.iter().map(Json::text)));
            members.extend(members_in_order(&field.properties, self.order));
            printed.push(Json::Object(members));
        }
        (0..2).for_each(|_| self.budget.leave());
        Ok(Json::Array(printed))
    }

    fn aliases(&self, names: impl Iterator<Item = Json>) -> Option<Json> {
        let mut names = Vec::from_iter(names);
        if self.order == Order::Sorted {
            names.sort_by(|one, other| one.as_str().cmp(&other.as_str()));
        }
        (!names.is_empty()).then_some(Json::Array(names))
    }
}

fn put(members: &mut Members, name: &str, value: Option<Json>) {
    members.extend(value.map(|value| (name.to_owned(), value)));
}

/// The simple name, if that is unambiguous in this namespace.
fn qualified(name: &Name, space: Option<&str>) -> Json {
    let is_keyword = PRIMITIVES.iter().chain(&COMPLEX_TYPES).any(|it| *it == name.simple);
    let is_simple = name.space.as_deref() == space && !is_keyword;
    Json::Text(if is_simple { name.simple.clone() } else { name.to_string() })
}
