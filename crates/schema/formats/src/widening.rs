//! Widens a schema that a converter has generated, so that it also reads the data of an earlier
//! version. A table's column can become `NOT NULL` or disappear, but its old records remain.
//!
//! Invariant: the result accepts all data of the new schema, and adds only what the earlier version
//! already has. It has no default that would invent a value.

use crate::{Format, Json, Schema};

impl Schema {
    /// This Avro or JSON schema with the fields nullable that are nullable in `earlier`. In JSON
    /// Schema, the properties that only `earlier` has remain too. None if nothing changes.
    pub fn widened(&self, earlier: &Self) -> Option<Self> {
        let (original, old): (Json, Json) =
            (self.text().parse().ok()?, earlier.text().parse().ok()?);
        let mut new = original.clone();
        match self.format() {
            Format::Avro => widen_avro(&mut new, &old, false),
            Format::Json => widen_json(&mut new, &old),
            Format::Protobuf => {}
        }
        (new != original).then(|| Self::parse(self.format(), &new.to_string(), &[]).ok())?
    }
}

/// The default of a union has the type of its first branch, so `has_default` decides their order.
fn widen_avro(new: &mut Json, old: &Json, has_default: bool) {
    let null = Json::text("null");
    let old_branches = old.as_array().unwrap_or(std::slice::from_ref(old));
    if old_branches.contains(&null) && new.as_array().is_none() && *new != null {
        let mut branches = vec![null.clone(), new.clone()];
        branches.rotate_left(has_default.into());
        *new = Json::Array(branches);
    }
    let Some((new, old)) = only_type(branches_mut(new), &null).zip(only_type(old_branches, &null))
    else {
        return;
    };
    if let Some((new, old)) = member_mut(new, "items").zip(old.get("items")) {
        widen_avro(new, old, false);
    }
    let Some(Json::Array(fields)) = member_mut(new, "fields") else { return };
    let old_fields = old.get("fields").and_then(Json::as_array).unwrap_or_default();
    for field in fields {
        let old = old_fields.iter().find(|it| it.get("name") == field.get("name"));
        let has_default = field.get("default").is_some();
        let Some((new, old)) = member_mut(field, "type").zip(old.and_then(|it| it.get("type")))
        else {
            continue;
        };
        widen_avro(new, old, has_default);
        if !has_default && new.as_array().and_then(<[Json]>::first) == Some(&null) {
            add_member(field, "default", Json::Null);
        }
    }
}

fn widen_json(new: &mut Json, old: &Json) {
    let null = json_null();
    let old_branches =
        old.get("oneOf").and_then(Json::as_array).unwrap_or(std::slice::from_ref(old));
    if old_branches.contains(&null) {
        make_nullable(new);
    }
    let new = match new.get("oneOf") {
        Some(_) => member_mut(new, "oneOf").and_then(|it| only_type(branches_mut(it), &null)),
        None => Some(new),
    };
    let Some((new, old)) = new.zip(only_type(old_branches, &null)) else { return };
    if let Some((new, old)) = member_mut(new, "items").zip(old.get("items")) {
        widen_json(new, old);
    }
    let Some(properties) = member_mut(new, "properties") else { return };
    for (name, old) in old.get("properties").map(Json::members).unwrap_or_default() {
        if let Some(new) = member_mut(properties, name) {
            widen_json(new, old);
        } else {
            let mut dropped = old.clone();
            make_nullable(&mut dropped);
            take_member(&mut dropped, "connect.index");
            let branches = member_mut(&mut dropped, "oneOf").map(branches_mut).unwrap_or_default();
            branches.iter_mut().for_each(|branch| drop(take_member(branch, "default")));
            add_member(properties, name, dropped);
        }
    }
}

/// Gives a JSON schema the form that the converter writes for an optional field.
fn make_nullable(json: &mut Json) {
    if json.get("oneOf").is_none() {
        let index = take_member(json, "connect.index").map(|it| ("connect.index".to_owned(), it));
        let branches = ("oneOf".to_owned(), Json::Array(vec![json_null(), json.clone()]));
        *json = Json::Object(index.into_iter().chain([branches]).collect());
    }
}

fn json_null() -> Json {
    Json::Object(vec![("type".to_owned(), Json::text("null"))])
}

/// The only branch besides `null`.
fn only_type<T: std::ops::Deref<Target = Json>>(
    branches: impl IntoIterator<Item = T>,
    null: &Json,
) -> Option<T> {
    let mut others = branches.into_iter().filter(|it| **it != *null);
    others.next().filter(|_| others.next().is_none())
}

fn branches_mut(json: &mut Json) -> &mut [Json] {
    match json {
        Json::Array(branches) => branches,
        single => std::slice::from_mut(single),
    }
}

fn member_mut<'a>(json: &'a mut Json, name: &str) -> Option<&'a mut Json> {
    let Json::Object(members) = json else { return None };
    members.iter_mut().find(|(key, _)| key == name).map(|(_, value)| value)
}

fn take_member(json: &mut Json, name: &str) -> Option<Json> {
    let Json::Object(members) = json else { return None };
    Some(members.remove(members.iter().position(|(key, _)| key == name)?).1)
}

fn add_member(json: &mut Json, name: &str, value: Json) {
    if let Json::Object(members) = json {
        members.push((name.to_owned(), value));
    }
}
