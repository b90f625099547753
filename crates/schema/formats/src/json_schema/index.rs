//! The subschemas of some documents, with the draft of each and the targets of its references.
//!
//! Invariants:
//! - A reference resolves within the schema and its dependencies. Nothing is fetched.
//! - In a parsed schema, every cycle of references passes through a property or an item.

use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use jsonschema::Draft;
use serde_json::{Map, Value};

use super::{JsonSchema, draft_of};
use crate::limits::{Budget, LimitExceeded};
use crate::{Result, SchemaError};

/// The keywords whose subschemas apply to the same value.
pub(super) const IN_PLACE: [&str; 9] =
    ["allOf", "anyOf", "oneOf", "not", "if", "then", "else", "dependencies", "dependentSchemas"];
pub(super) const OF_CONTENT: [&str; 12] = [
    "properties",
    "patternProperties",
    "additionalProperties",
    "unevaluatedProperties",
    "propertyNames",
    "items",
    "prefixItems",
    "additionalItems",
    "unevaluatedItems",
    "contains",
    "definitions",
    "$defs",
];
/// The keywords whose value is an object of subschemas.
pub(super) const BY_NAME: [&str; 6] =
    ["properties", "patternProperties", "definitions", "$defs", "dependencies", "dependentSchemas"];
/// A dynamic reference is resolved like any other.
pub(super) const REFERENCES: [&str; 3] = ["$ref", "$recursiveRef", "$dynamicRef"];
/// The keywords that restrict a value without a subschema.
const ASSERTIONS: [&str; 21] = [
    "const",
    "dependentRequired",
    "enum",
    "exclusiveMaximum",
    "exclusiveMinimum",
    "format",
    "maxContains",
    "maxItems",
    "maxLength",
    "maxProperties",
    "maximum",
    "minContains",
    "minItems",
    "minLength",
    "minProperties",
    "minimum",
    "multipleOf",
    "pattern",
    "required",
    "type",
    "uniqueItems",
];
/// Each subschema with an id has a copy of its base.
const URI_SIZE_MAX: usize = 2048;

/// The address of a subschema.
pub(super) type Key = *const Value;

#[derive(Default)]
pub(super) struct Index<'a> {
    facts: HashMap<Key, Facts<'a>>,
    /// In the order in which they were found.
    schemas: Vec<&'a Value>,
}

struct Facts<'a> {
    draft: Draft,
    targets: Vec<&'a Value>,
    /// Whether it refers to a meta-schema, which is not compared.
    is_opaque: bool,
}

/// The resource that a subschema is in.
#[derive(Clone)]
struct Scope<'a> {
    base: std::rc::Rc<str>,
    resource: &'a Value,
    draft: Draft,
}

/// The state while one schema and its dependencies are added.
#[derive(Default)]
struct Resolver<'a> {
    resources: HashMap<String, Scope<'a>>,
    anchors: HashMap<(Key, &'a str), &'a Value>,
    unresolved: Vec<(&'a Value, &'a str, Scope<'a>)>,
}

impl<'a> Index<'a> {
    pub(super) fn add(&mut self, schema: &'a JsonSchema) -> Result<()> {
        let mut resolver = Resolver::default();
        let default = draft_of(&schema.root).unwrap_or(Draft::Draft7);
        let dependencies = schema.dependencies.iter().map(|(name, it)| (name.as_str(), it));
        for (name, resource) in dependencies.chain([("", &schema.root)]) {
            let draft = draft_of(resource).unwrap_or(default);
            let scope = Scope { base: name.into(), resource, draft };
            resolver.resources.insert(name.trim_end_matches('#').to_owned(), scope.clone());
            self.walk(resource, scope, &mut resolver)?;
        }
        while let Some((source, reference, scope)) = resolver.unresolved.pop() {
            let found = resolver.resolve(reference, &scope);
            let facts = self.facts.get_mut(&key(source)).expect("the source has been walked");
            match found {
                Some((target, scope)) => {
                    facts.targets.push(target);
                    self.walk(target, scope, &mut resolver)?;
                }
                None if reference.contains("://json-schema.org/") => facts.is_opaque = true,
                None => {
                    let message = format!("neither the schema nor a reference defines {reference}");
                    return Err(SchemaError::new(message));
                }
            }
        }
        Ok(())
    }

    /// Refuses a schema that a validator would apply to the same value forever.
    pub(super) fn check_cycles(&self) -> Result<()> {
        let mut is_finished: HashMap<Key, bool> = HashMap::new();
        // Each entry begins a subschema, or ends it.
        let mut stack = Vec::from_iter(self.schemas.iter().map(|schema| (*schema, false)));
        while let Some((schema, is_end)) = stack.pop() {
            match is_finished.insert(key(schema), is_end) {
                _ if is_end => {}
                Some(true) => _ = is_finished.insert(key(schema), true),
                Some(false) => return Err(SchemaError::new("a $ref leads back to itself")),
                None => {
                    stack.push((schema, true));
                    let children = IN_PLACE.into_iter().flat_map(|it| self.subschemas(schema, it));
                    stack.extend(children.chain(self.targets(schema)).map(|it| (it, false)));
                }
            }
        }
        Ok(())
    }

    /// The value of a keyword, if it has an effect in the subschema's draft.
    pub(super) fn get(&self, schema: &'a Value, keyword: &str) -> Option<&'a Value> {
        let (value, draft) = (schema.get(keyword)?, self.draft(schema));
        let is_hidden = draft <= Draft::Draft7 && !self.targets_of(schema).is_empty();
        (!is_hidden && has_keyword(draft, keyword)).then_some(value)
    }

    pub(super) fn list(&self, schema: &'a Value, keyword: &str) -> &'a [Value] {
        self.get(schema, keyword).and_then(Value::as_array).map_or(&[], Vec::as_slice)
    }

    pub(super) fn map(&self, schema: &'a Value, keyword: &str) -> Option<&'a Map<String, Value>> {
        self.get(schema, keyword)?.as_object()
    }

    pub(super) fn members(
        &self,
        schema: &'a Value,
        keyword: &str,
    ) -> impl Iterator<Item = (&'a String, &'a Value)> + Clone + use<'a> {
        self.map(schema, keyword).into_iter().flatten()
    }

    pub(super) fn count(&self, schema: &'a Value, keyword: &str) -> Option<u64> {
        self.get(schema, keyword).and_then(|it| it.as_u64().or(it.as_f64().map(|it| it as u64)))
    }

    pub(super) fn draft(&self, schema: &Value) -> Draft {
        self.facts.get(&key(schema)).map_or(Draft::Draft7, |facts| facts.draft)
    }

    pub(super) fn is_opaque(&self, schema: &Value) -> bool {
        self.facts.get(&key(schema)).is_some_and(|facts| facts.is_opaque)
    }

    /// The subschemas that every valid value also satisfies: those of `allOf` and references.
    pub(super) fn parts(&self, schema: &'a Value) -> Vec<&'a Value> {
        self.targets(schema).chain(self.list(schema, "allOf")).collect()
    }

    /// The subschema and all its parts, and theirs.
    pub(super) fn closure(&self, schema: &'a Value) -> Vec<&'a Value> {
        let (mut all, mut seen, mut next) = (vec![schema], HashSet::from([key(schema)]), 0);
        while let Some(schema) = all.get(next) {
            all.extend(self.parts(schema).into_iter().filter(|part| seen.insert(key(part))));
            next += 1;
        }
        all
    }

    /// Whether two subschemas are written alike except for their annotations, and so are the
    /// targets of their references.
    pub(super) fn are_alike(
        &self,
        one: &'a Value,
        other: &'a Value,
        budget: &mut Budget,
    ) -> Result<bool, LimitExceeded> {
        let (mut pending, mut seen) = (vec![(one, other)], HashSet::new());
        while let Some((one, other)) = pending.pop() {
            budget.spend(1)?;
            let is_subschema = self.facts.contains_key(&key(one));
            match (one, other) {
                (Value::Object(members), Value::Object(others)) => {
                    budget.spend(members.len() + others.len())?;
                    let [members, others] = [one, other].map(|it| self.constraints(it));
                    let (targets, other_targets) = (self.targets_of(one), self.targets_of(other));
                    if members.iter().map(|it| it.0).ne(others.iter().map(|it| it.0))
                        || self.draft(one) != self.draft(other)
                        || targets.len() != other_targets.len()
                    {
                        return Ok(false);
                    }
                    let targets = targets.iter().copied().zip(other_targets.iter().copied());
                    pending
                        .extend(targets.filter(|(one, other)| seen.insert((key(one), key(other)))));
                    for ((name, one), (_, other)) in members.into_iter().zip(others) {
                        // A constant is data, in which no member is an annotation.
                        match ["const", "enum"].contains(&name.as_str()) && is_subschema {
                            true if one != other => return Ok(false),
                            true => {}
                            false => pending.push((one, other)),
                        }
                    }
                }
                (Value::Array(elements), Value::Array(others))
                    if elements.len() == others.len() =>
                {
                    budget.spend(elements.len())?;
                    pending.extend(elements.iter().zip(others));
                }
                (Value::Object(_) | Value::Array(_), _) => return Ok(false),
                _ if one != other => return Ok(false),
                _ => {}
            }
        }
        Ok(true)
    }

    /// A hash that is equal for subschemas that [are alike](Self::are_alike).
    pub(super) fn fingerprint(
        &self,
        schema: &'a Value,
        budget: &mut Budget,
    ) -> Result<u64, LimitExceeded> {
        let (mut pending, mut hasher) = (vec![schema], DefaultHasher::new());
        while let Some(value) = pending.pop() {
            budget.spend(1 + value.as_object().map_or(0, Map::len))?;
            match value {
                Value::Object(_) => {
                    for (name, member) in self.constraints(value) {
                        name.hash(&mut hasher);
                        pending.push(member);
                    }
                }
                Value::Array(elements) => pending.extend(elements),
                scalar => scalar.hash(&mut hasher),
            }
        }
        Ok(hasher.finish())
    }

    /// The members of an object, without the annotations and definitions of a subschema. A
    /// definition matters only as the target of a reference.
    fn constraints(&self, object: &'a Value) -> Vec<(&'a String, &'a Value)> {
        let is_subschema = self.facts.contains_key(&key(object));
        let is_constraint = |name: &str| {
            let lists: [&[&str]; 4] = [&ASSERTIONS, &IN_PLACE, &OF_CONTENT, &REFERENCES];
            lists.iter().any(|it| it.contains(&name)) && !["definitions", "$defs"].contains(&name)
                || ["$dynamicAnchor", "$recursiveAnchor"].contains(&name)
        };
        let members = object.as_object().into_iter().flatten();
        members.filter(|(name, _)| !is_subschema || is_constraint(name)).collect()
    }

    fn targets(&self, schema: &Value) -> impl Iterator<Item = &'a Value> {
        self.targets_of(schema).iter().copied()
    }

    pub(super) fn targets_of(&self, schema: &Value) -> &[&'a Value] {
        self.facts.get(&key(schema)).map_or(&[], |facts| &facts.targets)
    }

    fn subschemas(&self, schema: &'a Value, keyword: &str) -> Vec<&'a Value> {
        self.get(schema, keyword).map(|value| subschemas_in(keyword, value)).unwrap_or_default()
    }

    fn walk(
        &mut self,
        root: &'a Value,
        scope: Scope<'a>,
        resolver: &mut Resolver<'a>,
    ) -> Result<()> {
        let mut pending = vec![(root, scope)];
        while let Some((schema, scope)) = pending.pop() {
            if !schema.is_object() || self.facts.contains_key(&key(schema)) {
                continue;
            }
            let scope = resolver.enter(schema, scope)?;
            let facts = Facts { draft: scope.draft, targets: Vec::new(), is_opaque: false };
            self.facts.insert(key(schema), facts);
            self.schemas.push(schema);
            let references = REFERENCES.into_iter().filter(|it| has_keyword(scope.draft, it));
            let references = references.filter_map(|keyword| schema.get(keyword)?.as_str());
            resolver.unresolved.extend(references.map(|it| (schema, it, scope.clone())));
            for keyword in IN_PLACE.into_iter().chain(OF_CONTENT) {
                let children =
                    schema.get(keyword).into_iter().flat_map(|it| subschemas_in(keyword, it));
                pending.extend(children.map(|child| (child, scope.clone())));
            }
        }
        Ok(())
    }
}

impl<'a> Resolver<'a> {
    /// Records the id and the anchors of a subschema. Returns its scope.
    fn enter(&mut self, schema: &'a Value, mut scope: Scope<'a>) -> Result<Scope<'a>> {
        let text = |keyword| schema.get(keyword).and_then(Value::as_str);
        let id = text(if scope.draft == Draft::Draft4 { "id" } else { "$id" }).unwrap_or_default();
        let (uri, fragment) = id.split_once('#').unwrap_or((id, ""));
        if !uri.is_empty() {
            let draft = draft_of(schema).unwrap_or(scope.draft);
            scope = Scope { base: join(&scope.base, uri).into(), resource: schema, draft };
            if scope.base.len() > URI_SIZE_MAX {
                return Err(SchemaError::new(format!("an id exceeds {URI_SIZE_MAX} bytes")));
            }
            self.resources.entry(scope.base.to_string()).or_insert_with(|| scope.clone());
        }
        let anchors =
            [Some(fragment), text("$anchor"), text("$dynamicAnchor")].into_iter().flatten();
        let anchors = anchors.filter(|anchor| !anchor.is_empty());
        self.anchors.extend(anchors.map(|anchor| ((key(scope.resource), anchor), schema)));
        Ok(scope)
    }

    fn resolve(&self, reference: &'a str, scope: &Scope<'a>) -> Option<(&'a Value, Scope<'a>)> {
        let (uri, fragment) = reference.split_once('#').unwrap_or((reference, ""));
        // The name of a reference is often the text of the `$ref`, whatever the base.
        let named = || self.resources.get(&join(&scope.base, uri)).or(self.resources.get(uri));
        let scope = if uri.is_empty() { scope } else { named()? };
        let pointer = percent_encoding::percent_decode_str(fragment).decode_utf8_lossy();
        let anchored = || self.anchors.get(&(key(scope.resource), fragment)).copied();
        let target = scope.resource.pointer(&pointer).or_else(anchored)?;
        (target.is_object() || target.is_boolean()).then(|| (target, scope.clone()))
    }
}

pub(super) const fn key(schema: &Value) -> Key {
    std::ptr::from_ref(schema)
}

fn has_keyword(draft: Draft, keyword: &str) -> bool {
    match keyword {
        "const" | "contains" | "propertyNames" => draft >= Draft::Draft6,
        "if" | "then" | "else" => draft >= Draft::Draft7,
        "dependencies" => draft <= Draft::Draft7,
        "additionalItems" => draft <= Draft::Draft201909,
        "$recursiveRef" => draft == Draft::Draft201909,
        "dependentRequired"
        | "dependentSchemas"
        | "minContains"
        | "maxContains"
        | "unevaluatedItems"
        | "unevaluatedProperties" => draft >= Draft::Draft201909,
        "prefixItems" | "$dynamicRef" => draft >= Draft::Draft202012,
        _ => true,
    }
}

fn subschemas_in<'a>(keyword: &str, value: &'a Value) -> Vec<&'a Value> {
    match value {
        Value::Array(schemas) => schemas.iter().collect(),
        Value::Object(schemas) if BY_NAME.contains(&keyword) => schemas.values().collect(),
        schema => vec![schema],
    }
}

/// Resolves a relative URI. Unlike in RFC 3986, the base may be relative too.
fn join(base: &str, uri: &str) -> String {
    if uri.split('/').next().is_some_and(|first| first.contains(':')) {
        return uri.to_owned();
    }
    let mut segments = Vec::from_iter(base.split('/'));
    let authority_size = if base.contains("://") { 3 } else { 0 };
    let kept = if uri.starts_with('/') {
        authority_size
    } else {
        (segments.len() - 1).max(authority_size)
    };
    segments.truncate(kept);
    for segment in uri.split('/') {
        match segment {
            "" | "." => {}
            ".." if segments.len() > authority_size => _ = segments.pop(),
            _ => segments.push(segment),
        }
    }
    segments.join("/")
}
