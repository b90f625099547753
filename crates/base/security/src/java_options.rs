//! The system properties in `KAFKA_OPTS`, through which Kafka's scripts name the JAAS file,
//! `krb5.conf` and the URLs that OAuth may use.

use std::collections::BTreeMap;
use std::path::Path;

use protocol::Collect;

use crate::{Secret, SettingError};

/// The environment variable with the options.
pub const VARIABLE: &str = "KAFKA_OPTS";
/// The variables that Kafka's scripts pass to the JVM.
pub const KAFKA_VARIABLES: [&str; 5] =
    ["KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_JMX_OPTS", VARIABLE, "EXTRA_ARGS"];
/// The property that names the JAAS file.
pub const JAAS_FILE: &str = "java.security.auth.login.config";
/// The property that names the configuration of Kerberos.
pub const KRB5_FILE: &str = "java.security.krb5.conf";
/// The property that lists the URLs of key sets and tokens that may be used.
pub const ALLOWED_URLS: &str = "org.apache.kafka.sasl.oauthbearer.allowed.urls";

/// The `-Dname=value` options. Values may be passwords.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct JavaOptions(BTreeMap<String, Secret>);

impl JavaOptions {
    /// The options in the environment, whose variables `lookup` returns.
    pub fn of_environment(lookup: impl Fn(&str) -> Option<String>) -> Self {
        Self::of_variables(&KAFKA_VARIABLES, lookup)
    }

    /// The options in the variables of a script, and in those that every JVM reads. A later
    /// variable overrides an earlier one.
    pub fn of_variables(names: &[&str], lookup: impl Fn(&str) -> Option<String>) -> Self {
        let names =
            [&["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS"], names, &["_JAVA_OPTIONS"]].concat();
        Self::parse(&Vec::from_iter(names.into_iter().filter_map(lookup)).join(" "))
    }

    pub fn set(&mut self, name: &str, value: &str) {
        self.0.insert(name.to_owned(), Secret::new(value));
    }

    /// Splits at whitespace, as Kafka's scripts do. Quotes that an env file has left are removed.
    pub fn parse(text: &str) -> Self {
        let quotes = ['"', '\''];
        let properties = text.split_whitespace().filter_map(|option| {
            let (name, value) = option.trim_matches(quotes).strip_prefix("-D")?.split_once('=')?;
            Some((name.to_owned(), Secret::new(value.trim_matches(quotes))))
        });
        Self(properties.collect_map())
    }

    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(|value| value.reveal().as_str())
    }

    pub fn entries(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.reveal().as_str()))
    }

    pub(crate) fn allows_url(&self, url: &str) -> bool {
        let mut allowed = self.get(ALLOWED_URLS).unwrap_or_default().split(',');
        allowed.any(|allowed| allowed == url || allowed == "*")
    }

    /// Rejects the properties that replace `krb5.conf` in Java, which the library does not read.
    ///
    /// # Errors
    /// When one is set.
    pub fn check_kerberos(&self) -> Result<(), SettingError> {
        let mut names = ["java.security.krb5.realm", "java.security.krb5.kdc"].into_iter();
        names.find(|name| self.get(name).is_some()).map_or(Ok(()), |name| {
            let reason =
                format!("-D{name} is not supported; name the realm and the KDC in krb5.conf");
            Err(SettingError::new(VARIABLE, reason))
        })
    }

    /// The HTTP proxy for a host, by Java's networking properties.
    pub(crate) fn proxy(&self, host: &str, uses_tls: bool) -> Option<(String, u16)> {
        let (scheme, default_port) = if uses_tls { ("https", 443) } else { ("http", 80) };
        let proxy = self.get(&format!("{scheme}.proxyHost")).filter(|it| !it.is_empty())?;
        let port = self.get(&format!("{scheme}.proxyPort")).and_then(|port| port.parse().ok());
        // An empty list also sends requests for this machine to the proxy.
        let listed = self.get("http.nonProxyHosts");
        let local = if listed == Some("") { "" } else { "localhost|127.*|::1" };
        let patterns = format!("{}|{local}", listed.unwrap_or_default()).to_lowercase();
        let host = host.to_lowercase();
        let is_direct = patterns.split('|').any(|pattern| match pattern.split_once('*') {
            Some((start, end)) => host.starts_with(start) && host.ends_with(end),
            None => host == pattern,
        });
        (!is_direct).then(|| (proxy.to_owned(), port.unwrap_or(default_port)))
    }

    /// Adds a URL to [`ALLOWED_URLS`].
    #[must_use]
    pub fn allowing_url(mut self, url: &str) -> Self {
        let urls = format!("{},{url}", self.get(ALLOWED_URLS).unwrap_or_default());
        self.set(ALLOWED_URLS, &urls);
        self
    }

    /// The JAAS file. Java also accepts a `file:` URL, and a second `=` for "only this file".
    pub fn jaas_file(&self) -> Option<&Path> {
        let value = self.get(JAAS_FILE)?.trim_start_matches('=');
        let path = value.strip_prefix("file://").or_else(|| value.strip_prefix("file:"));
        Some(Path::new(path.unwrap_or(value)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kafka_opts_overrides_the_other_variables_of_the_scripts() {
        let options = JavaOptions::of_environment(|name| match name {
            "KAFKA_JMX_OPTS" => Some("-Da=jmx -Db=jmx".to_owned()),
            VARIABLE => Some("-Db=own".to_owned()),
            _ => None,
        });
        assert_eq!((options.get("a"), options.get("b")), (Some("jmx"), Some("own")));
    }

    #[test]
    fn the_variables_of_the_jvm_apply_in_its_order() {
        let options = JavaOptions::of_environment(|name| match name {
            "JDK_JAVA_OPTIONS" => Some("-Da=1 -Db=1".to_owned()),
            VARIABLE => Some("-Db=2 -Dc=2".to_owned()),
            "_JAVA_OPTIONS" => Some("-Dc=3".to_owned()),
            _ => None,
        });
        assert_eq!(Vec::from_iter(options.entries()), [("a", "1"), ("b", "2"), ("c", "3")]);
    }

    #[test]
    fn a_proxy_applies_to_its_scheme_except_for_the_listed_and_local_hosts() {
        let options = JavaOptions::parse("-Dhttps.proxyHost=p -Dhttp.nonProxyHosts=*.corp|10.*|a");
        assert_eq!(options.proxy("idp.example", true), Some(("p".to_owned(), 443)));
        assert_eq!(options.proxy("idp.example", false), None);
        for host in ["IDP.corp", "10.0.0.1", "a", "localhost", "127.0.0.1"] {
            assert_eq!(options.proxy(host, true), None, "{host}");
        }
    }

    #[test]
    fn a_url_is_allowed_by_its_text_or_by_a_star() {
        let allows = |list| JavaOptions::parse(&format!("-D{ALLOWED_URLS}={list}")).allows_url("b");
        assert_eq!(["a,b", "*", "a", "b*", ""].map(allows), [true, true, false, false, false]);
    }

    #[test]
    fn a_realm_outside_krb5_conf_is_rejected_by_name() {
        let error =
            JavaOptions::parse("-Djava.security.krb5.realm=A").check_kerberos().unwrap_err();
        assert!(error.to_string().contains("-Djava.security.krb5.realm is not supported"));
    }

    #[test]
    fn the_jaas_file_is_found_in_all_its_spellings() {
        for value in ["/a.conf", "=/a.conf", "file:/a.conf", "file:///a.conf", "\"/a.conf\""] {
            let options = JavaOptions::parse(&format!("-Xmx1g -D{JAAS_FILE}={value} -Dx=1"));
            assert_eq!(options.jaas_file(), Some(Path::new("/a.conf")), "{value}");
        }
        assert_eq!(JavaOptions::parse("-Xmx1g -Dx").jaas_file(), None);
    }
}
