//! The keywords of arrays.

use std::ops::RangeInclusive;

use jsonschema::Draft;
use serde_json::Value;

use super::bounds::sizes;
use super::inclusion::{Proof, Prover, holds};
use super::objects::Side;
use super::writer::Writer;
use crate::limits::LimitExceeded;

impl<'a> Prover<'a, '_> {
    pub(super) fn check_array(&mut self, reader: &'a Value, writer: &Writer<'a>) -> Proof {
        let (index, counts) = (self.index, self.item_counts(writer));
        self.check_sizes(reader, &counts, "Items", ["MIN_ITEMS_INCREASED", "MAX_ITEMS_DECREASED"])?;
        let is_unique =
            |schema: &&'a Value| index.get(schema, "uniqueItems").is_some_and(|it| *it == true);
        if is_unique(&reader) && *counts.end() > 1 && !writer.schemas.iter().any(is_unique) {
            return self.narrowed("UNIQUE_ITEMS_ADDED", "uniqueItems");
        }
        let schemas = index.closure(reader).into_iter().chain(writer.schemas.iter().copied());
        let prefix_size = schemas.map(|it| self.layout(it).0.len()).max().unwrap_or(0);
        // The last position stands for all further ones.
        let positions = (0..=prefix_size).take_while(|it| (*it as u64) < *counts.end());
        let mut items = Vec::new();
        for position in positions {
            self.budget.spend(writer.schemas.len())?;
            let written =
                writer.schemas.iter().filter_map(|it| self.item(it, position, Side::Writer));
            let written = Writer::of(index, Vec::from_iter(written));
            if let Some(read) = self.item(reader, position, Side::Reader) {
                let name = if position < prefix_size { position.to_string() } else { "[]".into() };
                self.includes_at(&name, read, &written)?;
            }
            items.push(written);
        }
        match self.satisfies_contains(reader, writer, &items)? {
            true => Ok(()),
            false => self.narrowed("CONTAINS_NARROWED", "contains"),
        }
    }

    pub(super) fn item_counts(&self, writer: &Writer<'a>) -> RangeInclusive<u64> {
        let counts = sizes(self.index, &writer.schemas, "Items");
        let layouts = writer.schemas.iter().map(|schema| self.layout(schema));
        let closed = layouts.filter(|(_, rest)| rest.is_some_and(|it| *it == false));
        *counts.start()
            ..=closed.map(|(prefix, _)| prefix.len() as u64).fold(*counts.end(), u64::min)
    }

    /// The subschemas of the first items, and that of the others.
    fn layout(&self, schema: &'a Value) -> (&'a [Value], Option<&'a Value>) {
        match self.index.get(schema, "items") {
            Some(Value::Array(prefix)) if self.index.draft(schema) < Draft::Draft202012 => {
                (prefix, self.index.get(schema, "additionalItems"))
            }
            rest => (self.index.list(schema, "prefixItems"), rest),
        }
    }

    fn item(&self, schema: &'a Value, position: usize, side: Side) -> Option<&'a Value> {
        let own = |schema| {
            let (prefix, rest) = self.layout(schema);
            prefix.get(position).or(rest)
        };
        own(schema).or_else(|| {
            let (unevaluated, parts) = self.unevaluated(schema, "unevaluatedItems", side)?;
            parts.into_iter().all(|part| own(part).is_none()).then_some(unevaluated)
        })
    }

    fn satisfies_contains(
        &mut self,
        reader: &'a Value,
        writer: &Writer<'a>,
        items: &[Writer<'a>],
    ) -> Result<bool, LimitExceeded> {
        let index = self.index;
        let Some(wanted) = index.get(reader, "contains") else { return Ok(true) };
        let range = |schema| {
            let count = |keyword| index.count(schema, keyword);
            (count("minContains").unwrap_or(1), count("maxContains").unwrap_or(u64::MAX))
        };
        let ((least, most), counts) = (range(reader), self.item_counts(writer));
        let mut all_match = *counts.start() >= least;
        for item in items {
            all_match = all_match && holds(self.includes(wanted, item))?;
        }
        let (mut has_enough, mut has_few) = (least == 0 || all_match, *counts.end() <= most);
        for schema in &writer.schemas {
            let Some(contained) = index.get(schema, "contains") else { continue };
            let (written_least, written_most) = range(schema);
            has_enough |= written_least >= least
                && holds(self.includes(wanted, &Writer::of(index, [contained])))?;
            has_few |= written_most <= most
                && holds(self.includes(contained, &Writer::of(index, [wanted])))?;
        }
        Ok(has_enough && has_few)
    }
}
