//! Lists of regular expressions, which match whole names in any case.

use connect_api::ConfigMap;
use connect_api::config::KeyError;
use java::Pattern;

pub(crate) struct Patterns(Vec<Pattern>);

/// An include list or an exclude list.
pub(crate) struct Filter {
    pub(crate) included: Patterns,
    excluded: Patterns,
}

impl Patterns {
    pub(super) fn read(config: &ConfigMap, key: &str) -> Result<Self, KeyError> {
        Self::parse(key, config.get(key).unwrap_or_default())
    }

    /// Splits at commas, except those that are escaped or in brackets, as in `a{1,3}`.
    pub(super) fn parse(key: &str, list: &str) -> Result<Self, KeyError> {
        let (mut depth, mut is_escaped) = (0, false);
        let sources = list.split(|character| {
            match character {
                _ if is_escaped => is_escaped = false,
                '\\' => is_escaped = true,
                '{' | '[' => depth += 1,
                '}' | ']' => depth -= 1,
                _ => return character == ',' && depth <= 0,
            }
            false
        });
        let sources = sources.map(str::trim).filter(|source| !source.is_empty());
        let patterns: Result<_, _> = sources.map(Pattern::case_insensitive).collect();
        patterns.map(Self).map_err(|error| KeyError::invalid(key, list, &error.to_string()))
    }

    /// The index of the first pattern that matches.
    pub(crate) fn position(&self, name: &str) -> Option<usize> {
        self.0.iter().position(|pattern| pattern.matches(name))
    }

    pub(crate) fn matches(&self, name: &str) -> bool {
        self.position(name).is_some()
    }

    pub(crate) fn is_empty_or_matches(&self, name: &str) -> bool {
        self.0.is_empty() || self.matches(name)
    }
}

impl Filter {
    /// Reads `SUBJECT.include.list` and `SUBJECT.exclude.list`.
    pub(super) fn read(config: &ConfigMap, subject: &str) -> Result<Self, KeyError> {
        let [include, exclude] = ["include", "exclude"].map(|it| format!("{subject}.{it}.list"));
        let included = Patterns::read(config, &include)?;
        let excluded = Patterns::read(config, &exclude)?;
        if !included.0.is_empty() && !excluded.0.is_empty() {
            return Err(KeyError::new(&exclude, format!("Set either {include} or {exclude}")));
        }
        Ok(Self { included, excluded })
    }

    pub(crate) fn includes(&self, name: &str) -> bool {
        self.included.is_empty_or_matches(name) && !self.excluded.matches(name)
    }
}
