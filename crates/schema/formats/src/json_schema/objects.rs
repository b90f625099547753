//! The keywords of objects.
//!
//! An open writer may have any property with any value. So a reader that adds a property to an
//! open object is incompatible, and so is a closed reader that removes one.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use protocol::Collect;
use serde_json::Value;

use super::bounds::sizes;
use super::inclusion::{Proof, Prover, holds};
use super::index::key;
use super::writer::{Choice, Type, Writer};
use crate::limits::LimitExceeded;

static ANYTHING: Value = Value::Bool(true);

/// The keywords with which it depends on the value which properties and items are evaluated.
const CONDITIONAL: [&str; 5] = ["anyOf", "oneOf", "if", "dependentSchemas", "contains"];
const DEPENDENCIES: [&str; 3] = ["dependencies", "dependentRequired", "dependentSchemas"];

/// In doubt, a subschema applies to the reader, and does not apply to the writer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Side {
    Reader,
    Writer,
}

impl<'a> Prover<'a, '_> {
    pub(super) fn check_object(&mut self, reader: &'a Value, writer: &Writer<'a>) -> Proof {
        let (index, required) = (self.index, self.required(writer));
        self.budget.spend(required.len())?;
        if let Some(name) = names(index.list(reader, "required")).find(|it| !required.contains(it))
        {
            let description = format!("the reader requires {name}, which the writer may omit");
            let remedy = format!("require {name} in both schemas or in neither");
            return self.fail("REQUIRED_ATTRIBUTE_ADDED", Some(name), description, remedy);
        }
        let kinds = ["MIN_PROPERTIES_INCREASED", "MAX_PROPERTIES_DECREASED"];
        self.check_sizes(reader, &self.property_counts(writer), "Properties", kinds)?;
        let named = self.declared(&[&index.closure(reader)[..], &writer.schemas].concat());
        named.iter().try_for_each(|name| self.check_property(reader, writer, name))?;
        self.check_other_properties(reader, writer)?;
        if let Some(read) = index.get(reader, "propertyNames")
            && !self.satisfies_names(read, writer)?
        {
            return self.narrowed("PROPERTY_NAMES_NARROWED", "propertyNames");
        }
        DEPENDENCIES.into_iter().try_for_each(|it| self.check_dependencies(reader, writer, it))
    }

    pub(super) fn required(&self, writer: &Writer<'a>) -> BTreeSet<&'a str> {
        writer.schemas.iter().flat_map(|it| names(self.index.list(it, "required"))).collect_set()
    }

    pub(super) fn property_counts(&self, writer: &Writer<'a>) -> RangeInclusive<u64> {
        let (least, most) = sizes(self.index, &writer.schemas, "Properties").into_inner();
        let closed = self.closed_names(writer).map_or(u64::MAX, |names| names.len() as u64);
        least.max(self.required(writer).len() as u64)..=most.min(closed)
    }

    /// The values that a property of the writer may have.
    pub(super) fn property(
        &mut self,
        writer: &Writer<'a>,
        name: &str,
    ) -> Result<Writer<'a>, LimitExceeded> {
        let mut schemas = Vec::new();
        for schema in &writer.schemas {
            schemas.extend(self.applicable(schema, name, Side::Writer)?);
        }
        Ok(Writer::of(self.index, schemas))
    }

    /// The subschema of `unevaluatedItems` or `unevaluatedProperties`, and the subschemas that
    /// always evaluate. None if there is none, or if it is not certain to apply.
    pub(super) fn unevaluated(
        &self,
        schema: &'a Value,
        keyword: &str,
        side: Side,
    ) -> Option<(&'a Value, Vec<&'a Value>)> {
        let (unevaluated, parts) = (self.index.get(schema, keyword)?, self.index.closure(schema));
        let has = |part: &'a Value, keyword: &str| self.index.get(part, keyword).is_some();
        let is_overridden = parts[1..].iter().any(|part| has(part, keyword));
        let is_conditional = |part: &&'a Value| {
            self.index.is_opaque(part) || CONDITIONAL.iter().any(|it| has(part, it))
        };
        let is_uncertain = side == Side::Writer && parts.iter().any(is_conditional);
        (!is_overridden && !is_uncertain).then_some((unevaluated, parts))
    }

    fn check_property(&mut self, reader: &'a Value, writer: &Writer<'a>, name: &str) -> Proof {
        let written = self.property(writer, name)?;
        for read in self.applicable(reader, name, Side::Reader)? {
            let proof = self.includes_at(name, read, &written);
            if holds(proof.clone())? {
                continue;
            }
            let (kind, description, remedy) = if *read == false {
                (
                    "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
                    format!("the reader's closed object lacks the writer's property {name}"),
                    format!(
                        "keep {name} in both schemas, or allow additionalProperties in the reader"
                    ),
                )
            } else if written.schemas.iter().all(|it| **it == true) {
                (
                    "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
                    format!(
                        "the reader constrains {name}, to which the writer's open object may \
                         give any value"
                    ),
                    format!(
                        "give {name} the schema {{}}, or use a subject whose objects have \
                         additionalProperties false"
                    ),
                )
            } else {
                return proof;
            };
            return self.fail(kind, Some(name), description, remedy);
        }
        Ok(())
    }

    /// Checks the names that no `properties` declares.
    fn check_other_properties(&mut self, reader: &'a Value, writer: &Writer<'a>) -> Proof {
        for (pattern, read) in self.index.members(reader, "patternProperties") {
            let written = self.other_properties(writer, Some(pattern), &[]);
            self.includes_at(pattern, read, &written)?;
        }
        let additional =
            self.index.get(reader, "additionalProperties").map(|it| (it, vec![reader]));
        let is_additional = |it: &&'a Value| self.index.get(it, "additionalProperties").is_some();
        let unevaluated = self.unevaluated(reader, "unevaluatedProperties", Side::Reader);
        let unevaluated = unevaluated.filter(|(_, parts)| !parts.iter().any(is_additional));
        let Some((read, parts)) = additional.or(unevaluated) else { return Ok(()) };
        let patterns = parts.iter().flat_map(|it| self.index.members(it, "patternProperties"));
        let unmatched = Vec::from_iter(patterns.map(|(pattern, _)| pattern));
        let written = self.other_properties(writer, None, &unmatched);
        match holds(self.includes(read, &written))? {
            true => Ok(()),
            false => self.narrowed("ADDITIONAL_PROPERTIES_NARROWED", "additionalProperties"),
        }
    }

    /// The values of the writer's undeclared properties whose names match the pattern `matched`,
    /// and none of the patterns `unmatched`.
    fn other_properties(
        &self,
        writer: &Writer<'a>,
        matched: Option<&String>,
        unmatched: &[&String],
    ) -> Writer<'a> {
        let mut values = Writer::of(self.index, []);
        for schema in &writer.schemas {
            let additional =
                self.index.get(schema, "additionalProperties").map(|it| (it, vec![*schema]));
            let (rest, parts) = additional
                .or_else(|| self.unevaluated(schema, "unevaluatedProperties", Side::Writer))
                .unwrap_or((&ANYTHING, vec![schema]));
            let patterns = parts.iter().flat_map(|it| self.index.members(it, "patternProperties"));
            if let Some((_, same)) = patterns.clone().find(|(it, _)| Some(*it) == matched) {
                values = values.and(self.index, [same]);
                continue;
            }
            let mut cases =
                Vec::from_iter(patterns.filter(|(it, _)| !unmatched.contains(it)).map(|it| it.1));
            let others = parts.iter().filter(|it| key(it) != key(schema));
            cases.extend(others.filter_map(|it| self.index.get(it, "additionalProperties")));
            if cases.is_empty() {
                values = values.and(self.index, [rest]);
            } else {
                values.choices.push(Choice::AnyOf(cases.into_iter().chain([rest]).collect()));
            }
        }
        values
    }

    /// The subschemas that apply to a property of this subschema.
    fn applicable(
        &mut self,
        schema: &'a Value,
        name: &str,
        side: Side,
    ) -> Result<Vec<&'a Value>, LimitExceeded> {
        let (mut schemas, mut is_evaluated) = self.own_applicable(schema, name, side)?;
        if let Some((unevaluated, parts)) = self.unevaluated(schema, "unevaluatedProperties", side)
        {
            for part in parts {
                is_evaluated |= self.own_applicable(part, name, side)?.1;
            }
            schemas.extend((!is_evaluated).then_some(unevaluated));
        }
        Ok(schemas)
    }

    /// Also returns whether they evaluate the property.
    fn own_applicable(
        &mut self,
        schema: &'a Value,
        name: &str,
        side: Side,
    ) -> Result<(Vec<&'a Value>, bool), LimitExceeded> {
        self.budget.spend(1)?;
        let mut schemas =
            Vec::from_iter(self.index.map(schema, "properties").and_then(|it| it.get(name)));
        let mut is_matched = !schemas.is_empty();
        for (pattern, of_pattern) in self.index.members(schema, "patternProperties") {
            let matches = self.matches(pattern, name)?;
            schemas.extend(matches.unwrap_or(side == Side::Reader).then_some(of_pattern));
            is_matched |= matches.unwrap_or(side == Side::Writer);
        }
        let additional = self.index.get(schema, "additionalProperties");
        schemas.extend(additional.filter(|_| !is_matched));
        Ok((schemas, is_matched || additional.is_some()))
    }

    fn declared(&self, schemas: &[&'a Value]) -> BTreeSet<&'a str> {
        let members = schemas.iter().flat_map(|it| self.index.members(it, "properties"));
        members.map(|(name, _)| name.as_str()).collect_set()
    }

    /// All names that the writer may use, if it is closed.
    fn closed_names(&self, writer: &Writer<'a>) -> Option<BTreeSet<&'a str>> {
        let is_closed = |schema: &&&'a Value| {
            self.index.get(schema, "additionalProperties").is_some_and(|it| *it == false)
                && self.index.members(schema, "patternProperties").next().is_none()
        };
        writer.schemas.iter().find(is_closed).map(|schema| self.declared(&[schema]))
    }

    fn satisfies_names(
        &mut self,
        read: &'a Value,
        writer: &Writer<'a>,
    ) -> Result<bool, LimitExceeded> {
        let written = Writer::of(self.index, writer.all(self.index, "propertyNames"));
        if holds(self.includes(read, &written.of_type(Type::String)))? {
            return Ok(true);
        }
        let Some(names) = self.closed_names(writer) else { return Ok(false) };
        names
            .into_iter()
            .try_fold(true, |all, name| Ok(all && self.is_valid(read, &name.into())? == Some(true)))
    }

    fn check_dependencies(
        &mut self,
        reader: &'a Value,
        writer: &Writer<'a>,
        keyword: &str,
    ) -> Proof {
        let index = self.index;
        for (name, read) in index.members(reader, keyword) {
            let property = self.property(writer, name)?;
            if self.is_empty(&property)? {
                continue;
            }
            let maps =
                DEPENDENCIES.into_iter().flat_map(|it| Vec::from_iter(writer.all(index, it)));
            let (lists, schemas): (Vec<&Value>, Vec<_>) =
                maps.filter_map(|it| it.get(name)).partition(|it| it.is_array());
            let with_property = writer.clone().and(index, schemas);
            let Some(wanted) = read.as_array() else {
                self.includes(read, &with_property)?;
                continue;
            };
            let mut present = self.required(&with_property);
            self.budget.spend(present.len())?;
            present.extend(lists.into_iter().filter_map(Value::as_array).flat_map(|it| names(it)));
            if !names(wanted).all(|it| it == name || present.contains(it)) {
                return self.narrowed("DEPENDENCY_ARRAY_EXTENDED", keyword);
            }
        }
        Ok(())
    }
}

fn names(list: &[Value]) -> impl Iterator<Item = &str> {
    list.iter().filter_map(Value::as_str)
}
