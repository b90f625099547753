//! The settings of the authorizer.
//!
//! Invariant: any class but Kafka's `StandardAuthorizer` is an error, never an open node.

use security::acl::Policy;

use crate::error::{ConfigError, ConfigWarning};
use crate::key::Reason;
use crate::settings::Settings;
use crate::value::is_true;

const CLASS_KEY: &str = "authorizer.class.name";
const ALLOW_EVERYONE_KEY: &str = "allow.everyone.if.no.acl.found";
const SUPER_USERS_KEY: &str = "super.users";
/// The keys that only the authorizer reads. They are not in Kafka's table of keys.
pub(super) const POLICY_KEYS: [&str; 2] = [ALLOW_EVERYONE_KEY, SUPER_USERS_KEY];
const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/// The policy of the authorizer; `None` if there is no authorizer.
pub(super) fn policy(settings: &Settings) -> Result<Option<Policy>, ConfigError> {
    match class(settings) {
        "" => return Ok(None),
        STANDARD_AUTHORIZER => {}
        _ => {
            let key = format!("{CLASS_KEY}={}", settings.unresolved(CLASS_KEY));
            return Err(ConfigError::NotImplemented { key });
        }
    }
    let super_users = settings.given(SUPER_USERS_KEY).unwrap_or_default();
    let super_users = Policy::parse_super_users(super_users).map_err(|_| {
        let reason = "expected principals such as User:admin, separated by semicolons";
        ConfigError::value(SUPER_USERS_KEY, settings.unresolved(SUPER_USERS_KEY), reason)
    })?;
    let allow_everyone_if_no_acl_found = settings.given(ALLOW_EVERYONE_KEY).is_some_and(is_true);
    Ok(Some(Policy { super_users, allow_everyone_if_no_acl_found }))
}

/// Warns of the keys of an authorizer that are set although there is none.
pub(super) fn warnings(settings: &Settings) -> impl Iterator<Item = ConfigWarning> {
    POLICY_KEYS
        .into_iter()
        .filter(|key| class(settings).is_empty() && settings.given(key).is_some())
        .map(|key| ConfigWarning::WithoutMeaning {
            key: key.to_owned(),
            reason: Reason::Authorizer,
        })
}

fn class(settings: &Settings) -> &str {
    settings.given(CLASS_KEY).unwrap_or_default().trim()
}
