//! Writers with few values, which are checked one by one: those of `enum` and `const`, booleans and
//! null. `jsonschema` evaluates the keywords that have no subschemas.

use std::collections::HashMap;

use jsonschema::{PatternOptions, Validator};
use serde_json::{Map, Value, json};

use super::inclusion::{Proof, Prover};
use super::index::{Key, key};
use super::writer::{Type, Writer};
use crate::limits::LimitExceeded;

static BOOLEANS: [Value; 2] = [Value::Bool(false), Value::Bool(true)];
static NULL: [Value; 1] = [Value::Null];

const PLAIN_KEYWORDS: [&str; 19] = [
    "type",
    "enum",
    "const",
    "minimum",
    "maximum",
    "exclusiveMinimum",
    "exclusiveMaximum",
    "multipleOf",
    "minLength",
    "maxLength",
    "pattern",
    "format",
    "minItems",
    "maxItems",
    "uniqueItems",
    "required",
    "minProperties",
    "maxProperties",
    "dependentRequired",
];
const OBJECT_KEYWORDS: [&str; 7] = [
    "properties",
    "patternProperties",
    "additionalProperties",
    "unevaluatedProperties",
    "propertyNames",
    "dependencies",
    "dependentSchemas",
];
const ARRAY_KEYWORDS: [&str; 4] = ["items", "prefixItems", "unevaluatedItems", "contains"];
/// The steps that the compilation of a validator and of a pattern count as.
const VALIDATOR_COST: usize = 50;
const PATTERN_COST: usize = 5_000;
const PATTERN_SIZE_MAX: usize = 1 << 20;

/// None for one that does not compile, such as a pattern that needs backtracking.
#[derive(Default)]
pub(super) struct Validators {
    of_schemas: HashMap<Key, Option<Validator>>,
    of_patterns: HashMap<String, Option<Validator>>,
}

/// Whether a value is valid; none if that is unknown.
type Validity = Result<Option<bool>, LimitExceeded>;

impl<'a> Prover<'a, '_> {
    /// The writer's values of this type, if it has a list of them.
    pub(super) fn constants(
        &mut self,
        writer: &Writer<'a>,
        kind: Type,
    ) -> Result<Option<Vec<&'a Value>>, LimitExceeded> {
        let constants = writer.all(self.index, "const").map(std::slice::from_ref);
        let enums =
            writer.all(self.index, "enum").filter_map(|it| it.as_array().map(Vec::as_slice));
        let all = [(Type::Boolean, &BOOLEANS[..]), (Type::Null, &NULL)];
        let all = all.into_iter().filter(|it| it.0 == kind).map(|it| it.1);
        let Some(candidates) = constants.chain(enums).chain(all).min_by_key(|it| it.len()) else {
            return Ok(None);
        };
        self.budget.spend(candidates.len())?;
        let mut values = Vec::new();
        for value in candidates.iter().filter(|value| Type::of(value) == kind) {
            let mut is_possible = true;
            for schema in &writer.schemas {
                is_possible = is_possible && self.is_valid(schema, value)? != Some(false);
            }
            for schema in &writer.excluded {
                is_possible = is_possible && self.is_valid(schema, value)? != Some(true);
            }
            values.extend(is_possible.then_some(value));
        }
        Ok(Some(values))
    }

    pub(super) fn check_constants(&mut self, reader: &'a Value, values: &[&Value]) -> Proof {
        for value in values {
            if self.is_valid(reader, value)? != Some(true) {
                let has_enum = self.index.get(reader, "enum").is_some();
                let kind = if has_enum { "ENUM_ARRAY_NARROWED" } else { "VALUE_REFUSED" };
                let description =
                    format!("the reader refuses the writer's value {:.200}", value.to_string());
                return self.fail(kind, None, description, "allow the value in both schemas");
            }
        }
        Ok(())
    }

    /// Whether a name matches a pattern; none if that is unknown.
    pub(super) fn matches(&mut self, pattern: &str, name: &str) -> Validity {
        self.budget.spend(1)?;
        if !self.validators.of_patterns.contains_key(pattern) {
            self.budget.spend(PATTERN_COST)?;
            let validator = options().build(&json!({ "pattern": pattern })).ok();
            self.validators.of_patterns.insert(pattern.to_owned(), validator);
        }
        Ok(self.validators.of_patterns[pattern].as_ref().map(|it| it.is_valid(&name.into())))
    }

    pub(super) fn is_valid(&mut self, schema: &'a Value, value: &Value) -> Validity {
        if let Some(verdict) = schema.as_bool() {
            return Ok(Some(verdict));
        }
        self.budget.enter()?;
        let index = self.index;
        let mut verdicts = vec![self.satisfies_keywords(schema, value)?];
        verdicts.extend(self.each(index.parts(schema), value)?);
        for (keyword, count_max) in [("anyOf", usize::MAX), ("oneOf", 1)] {
            let each = self.each(index.list(schema, keyword), value)?;
            let count = |verdict| each.iter().filter(|it| **it == verdict).count();
            let is_known = count(None) == 0 || count(Some(true)) > 0 && count_max > 1;
            verdicts.push(
                is_known.then(|| each.is_empty() || (1..=count_max).contains(&count(Some(true)))),
            );
        }
        verdicts.extend(
            self.each(index.get(schema, "not"), value)?.into_iter().map(|it| it.map(|it| !it)),
        );
        for condition in self.each(index.get(schema, "if"), value)? {
            match condition.map(|is_met| if is_met { "then" } else { "else" }) {
                Some(keyword) => verdicts.extend(self.each(index.get(schema, keyword), value)?),
                None => verdicts.push(None),
            }
        }
        self.budget.leave();
        Ok(if verdicts.contains(&Some(false)) {
            Some(false)
        } else {
            (!verdicts.contains(&None)).then_some(true)
        })
    }

    fn each(
        &mut self,
        schemas: impl IntoIterator<Item = &'a Value>,
        value: &Value,
    ) -> Result<Vec<Option<bool>>, LimitExceeded> {
        schemas.into_iter().map(|schema| self.is_valid(schema, value)).collect()
    }

    /// The content of an object or array is not evaluated.
    fn satisfies_keywords(&mut self, schema: &'a Value, value: &Value) -> Validity {
        let index = self.index;
        let has = |keyword: &&str| index.get(schema, keyword).is_some();
        if !self.validators.of_schemas.contains_key(&key(schema)) {
            let pattern_cost = if has(&"pattern") { PATTERN_COST } else { 0 };
            self.budget.spend(VALIDATOR_COST + pattern_cost + index.list(schema, "enum").len())?;
            let plain = PLAIN_KEYWORDS
                .into_iter()
                .filter(has)
                .map(|it| (it.to_owned(), schema[it].clone()));
            let options = options().with_draft(index.draft(schema));
            let validator = options.build(&Map::from_iter(plain).into()).ok();
            self.validators.of_schemas.insert(key(schema), validator);
        }
        let is_partial = index.is_opaque(schema)
            || value.is_object() && OBJECT_KEYWORDS.iter().any(has)
            || value.is_array() && ARRAY_KEYWORDS.iter().any(has);
        let verdict =
            self.validators.of_schemas[&key(schema)].as_ref().map(|it| it.is_valid(value));
        // A writer need not check formats, and a reader may.
        Ok(verdict.filter(|is_valid| if *is_valid { !is_partial } else { !has(&"format") }))
    }
}

/// Patterns are matched in linear time.
fn options() -> jsonschema::ValidationOptions<'static> {
    let patterns = PatternOptions::regex().size_limit(PATTERN_SIZE_MAX);
    jsonschema::options().should_validate_formats(true).with_pattern_options(patterns)
}
