//! The deletion of versions, subjects and contexts. A soft deletion precedes a permanent one.
//!
//! Invariant: a schema that can be read by id has all its references.

use serde_json::Value;

use super::error::{
    ApiError, ApiResult, CONTEXT_NOT_EMPTY, REFERENCE_EXISTS, SUBJECT_NOT_SOFT_DELETED,
    SUBJECT_SOFT_DELETED, VERSION_NOT_SOFT_DELETED, VERSION_SOFT_DELETED,
};
use super::request::context_named;
use super::subjects::parse_version;
use super::{Call, Outcome, respond_after};
use crate::store::{Change, Entry, Key, Place, Subject, Version};

impl Call<'_> {
    /// Also deletes the subject's configuration, and a permanent deletion its mode.
    pub(super) fn delete_subject(&self, subject: &Subject) -> ApiResult<Outcome> {
        self.expect_subject(subject, true)?;
        let (is_permanent, is_live) =
            (self.is_permanent(), self.expect_subject(subject, false).is_ok());
        if is_permanent && is_live {
            let message = format!(
                "Subject '{subject}' was not deleted first before being permanently deleted"
            );
            return Err(ApiError::new(SUBJECT_NOT_SOFT_DELETED, message));
        } else if !is_permanent && !is_live {
            let message = format!(
                "Subject '{subject}' was soft deleted. Set permanent=true to delete permanently"
            );
            return Err(ApiError::new(SUBJECT_SOFT_DELETED, message));
        }
        let versions = Vec::from_iter(
            self.store.versions_of(subject).filter(|it| it.1.is_deleted == is_permanent),
        );
        let mut changes = self.delete(subject, &versions)?;
        changes
            .extend(self.store.own_config(subject).map(|_| (Key::Config(subject.clone()), None)));
        let mode = self.store.own_mode(subject).filter(|_| is_permanent);
        changes.extend(mode.map(|_| (Key::Mode(subject.clone()), None)));
        respond_after(changes, Value::from_iter(versions.iter().map(|(number, _)| *number)))
    }

    pub(super) fn delete_version(&self, subject: &Subject, text: &str) -> ApiResult<Outcome> {
        let includes_deleted = self.is_permanent() || parse_version(text)?.is_some();
        let (number, version) = self.find_version(subject, text, includes_deleted)?;
        let name = format!("Subject '{subject}' Version {number}");
        match (self.is_permanent(), version.is_deleted) {
            (true, false) => Err(ApiError::new(
                VERSION_NOT_SOFT_DELETED,
                format!("{name} was not deleted first before being permanently deleted"),
            )),
            (false, true) => Err(ApiError::new(
                VERSION_SOFT_DELETED,
                format!("{name} was soft deleted. Set permanent=true to delete permanently"),
            )),
            _ => respond_after(self.delete(subject, &[(number, version)])?, number),
        }
    }

    pub(super) fn delete_context(&self, name: &str) -> ApiResult<Outcome> {
        let context = context_named(name);
        if self.store.all_versions().any(|((subject, _), _)| subject.context == context) {
            let message = format!("The specified context '{context}' is not empty.");
            return Err(ApiError::new(CONTEXT_NOT_EMPTY, message));
        }
        Ok(Outcome { body: String::new(), changes: vec![(Key::Context(context), None)] })
    }

    fn is_permanent(&self) -> bool {
        self.request.flag("permanent")
    }

    /// The versions are sorted. The latest goes first, since it may refer to the earlier ones.
    fn delete(&self, subject: &Subject, versions: &[(i32, &Version)]) -> ApiResult<Vec<Change>> {
        self.expect_writable(subject)?;
        let is_permanent = self.is_permanent();
        let remains = |((other, number), version): &(&Place, &Version)| {
            let is_included =
                other == subject && versions.binary_search_by_key(number, |it| it.0).is_ok();
            !is_included && (is_permanent || !version.is_deleted)
        };
        let mut changes =
            if is_permanent { self.store.unrecorded_highest_ids() } else { Vec::new() };
        for (number, version) in versions.iter().rev() {
            let referrers = self.store.referrers(&(subject.clone(), *number));
            if let Some(((referrer, referring), _)) = referrers.into_iter().find(remains) {
                let message = format!(
                    "One or more references exist to version {number} of {subject}, as in \
                     version {referring} of {referrer}"
                );
                return Err(ApiError::new(REFERENCE_EXISTS, message));
            }
            let entry = (!is_permanent)
                .then(|| Entry::Version(Version { is_deleted: true, ..Version::clone(version) }));
            changes.push((Key::Schema(subject.clone(), *number), entry));
        }
        Ok(changes)
    }
}
