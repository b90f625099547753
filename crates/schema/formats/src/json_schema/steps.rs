//! The step limit of a validation. Without it, a recursive schema with alternatives takes
//! exponential time, because `jsonschema` has no limit of its own.
//!
//! Each reference is put behind a keyword of our own, which skips it once the steps are used up.

use std::cell::Cell;

use jsonschema::{Draft, Keyword, ValidationError};
use serde_json::{Value, json};

use super::index::{BY_NAME, IN_PLACE, OF_CONTENT, REFERENCES};

pub(super) const KEYWORD: &str = "klamm.step";
const FREE_STEP_COUNT: usize = 10_000;
const STEPS_PER_BYTE: usize = 8;
/// A schema with one of these keeps its place, because references may point into it.
const TARGETS: [&str; 5] = ["$schema", "$id", "definitions", "$defs", "properties"];

thread_local!(static STEPS_LEFT: Cell<usize> = const { Cell::new(0) });

/// Holds while steps are left.
pub(super) struct Step;

impl<'i> Keyword<'i> for Step {
    fn validate(&self, value: &'i Value) -> Result<(), ValidationError<'i>> {
        if self.is_valid(value) { Ok(()) } else { Err(ValidationError::custom("no step is left")) }
    }

    fn is_valid(&self, _: &'i Value) -> bool {
        STEPS_LEFT.replace(STEPS_LEFT.get().saturating_sub(1)) > 0
    }
}

/// Guards the references in a schema.
pub(super) fn guard(schema: &mut Value, draft: Draft) {
    for keyword in IN_PLACE.into_iter().chain(OF_CONTENT) {
        match schema.get_mut(keyword) {
            Some(Value::Array(all)) => all.iter_mut().for_each(|it| guard(it, draft)),
            Some(Value::Object(all)) if BY_NAME.contains(&keyword) => {
                all.values_mut().for_each(|it| guard(it, draft));
            }
            Some(only) => guard(only, draft),
            None => {}
        }
    }
    let has = |keyword: &&str| schema.get(keyword).is_some();
    if REFERENCES.iter().any(has) && !TARGETS.iter().any(has) {
        *schema = match draft {
            // These drafts lack `if`, which keeps the error of the reference.
            Draft::Draft4 | Draft::Draft6 => json!({"anyOf": [{"not": {KEYWORD: true}}, schema]}),
            _ => json!({"if": {KEYWORD: true}, "then": schema}),
        };
    }
}

/// Runs the validation of a payload of this size; none if it has exceeded its steps.
pub(super) fn limited<T>(size: usize, validate: impl FnOnce() -> T) -> Option<T> {
    STEPS_LEFT.set(FREE_STEP_COUNT + STEPS_PER_BYTE * size);
    Some(validate()).filter(|_| STEPS_LEFT.get() > 0)
}
