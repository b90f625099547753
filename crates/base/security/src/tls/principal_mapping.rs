//! `ssl.principal.mapping.rules`: maps the distinguished name of a client certificate to a user.
//!
//! The value is a comma-separated list of `DEFAULT` and `RULE:pattern/replacement/[LU]`. The first
//! rule whose pattern matches the whole name applies.
//!
//! Invariant: as in Kafka, a rule that matches and cannot be expanded rejects the name; no later
//! rule is tried.

use java::linear::{self, Regex};

use crate::{Principal, SettingError};

const KEY: &str = "ssl.principal.mapping.rules";

/// The parsed rules. The default maps every name to itself.
#[derive(Debug, Clone)]
pub struct PrincipalMapping {
    text: String,
    rules: Vec<Rule>,
}

#[derive(Debug, Clone)]
enum Rule {
    Default,
    Replace {
        /// The pattern, anchored at both ends.
        whole: Regex,
        pattern: Regex,
        replacement: String,
        change_case: fn(&str) -> String,
    },
}

impl PrincipalMapping {
    /// # Errors
    /// When a rule is malformed, or its pattern needs backtracking.
    pub fn parse(text: &str) -> Result<Self, SettingError> {
        let mut rules = Vec::new();
        let mut rest = text;
        loop {
            rest = rest.trim_start_matches(|it: char| it == ',' || it.is_whitespace());
            if rest.is_empty() {
                return Ok(Self { text: text.to_owned(), rules });
            }
            let (rule, after) = Rule::parse(rest)?;
            if after.trim_start().starts_with(|next: char| next != ',') {
                return Err(malformed(rest));
            }
            rules.push(rule);
            rest = after;
        }
    }

    /// The principal of a distinguished name; none if no rule matches, or the matching one fails.
    pub fn principal(&self, name: &str) -> Option<Principal> {
        let user = self.rules.iter().find(|rule| rule.matches(name))?.apply(name)?;
        Some(Principal::user(&user))
    }
}

impl Rule {
    /// Parses the rule at the start of the text, and returns the rest.
    fn parse(text: &str) -> Result<(Self, &str), SettingError> {
        if let Some(rest) = text.strip_prefix("DEFAULT") {
            return Ok((Self::Default, rest));
        }
        let parts = text.strip_prefix("RULE:").and_then(until_slash);
        let parts = parts.and_then(|(pattern, rest)| Some((pattern, until_slash(rest)?)));
        let (pattern, (replacement, rest)) = parts.ok_or_else(|| malformed(text))?;
        let change_case: fn(&str) -> String = match rest.chars().next() {
            Some('L') => str::to_lowercase,
            Some('U') => str::to_uppercase,
            _ => str::to_owned,
        };
        let invalid = |reason: String| SettingError::new(KEY, reason);
        let pattern = linear::compile(pattern).map_err(invalid)?;
        let rule = Self::Replace {
            whole: linear::anchor(&pattern).map_err(invalid)?,
            replacement: escape_missing_group(replacement, pattern.captures_len() - 1),
            pattern,
            change_case,
        };
        Ok((rule, rest.strip_prefix(['L', 'U']).unwrap_or(rest)))
    }

    fn matches(&self, name: &str) -> bool {
        match self {
            Self::Default => true,
            Self::Replace { whole, .. } => whole.is_match(name),
        }
    }

    fn apply(&self, name: &str) -> Option<String> {
        let Self::Replace { pattern, replacement, change_case, .. } = self else {
            return Some(name.to_owned());
        };
        // Like Java, replace every match: the first one may be shorter than the whole name.
        linear::replace(pattern, name, replacement, usize::MAX).ok().map(|it| change_case(&it))
    }
}

fn malformed(text: &str) -> SettingError {
    SettingError::new(KEY, format!("expected DEFAULT or RULE:pattern/replacement/[LU] at `{text}`"))
}

/// If a pattern has groups, Kafka keeps one reference to a further group as text.
fn escape_missing_group(replacement: &str, group_count: usize) -> String {
    let is_missing = |position: &usize| {
        let digit = replacement[position + 1..].chars().next().and_then(|it| it.to_digit(10));
        group_count > 0 && digit.is_some_and(|digit| digit as usize > group_count)
    };
    let mut escaped = replacement.to_owned();
    if let Some(position) = replacement.match_indices('$').map(|it| it.0).find(is_missing) {
        escaped.insert(position, '\\');
    }
    escaped
}

/// Splits at the first slash that is not escaped.
fn until_slash(text: &str) -> Option<(&str, &str)> {
    let mut characters = text.char_indices();
    loop {
        match characters.next()? {
            (_, '\\') => drop(characters.next()),
            (position, '/') => return Some((&text[..position], &text[position + 1..])),
            _ => {}
        }
    }
}

impl Default for PrincipalMapping {
    fn default() -> Self {
        Self { text: "DEFAULT".to_owned(), rules: vec![Rule::Default] }
    }
}

impl PartialEq for PrincipalMapping {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(rules: &str, name: &str) -> Option<String> {
        let principal = PrincipalMapping::parse(rules).unwrap().principal(name);
        principal.map(|principal| principal.name().to_owned())
    }

    #[test]
    fn the_first_rule_that_matches_the_whole_name_applies() {
        let rules = "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/L, \
                     RULE:^CN=(.*?),OU=(.*?),O=(.*?)$/$1_$2@$4/U,RULE:CN=x/y/ , DEFAULT";
        for (name, expected) in [
            ("CN=Duke,OU=ServiceUsers,O=Org", "duke"),
            ("CN=Duke,OU=Sme,O=Org", "DUKE_SME@$4"),
            ("CN=x", "y"),
            ("CN=xx", "CN=xx"),
        ] {
            assert_eq!(user(rules, name).as_deref(), Some(expected));
        }
        assert_eq!(user("RULE:^CN=a$/a/", "CN=b"), None);
        assert_eq!(user("", "CN=b"), None);
    }

    #[test]
    fn replacements_are_expanded_as_in_java() {
        for (rules, name, expected) in [
            (r"RULE:^CN=(a)\/(b)$/$12\/\$2/", "CN=a/b", "a2/$2"),
            (r"RULE:^CN=(?<n>\w+)(x)?$/${n}$2/", "CN=e", "e"),
            (r"RULE:(?i)^cn=([^,]*)\\,.*$/$1/", r"CN=a\,b", "a"),
            (r"RULE:^CN=([\w-.]+),O=\d-\w-$/$1/", "CN=a-b.c,O=1-x-", "a-b.c"),
            ("RULE:^CN=(.*?)/$1/", "CN=a,O=b", "a,O=b"),
        ] {
            assert_eq!(user(rules, name).as_deref(), Some(expected), "{rules}");
        }
    }

    #[test]
    fn possessive_quantifiers_and_named_groups_apply() {
        for pattern in ["CN=([^,]++),.*", r"(?U)CN=(\w++).*", "CN=(?<commonName>[^,]+).*"] {
            assert_eq!(user(&format!("RULE:{pattern}/$1/"), "CN=José,O=a").unwrap(), "José");
        }
    }

    #[test]
    fn malformed_rules_are_rejected() {
        for rules in
            ["default", "DEFAULTS", "RULE:a/b", "RULE:(/b/", "RULE:(?=a)/b/", "RULE:(?P<a>b)/c/"]
        {
            assert_eq!(PrincipalMapping::parse(rules).unwrap_err().key, KEY, "{rules}");
        }
    }
}
