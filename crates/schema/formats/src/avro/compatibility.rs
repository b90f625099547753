//! Decides whether a reader's Avro schema can read a writer's data, with the verdicts of Java's
//! `SchemaCompatibility`.

use std::collections::{HashMap, HashSet};

use super::{AvroSchema, Field, Identity, Kind, Node, NodeId};
use crate::Incompatibility;
use crate::compatibility::REPORTED_COUNT_MAX;
use crate::limits::{Budget, LimitExceeded};

struct Checker<'a> {
    reader: &'a [Node],
    writer: &'a [Node],
    /// By reader and writer. A pair that is being checked counts as compatible.
    verdicts: HashMap<(NodeId, NodeId), bool>,
    path: Vec<&'a str>,
    found: Vec<Incompatibility>,
    /// Refuses the pair even inside a branch of a union, since Java's reader would throw.
    ambiguity: Option<Incompatibility>,
    budget: Budget,
}

type Verdict = Result<bool, LimitExceeded>;

pub(crate) fn compare(
    reader: &AvroSchema,
    writer: &AvroSchema,
) -> Result<Vec<Incompatibility>, LimitExceeded> {
    let mut checker = Checker {
        reader: &reader.nodes,
        writer: &writer.nodes,
        verdicts: HashMap::new(),
        path: Vec::new(),
        found: Vec::new(),
        ambiguity: None,
        budget: Budget::default(),
    };
    if checker.check(reader.root, writer.root)? {
        checker.found.clear();
    }
    Ok(checker.ambiguity.into_iter().chain(checker.found).collect())
}

impl<'a> Checker<'a> {
    fn check(&mut self, reader: NodeId, writer: NodeId) -> Verdict {
        self.budget.enter()?;
        let is_compatible = match self.verdicts.get(&(reader, writer)) {
            Some(true) => true,
            Some(false) => self.mismatch(reader, writer),
            None => {
                self.verdicts.insert((reader, writer), true);
                let is_compatible = self.check_new(reader, writer)?;
                self.verdicts.insert((reader, writer), is_compatible);
                is_compatible
            }
        };
        self.budget.leave();
        Ok(is_compatible)
    }

    fn check_new(&mut self, reader: NodeId, writer: NodeId) -> Verdict {
        let (read, written) = (&self.reader[reader], &self.writer[writer]);
        Ok(match (&read.kind, &written.kind) {
            (_, Kind::Union(branches)) => {
                branches.iter().try_fold(true, |all, it| Ok(all & self.check(reader, *it)?))?
            }
            (Kind::Union(branches), _) => self.check_branches(branches, writer)?,
            (Kind::Primitive(read), Kind::Primitive(written)) if is_promotion(written, read) => {
                true
            }
            (Kind::Array(read), Kind::Array(written)) | (Kind::Map(read), Kind::Map(written)) => {
                self.check(*read, *written)?
            }
            (Kind::Fixed(size), Kind::Fixed(written_size)) => {
                self.check_names(read, written) & self.check_sizes(*size, *written_size)
            }
            (Kind::Enum { symbols, default }, Kind::Enum { symbols: written_symbols, .. }) => {
                self.budget.spend(symbols.len() + written_symbols.len())?;
                self.check_names(read, written)
                    & (default.is_some() || self.check_symbols(symbols, written_symbols))
            }
            (Kind::Record { fields, .. }, Kind::Record { fields: written_fields, .. }) => {
                self.check_names(read, written) & self.check_fields(fields, written_fields)?
            }
            _ => self.mismatch(reader, writer),
        })
    }

    /// Reports the findings in the branch of the same name, if there is one.
    fn check_branches(&mut self, branches: &[NodeId], writer: NodeId) -> Verdict {
        let (before, name) = (self.found.len(), self.writer[writer].name());
        let mut of_namesake = Vec::new();
        for branch in branches {
            let is_compatible = self.check(*branch, writer)?;
            let found = self.found.split_off(before);
            if is_compatible {
                return Ok(true);
            } else if self.reader[*branch].name() == name {
                of_namesake = found;
            }
        }
        if of_namesake.is_empty() {
            let description = format!("the reader's union lacks the writer's type {name}");
            let remedy = format!("keep {name} in the union of both schemas");
            return Ok(self.report("MISSING_UNION_BRANCH", description, remedy));
        }
        self.found.extend(of_namesake);
        Ok(false)
    }

    fn check_fields(&mut self, fields: &'a [Field], written: &[Field]) -> Verdict {
        let alias_count: usize = fields.iter().map(|field| field.aliases.len()).sum();
        self.budget.spend(fields.len() + alias_count + written.len())?;
        let written: HashMap<&String, NodeId> =
            written.iter().map(|it| (&it.name, it.node)).collect();
        let mut is_compatible = true;
        for field in fields {
            self.path.push(&field.name);
            let mut matches =
                [&field.name].into_iter().chain(&field.aliases).filter_map(|it| written.get(it));
            is_compatible &= match (matches.next(), matches.next()) {
                (Some(writer), None) => self.check(field.node, *writer)?,
                (None, _) => field.default.is_some() || self.missing_default(field),
                (Some(_), Some(_)) => self.ambiguous(field),
            };
            self.path.pop();
        }
        Ok(is_compatible)
    }

    fn check_names(&mut self, read: &Node, written: &Node) -> bool {
        let (Some(Identity { name, aliases, .. }), Some(Identity { name: written, .. })) =
            (&read.identity, &written.identity)
        else {
            return true;
        };
        // Java finds no alias without a namespace on a type that has one.
        let has_alias =
            aliases.contains(written) && (written.space.is_some() || name.space.is_none());
        name.simple == written.simple || has_alias || {
            let description =
                format!("the reader's type is named {name}, and the writer's {written}");
            let remedy = format!("keep the name, or add {written} to the reader's aliases");
            self.report("NAME_MISMATCH", description, remedy)
        }
    }

    fn check_sizes(&mut self, read: i32, written: i32) -> bool {
        read == written || {
            let description =
                format!("the reader expects {read} bytes, and the writer has {written}");
            self.report("FIXED_SIZE_MISMATCH", description, "keep the size, and add a field".into())
        }
    }

    fn check_symbols(&mut self, read: &[String], written: &[String]) -> bool {
        let read: HashSet<&String> = read.iter().collect();
        let missing = written.iter().filter(|symbol| !read.contains(symbol)).map(String::as_str);
        let missing = Vec::from_iter(missing).join(", ");
        missing.is_empty() || {
            let description = format!("the reader's enum lacks the symbols {missing}");
            let remedy = "keep the symbols of both enums equal, or give the reader's a default";
            self.report("MISSING_ENUM_SYMBOLS", description, remedy.into())
        }
    }

    fn missing_default(&mut self, Field { name, .. }: &Field) -> bool {
        let description =
            format!("the reader's field {name} has no default, and the writer lacks it");
        let remedy = format!("give {name} a default before it is added or removed");
        self.report("READER_FIELD_MISSING_DEFAULT_VALUE", description, remedy)
    }

    fn ambiguous(&mut self, Field { name, .. }: &Field) -> bool {
        let description = format!("the reader's field {name} matches several fields of the writer");
        let remedy = format!("remove an alias from {name}");
        self.ambiguity =
            Some(Incompatibility::new("AMBIGUOUS_ALIAS", self.path(), description, remedy));
        false
    }

    fn mismatch(&mut self, reader: NodeId, writer: NodeId) -> bool {
        let (read, written) = (self.reader[reader].name(), self.writer[writer].name());
        let description =
            format!("the reader's type {read} cannot read the writer's type {written}");
        let remedy = "keep the type, and add a field with a default for the new type";
        self.report("TYPE_MISMATCH", description, remedy.into())
    }

    /// Returns the verdict.
    fn report(&mut self, kind: &'static str, description: String, remedy: String) -> bool {
        if self.found.len() < REPORTED_COUNT_MAX {
            self.found.push(Incompatibility::new(kind, self.path(), description, remedy));
        }
        false
    }

    fn path(&self) -> String {
        format!("/{}", self.path.join("/"))
    }
}

pub(super) fn is_promotion(written: &str, read: &str) -> bool {
    written == read
        || matches!(
            (written, read),
            ("int", "long" | "float" | "double")
                | ("long", "float" | "double")
                | ("float", "double")
                | ("string", "bytes")
                | ("bytes", "string")
        )
}
