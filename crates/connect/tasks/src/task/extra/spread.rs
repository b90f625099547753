//! Ties each extra value to a field before the transforms.

use std::collections::BTreeMap;

use connect_api::data::{Field, Schema, SchemaAndValue, SchemaBuilder, Struct, Type, Value};
use serde_json::value::RawValue;

use super::{Anchor, Entry, ExtraValues, MARK, NAMELESS, Role, is_choice, rebuilt, step_to};

/// An object that is nested deeper gets text as its stand-in.
const DEPTH_MAX: usize = 32;

impl ExtraValues {
    pub(super) fn spread(&mut self, data: &mut SchemaAndValue) {
        let Value::Struct(fields) = &data.value else { return };
        // A converter adds its field last.
        let last = fields.schema().fields().last().zip(fields.values().last());
        let Some((container, json)) = last.filter(|(field, _)| field.is_extra()) else { return };
        let Some(members) = json.as_str().and_then(members_of) else { return };
        if members.iter().any(|(pointer, _)| !pointer.starts_with('/')) {
            return;
        }
        let entries = members.into_iter().enumerate();
        let entries = entries.map(|(rank, (pointer, json))| Entry {
            pointer,
            json,
            rank,
            is_essential: false,
        });
        let mut declared = Vec::from_iter(fields.iter().map(|it| (it.0.clone(), it.1.clone())));
        declared.pop();
        let mut members = self.members(fields.schema(), declared, entries.collect(), 0);
        let (schema, value) =
            self.mark(&container.schema, Role::Container, "{}".into(), Vec::new());
        members.push((Field::new(container.name.clone(), schema), value));
        self.container = Some(container.clone());
        *data = rebuilt(fields.schema(), members);
    }

    /// The fields and values of a struct, with those that `entries` point into marked or added.
    fn members(
        &mut self,
        schema: &Schema,
        mut members: Vec<(Field, Value)>,
        entries: Vec<Entry>,
        depth: usize,
    ) -> Vec<(Field, Value)> {
        let chosen = members.iter().find(|it| is_choice(schema) && !it.1.is_null());
        let mut by_name = BTreeMap::<String, Vec<Entry>>::new();
        for entry in entries {
            let (name, pointer) = match chosen {
                Some((field, _)) => (field.name.to_string(), entry.pointer),
                None => first_step(&entry.pointer),
            };
            by_name.entry(name).or_default().push(Entry { pointer, ..entry });
        }
        for (field, value) in &mut members {
            if let Some(entries) = by_name.remove(&*field.name) {
                (field.schema, *value) = self.declared(&field.schema, value, entries, depth);
            }
        }
        for (name, entries) in by_name {
            let (schema, value) = self.stand_in(Role::Undeclared, entries, depth);
            members.push((Field::new(name, schema), value));
        }
        members
    }

    fn declared(
        &mut self,
        schema: &Schema,
        value: &Value,
        entries: Vec<Entry>,
        depth: usize,
    ) -> (Schema, Value) {
        match value {
            Value::Struct(fields) => {
                let declared = fields.iter().map(|it| (it.0.clone(), it.1.clone())).collect();
                let data = rebuilt(schema, self.members(schema, declared, entries, depth + 1));
                (data.schema.expect("a rebuilt struct has a schema"), data.value)
            }
            // A mask would leave these values unchanged.
            _ if value.is_null() || value.as_f64() == Some(0.0) => {
                self.stand_in(Role::Substitute(schema.clone(), value.clone()), entries, depth)
            }
            _ => self.mark(schema, Role::Approximation, value.clone(), entries),
        }
    }

    fn stand_in(&mut self, role: Role, entries: Vec<Entry>, depth: usize) -> (Schema, Value) {
        let (json, rank) = entries.first().map_or(("null", 0), |it| (&it.json, it.rank));
        let declared = if let Role::Substitute(schema, _) = &role { schema.fields() } else { &[] };
        // Flatten would remove an empty struct without a trace.
        let parts = members_of(json).filter(|it| !it.is_empty() && depth < DEPTH_MAX);
        let Some(parts) = parts else {
            let text = serde_json::from_str(json).unwrap_or_else(|_| Some(json.to_owned()));
            return self.mark(&Schema::optional(Type::String), role, text.into(), entries);
        };
        let empty = declared.iter().map(|field| {
            let schema = SchemaBuilder { default: Value::Null, ..field.schema.to_builder() };
            (Field::new(field.name.clone(), schema.optional().build()), Value::Null)
        });
        let parts = parts.into_iter().map(|(name, json)| Entry {
            pointer: step_to(&name),
            json,
            rank,
            is_essential: false,
        });
        let schema = Schema::optional(Type::Struct(Vec::new()));
        let members = self.members(&schema, empty.collect(), parts.collect(), depth + 1);
        let (fields, values) = members.into_iter().unzip();
        let schema = self.marked(&Schema::optional(Type::Struct(fields)));
        let value = Value::from(Struct::new(schema.clone(), values));
        self.anchors.push(Anchor { role, value: value.clone(), entries });
        (schema, value)
    }

    fn mark(
        &mut self,
        schema: &Schema,
        role: Role,
        value: Value,
        entries: Vec<Entry>,
    ) -> (Schema, Value) {
        let schema = self.marked(schema);
        self.anchors.push(Anchor { role, value: value.clone(), entries });
        (schema, value)
    }

    /// The schema with the mark of the next anchor.
    fn marked(&self, schema: &Schema) -> Schema {
        schema.to_builder().parameter(MARK, self.anchors.len().to_string()).build()
    }
}

/// The names and the JSON of an object's members, in the order of the text.
fn members_of(json: &str) -> Option<Vec<(String, String)>> {
    let members = serde_json::from_str::<BTreeMap<String, &RawValue>>(json).ok()?;
    let mut members = Vec::from_iter(members);
    members.sort_unstable_by_key(|(_, value)| value.get().as_ptr());
    Some(members.into_iter().map(|(name, value)| (name, value.get().to_owned())).collect())
}

/// Splits a JSON pointer into the name of a field and the rest.
fn first_step(pointer: &str) -> (String, String) {
    let pointer = pointer.strip_prefix('/').unwrap_or(pointer);
    let (name, rest) = pointer.split_at(pointer.find('/').unwrap_or(pointer.len()));
    let name = if name.is_empty() { NAMELESS } else { name };
    (name.replace("~1", "/").replace("~0", "~"), rest.to_owned())
}
