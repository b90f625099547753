//! The targets of a schema's references, for code that walks its documents in their written order.

use std::collections::HashMap;

use serde_json::Value;

use super::JsonSchema;
use super::index::{Index, key};
use crate::{Json, Result};

/// The target of each `$ref` in a JSON schema and its dependencies.
#[derive(Debug)]
pub struct JsonReferences<'a>(HashMap<*const Json, &'a Json>);

impl<'a> JsonReferences<'a> {
    /// The index resolves references between `serde_json` values, so pair each with its `Json`.
    pub(crate) fn of(schema: &'a JsonSchema) -> Result<Self> {
        let mut index = Index::default();
        index.add(schema)?;
        let documents = schema.dependencies.iter().map(|it| &it.1).chain([&schema.root]);
        let mut pending = Vec::from_iter(documents.zip(schema.sources.iter().map(|it| &it.1)));
        let mut pairs = HashMap::new();
        while let Some((value, json)) = pending.pop() {
            pairs.insert(key(value), (value, json));
            if let (Value::Array(values), Some(elements)) = (value, json.as_array()) {
                pending.extend(values.iter().zip(elements));
            }
            let members = json.members().iter();
            pending.extend(members.filter_map(|(name, it)| Some((value.get(name)?, it))));
        }
        let targets = pairs.values().filter_map(|(value, json)| {
            let target = pairs.get(&key(index.targets_of(value).first()?))?.1;
            Some((std::ptr::from_ref(*json), target))
        });
        Ok(Self(targets.collect()))
    }

    /// The subschema that `subschema` refers to. A reference to a meta-schema has no target.
    pub fn target(&self, subschema: &Json) -> Option<&'a Json> {
        self.0.get(&std::ptr::from_ref(subschema)).copied()
    }
}
