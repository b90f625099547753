//! Proves that a writer has no value. That shows two subschemas to be disjoint, as `oneOf` and
//! `not` need.

use serde_json::Value;

use super::bounds::{Interval, sizes};
use super::inclusion::{CLAIM_COST, Prover, holds};
use super::writer::{Type, Writer};
use crate::limits::LimitExceeded;

type Verdict = Result<bool, LimitExceeded>;

impl<'a> Prover<'a, '_> {
    pub(super) fn are_disjoint(&mut self, writer: &Writer<'a>, schema: &'a Value) -> Verdict {
        self.is_empty(&writer.clone().and(self.index, [schema]))
    }

    pub(super) fn is_empty(&mut self, writer: &Writer<'a>) -> Verdict {
        let key = writer.key();
        self.budget.spend(CLAIM_COST + key.size())?;
        if writer.types.is_empty() {
            return Ok(true);
        } else if let Some(is_empty) = self.emptiness.get(&key) {
            return Ok(*is_empty);
        }
        self.budget.enter()?;
        self.emptiness.insert(key.clone(), false);
        let mut is_empty = true;
        for kind in &writer.types {
            is_empty = is_empty && self.has_no_value(&writer.of_type(*kind), *kind)?;
        }
        if is_empty {
            self.record_emptiness(key);
        }
        self.budget.leave();
        Ok(is_empty)
    }

    fn has_no_value(&mut self, writer: &Writer<'a>, kind: Type) -> Verdict {
        if self.constants(writer, kind)?.is_some_and(|values| values.is_empty())
            || self.is_contradictory(writer, kind)?
        {
            return Ok(true);
        }
        // Without the exclusions, so that no claim is used in its own proof.
        let unrestricted = Writer { excluded: Vec::new(), ..writer.clone() };
        for excluded in &writer.excluded {
            if holds(self.includes(excluded, &unrestricted))? {
                return Ok(true);
            }
        }
        let Some(cases) = writer.cases(self.index) else { return Ok(false) };
        for case in cases {
            if !self.is_empty(&case)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn is_contradictory(&mut self, writer: &Writer<'a>, kind: Type) -> Verdict {
        let index = self.index;
        Ok(match kind {
            Type::Integer | Type::Fraction => Interval::of(index, &writer.schemas, kind).is_empty(),
            Type::String => sizes(index, &writer.schemas, "Length").is_empty(),
            Type::Array => self.item_counts(writer).is_empty(),
            Type::Object => {
                for name in self.required(writer) {
                    let property = self.property(writer, name)?;
                    if self.is_empty(&property)? {
                        return Ok(true);
                    }
                }
                self.property_counts(writer).is_empty()
            }
            Type::Boolean | Type::Null => false,
        })
    }
}
