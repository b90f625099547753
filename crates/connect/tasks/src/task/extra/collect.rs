//! Removes the marks and stand-ins after the transforms, and fills the extra field.

use std::mem::take;

use connect_api::data::{Field, Schema, SchemaAndValue, SchemaBuilder, Struct, Value};

use super::{Anchor, Entry, ExtraValues, MARK, NAMELESS, Role, is_choice, rebuilt, step_to};

impl ExtraValues {
    pub(super) fn collect(&self, data: &mut SchemaAndValue) {
        let Some(schema) = data.schema.take() else { return };
        let mut entries = Vec::new();
        *data = match take(&mut data.value) {
            Value::Struct(fields) => self.collect_struct(fields, &mut entries),
            value => SchemaAndValue::new(unmarked(&schema), value),
        };
        entries.retain(|entry| entry.is_essential);
        if let (Some(container), Value::Struct(fields)) = (&self.container, &data.value)
            && fields.schema().field(&container.name).is_none()
            && let Some(json) = json_object(entries)
        {
            let members = fields.iter().map(|(field, value)| (field.clone(), value.clone()));
            let members = members.chain([(container.clone(), json.into())]).collect();
            *data = rebuilt(fields.schema(), members);
        }
    }

    /// Adds the surviving values to `entries`, unless the struct has the extra field for them.
    fn collect_struct(&self, fields: Struct, entries: &mut Vec<Entry>) -> SchemaAndValue {
        let schema = fields.schema().clone();
        let (mut members, mut own, mut container) = (Vec::new(), Vec::new(), None);
        for (field, value) in schema.fields().iter().zip(fields.into_values()) {
            let anchor = self.anchor_of(&field.schema);
            let unchanged = anchor.filter(|anchor| anchor.value == value);
            let mut found = unchanged.map(|anchor| anchor.entries.clone()).unwrap_or_default();
            let member = match (anchor.map(|anchor| &anchor.role), value) {
                (Some(Role::Undeclared), _) => None,
                (Some(Role::Substitute(schema, value)), _) => {
                    found.iter_mut().for_each(|entry| entry.is_essential = true);
                    Some((schema.clone(), value.clone()))
                }
                (Some(Role::Container), _) if unchanged.is_some() => {
                    container = Some(members.len());
                    Some((unmarked(&field.schema), Value::Null))
                }
                (None, Value::Struct(nested)) => {
                    let data = self.collect_struct(nested, &mut found);
                    data.schema.map(|schema| (schema, data.value))
                }
                (_, value) => Some((unmarked(&field.schema), value)),
            };
            members.extend(member.map(|it| (Field::new(field.name.clone(), it.0), it.1)));
            for mut entry in found {
                if !is_choice(&schema) {
                    entry.pointer.insert_str(0, &step_to(&field.name.replace(NAMELESS, "")));
                }
                own.push(entry);
            }
        }
        match container {
            Some(index) => members[index].1 = json_object(own).into(),
            None => entries.extend(own),
        }
        rebuilt(&unmarked(&schema), members)
    }

    fn anchor_of(&self, schema: &Schema) -> Option<&Anchor> {
        self.anchors.get(schema.parameter_value(MARK)?.parse::<usize>().ok()?)
    }
}

fn unmarked(schema: &Schema) -> Schema {
    if schema.parameter_value(MARK).is_none() {
        return schema.clone();
    }
    let parameters = schema.parameters.iter().filter(|it| it.0 != MARK).cloned().collect();
    SchemaBuilder { parameters, ..schema.to_builder() }.build()
}

/// `None` without entries.
fn json_object(mut entries: Vec<Entry>) -> Option<String> {
    entries.sort_by_key(|entry| entry.rank);
    let member = |it: Entry| format!("{}:{}", serde_json::Value::from(it.pointer), it.json);
    let members = Vec::from_iter(entries.into_iter().map(member));
    (!members.is_empty()).then(|| format!("{{{}}}", members.join(",")))
}
