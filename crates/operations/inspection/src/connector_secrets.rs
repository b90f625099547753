//! Recognizes the secrets in the configuration of a connector, which Connect returns as plain text.

use std::cmp::Reverse;

use security::HIDDEN;

/// Parts of the keys whose values may be secrets. A URL may contain a password.
const SECRET_KEY_PARTS: &str = "pass pwd secret token credential auth jaas .key _key apikey \
                                user.info url uri connection.string connectionstring headers";
/// Parts of the keys whose values are almost always secrets.
const CREDENTIAL_KEY_PARTS: &str = "password passwd passphrase pwd secret credential jaas apikey \
                                    api.key api_key access.key private.key keystore.key user.info \
                                    authorization headers";
/// Parts of values that contain a secret without naming a field.
const SECRET_VALUE_PARTS: [&str; 3] = ["private key", "bearer ", "basic "];
/// Characters of values with fields, such as connection strings, query strings, JSON and XML.
const FIELD_MARKS: [char; 5] = ['=', ':', '"', '<', '%'];
/// Names of secret fields that count only at the end of a word.
const SECRET_FIELD_WORDS: [&str; 3] = ["key", "sig", "signature"];

/// Parts of keys that only [`may_be_secret`] considers.
const RARE_SECRET_KEY_PARTS: &str = ".pw licens .sas webhook cert salt signature .dsn";
/// The last words of keys that describe data, such as `primary.key.mode`.
const DESCRIPTIVE_WORDS: &str = "class columns converter field fields format mechanism mode type";
/// The keys that Connect defines for every connector, and the beginnings of such keys.
const CONNECT_KEYS: &str = "connector.class tasks topic topics key.converter value.converter \
                            header.converter transforms predicates errors config.action.reload \
                            producer.override consumer.override admin.override exactly.once \
                            transaction.boundary offsets.storage";

/// The type that a connector declares for a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Declaration {
    Unknown,
    Password,
    Text,
    /// A number, a flag or a class.
    Other,
}

/// Whether the value of this key is a secret, or may contain one.
pub fn is_secret_key(key: &str) -> bool {
    has_part(key, SECRET_KEY_PARTS)
}

/// Whether a value must be kept out of a file that people share. A key that its connector does not
/// declare may mean anything, so its value counts as a secret unless Connect defines the key.
pub fn may_be_secret(key: &str, value: &str, declaration: Declaration) -> bool {
    let last_word = key.rsplit(['.', '_']).next().unwrap_or_default();
    let is_known = declaration == Declaration::Text || is_of_connect(key);
    // A URL can also have a secret in its path, as a webhook does.
    let is_origin = value.split_once("://").is_some_and(|(_, rest)| {
        rest.trim_end_matches('/')
            .chars()
            .all(|it| it.is_ascii_alphanumeric() || ".-:".contains(it))
    });
    match declaration {
        _ if is_harmless(value) => false,
        Declaration::Password => true,
        Declaration::Other => false,
        _ if !is_known || is_likely_secret(key, value) => true,
        _ if is_origin || DESCRIPTIVE_WORDS.split(' ').any(|word| word == last_word) => false,
        _ => is_secret_key(key) || has_part(key, RARE_SECRET_KEY_PARTS) || value.contains("://"),
    }
}

/// A narrower rule than [`may_be_secret`], for hiding values in a message that must stay readable.
pub fn is_likely_secret(key: &str, value: &str) -> bool {
    !is_harmless(value) && (is_credential_key(key) || contains_secret(value))
}

fn is_harmless(value: &str) -> bool {
    // The worker resolves a reference such as `${file:/run/secrets/db:password}` itself.
    let is_reference = value.starts_with("${") && value.find('}') == Some(value.len() - 1);
    is_reference || matches!(value, "" | "true" | "false")
}

fn is_of_connect(key: &str) -> bool {
    let is_below = |stem: &str| {
        key.strip_prefix(stem).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    };
    CONNECT_KEYS.split(' ').any(is_below)
}

/// A narrower rule than [`is_secret_key`].
fn is_credential_key(key: &str) -> bool {
    let is_last = |word| key.to_lowercase().rsplit(['.', '_']).next() == Some(word);
    has_part(key, CREDENTIAL_KEY_PARTS) || ["token", "pass", "key"].into_iter().any(is_last)
}

/// Whether a value seems to contain a secret, whatever its key is.
pub fn contains_secret(value: &str) -> bool {
    let value = value.to_lowercase();
    let has_login = value.split_once(':').is_some_and(|(_, rest)| rest.contains('@'));
    let mut words = value.split(|it: char| !it.is_alphanumeric());
    let names_secret = is_secret_key(&value)
        || words.any(|word| SECRET_FIELD_WORDS.iter().any(|it| word.ends_with(it)));
    has_login
        || (names_secret && value.contains(FIELD_MARKS))
        || SECRET_VALUE_PARTS.iter().any(|part| value.contains(part))
}

/// Replaces each of the secrets in a text with a placeholder.
pub fn without_secrets(text: &str, mut secrets: Vec<&str>) -> String {
    secrets.retain(|secret| !secret.is_empty());
    // The longest first, because one value may contain another.
    secrets.sort_by_key(|secret| Reverse(secret.len()));
    secrets.into_iter().fold(text.to_owned(), |text, secret| text.replace(secret, HIDDEN))
}

fn has_part(key: &str, parts: &str) -> bool {
    let key = key.to_lowercase();
    parts.split(' ').any(|part| key.contains(part))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_value_that_is_known_to_be_harmless_is_shared() {
        use Declaration::{Other, Password, Text, Unknown};
        for (key, value, declaration) in [
            ("db.pw", "hunter2", Text),
            ("pin", "1234", Unknown),
            ("region", "x", Password),
            ("auth.basic", "hunter2", Text),
            ("slack.endpoint", "https://hooks.example/T1/B2/x", Text),
            ("value.converter.basic.auth.user.info", "a:b", Unknown),
        ] {
            assert!(may_be_secret(key, value, declaration), "{key}");
        }
        for (key, value, declaration) in [
            ("topics", "orders", Unknown),
            ("transforms.route.regex", "(.*)", Unknown),
            ("primary.key.mode", "record_key", Text),
            ("token.ttl.ms", "100", Other),
            ("value.converter.schema.registry.url", "http://registry:8081", Unknown),
            ("database.password", "${env:PASSWORD}", Password),
        ] {
            assert!(!may_be_secret(key, value, declaration), "{key}");
        }
    }

    #[test]
    fn a_credential_key_is_a_key_whose_value_is_almost_always_a_secret() {
        for key in ["database.password", "sasl.jaas.config", "AWS_SECRET", "api.token", "x_key"] {
            assert!(is_credential_key(key) && is_secret_key(key), "{key}");
        }
        for key in ["connection.url", "token.endpoint", "auth.mode", "insert.key.fields"] {
            assert!(!is_credential_key(key) && is_secret_key(key), "{key}");
        }
        assert!(!is_credential_key("key.converter") && !is_credential_key("topics"));
    }
}
