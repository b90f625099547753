//! Topic patterns: one or more comma-separated regular expressions that match a whole topic name.

use client::exception::Exception;
use java::FastestPattern;
use metadata::topic_names;
use protocol::topic::TopicName;

#[derive(Debug)]
pub struct TopicPattern {
    whole_name: FastestPattern,
}

impl TopicPattern {
    /// Parses a pattern. Spaces and surrounding quotes are ignored, and a comma means "or".
    ///
    /// # Errors
    /// Fails if the pattern is not a valid regular expression.
    pub fn parse(text: &str) -> Result<Self, Exception> {
        let text = normalize(text);
        let whole_name = FastestPattern::new(&text).map_err(|_| Exception {
            class: "java.lang.RuntimeException",
            message: format!("{text} is an invalid regex."),
        })?;
        Ok(Self { whole_name })
    }

    /// Like [`Self::parse`], for a command that changes topics. An alternative that is a legal
    /// topic name matches only that topic. In Kafka, `orders.v1` also matches `orders-v1`.
    pub(crate) fn parse_for_change(text: &str) -> Result<Self, Exception> {
        let (text, mut depth) = (normalize(text), 0);
        // Inside parentheses, a `|` does not separate whole names.
        let is_separator = |character| {
            depth += i32::from(character == '(') - i32::from(character == ')');
            character == '|' && depth <= 0
        };
        let alternatives = text.split(is_separator).map(|part| match part.parse::<TopicName>() {
            Ok(_) => part.replace('.', r"\."),
            Err(_) => part.to_owned(),
        });
        Self::parse(&Vec::from_iter(alternatives).join("|"))
    }

    /// Whether the pattern matches a topic; internal topics can be excluded.
    pub fn allows(&self, topic: &str, exclude_internal: bool) -> bool {
        matches(&self.whole_name, topic) && !(exclude_internal && topic_names::is_internal(topic))
    }
}

/// Returns whether a pattern matches the whole name. If matching fails, warns and returns false.
pub fn matches(pattern: &FastestPattern, topic: &str) -> bool {
    pattern.try_matches(topic).unwrap_or_else(|error| {
        terminal::warn(format_args!("skipping topic {topic}: {error}"));
        false
    })
}

fn normalize(text: &str) -> String {
    text.trim().replace(',', "|").replace(' ', "").trim_matches(['"', '\'']).to_owned()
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
    fn a_change_takes_a_legal_name_literally() {
        let check = |text: &str, expected: &[&str]| {
            let pattern = TopicPattern::parse_for_change(text).unwrap();
            let topics = ["a.b", "a-b", "c.d", "c-d"].into_iter();
            assert_eq!(Vec::from_iter(topics.filter(|it| pattern.allows(it, true))), expected);
        };
        for text in ["a.b,c.d", " 'a.b, c.d' ", "a.b|c.d", r"a\.b,c.d", r"(c\.d),a.b"] {
            check(text, &["a.b", "c.d"]);
        }
        check("...", &[]);
        check("a.b,c.*", &["a.b", "c.d", "c-d"]);
        check("(x|a.|y)b", &["a.b", "a-b"]);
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
