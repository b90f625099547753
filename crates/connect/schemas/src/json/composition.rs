//! The subschemas that apply to one value through `$ref`, `allOf` and the conditional keywords.

use std::collections::HashSet;

use schema::formats::{Json, JsonReferences};

/// A subschema of a value.
#[derive(Clone, Copy)]
pub(super) struct Part<'a> {
    pub(super) json: &'a Json,
    /// False if the subschema applies only to some values, as a part of `oneOf` does.
    pub(super) is_certain: bool,
}

impl<'a> Part<'a> {
    pub(super) const fn certain(json: &'a Json) -> Self {
        Self { json, is_certain: true }
    }

    /// Identifies the part within its schema.
    pub(super) fn key(self) -> (*const Json, bool) {
        (self.json, self.is_certain)
    }

    pub(super) fn list(self, keyword: &str) -> &'a [Json] {
        self.json.get(keyword).and_then(Json::as_array).unwrap_or_default()
    }

    pub(super) fn properties(self) -> &'a [(String, Json)] {
        self.json.get("properties").map(Json::members).unwrap_or_default()
    }

    /// Whether the keyword `type` lists this type; none if the part has no such keyword.
    pub(super) fn allows(self, name: &str) -> Option<bool> {
        let types = self.json.get("type")?;
        let types = types.as_array().unwrap_or(std::slice::from_ref(types));
        Some(types.iter().any(|it| it.as_str() == Some(name)))
    }
}

/// The given parts and all that they include, each once. An included part precedes its includer,
/// so that the properties of an envelope come first.
pub(super) fn flatten<'a>(references: &JsonReferences<'a>, roots: &[Part<'a>]) -> Vec<Part<'a>> {
    let (mut parts, mut seen) = (Vec::new(), HashSet::new());
    // The flag says that the parts which it includes for certain are already listed.
    let mut pending = Vec::from_iter(roots.iter().rev().map(|part| (*part, false)));
    while let Some((part, is_expanded)) = pending.pop() {
        if is_expanded {
            parts.push(part);
        } else if seen.insert(part.key()) {
            let dependent = ["dependentSchemas", "dependencies"].into_iter();
            let dependent = dependent.filter_map(|it| part.json.get(it)).flat_map(Json::members);
            let branches = ["then", "else"].into_iter().filter_map(|it| part.json.get(it));
            let conditional = part.list("oneOf").iter().chain(part.list("anyOf")).chain(branches);
            let conditional = conditional.chain(dependent.map(|(_, json)| json));
            pending.extend(conditional.rev().map(|json| (Part { json, is_certain: false }, false)));
            pending.push((part, true));
            let included = references.target(part.json).into_iter().chain(part.list("allOf"));
            pending.extend(included.rev().map(|json| (Part { json, ..part }, false)));
        }
    }
    parts
}
