//! Decides whether a user may change the registry, and logs each change with its user.
//!
//! A request is a change only if it would append a record. A read-only user can therefore look up
//! schemas, check their compatibility, and register a version that already exists.
//!
//! Invariants:
//! - A change is logged even if its client disconnects.
//! - Names are escaped, so they cannot forge a line.

use std::net::SocketAddr;

use serde_json::Value;
use tracing::info;

use crate::api::error::{ApiError, ApiResult, OPERATION_DENIED};
use crate::store::{Change, Entry, Key, Subject};

/// The maximum number of changes in a log line.
const LISTED_COUNT_MAX: usize = 20;

/// The sender of a request. Dropping it logs the change that the request has asked for.
pub(crate) struct Caller {
    /// None without authentication.
    user: Option<String>,
    is_read_only: bool,
    peer: SocketAddr,
    /// The description of the request's changes, if it has any.
    changes: Option<String>,
    /// The HTTP status of the response, once there is one.
    pub(crate) status: Option<u16>,
}

impl Caller {
    pub(crate) const fn new(user: Option<String>, is_read_only: bool, peer: SocketAddr) -> Self {
        Self { user, is_read_only, peer, changes: None, status: None }
    }

    /// Notes the changes of the request, and refuses them if the user is read-only.
    pub(crate) fn permit(&mut self, changes: &[Change]) -> ApiResult<()> {
        if changes.is_empty() {
            self.changes = None;
            return Ok(());
        }
        let mut described = Vec::from_iter(changes.iter().filter_map(describe));
        if described.len() > LISTED_COUNT_MAX {
            let more_count = described.split_off(LISTED_COUNT_MAX).len();
            described.push(format!("and {more_count} more"));
        }
        self.changes = Some(described.join(", "));
        if self.is_read_only {
            return Err(ApiError::new(OPERATION_DENIED, "The user may only read schemas"));
        }
        Ok(())
    }
}

impl Drop for Caller {
    fn drop(&mut self) {
        let Some(changes) = &self.changes else { return };
        let user = self.user.as_ref().map_or("an anonymous user".into(), |it| format!("{it:?}"));
        let outcome = match self.status {
            Some(200..300) => "made".to_owned(),
            Some(status @ 400..500) => format!("refused with the status {status}"),
            _ => "perhaps made".to_owned(),
        };
        info!("change by {user} from {} was {outcome}: {changes}", self.peer);
    }
}

/// None for the registry's own bookkeeping.
fn describe((key, entry): &Change) -> Option<String> {
    let scope = |subject: &Subject| match subject.to_string() {
        name if name.is_empty() => "the registry".to_owned(),
        name => format!("{name:?}"),
    };
    Some(match (key, entry) {
        (Key::Schema(subject, number), Some(Entry::Version(version))) => {
            let verb = if version.is_deleted { "soft-delete" } else { "register" };
            format!("{verb} version {number} of {} with the id {}", scope(subject), version.id)
        }
        (Key::Schema(subject, number), _) => {
            format!("delete version {number} of {} permanently", scope(subject))
        }
        // Other settings can hold rules, whose parameters may be secret.
        (Key::Config(subject), Some(Entry::Config(config))) => {
            let shown = config.iter().filter(|(_, it)| !it.is_object());
            let shown = Value::from_iter(shown.map(|(name, it)| (name.as_str(), it.clone())));
            format!("configure {} with {shown}", scope(subject))
        }
        (Key::Config(subject), _) => format!("delete the configuration of {}", scope(subject)),
        (Key::Mode(subject), Some(Entry::Mode(mode))) => {
            format!("set the mode of {} to {}", scope(subject), mode.name())
        }
        (Key::Mode(subject), _) => format!("delete the mode of {}", scope(subject)),
        (Key::Context(context), None) => format!("delete the context {context:?}"),
        (Key::DeleteSubject(subject), Some(_)) => format!("soft-delete {}", scope(subject)),
        (Key::ClearSubject(subject), Some(_)) => {
            format!("delete the soft-deleted versions of {} permanently", scope(subject))
        }
        _ => return None,
    })
}
