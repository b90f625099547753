//! Hides the passwords in a connector's configuration, and restores them when a client sends the
//! hidden form back.
//!
//! A password is the value of a key that the plugin declares as one or whose name says so, or a
//! part of another value, such as the login in a URL. A `${provider:…}` variable is no password.
//!
//! Invariant: a stored password is never combined with another address or connector class, because
//! the connector would then send the password to a server that the client has chosen.

use std::collections::BTreeSet;
use std::ops::Range;

use security::{ConfigMap, HIDDEN};

/// The endings of the names of passwords, in lower case and without separators.
const PASSWORD_ENDINGS: &str = "password passwd passphrase pwd secret token credential credentials \
                                credentialsjson authorization jaasconfig userinfo apikey secretkey \
                                accesskey privatekey keystorekey accountkey";
/// The endings of the words in a key that name a server.
const ADDRESS_ENDINGS: &str = "host hosts hostname hostnames url urls uri uris endpoint endpoints \
                               address addresses servers proxy region";
/// The last words of such a key, which are too common to count elsewhere.
const ADDRESS_LAST_WORDS: &str = "port server servername nodes brokers points domain";
const CLASS: &str = "connector.class";

/// The rule for the passwords of one connector class.
#[derive(Debug, Clone, Default)]
pub struct Passwords {
    /// The keys to which the plugin gives the type `PASSWORD`.
    pub declared: BTreeSet<String>,
}

/// The reason why a stored password cannot be kept.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotRestored {
    #[error("The connector has no such value of {key} to keep; replace {HIDDEN} with the password")]
    Unknown { key: String },
    #[error(
        "The stored value of {key} cannot be kept, because {address} changes; send {key} with its \
         password"
    )]
    Redirected { key: String, address: String },
}

impl Passwords {
    /// Returns the value with the placeholder in place of each password.
    pub fn shown(&self, key: &str, value: &str) -> String {
        let mut shown = value.to_owned();
        for range in self.ranges(key, value).into_iter().rev() {
            shown.replace_range(range, HIDDEN);
        }
        shown
    }

    /// Returns the passwords in a value, including those inside a value that is hidden as a whole.
    pub fn find<'a>(&self, key: &str, value: &'a str) -> Vec<&'a str> {
        let ranges = self.ranges(key, value).into_iter().chain(embedded_ranges(value));
        ranges.map(|range| &value[range]).filter(|password| *password != HIDDEN).collect()
    }

    /// Returns the stored values of the keys that have a placeholder in `submitted`. A new
    /// connector has an empty `stored`.
    pub fn restore(
        &self,
        submitted: &ConfigMap,
        stored: &ConfigMap,
    ) -> Result<ConfigMap, NotRestored> {
        let mut restored = ConfigMap::default();
        for (key, value) in submitted.iter() {
            if self.ranges(key, value).into_iter().any(|range| &value[range] == HIDDEN) {
                let original = stored.get(key).filter(|it| self.shown(key, it) == *value);
                let unknown = || NotRestored::Unknown { key: key.clone() };
                restored.set(key, original.ok_or_else(unknown)?);
            }
        }
        let Some(key) = restored.keys().next() else { return Ok(restored) };
        let is_redirected = |name: &&String| {
            let (old, new) = (stored.get(name), restored.get(name).or(submitted.get(name)));
            let has_url = [old, new].into_iter().flatten().any(|value| value.contains("://"));
            old != new && (has_url || is_address_key(name))
        };
        match submitted.keys().chain(stored.keys()).find(is_redirected) {
            Some(name) => Err(NotRestored::Redirected { key: key.clone(), address: name.clone() }),
            None => Ok(restored),
        }
    }

    /// Returns the places of the passwords in a value, in ascending order and without overlaps.
    fn ranges(&self, key: &str, value: &str) -> Vec<Range<usize>> {
        let whole = 0..value.len();
        match self.declared.contains(key) || is_password_name(key) {
            true => Vec::from_iter((!is_harmless(value)).then_some(whole)),
            false => embedded_ranges(value),
        }
    }
}

/// Finds the passwords in URLs, connection strings, JSON objects and HTTP headers.
fn embedded_ranges(value: &str) -> Vec<Range<usize>> {
    let (mut ranges, mut position) = (Vec::new(), 0);
    while let Some(distance) = value[position..].find(['=', ':']) {
        position += distance;
        let (before, rest) = value.split_at(position);
        match login_range(before, rest).or_else(|| field_range(before, rest)) {
            Some(found) => {
                let range = position + found.start..position + found.end;
                position = range.end;
                ranges.extend((!is_harmless(&value[range.clone()])).then_some(range));
            }
            None => position += 1,
        }
    }
    ranges
}

/// Finds the password in `://USER:PASSWORD@HOST`, or in Oracle's `thin:USER/PASSWORD@HOST`.
fn login_range(before: &str, rest: &str) -> Option<Range<usize>> {
    let (start, separator, ends) = match rest.starts_with("://") {
        true => (3, ':', &['/', '?', ';', ' ', '"'][..]),
        false if before.ends_with("oracle:thin") => (1, '/', &['?', ' '][..]),
        false => return None,
    };
    let (login, _) = rest[start..].split(ends).next()?.rsplit_once('@')?;
    Some(start + login.find(separator)? + 1..start + login.len())
}

/// Finds the password in `NAME=PASSWORD`, `"NAME": "PASSWORD"` or `Authorization: PASSWORD`. Other
/// colons are not searched, because transforms use lists such as `password:pwd`.
fn field_range(before: &str, rest: &str) -> Option<Range<usize>> {
    let quoted = before.trim_end().strip_suffix('"');
    let is_separator = |it: char| !it.is_alphanumeric() && !"._-".contains(it);
    let name = quoted.unwrap_or(before).rsplit(is_separator).next()?;
    let is_header = name.eq_ignore_ascii_case("authorization") || name.contains('-');
    if !is_password_name(name) || !(rest.starts_with('=') || quoted.is_some() || is_header) {
        return None;
    }
    let text = rest[1..].trim_start();
    let start = rest.len() - text.len();
    let (start, end) = match text.chars().next()? {
        '"' => (start + 1, &['"'][..]),
        '\'' => (start + 1, &['\''][..]),
        '{' => (start + 1, &['}'][..]),
        _ if before.trim_end_matches(name).ends_with(['?', '&']) => (start, &['&'][..]),
        _ => (start, &['&', ';'][..]),
    };
    let mut is_escaped = false;
    let size = rest[start..].find(|character| {
        let is_end = !is_escaped && end.contains(&character);
        is_escaped = !is_escaped && character == '\\';
        is_end
    });
    Some(start..size.map_or(rest.len(), |size| start + size))
}

fn is_harmless(value: &str) -> bool {
    let is_variable =
        value.starts_with("${") && value.contains(':') && value.find('}') == Some(value.len() - 1);
    is_variable || matches!(value, "" | "true" | "false")
}

fn is_password_name(name: &str) -> bool {
    let name = name.to_lowercase();
    let words = Vec::from_iter(name.split(['.', '_', '-']));
    words.last() == Some(&"pass") || has_ending(&words.concat(), PASSWORD_ENDINGS)
}

fn is_address_key(key: &str) -> bool {
    let key = key.to_lowercase();
    let last = key.rsplit(['.', '_', '-']).next();
    key == CLASS
        || key.replace('.', "").ends_with("connectionstring")
        || ADDRESS_LAST_WORDS.split(' ').any(|word| last == Some(word))
        || key.split(['.', '_', '-']).any(|word| has_ending(word, ADDRESS_ENDINGS))
}

fn has_ending(text: &str, endings: &str) -> bool {
    endings.split(' ').any(|ending| text.ends_with(ending))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn passwords() -> Passwords {
        Passwords { declared: ["role.id".to_owned()].into() }
    }

    #[test]
    fn a_password_is_hidden_wherever_it_is() {
        for (key, value) in [
            ("role.id", "hush"),
            ("database.password", "hush"),
            ("aws.secretKey", "hush"),
            ("consumer.override.sasl.jaas.config", "hush"),
            ("value.converter.basic.auth.user.info", "hush"),
            ("connection.url", "jdbc:postgresql://db:1/a?user=b@c&password=hush&ssl=true"),
            ("connection.url", "jdbc:sqlserver://db:1;user=a@b;Password={hush};a=b"),
            ("connection.url", "jdbc:oracle:thin:a/hush@//db:1/b"),
            ("connection.uri", "mongodb://ä:hush@db:1,db2:1/?sslpassword=hush"),
            ("body", r#"{"a": 1, "client_secret" : "hush"}"#),
            ("headers", "X-Api-Key: hush"),
        ] {
            assert_eq!(passwords().shown(key, value), value.replace("hush", HIDDEN));
            assert!(passwords().find(key, value).contains(&"hush"), "{value}");
        }
        assert_eq!(passwords().shown("a", r#"pwd="b\"c" d"#), r#"pwd="[hidden]" d"#);
        assert_eq!(passwords().shown("a", "db://b?pwd=c;d&e"), "db://b?pwd=[hidden]&e");
        assert_eq!(passwords().shown("a", "db://b:c@d@e/f"), "db://b:[hidden]@e/f");
    }

    #[test]
    fn other_values_are_shown() {
        for (key, value) in [
            ("database.password", "${file:/run/db:password}"),
            ("database.password", ""),
            ("connection.url", "jdbc:postgresql://db:1/a?password=${env:WORD}"),
            ("connection.url", "http://user@db:1/a:b@c"),
            ("transforms.a.renames", "password:pwd,token:secret"),
            ("query", "SELECT * FROM a WHERE token = 'b'"),
            ("key.converter", "StringConverter"),
            ("cache.bypass", "always"),
            ("options", "password="),
        ] {
            assert_eq!(passwords().shown(key, value), value);
        }
    }

    #[test]
    fn a_placeholder_keeps_the_password_only_for_the_same_server() {
        let secret = [("password", "hush"), ("url", "db://a:hush@b")];
        let others = [(CLASS, "Sink"), ("database.hostname", "db"), ("export", "a")];
        let stored = ConfigMap::from_iter(secret.into_iter().chain(others));
        let restore = |key: &str, value: &str| {
            let shown = stored.iter().map(|(key, value)| (key, passwords().shown(key, value)));
            let mut submitted = ConfigMap::from_iter(shown);
            submitted.set(key, value);
            passwords().restore(&submitted, &stored)
        };
        for (key, value) in [("export", "b"), ("transforms.mask.replacement", HIDDEN)] {
            assert_eq!(restore(key, value), Ok(ConfigMap::from_iter(secret)));
        }
        for (address, value) in [
            ("database.hostname", "other"),
            ("database.port", "1"),
            ("s3.proxy.url", "other"),
            ("url", "db://a:new@other"),
            ("target", "https://other"),
            (CLASS, "Other"),
        ] {
            let (key, address) = ("password".to_owned(), address.to_owned());
            assert_eq!(restore(&address, value), Err(NotRestored::Redirected { key, address }));
        }
        for (key, value) in [("url", "db://a:[hidden]@other"), ("other.password", HIDDEN)] {
            assert_eq!(restore(key, value), Err(NotRestored::Unknown { key: key.to_owned() }));
        }
    }
}
