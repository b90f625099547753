//! Names of Kafka's metrics in Java, such as `kafka.server:type=KafkaServer,name=BrokerState`, and
//! patterns for them.

use std::fmt;

use anyhow::{Result, bail};
use regex::Regex;

/// A JMX object name: a domain and an ordered list of properties.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ObjectName {
    domain: String,
    properties: Vec<(String, String)>,
}

/// A pattern for object names. `*` and `?` are wildcards in the domain and in values. A `*` in
/// place of a property allows any further properties.
#[derive(Debug)]
pub(super) struct ObjectPattern {
    text: String,
    domain: Regex,
    properties: Vec<(String, Regex)>,
    has_others: bool,
    is_exact: bool,
}

impl ObjectName {
    pub(super) fn new(domain: &str) -> Self {
        Self { domain: domain.to_owned(), properties: Vec::new() }
    }

    pub(super) fn with(mut self, property: &str, value: impl Into<String>) -> Self {
        self.properties.push((property.to_owned(), value.into()));
        self
    }
}

impl fmt::Display for ObjectName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let properties = self.properties.iter();
        let properties = properties.map(|(property, value)| format!("{property}={value}"));
        let properties = properties.collect::<Vec<_>>().join(",");
        write!(formatter, "{}:{properties}", self.domain)
    }
}

impl ObjectPattern {
    /// # Errors
    /// Fails if the domain is missing, or a property has no value.
    pub(super) fn parse(text: &str) -> Result<Self> {
        let Some((domain, list)) = text.split_once(':') else {
            bail!("Domain part must be specified: {text}");
        };
        let mut pattern = Self {
            text: text.to_owned(),
            domain: wildcard(domain)?,
            properties: Vec::new(),
            has_others: false,
            is_exact: !text.contains(['*', '?']),
        };
        for part in list.split(',') {
            match part.split_once('=') {
                Some((property, value)) => {
                    let value = wildcard(value)?;
                    pattern.properties.push((property.to_owned(), value));
                }
                None if part == "*" => pattern.has_others = true,
                None => bail!("Key properties cannot be empty: {text}"),
            }
        }
        Ok(pattern)
    }

    pub(super) fn matches(&self, name: &ObjectName) -> bool {
        let has = |(property, pattern): &(String, Regex)| {
            let mut properties = name.properties.iter();
            properties.any(|(other, value)| other == property && pattern.is_match(value))
        };
        self.domain.is_match(&name.domain)
            && self.properties.iter().all(has)
            && (self.has_others || self.properties.len() == name.properties.len())
    }

    pub(super) const fn is_exact(&self) -> bool {
        self.is_exact
    }
}

impl fmt::Display for ObjectPattern {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.text)
    }
}

fn wildcard(text: &str) -> Result<Regex> {
    let escaped = regex::escape(text);
    let expression = escaped.replace("\\*", ".*").replace("\\?", ".");
    Ok(Regex::new(&format!("(?s)^{expression}$"))?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(pattern: &str, expected: bool) {
        let name = ObjectName::new("kafka.log").with("type", "Log").with("topic", "a.b");
        assert_eq!(name.to_string(), "kafka.log:type=Log,topic=a.b");
        let pattern = ObjectPattern::parse(pattern).unwrap();
        assert_eq!(pattern.matches(&name), expected, "{pattern}");
    }

    #[test]
    fn properties_may_stand_in_any_order_and_be_left_open() {
        check("kafka.log:type=Log,topic=a.b", true);
        check("kafka.log:topic=a.b,type=Log", true);
        check("kafka.log:type=Log", false);
        check("kafka.log:type=Log,*", true);
        check("kafka.*:type=Log,topic=a?b", true);
        check("kafka.log:type=Log,topic=axb", false);
        check("*:*", true);
        check("kafka.server:*", false);
    }

    #[test]
    fn what_is_no_name_is_refused() {
        assert!(ObjectPattern::parse("kafka.log").is_err());
        assert!(ObjectPattern::parse("kafka.log:type").is_err());
    }
}
