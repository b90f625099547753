//! The plan of a change: the preview that a person confirms, and the requests that execute it.
//!
//! Invariant: a preview contains no secret, because it is sent to the page and logged.

use std::fmt::{self, Display};

use aws_lc_rs::digest::{SHA256, digest};
use base64::prelude::{BASE64_STANDARD, Engine};
use futures_util::future::BoxFuture;
use inspection::topic_owner::TopicOwner;
use serde::Serialize;
use serde_json::{Value, json};

use crate::error::{ApiError, Result};

pub(crate) struct Plan {
    pub preview: Preview,
    /// Does nothing until it is polled.
    pub execution: BoxFuture<'static, Result<()>>,
}

#[derive(Debug, Default, Serialize)]
pub(crate) struct Preview {
    pub(super) title: String,
    pub(super) rows: Vec<Difference>,
    /// The signed lines of a changed text, which the page shows in place of the rows.
    pub(super) diff: Option<Vec<(String, String)>>,
    /// They may contain figures that keep changing, so the fingerprint does not cover them.
    pub(super) warnings: Vec<String>,
    /// The name to type, if the change is destructive.
    pub(super) confirmation: Option<String>,
    pub(super) command: String,
    /// Fields that replace those of the change when it is confirmed, to fix a moving target.
    pub(super) pinned: Value,
}

/// A value before and after the change; none if it does not exist.
#[derive(Debug, Serialize)]
pub(super) struct Difference {
    pub subject: String,
    pub before: Option<String>,
    pub after: Option<String>,
}

impl Plan {
    /// The plan of a change that would have no effect. Its preview has no rows.
    pub(super) fn unneeded(reason: impl Display) -> Self {
        Preview::new(reason, Vec::new(), String::new()).executed_by(async { Ok(()) })
    }
}

impl Preview {
    pub(super) fn new(title: impl Display, rows: Vec<Difference>, command: String) -> Self {
        Self { title: title.to_string(), rows, command, ..Self::default() }
    }

    pub(super) fn executed_by(
        self,
        execution: impl Future<Output = Result<()>> + Send + 'static,
    ) -> Plan {
        Plan { preview: self, execution: Box::pin(execution) }
    }

    pub(super) fn warn(&mut self, warning: impl Display) {
        self.warnings.push(warning.to_string());
    }

    pub(super) fn mark_destructive(&mut self, name: &str, warning: impl Display) {
        self.confirmation = Some(name.to_owned());
        self.warn(warning);
    }

    /// Warns if the topic has the state of the platform or of an application, and asks for its
    /// name.
    pub(super) fn warn_of_owner(&mut self, topic: &str) {
        if let Some(owner) = TopicOwner::of(topic) {
            let content = owner.content();
            self.mark_destructive(
                topic,
                format!("This topic has {content}, which the change can break."),
            );
        }
    }

    pub(crate) fn fingerprint(&self) -> String {
        let shown = json!([self.title, self.rows, self.confirmation]).to_string();
        BASE64_STANDARD.encode(digest(&SHA256, shown.as_bytes()))
    }

    /// Checks that this preview is the one that was confirmed.
    pub(crate) fn check(&self, fingerprint: &str, typed: Option<&str>) -> Result<()> {
        if fingerprint != self.fingerprint() {
            let message = "the cluster has changed since the preview; review the change again";
            return Err(ApiError::conflict(message));
        }
        match self.confirmation.as_deref() {
            Some(name) if typed != Some(name) => {
                Err(ApiError::bad_request(format!("type {name} to confirm this change")))
            }
            _ => Ok(()),
        }
    }
}

/// The description in the log. It lists every previous value, so the change can be undone from it.
impl Display for Preview {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.title)?;
        self.rows.iter().try_for_each(|row| write!(formatter, "; {row}"))
    }
}

impl Difference {
    pub(super) fn changed(
        subject: impl Display,
        before: impl Display,
        after: impl Display,
    ) -> Self {
        Self { before: Some(before.to_string()), ..Self::added(subject, after) }
    }

    pub(super) fn added(subject: impl Display, after: impl Display) -> Self {
        Self { subject: subject.to_string(), before: None, after: Some(after.to_string()) }
    }

    pub(super) fn removed(subject: impl Display, before: impl Display) -> Self {
        Self { subject: subject.to_string(), before: Some(before.to_string()), after: None }
    }
}

impl Display for Difference {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [before, after] = [&self.before, &self.after].map(|it| it.as_deref().unwrap_or("none"));
        write!(formatter, "{}: {before} -> {after}", self.subject)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn deletion(id: &str, warning: &str) -> Preview {
        let rows = vec![Difference::removed("Topic id", id)];
        let mut preview = Preview::new("Delete topic t", rows, String::new());
        preview.mark_destructive("t", warning);
        preview
    }

    #[test]
    fn a_change_needs_its_name_and_the_state_that_was_shown() {
        let shown = deletion("first", "5 records").fingerprint();
        let status = |preview: Preview, typed| {
            preview.check(&shown, typed).map_err(|error| error.status.as_u16())
        };
        assert_eq!(status(deletion("first", "6 records"), Some("t")), Ok(()));
        assert_eq!(status(deletion("first", ""), Some("T")), Err(400));
        assert_eq!(status(deletion("first", ""), None), Err(400));
        assert_eq!(status(deletion("second", ""), Some("t")), Err(409));
    }
}
