//! JSON Schema, drafts 4 to 2020-12. A schema without a known `$schema` is of draft 7.
//!
//! A reader is compatible if it accepts every value that the writer accepts. That is proved keyword
//! by keyword, and a pair for which no proof is found is incompatible.

mod arrays;
mod bounds;
mod constants;
mod emptiness;
mod inclusion;
mod index;
mod objects;
mod pairs;
mod references;
mod scalars;
mod steps;
mod validation;
mod writer;

use std::sync::OnceLock;

use jsonschema::error::ValidationErrorKind;
use jsonschema::{Draft, Validator};
use serde_json::Value;

use crate::json::Json;
use crate::limits::LimitExceeded;
use crate::{DataError, Dependency, Incompatibility, Order, Result, SchemaError, Validation};
use index::Index;
pub use references::JsonReferences;

#[derive(Debug)]
pub(crate) struct JsonSchema {
    /// The dependencies, then the schema itself.
    pub(crate) sources: Vec<(String, Json)>,
    root: Value,
    /// With the names of their references.
    dependencies: Vec<(String, Value)>,
    /// Compiled at its first use.
    validator: OnceLock<Result<Validator, DataError>>,
}

pub(crate) fn parse(
    text: &str,
    dependencies: &[Dependency<'_>],
    validation: Validation,
) -> Result<JsonSchema> {
    let read = |text| serde_json::from_str::<Value>(text).map_err(SchemaError::new);
    let read_dependency = |it: &Dependency<'_>| {
        let document = serde_json::from_str(it.text);
        Ok((
            it.name.to_owned(),
            document.map_err(|error| SchemaError::new(error).in_dependency(it))?,
        ))
    };
    let sources = dependencies.iter().copied().chain([Dependency::new("", text)]);
    let schema = JsonSchema {
        root: read(text)?,
        dependencies: dependencies.iter().map(read_dependency).collect::<Result<_>>()?,
        sources: sources.map(|it| Ok((it.name.into(), it.text.parse()?))).collect::<Result<_>>()?,
        validator: OnceLock::new(),
    };
    if validation == Validation::Strict {
        check_meta_schema(&schema.root)?;
    }
    let mut index = Index::default();
    index.add(&schema)?;
    index.check_cycles()?;
    Ok(schema)
}

pub(crate) fn compare(
    reader: &JsonSchema,
    writer: &JsonSchema,
) -> Result<Vec<Incompatibility>, LimitExceeded> {
    let mut index = Index::default();
    for schema in [reader, writer] {
        index.add(schema).expect("it was indexed when it was parsed");
    }
    Ok(inclusion::Prover::new(&index).compare(&reader.root, &writer.root)?.into_iter().collect())
}

impl JsonSchema {
    pub(crate) fn print(&self, order: Order) -> String {
        self.source().in_order(order).to_string()
    }

    pub(crate) fn source(&self) -> &Json {
        &self.sources[self.sources.len() - 1].1
    }
}

fn draft_of(schema: &Value) -> Option<Draft> {
    let uri = schema.get("$schema")?.as_str()?;
    let drafts = [
        ("draft-04", Draft::Draft4),
        ("draft-06", Draft::Draft6),
        ("draft-07", Draft::Draft7),
        ("2019-09", Draft::Draft201909),
        ("2020-12", Draft::Draft202012),
    ];
    drafts.into_iter().find(|(name, _)| uri.contains(name)).map(|(_, draft)| draft)
}

/// Formats are not checked: many generators write a `$ref` or `$id` that is not a valid URI.
fn check_meta_schema(schema: &Value) -> Result<()> {
    let validator = match draft_of(schema) {
        Some(Draft::Draft4) => jsonschema::draft4::meta::validator(),
        Some(Draft::Draft6) => jsonschema::draft6::meta::validator(),
        Some(Draft::Draft201909) => jsonschema::draft201909::meta::validator(),
        Some(Draft::Draft202012) => jsonschema::draft202012::meta::validator(),
        _ => jsonschema::draft7::meta::validator(),
    };
    let mut errors = validator.iter_errors(schema);
    match errors.find(|error| !matches!(error.kind(), ValidationErrorKind::Format { .. })) {
        Some(error) => Err(SchemaError::new(format!(
            "at #{}: {}",
            error.instance_path(),
            error.masked_with("the value")
        ))),
        None => Ok(()),
    }
}
