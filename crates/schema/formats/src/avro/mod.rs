//! Avro schemas and data, with the rules and the text of Apache Avro 1.12 for Java.
//!
//! The model is our own, because a schema's identity includes the properties of primitive types,
//! for which `apache-avro` has no place.

mod compatibility;
mod decode;
mod defaults;
mod deserializer;
mod encode;
mod parse;
mod print;
mod serializer;
mod times;
mod value;

use std::fmt;

use crate::json::{Json, Members};

pub(crate) use compatibility::compare;
pub use decode::Branches;
pub(crate) use decode::DECIMAL_BYTES_MAX;
pub(crate) use parse::parse;
pub(crate) use print::{print, print_resolved};
pub use value::Value;
pub(crate) use value::{ESCAPED_DOT, decimal_text};

const PRIMITIVES: [&str; 8] =
    ["null", "boolean", "int", "long", "float", "double", "bytes", "string"];

/// The types of a schema and its dependencies. A named type has one node.
#[derive(Debug)]
pub struct AvroSchema {
    nodes: Vec<Node>,
    root: NodeId,
    /// The nodes before this one belong to dependencies.
    first_own: NodeId,
}

/// An index into the nodes.
pub type NodeId = usize;

/// A type.
#[derive(Debug)]
pub struct Node {
    /// Its content.
    pub kind: Kind,
    /// Only for records, enums and fixed types.
    identity: Option<Identity>,
    /// The attributes that Avro does not interpret, and those of logical types.
    pub properties: Members,
}

/// The content of a type.
#[derive(Debug)]
#[expect(missing_docs, reason = "the names are those of the specification")]
pub enum Kind {
    Primitive(&'static str),
    Record {
        fields: Vec<Field>,
        is_error: bool,
    },
    Enum {
        symbols: Vec<String>,
        default: Option<String>,
    },
    Fixed(i32),
    Array(NodeId),
    Map(NodeId),
    Union(Vec<NodeId>),
    /// A name that is not defined yet. No node of a parsed schema refers to such a node.
    Pending {
        name: String,
        is_enclosing: bool,
    },
}

#[derive(Debug)]
struct Identity {
    name: Name,
    doc: Option<String>,
    aliases: Vec<Name>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Name {
    space: Option<String>,
    simple: String,
}

/// A field of a record.
#[derive(Debug)]
#[expect(missing_docs, reason = "the names are those of the specification")]
pub struct Field {
    pub name: String,
    pub node: NodeId,
    pub doc: Option<String>,
    pub default: Option<Json>,
    /// None if ascending.
    order: Option<&'static str>,
    aliases: Vec<String>,
    properties: Members,
}

impl AvroSchema {
    /// The type of the whole schema.
    pub const fn root(&self) -> NodeId {
        self.root
    }

    /// A type of this schema.
    pub fn node(&self, id: NodeId) -> &Node {
        &self.nodes[id]
    }

    /// Confluent's serializers write a top-level `bytes` without its length.
    fn is_raw(&self) -> bool {
        matches!(self.nodes[self.root].kind, Kind::Primitive("bytes"))
    }
}

impl Node {
    const fn anonymous(kind: Kind) -> Self {
        Self { kind, identity: None, properties: Vec::new() }
    }

    /// The full name of a named type, or else the name of its kind.
    pub fn name(&self) -> String {
        match (&self.identity, &self.kind) {
            (Some(identity), _) => identity.name.to_string(),
            (None, Kind::Pending { name, .. }) => name.clone(),
            (None, kind) => kind.name().to_owned(),
        }
    }

    /// The name of a record, an enum or a fixed type, with its namespace.
    pub fn full_name(&self) -> Option<String> {
        self.identity.as_ref().map(|it| it.name.to_string())
    }

    /// As [`Self::name`], without the namespace.
    pub fn simple_name(&self) -> &str {
        self.identity.as_ref().map_or(self.kind.name(), |it| &it.name.simple)
    }

    /// The documentation of a named type.
    pub fn doc(&self) -> Option<&str> {
        self.identity.as_ref()?.doc.as_deref()
    }

    /// The value of a property.
    pub fn property(&self, name: &str) -> Option<&Json> {
        self.properties.iter().find(|it| it.0 == name).map(|it| &it.1)
    }

    /// The scale, if this is a decimal.
    pub fn decimal_scale(&self) -> Option<i32> {
        let is_binary = matches!(self.kind, Kind::Primitive("bytes") | Kind::Fixed(_));
        (is_binary && self.property("logicalType")?.as_str()? == "decimal").then_some(())?;
        self.property("scale").map_or(Some(0), Json::as_integer)
    }

    /// Whether this is the type `null`.
    pub fn is_null(&self) -> bool {
        matches!(self.kind, Kind::Primitive("null"))
    }
}

impl Kind {
    const fn name(&self) -> &'static str {
        match self {
            Self::Primitive(name) => name,
            Self::Record { is_error: true, .. } => "error",
            Self::Record { .. } | Self::Pending { .. } => "record",
            Self::Enum { .. } => "enum",
            Self::Fixed(_) => "fixed",
            Self::Array(_) => "array",
            Self::Map(_) => "map",
            Self::Union(_) => "union",
        }
    }
}

impl Name {
    /// A dot in the name overrides the namespace.
    fn new(name: &str, space: Option<&str>) -> Self {
        let (space, simple) = name.rsplit_once('.').map_or((space, name), |it| (Some(it.0), it.1));
        Self { space: space.filter(|it| !it.is_empty()).map(str::to_owned), simple: simple.into() }
    }
}

impl fmt::Display for Name {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.space.iter().try_for_each(|space| write!(formatter, "{space}."))?;
        formatter.write_str(&self.simple)
    }
}
