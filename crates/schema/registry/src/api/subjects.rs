//! The routes that read subjects, their versions and contexts.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::error::{ApiError, ApiResult, INVALID_VERSION, SCHEMA_NOT_FOUND, VERSION_NOT_FOUND};
use super::{Call, Outcome, respond};
use crate::store::{Place, Subject, Version};

impl<'a> Call<'a> {
    /// A subject is soft-deleted if all its versions are.
    pub(super) fn list_subjects(&self) -> ApiResult<Outcome> {
        let has_prefix = self.request.prefix_filter();
        let versions: Vec<(&Place, _)> =
            self.store.all_versions().filter(|it| has_prefix(&it.0.0)).collect();
        let subjects = versions.chunk_by(|one, next| one.0.0 == next.0.0);
        let selected =
            subjects.filter(|all| self.request.selects(all.iter().all(|it| it.1.is_deleted)));
        respond(Value::from_iter(self.request.page(selected)?.map(|all| all[0].0.0.to_string())))
    }

    pub(super) fn list_contexts(&self) -> ApiResult<Outcome> {
        let prefix = self.request.parameter("contextPrefix").unwrap_or_default();
        let contexts = self.store.contexts().into_iter().filter(|it| it.starts_with(prefix));
        respond(Value::from_iter(self.request.page(contexts)?.map(|it| it.to_string())))
    }

    pub(super) fn list_versions(&self, subject: &Subject) -> ApiResult<Outcome> {
        self.expect_subject(subject, self.request.selects(true))?;
        let versions =
            self.store.versions_of(subject).filter(|it| self.request.selects(it.1.is_deleted));
        let is_negated = self.request.flag("deletedAsNegative");
        let numbers =
            versions.map(|(number, it)| if it.is_deleted && is_negated { -number } else { number });
        respond(Value::from_iter(self.request.page(numbers)?))
    }

    pub(super) fn get_version(&self, subject: &Subject, text: &str) -> ApiResult<Outcome> {
        let (number, version) = self.find_version(subject, text, self.request.flag("deleted"))?;
        respond(self.describe_version(subject, number, version))
    }

    pub(super) fn get_version_text(&self, subject: &Subject, text: &str) -> ApiResult<Outcome> {
        let (_, version) = self.find_version(subject, text, self.request.flag("deleted"))?;
        Ok(Outcome { body: self.text_of(&subject.context, &version.schema), changes: Vec::new() })
    }

    pub(super) fn list_referrers(&self, subject: &Subject, text: &str) -> ApiResult<Outcome> {
        let (number, _) = self.find_version(subject, text, true)?;
        let referrers = self.store.referrers(&(subject.clone(), number)).into_iter();
        let ids =
            referrers.filter(|(_, it)| self.request.selects(it.is_deleted)).map(|(_, it)| it.id);
        respond(Value::from_iter(self.request.page(BTreeSet::from_iter(ids))?))
    }

    /// The latest version that has each `key` with its `value` among its metadata properties.
    pub(super) fn latest_with_metadata(&self, subject: &Subject) -> ApiResult<Outcome> {
        self.expect_subject(subject, self.request.flag("deleted"))?;
        let matches = |(_, version): &(i32, &Version)| {
            let mut wanted = self.request.parameters("key").zip(self.request.parameters("value"));
            self.request.selects(version.is_deleted)
                && wanted.all(|(key, value)| version.property(key).is_some_and(|it| it == value))
        };
        let found = self.store.versions_of(subject).rev().find(matches);
        let (number, version) = found.ok_or_else(schema_not_found)?;
        respond(self.describe_version(subject, number, version))
    }

    pub(super) fn describe_version(
        &self,
        subject: &Subject,
        number: i32,
        version: &Version,
    ) -> Value {
        let mut body = self.describe_schema(&subject.context, &version.schema);
        (body["subject"], body["version"]) = (subject.to_string().into(), number.into());
        body["id"] = version.id.into();
        if version.is_deleted {
            body["deleted"] = json!(true);
        }
        body
    }

    pub(super) fn live_versions(
        &self,
        subject: &Subject,
    ) -> impl DoubleEndedIterator<Item = (i32, &'a Version)> + use<'a> {
        self.store.versions_of(subject).filter(|(_, version)| !version.is_deleted)
    }

    pub(super) fn expect_subject(
        &self,
        subject: &Subject,
        includes_deleted: bool,
    ) -> ApiResult<()> {
        let exists =
            self.store.versions_of(subject).rev().any(|(_, it)| includes_deleted || !it.is_deleted);
        if exists { Ok(()) } else { Err(ApiError::subject_not_found(subject)) }
    }

    /// The version with a number, or the latest one.
    pub(super) fn find_version(
        &self,
        subject: &Subject,
        text: &str,
        includes_deleted: bool,
    ) -> ApiResult<(i32, &'a Version)> {
        let is_visible = |(_, version): &(i32, &Version)| includes_deleted || !version.is_deleted;
        let found = match parse_version(text)? {
            Some(number) => {
                self.store.version(subject, number).map(|it| (number, it)).filter(is_visible)
            }
            None => self.store.versions_of(subject).rev().find(is_visible),
        };
        self.expect_subject(subject, includes_deleted)?;
        found.ok_or_else(|| ApiError::new(VERSION_NOT_FOUND, format!("Version {text} not found.")))
    }
}

/// None for the latest.
pub(super) fn parse_version(text: &str) -> ApiResult<Option<i32>> {
    match text.parse() {
        _ if text.eq_ignore_ascii_case("latest") => Ok(None),
        Ok(-1) => Ok(None),
        Ok(number @ 1..) => Ok(Some(number)),
        _ => Err(ApiError::new(
            INVALID_VERSION,
            format!(
                "The specified version '{text}' is not a valid version id. Allowed values are \
                 between [1, 2^31-1] and the string \"latest\""
            ),
        )),
    }
}

pub(super) fn schema_not_found() -> ApiError {
    ApiError::new(SCHEMA_NOT_FOUND, "Schema not found")
}
