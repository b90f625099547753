//! Patterns for names of topics: a regular expression for the whole name, or several, separated by
//! commas.

use client::exception::Exception;
use java::LenientPattern;
use metadata::topic_names;

use crate::cluster;

/// A pattern for names of topics.
#[derive(Debug)]
pub(crate) struct TopicPattern {
    whole_name: LenientPattern,
}

impl TopicPattern {
    /// Reads a pattern; quotes around it and spaces in it do not count, a comma means "or".
    ///
    /// # Errors
    /// When it is no regular expression.
    pub(crate) fn parse(text: &str) -> Result<Self, Exception> {
        let text = text.trim().replace(',', "|").replace(' ', "");
        let text = text.trim_matches(['"', '\'']);
        let whole_name = LenientPattern::new(text).map_err(|_| Exception {
            class: "java.lang.RuntimeException",
            message: format!("{text} is an invalid regex."),
        })?;
        Ok(Self { whole_name })
    }

    /// Whether the pattern matches a topic; internal topics can be excluded.
    pub(crate) fn allows(&self, topic: &str, exclude_internal: bool) -> bool {
        matches(&self.whole_name, topic) && !(exclude_internal && topic_names::is_internal(topic))
    }
}

/// Whether a pattern matches the whole name. Warns of a topic for which that cannot be decided.
pub(crate) fn matches(pattern: &LenientPattern, topic: &str) -> bool {
    pattern.try_matches(topic).unwrap_or_else(|error| {
        cluster::warn(format_args!("skipping topic {topic}: {error}"));
        false
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allowed<'a>(pattern: &str, topics: &[&'a str]) -> Vec<&'a str> {
        let pattern = TopicPattern::parse(pattern).unwrap();
        let topics = topics.iter().copied();
        topics.filter(|name| pattern.allows(name, true)).collect()
    }

    #[test]
    fn a_pattern_is_for_the_whole_name() {
        let topics = ["a", "ab", "b", "a.b", "__consumer_offsets"];
        assert_eq!(allowed("a", &topics), ["a"]);
        assert_eq!(allowed("a|b", &topics), ["a", "b"]);
        assert_eq!(allowed(" 'a, b' ", &topics), ["a", "b"]);
        assert_eq!(allowed("a.?b", &topics), ["ab", "a.b"]);
        assert_eq!(allowed(".*", &topics), ["a", "ab", "b", "a.b"]);
        assert_eq!(allowed("", &topics), [""; 0]);
    }

    #[test]
    fn what_is_no_regular_expression_is_refused() {
        let refusal = TopicPattern::parse("a[").unwrap_err();
        assert_eq!(refusal.message, "a[ is an invalid regex.");
    }

    #[test]
    fn the_syntax_of_java_is_accepted() {
        let topics = ["shop.orders", "shop.orders-dlq"];
        for pattern in
            [r"shop\.(?!.*-dlq).*", r"\Qshop.orders\E", r"shop[\w-.]+s", r"\p{Lower}+\.\p{Alnum}+"]
        {
            assert_eq!(allowed(pattern, &topics), ["shop.orders"], "{pattern}");
        }
    }
}
