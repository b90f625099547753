//! Parses an Avro schema. It accepts what Java's `Schema.Parser` accepts: comments, names that are
//! defined later, and a repeated definition that equals the first.

use std::collections::{HashMap, HashSet};
use std::hash::Hash;

use super::defaults::check_default;
use super::{AvroSchema, Field, Identity, Kind, Name, Node, NodeId, PRIMITIVES};
use crate::json::{Dialect, Json, Members, members_in_order};
use crate::limits::Budget;
use crate::{Dependency, Order, Result, SchemaError, Validation};

/// The members that are never properties.
const TYPE_KEYS: [&str; 10] =
    ["doc", "fields", "items", "name", "namespace", "size", "symbols", "values", "type", "aliases"];
const FIELD_KEYS: [&str; 6] = ["default", "doc", "name", "order", "type", "aliases"];
/// The largest array of a JVM.
const FIXED_SIZE_MAX: i32 = i32::MAX - 8;
/// Each type has a copy of its namespace.
const NAMESPACE_SIZE_MAX: usize = 1000;

struct Parser {
    nodes: Vec<Node>,
    defined: HashMap<String, NodeId>,
    /// The full names of the records whose fields are being parsed.
    enclosing: Vec<String>,
    validation: Validation,
    budget: Budget,
}

pub(crate) fn parse(
    text: &str,
    dependencies: &[Dependency<'_>],
    validation: Validation,
) -> Result<AvroSchema> {
    let mut parser = Parser {
        nodes: Vec::new(),
        defined: HashMap::new(),
        enclosing: Vec::new(),
        validation: Validation::Lenient,
        budget: Budget::default(),
    };
    for dependency in dependencies {
        parser.document(dependency.text).map_err(|error| error.in_dependency(dependency))?;
    }
    parser.validation = validation;
    let first_own = parser.nodes.len();
    let root = parser.document(text)?;
    Ok(AvroSchema { nodes: parser.nodes, root, first_own })
}

impl Parser {
    fn document(&mut self, text: &str) -> Result<NodeId> {
        let first = self.nodes.len();
        let mut root = self.parse(&Json::parse(text, Dialect::Avro)?, None)?;
        let mut targets = HashMap::new();
        for (id, node) in self.nodes.iter().enumerate().skip(first) {
            if let Kind::Pending { name, .. } = &node.kind {
                let undefined = || SchemaError::new(format!("the type {name} is not defined"));
                targets.insert(id, *self.defined.get(name).ok_or_else(undefined)?);
            }
        }
        let resolve = |id: &mut NodeId| *id = targets.get(id).copied().unwrap_or(*id);
        resolve(&mut root);
        for node in &mut self.nodes[first..] {
            match &mut node.kind {
                Kind::Record { fields, .. } => {
                    fields.iter_mut().for_each(|field| resolve(&mut field.node));
                }
                Kind::Array(id) | Kind::Map(id) => resolve(id),
                Kind::Union(branches) => branches.iter_mut().for_each(resolve),
                _ => {}
            }
        }
        for node in &self.nodes[first..] {
            match &node.kind {
                Kind::Record { fields, .. } if self.validation == Validation::Strict => {
                    fields
                        .iter()
                        .try_for_each(|it| check_default(&self.nodes, it, &mut self.budget))?;
                }
                Kind::Union(branches) => {
                    expect_distinct(
                        branches.iter().map(|id| self.nodes[*id].name()),
                        "union type",
                    )?;
                }
                _ => {}
            }
        }
        Ok(root)
    }

    fn parse(&mut self, json: &Json, space: Option<&str>) -> Result<NodeId> {
        match json {
            Json::Text(name) => Ok(self.find(name, space)),
            Json::Array(branches) => self.union(branches, space),
            Json::Object(_) => self.definition(json, space),
            _ => Err(SchemaError::new(format!("{json} is not a type"))),
        }
    }

    fn find(&mut self, name: &str, space: Option<&str>) -> NodeId {
        if let Some(primitive) = primitive(name) {
            return self.add(Node::anonymous(primitive));
        }
        let full = match space {
            Some(space) if !name.contains('.') => format!("{space}.{name}"),
            _ => name.to_owned(),
        };
        if let Some(id) = self.defined.get(&full).or(self.defined.get(name)) {
            return *id;
        }
        let is_enclosing = self.enclosing.contains(&full);
        self.add(Node::anonymous(Kind::Pending { name: full, is_enclosing }))
    }

    fn union(&mut self, branches: &[Json], space: Option<&str>) -> Result<NodeId> {
        if branches.iter().any(|branch| branch.as_array().is_some()) {
            return Err(SchemaError::new("a union cannot contain a union"));
        }
        let branches = branches.iter().map(|it| self.parse(it, space)).collect::<Result<_>>()?;
        Ok(self.add(Node::anonymous(Kind::Union(branches))))
    }

    fn definition(&mut self, json: &Json, space: Option<&str>) -> Result<NodeId> {
        let type_name = required(json, "type", Json::as_str, "a string")?;
        let mut child = |key| self.parse(required(json, key, Some, "a type")?, space);
        let kind = match type_name {
            "record" | "error" | "enum" | "fixed" => return self.named(json, type_name, space),
            "array" => Kind::Array(child("items")?),
            "map" => Kind::Map(child("values")?),
            _ => primitive(type_name).ok_or_else(|| unknown_type(type_name))?,
        };
        Ok(self.add(Node { kind, identity: None, properties: properties(json, &TYPE_KEYS) }))
    }

    fn named(&mut self, json: &Json, type_name: &str, space: Option<&str>) -> Result<NodeId> {
        let identity = self.identity(json, space)?;
        let mut properties = properties(json, &TYPE_KEYS);
        let kind = match type_name {
            "enum" => {
                properties.retain(|(name, _)| name != "default");
                self.enumeration(json)
            }
            "fixed" => {
                let size =
                    |it: &Json| it.as_integer().filter(|it| (0..=FIXED_SIZE_MAX).contains(it));
                required(json, "size", size, "a number of bytes").map(Kind::Fixed)
            }
            _ => self.record(json, &identity.name, type_name == "error"),
        };
        let kind = kind.map_err(|error| within(type_name, &identity.name.simple, &error))?;
        self.define(Node { kind, identity: Some(identity), properties })
    }

    fn define(&mut self, node: Node) -> Result<NodeId> {
        let name = node.name();
        match self.defined.get(&name) {
            Some(first) if self.are_equal(&self.nodes[*first], &node) => Ok(*first),
            Some(_) => Err(SchemaError::new(format!("the type {name} has two definitions"))),
            None => {
                self.defined.insert(name, self.nodes.len());
                Ok(self.add(node))
            }
        }
    }

    fn identity(&self, json: &Json, space: Option<&str>) -> Result<Identity> {
        let space = json.get("namespace").and_then(Json::as_str).or(space);
        let name = Name::new(required(json, "name", Json::as_str, "a string")?, space);
        if name.space.as_ref().is_some_and(|space| space.len() > NAMESPACE_SIZE_MAX) {
            return Err(SchemaError::new(format!(
                "a namespace exceeds {NAMESPACE_SIZE_MAX} bytes"
            )));
        }
        name.to_string().split('.').try_for_each(|part| self.check_name(part))?;
        if name.space.is_none() && primitive(&name.simple).is_some() {
            return Err(SchemaError::new(format!("a type cannot be named {name}")));
        }
        let aliases = aliases(json)?.into_iter().map(|it| Name::new(&it, name.space.as_deref()));
        let aliases = distinct(aliases);
        aliases.iter().try_for_each(|alias| self.check_name(&alias.simple))?;
        Ok(Identity { name, doc: doc(json), aliases })
    }

    fn enumeration(&self, json: &Json) -> Result<Kind> {
        let symbols = required(json, "symbols", strings, "an array of strings")?;
        symbols.iter().try_for_each(|symbol| self.check_name(symbol))?;
        expect_distinct(symbols.iter().cloned(), "symbol")?;
        match json.get("default").and_then(Json::as_str).map(str::to_owned) {
            Some(default) if !symbols.contains(&default) => {
                Err(SchemaError::new(format!("the default {default} is not one of its symbols")))
            }
            default => Ok(Kind::Enum { symbols, default }),
        }
    }

    fn record(&mut self, json: &Json, name: &Name, is_error: bool) -> Result<Kind> {
        let mut fields = Vec::new();
        self.enclosing.push(name.to_string());
        for field in required(json, "fields", Json::as_array, "an array")? {
            let field_name = required(field, "name", Json::as_str, "a string in each field")?;
            let node = required(field, "type", Some, "a type")
                .and_then(|it| self.parse(it, name.space.as_deref()));
            let field = node.and_then(|node| self.field(field, field_name, node));
            let field = field.map_err(|error| within("field", field_name, &error))?;
            if self.validation == Validation::Strict {
                // As in Java, also before the names that are defined later are resolved.
                check_default(&self.nodes, &field, &mut self.budget)?;
            }
            fields.push(field);
        }
        self.enclosing.pop();
        expect_distinct(fields.iter().map(|field| field.name.clone()), "field")?;
        Ok(Kind::Record { fields, is_error })
    }

    fn field(&self, json: &Json, name: &str, node: NodeId) -> Result<Field> {
        self.check_name(name)?;
        let order = json.get("order").map(|it| it.as_str().unwrap_or_default().to_lowercase());
        let order = match order.as_deref() {
            None | Some("ascending") => None,
            Some("descending") => Some("descending"),
            Some("ignore") => Some("ignore"),
            _ => return Err(SchemaError::new("\"order\" must be ascending, descending or ignore")),
        };
        let default = match (json.get("default"), &self.nodes[node].kind) {
            (Some(Json::Text(text)), Kind::Primitive("float" | "double")) => {
                Some(parse_double(text).map_or_else(|| Json::text(text), Json::double))
            }
            (default, _) => default.cloned(),
        };
        let (aliases, properties) = (distinct(aliases(json)?), properties(json, &FIELD_KEYS));
        Ok(Field {
            name: name.to_owned(),
            node,
            doc: doc(json),
            default,
            order,
            aliases,
            properties,
        })
    }

    fn check_name(&self, name: &str) -> Result<()> {
        let is_letter = |it: char| it == '_' || it.is_alphabetic() && it.len_utf16() == 1;
        let is_valid = name.starts_with(is_letter)
            && name.chars().all(|it| is_letter(it) || it.is_ascii_digit());
        if is_valid || self.validation == Validation::Lenient {
            return Ok(());
        }
        Err(SchemaError::new(format!(
            "the name {name:?} must start with a letter or _, and have only those and digits"
        )))
    }

    /// Java's `equals`, which ignores documentation and aliases.
    fn are_equal(&self, one: &Node, other: &Node) -> bool {
        let sorted = |members| members_in_order(members, Order::Sorted);
        let same = |one: &NodeId, other: &NodeId| {
            let (node, other_node) = (&self.nodes[*one], &self.nodes[*other]);
            one == other || node.identity.is_none() && self.are_equal(node, other_node)
        };
        let default = |field: &Field| field.default.as_ref().map(|it| it.in_order(Order::Sorted));
        let same_field = |(one, other): (&Field, &Field)| {
            (&one.name, one.order, default(one)) == (&other.name, other.order, default(other))
                && members_in_order(&one.properties, Order::Sorted)
                    == members_in_order(&other.properties, Order::Sorted)
                && same(&one.node, &other.node)
        };
        let has_same_kind = match (&one.kind, &other.kind) {
            (Kind::Primitive(one), Kind::Primitive(other)) => one == other,
            (Kind::Fixed(one), Kind::Fixed(other)) => one == other,
            (Kind::Enum { symbols: one, .. }, Kind::Enum { symbols: other, .. }) => one == other,
            (Kind::Array(one), Kind::Array(other)) | (Kind::Map(one), Kind::Map(other)) => {
                same(one, other)
            }
            (Kind::Union(one), Kind::Union(other)) => {
                one.len() == other.len() && one.iter().zip(other).all(|it| same(it.0, it.1))
            }
            (Kind::Record { fields: one, .. }, Kind::Record { fields: other, .. }) => {
                one.len() == other.len() && one.iter().zip(other).all(same_field)
            }
            _ => false,
        };
        has_same_kind && sorted(&one.properties) == sorted(&other.properties)
    }

    fn add(&mut self, node: Node) -> NodeId {
        self.nodes.push(node);
        self.nodes.len() - 1
    }
}

fn primitive(name: &str) -> Option<Kind> {
    PRIMITIVES.into_iter().find(|it| *it == name).map(Kind::Primitive)
}

/// As `Double.parseDouble`, without hexadecimal numbers.
fn parse_double(text: &str) -> Option<f64> {
    let text = java::trim(text);
    let digits = match text.trim_start_matches(['+', '-']) {
        "NaN" | "Infinity" => text,
        rest if rest.starts_with(char::is_alphabetic) => return None,
        _ => text.strip_suffix(['d', 'D', 'f', 'F']).unwrap_or(text),
    };
    digits.parse().ok()
}

fn required<'a, T>(
    json: &'a Json,
    key: &str,
    convert: impl FnOnce(&'a Json) -> Option<T>,
    expected: &str,
) -> Result<T> {
    let value = json.get(key).and_then(convert);
    value.ok_or_else(|| SchemaError::new(format!("\"{key}\" must be {expected}")))
}

fn strings(json: &Json) -> Option<Vec<String>> {
    json.as_array()?.iter().map(|it| it.as_str().map(str::to_owned)).collect()
}

fn aliases(json: &Json) -> Result<Vec<String>> {
    match json.get("aliases") {
        Some(_) => required(json, "aliases", strings, "an array of strings"),
        None => Ok(Vec::new()),
    }
}

fn doc(json: &Json) -> Option<String> {
    json.get("doc")?.as_str().map(str::to_owned)
}

fn properties(json: &Json, reserved: &[&str]) -> Members {
    json.members().iter().filter(|(name, _)| !reserved.contains(&name.as_str())).cloned().collect()
}

fn distinct<T: Clone + Eq + Hash>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut seen = HashSet::new();
    items.into_iter().filter(|item| seen.insert(item.clone())).collect()
}

fn expect_distinct(mut names: impl Iterator<Item = String>, noun: &str) -> Result<()> {
    let mut seen = HashSet::new();
    let repeated = names.find(|name| !seen.insert(name.clone()));
    repeated.map_or(Ok(()), |name| Err(SchemaError::new(format!("the {noun} {name} is repeated"))))
}

fn unknown_type(name: &str) -> SchemaError {
    SchemaError::new(format!(
        "\"type\" is {name:?}, but must be a primitive type, record, error, enum, fixed, array or \
         map; a named type is used without the object around it"
    ))
}

fn within(noun: &str, name: &str, error: &SchemaError) -> SchemaError {
    SchemaError::new(format!("{noun} {name}: {error}"))
}
