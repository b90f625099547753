//! Validates data with `jsonschema`. Formats are annotations, and are not checked.

use jsonschema::{Draft, Retrieve, Uri, Validator};
use serde_json::Value;

use super::{JsonSchema, draft_of, steps};
use crate::DataError;

/// The only documents that a `$ref` can reach, with the names of their references.
struct Dependencies(Vec<(String, Value)>);

impl JsonSchema {
    /// The error names the place, and quotes no value.
    pub(crate) fn validate(&self, bytes: &[u8]) -> Result<(), DataError> {
        let value: Value = serde_json::from_slice(bytes)
            .map_err(|error| DataError::new(format!("it is not JSON: {error}")))?;
        let validator = self.validator.get_or_init(|| self.compile());
        let validator = validator.as_ref().map_err(Clone::clone)?;
        let verdict = steps::limited(bytes.len(), || validator.validate(&value));
        verdict.ok_or_else(|| DataError::new("its validation takes too many steps"))?.map_err(
            |error| {
                let (path, reason) = (error.instance_path(), error.masked_with("the value"));
                DataError::new(format!("at #{path}: {:.500}", reason.to_string()))
            },
        )
    }

    fn compile(&self) -> Result<Validator, DataError> {
        let draft = draft_of(&self.root).unwrap_or(Draft::Draft7);
        let build = |root: &Value, dependencies| {
            jsonschema::options()
                .with_draft(draft)
                .should_validate_formats(false)
                .with_keyword(steps::KEYWORD, |_, _, _| Ok(Box::new(steps::Step)))
                .with_retriever(Dependencies(dependencies))
                .build(root)
        };
        let (mut root, mut dependencies) = (self.root.clone(), self.dependencies.clone());
        for document in dependencies.iter_mut().map(|it| &mut it.1).chain([&mut root]) {
            steps::guard(document, draft_of(document).unwrap_or(draft));
        }
        let built = build(&root, dependencies.clone()).or_else(|_| {
            dependencies.iter_mut().map(|it| &mut it.1).chain([&mut root]).for_each(escape_hyphens);
            build(&root, dependencies)
        });
        built.map_err(|error| DataError::new(format!("its schema cannot validate data: {error}")))
    }
}

/// In JavaScript and Java, the hyphen of `[\w-.]` is literal; Rust refuses it as a range.
fn escape_hyphens(schema: &mut Value) {
    if let Some(Value::String(pattern)) = schema.get_mut("pattern") {
        for class in [r"\w", r"\d", r"\s"] {
            *pattern = pattern.replace(&format!("{class}-"), &format!(r"{class}\-"));
        }
    }
    match schema {
        Value::Array(items) => items.iter_mut().for_each(escape_hyphens),
        Value::Object(members) => members.values_mut().for_each(escape_hyphens),
        _ => {}
    }
}

impl Retrieve for Dependencies {
    /// The URI is absolute, and the name of a reference may be relative.
    fn retrieve(
        &self,
        uri: &Uri<String>,
    ) -> Result<Value, Box<dyn std::error::Error + Send + Sync>> {
        let is_named = |name: &str| {
            let name = name.trim_end_matches('#').trim_start_matches(['.', '/']);
            uri.as_str().strip_suffix(name).is_some_and(|it| it.is_empty() || it.ends_with('/'))
        };
        let found = self.0.iter().filter(|it| is_named(&it.0)).max_by_key(|it| it.0.len());
        Ok(found.ok_or("no reference has this name")?.1.clone())
    }
}
