//! Avro schemas, with the rules and the text of Apache Avro 1.12 for Java.
//!
//! The model is our own, because a schema's identity includes the properties of primitive types,
//! for which `apache-avro` has no place.

mod compatibility;
mod defaults;
mod parse;
mod print;

use std::fmt;

use crate::json::{Json, Members};

pub(crate) use compatibility::compare;
pub(crate) use parse::parse;
pub(crate) use print::{print, print_resolved};

const PRIMITIVES: [&str; 8] =
    ["null", "boolean", "int", "long", "float", "double", "bytes", "string"];

/// The types of a schema and its dependencies. A named type has one node.
#[derive(Debug)]
pub(crate) struct AvroSchema {
    nodes: Vec<Node>,
    root: NodeId,
    /// The nodes before this one belong to dependencies.
    first_own: NodeId,
}

/// An index into the nodes.
type NodeId = usize;

#[derive(Debug)]
struct Node {
    kind: Kind,
    /// Only for records, enums and fixed types.
    identity: Option<Identity>,
    properties: Members,
}

#[derive(Debug)]
enum Kind {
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

#[derive(Debug)]
struct Field {
    name: String,
    node: NodeId,
    doc: Option<String>,
    default: Option<Json>,
    /// None if ascending.
    order: Option<&'static str>,
    aliases: Vec<String>,
    properties: Members,
}

impl Node {
    const fn anonymous(kind: Kind) -> Self {
        Self { kind, identity: None, properties: Vec::new() }
    }

    /// The full name of a named type, or else the name of its kind.
    fn name(&self) -> String {
        match (&self.identity, &self.kind) {
            (Some(identity), _) => identity.name.to_string(),
            (None, Kind::Pending { name, .. }) => name.clone(),
            (None, kind) => kind.name().to_owned(),
        }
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
