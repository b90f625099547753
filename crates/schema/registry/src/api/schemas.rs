//! The routes below `/schemas`: schemas by id and by GUID, whatever their subjects.

use std::collections::{BTreeMap, BTreeSet};

use protocol::Collect;
use serde_json::{Value, json};

use super::error::{ApiError, ApiResult, SCHEMA_NOT_FOUND};
use super::{Call, Outcome, respond};
use crate::store::{Context, Place, StoredSchema, Version};

impl Call<'_> {
    pub(super) fn list_schemas(&self) -> ApiResult<Outcome> {
        let (request, has_prefix) = (self.request, self.request.prefix_filter());
        let all = self.store.all_versions();
        let mut selected = Vec::from_iter(
            all.filter(|(place, it)| has_prefix(&place.0) && request.selects(it.is_deleted)),
        );
        if request.flag("latestOnly") {
            selected = selected
                .chunk_by(|one, next| one.0.0 == next.0.0)
                .filter_map(|it| it.last().copied())
                .collect();
        }
        if let Some(kind) = request.parameter("ruleType").filter(|kind| !kind.is_empty()) {
            selected.retain(|(_, version)| has_rule(version, kind));
        }
        let aliases = if request.flag("aliases") { self.store.aliases() } else { BTreeMap::new() };
        let described = request.page(selected)?.map(|((subject, number), version)| {
            let mut body = self.describe_version(subject, *number, version);
            if let Some(aliases) = aliases.get(subject) {
                body["aliases"] = json!(aliases);
            }
            super::print(&body)
        });
        Ok(Outcome {
            body: format!("[{}]", Vec::from_iter(described).join(",")),
            changes: Vec::new(),
        })
    }

    pub(super) fn get_by_id(&self, id: &str) -> ApiResult<Outcome> {
        let (context, _, schema) = self.find_id(id)?;
        let mut body = self.describe_schema(&context, schema);
        if self.request.flag("fetchMaxId") {
            body["maxId"] = self.store.highest_id(&context).into();
        }
        respond(body)
    }

    pub(super) fn get_text_by_id(&self, id: &str) -> ApiResult<Outcome> {
        let (context, _, schema) = self.find_id(id)?;
        Ok(Outcome { body: self.text_of(&context, schema), changes: Vec::new() })
    }

    pub(super) fn list_subjects_of_id(&self, id: &str) -> ApiResult<Outcome> {
        let subjects = self.places_of_id(id)?.into_iter().map(|it| it.0.to_string()).collect_set();
        respond(Value::from_iter(self.request.page(subjects)?))
    }

    pub(super) fn list_versions_of_id(&self, id: &str) -> ApiResult<Outcome> {
        let places = self.request.page(self.places_of_id(id)?)?;
        respond(Value::from_iter(
            places.map(|it| json!({"subject": it.0.to_string(), "version": it.1})),
        ))
    }

    pub(super) fn get_by_guid(&self, guid: &str) -> ApiResult<Outcome> {
        let (context, id) = self.find_guid(guid)?.swap_remove(0);
        respond(self.describe_schema(
            &context,
            self.store.schema(&context, id).ok_or_else(|| not_found(guid))?,
        ))
    }

    pub(super) fn list_ids_of_guid(&self, guid: &str) -> ApiResult<Outcome> {
        let ids = self.find_guid(guid)?.into_iter();
        respond(Value::from_iter(ids.map(|(context, id)| json!({"context": *context, "id": id}))))
    }

    pub(super) fn describe_schema(&self, context: &str, schema: &StoredSchema) -> Value {
        let mut body = Value::Object(schema.content.attributes());
        (body["guid"], body["schema"]) = (json!(schema.guid), self.text_of(context, schema).into());
        body
    }

    /// The text in the request's `format`, if the schema has such a form.
    pub(super) fn text_of(&self, context: &str, schema: &StoredSchema) -> String {
        let format =
            |format| self.store.parse_stored(context, &schema.content).ok()?.formatted_text(format);
        self.request.format().and_then(format).unwrap_or_else(|| schema.content.text.clone())
    }

    pub(super) fn lacks_named_subject(&self) -> bool {
        let name =
            self.request.parameter("subject").filter(|it| !it.is_empty() && !it.starts_with(':'));
        let found = name.and_then(|_| self.find_id(self.request.segments.get(2)?).ok());
        found.is_some_and(|(context, id, _)| {
            !self.store.usages(&context, id).any(|(place, _)| Some(&*place.0.name) == name)
        })
    }

    fn places_of_id(&self, id: &str) -> ApiResult<BTreeSet<&Place>> {
        let (context, id, _) = self.find_id(id)?;
        let usages = self.store.usages(&context, id);
        Ok(usages
            .filter(|(_, it)| self.request.selects(it.is_deleted))
            .map(|(place, _)| place)
            .collect_set())
    }

    /// A deserializer names a subject without its context. If the default context does not have the
    /// id under that name, a context that has it is preferred.
    fn find_id(&self, text: &str) -> ApiResult<(Context, i32, &StoredSchema)> {
        let id = text.parse().map_err(|_| not_found(text))?;
        let name = self.request.parameter("subject").unwrap_or_default();
        let subject = self.request.subject(name);
        let has_name = |context: &Context| {
            let is_named = |(place, _): (&Place, &Version)| place.0.name == subject.name;
            self.store.usages(context, id).any(is_named)
        };
        let is_ambiguous =
            !name.is_empty() && subject.to_string() == name && !name.starts_with(':');
        let other = (is_ambiguous && !has_name(&subject.context))
            .then(|| self.store.contexts().into_iter().find(has_name));
        let context = other.flatten().unwrap_or_else(|| subject.context.clone());
        let schema = self.store.schema(&context, id).ok_or_else(|| not_found(text))?;
        Ok((context, id, schema))
    }

    fn find_guid(&self, guid: &str) -> ApiResult<Vec<(Context, i32)>> {
        let ids = self.store.ids_of_guid(&guid.to_ascii_lowercase());
        if ids.is_empty() { Err(not_found(guid)) } else { Ok(ids) }
    }
}

fn not_found(id: &str) -> ApiError {
    ApiError::new(SCHEMA_NOT_FOUND, format!("Schema {id} not found"))
}

fn has_rule(version: &Version, kind: &str) -> bool {
    let lists = version.schema.content.rule_set.iter().filter_map(Value::as_object).flatten();
    lists.filter_map(|(_, rules)| rules.as_array()).flatten().any(|rule| rule["type"] == kind)
}
