//! A container's variables, without the empty values and the quotes that templates leave behind.

use std::collections::BTreeMap;

use config::is_service_link;

use crate::machine::Machine;

/// Other variables pass through unchanged, since configuration providers may read them.
const PREFIXES: [&str; 6] = ["KAFKA_", "CONNECT_", "ZOO", "KLAMM_", "CLUSTER_ID", "ALLOW_"];
/// Settings for which an empty value differs from the default, or must not fall back to it.
const KEPT_IF_EMPTY: [&str; 7] = [
    "_ADMIN_LISTENERS",
    "_CLEANUP_POLICY",
    "_CLIENT_AUTH",
    "_IDENTIFICATION_ALGORITHM",
    "_KEY_PASSWORD",
    "STORE_PASSWORD",
    "_SASL_ENABLED_MECHANISMS",
];
const SECURITY_WORDS: &str = "ACL ACLS AUTH AUTHENTICATION AUTHORIZER CERTIFICATE CREDENTIALS JAAS \
    KERBEROS KEYSTORE LDAP OAUTH PASSWORD PASSWORDS SASL SCRAM SECURITY SSL TLS TRUSTSTORE USERS";

pub(super) struct Environment<'a> {
    variables: BTreeMap<String, String>,
    pub(super) machine: &'a dyn Machine,
    pub(super) warnings: Vec<String>,
}

impl<'a> Environment<'a> {
    pub(super) fn new(variables: Vec<(String, String)>, machine: &'a dyn Machine) -> Self {
        let mut environment = Self { variables: BTreeMap::new(), machine, warnings: Vec::new() };
        for (name, value) in variables {
            if let Some(value) = environment.clean(&name, &value) {
                environment.set(&name, value);
            }
        }
        environment
    }

    pub(super) fn set(&mut self, name: &str, value: impl Into<String>) {
        self.variables.insert(name.to_owned(), value.into());
    }

    /// Removes a variable that the server would not know.
    pub(super) fn take(&mut self, name: &str) -> Option<String> {
        self.variables.remove(name)
    }

    fn clean<'v>(&mut self, name: &str, mut value: &'v str) -> Option<&'v str> {
        if !PREFIXES.iter().any(|prefix| name.starts_with(prefix)) {
            return Some(value);
        }
        if let Some(inner) = unquoted(value.trim()) {
            if ["PASSWORD", "PASSWORDS", "SECRET", "_KEY"].iter().any(|end| name.ends_with(end)) {
                self.warnings.push(format!("the quotes around {name} are part of its value"));
            } else {
                self.warnings.push(format!("ignoring the quotes around the value of {name}"));
                value = inner;
            }
        }
        let may_be_empty =
            KEPT_IF_EMPTY.iter().any(|end| name.ends_with(end)) && !name.starts_with("KAFKA_TLS_");
        (may_be_empty || !value.trim().is_empty()).then_some(value)
    }

    /// The trimmed value, unless it is a link to a service.
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.variables.get(name).map(|it| it.trim()).filter(|it| !is_service_link(name, it))
    }

    pub(super) fn names_with_prefix(&self, prefix: &str) -> Vec<String> {
        let names = self.variables.keys().filter(|name| name.starts_with(prefix));
        names.filter(|name| self.get(name).is_some()).cloned().collect()
    }

    pub(super) fn variables(&self) -> Vec<(String, String)> {
        self.variables.clone().into_iter().collect()
    }
}

/// Whether the name of a variable, a key or a value has a word such as `SASL`.
pub(super) fn mentions_security(text: &str) -> bool {
    let mut words = text.split(|it: char| !it.is_ascii_alphanumeric());
    words.any(|word| SECURITY_WORDS.split(' ').any(|it| it.eq_ignore_ascii_case(word)))
}

fn unquoted(value: &str) -> Option<&str> {
    ['"', '\''].into_iter().find_map(|quote| {
        value.strip_prefix(quote)?.strip_suffix(quote).filter(|inner| !inner.contains(quote))
    })
}
