//! `sasl.kerberos.principal.to.local.rules`: maps a Kerberos principal to a user.
//!
//! The value is a comma-separated list of `DEFAULT` and `RULE:[n:format](pattern)s/from/to/g/L`,
//! in which all parts after the brackets are optional. The first rule that applies decides.
//!
//! Invariant: as in Kafka, a rule that applies and fails rejects the principal; no later rule is
//! tried.

use std::sync::LazyLock;

use java::linear;
use protocol::mutant;
use regex::Regex;
use thiserror::Error;

use crate::SettingError;

pub const RULES_KEY: &str = "sasl.kerberos.principal.to.local.rules";

static RULE: LazyLock<Regex> = LazyLock::new(|| {
    let syntax = r"(?x) ^RULE: \[ (?<count>[0-9]+) : (?<format>[^\]]*) \]
        (?: \( (?<filter>[^)]*) \) )?
        (?: s / (?<from>[^/]*) / (?<to>[^/]*) / (?<repeat>g)? )?
        /? (?<case>[LU])? $";
    Regex::new(syntax).expect("the syntax of a rule is a valid pattern")
});

/// The first rule of a list without commas.
static FIRST_RULE: LazyLock<Regex> = LazyLock::new(|| {
    let syntax = r"^(?:DEFAULT|RULE:\[[^\]]*\](?:\([^)]*\))?(?:s/[^/]*/[^/]*/g?)?)";
    Regex::new(syntax).expect("the syntax of a rule is a valid pattern")
});

/// The parsed rules.
#[derive(Debug, Clone)]
pub struct ShortNameRules {
    text: String,
    rules: Vec<Rule>,
}

#[derive(Debug, Clone)]
enum Rule {
    /// The first component of a principal of the default realm.
    Default,
    Format(FormatRule),
}

#[derive(Debug, Clone)]
struct FormatRule {
    component_count: usize,
    /// `$0` is the realm, and `$1` and `$2` are the components.
    format: String,
    /// Anchored at both ends.
    filter: Option<Regex>,
    from: Option<Regex>,
    to: String,
    replacement_count: usize,
    change_case: fn(&str) -> String,
}

/// Reasons why a principal has no user.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum RuleError {
    #[error("it has more than two components, or more than one @")]
    MalformedPrincipal,
    #[error("no rule of {RULES_KEY} applies")]
    NoRule,
    #[error("{RULES_KEY} maps it to {0:?}, but a user name cannot contain / or @")]
    NotSimple(String),
    #[error("{0:?} in {RULES_KEY} refers to a component or a group that does not exist")]
    Reference(String),
}

impl ShortNameRules {
    /// # Errors
    /// When a rule is malformed, or its pattern needs look-around or back references.
    pub fn parse(text: &str) -> Result<Self, SettingError> {
        Self::of_rules(text, text.split(',').map(str::trim).filter(|rule| !rule.is_empty()))
    }

    /// Parses ZooKeeper's `auth_to_local`, in which at most whitespace separates the rules.
    ///
    /// # Errors
    /// As [`Self::parse`].
    pub fn parse_auth_to_local(text: &str) -> Result<Self, SettingError> {
        let (mut rest, mut rules) = (text.trim(), Vec::new());
        while let Some(rule) = FIRST_RULE.find(rest) {
            rules.push(rule.as_str());
            rest = rest[rule.end()..].trim_start();
        }
        if !rest.is_empty() {
            let syntax = "DEFAULT or RULE:[n:format](pattern)s/from/to/[g]";
            return Err(SettingError::new(RULES_KEY, format!("expected {syntax} at `{rest}`")));
        }
        Self::of_rules(text, rules.into_iter())
    }

    fn of_rules<'a>(
        text: &str,
        rules: impl Iterator<Item = &'a str>,
    ) -> Result<Self, SettingError> {
        let rules = rules.map(|rule| match rule {
            "DEFAULT" => Ok(Rule::Default),
            _ => FormatRule::parse(rule).map(Rule::Format),
        });
        Ok(Self { text: text.to_owned(), rules: rules.collect::<Result<_, _>>()? })
    }

    /// The user of a principal such as `kafka/host@REALM`.
    ///
    /// # Errors
    /// When no rule applies, or the first one that does fails.
    pub fn short_name(&self, principal: &str, default_realm: &str) -> Result<String, RuleError> {
        let Some((name, realm)) = principal.split_once('@') else {
            return Ok(principal.to_owned());
        };
        let parts: Vec<&str> = [realm].into_iter().chain(name.split('/')).collect();
        if parts.len() > 3 || realm.contains(['/', '@']) {
            return Err(RuleError::MalformedPrincipal);
        }
        let is_local = realm == default_realm;
        mutant!(the_default_rule_admits_every_realm: is_local = true);
        let mut users = self.rules.iter().filter_map(|rule| match rule {
            Rule::Default => is_local.then(|| Ok(parts[1].to_owned())),
            Rule::Format(rule) => rule.apply(&parts).transpose(),
        });
        users.next().unwrap_or(Err(RuleError::NoRule))
    }
}

impl FormatRule {
    fn parse(text: &str) -> Result<Self, SettingError> {
        let malformed = || {
            let syntax = "DEFAULT or RULE:[n:format](pattern)s/from/to/[g][/L|/U]";
            SettingError::new(RULES_KEY, format!("expected {syntax} at `{text}`"))
        };
        let rule = RULE.captures(text).ok_or_else(malformed)?;
        let part = |name| rule.name(name).map(|part| part.as_str());
        let invalid = |reason: String| SettingError::new(RULES_KEY, reason);
        let compile = |pattern: &str| linear::compile(pattern).map_err(invalid);
        let anchor = |pattern: Regex| linear::anchor(&pattern).map_err(invalid);
        Ok(Self {
            component_count: rule["count"].parse().map_err(|_| malformed())?,
            format: rule["format"].to_owned(),
            filter: part("filter").map(|it| compile(it).and_then(anchor)).transpose()?,
            from: part("from").map(compile).transpose()?,
            to: part("to").unwrap_or_default().to_owned(),
            replacement_count: if part("repeat").is_some() { usize::MAX } else { 1 },
            change_case: match part("case") {
                Some("L") => str::to_lowercase,
                Some(_) => str::to_uppercase,
                None => str::to_owned,
            },
        })
    }

    /// `parts` are the realm and the components. Returns none if the rule does not apply.
    fn apply(&self, parts: &[&str]) -> Result<Option<String>, RuleError> {
        if parts.len() - 1 != self.component_count {
            return Ok(None);
        }
        let name = self.fill(parts).ok_or_else(|| RuleError::Reference(self.format.clone()))?;
        if self.filter.as_ref().is_some_and(|filter| !filter.is_match(&name)) {
            return Ok(None);
        }
        let user = match &self.from {
            Some(from) => linear::replace(from, &name, &self.to, self.replacement_count)
                .map_err(|_| RuleError::Reference(self.to.clone()))?,
            None => name,
        };
        match user.contains(['/', '@']) {
            true => Err(RuleError::NotSimple(user)),
            false => Ok(Some((self.change_case)(&user))),
        }
    }

    fn fill(&self, parts: &[&str]) -> Option<String> {
        let mut pieces = self.format.split('$');
        let mut filled = pieces.next()?.to_owned();
        for piece in pieces {
            let (index, text) =
                piece.split_at(piece.bytes().take_while(u8::is_ascii_digit).count());
            filled.extend([*parts.get(index.parse::<usize>().ok()?)?, text]);
        }
        Some(filled)
    }
}

impl PartialEq for ShortNameRules {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}
