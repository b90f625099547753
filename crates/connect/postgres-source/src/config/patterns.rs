//! Lists of regular expressions, which match whole names in any case.
//!
//! Invariant: a pattern that reaches its backtracking limit is an error. As a mismatch, it would
//! reveal an excluded column or lose an included table.

use std::iter;

use connect_api::config::KeyError;
use connect_api::{ConfigMap, Error};
use connect_postgres::{Cause, DatabaseError};
use java::Pattern;

use super::names::TableName;

#[derive(Default)]
pub(crate) struct Patterns(Vec<Pattern>);

/// The message about a pattern that cannot decide whether a name matches.
#[derive(Debug)]
pub(crate) struct MatchError(String);

pub(crate) type MatchResult<T> = Result<T, MatchError>;

/// A column, with the other tables that have rows of its table.
#[derive(Clone, Copy)]
pub(crate) struct ColumnName<'a> {
    pub(crate) database: &'a str,
    pub(crate) table: &'a TableName,
    pub(crate) relatives: &'a [TableName],
    pub(crate) column: &'a str,
}

/// An include list or an exclude list.
pub(crate) struct Filter {
    pub(crate) included: Patterns,
    pub(crate) excluded: Patterns,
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

    /// The value of the first rule that matches.
    pub(crate) fn find<'a, T>(rules: &'a [(Self, T)], name: &str) -> MatchResult<Option<&'a T>> {
        for (patterns, value) in rules {
            if patterns.matches(name)? {
                return Ok(Some(value));
            }
        }
        Ok(None)
    }

    /// The index of the first pattern that matches.
    pub(crate) fn position(&self, name: &str) -> MatchResult<Option<usize>> {
        for (index, pattern) in self.0.iter().enumerate() {
            if is_match(pattern, name)? {
                return Ok(Some(index));
            }
        }
        Ok(None)
    }

    pub(crate) fn matches(&self, name: &str) -> MatchResult<bool> {
        Ok(self.position(name)?.is_some())
    }

    /// Whether a pattern without a wildcard matches, such as `public.(a|b)`.
    pub(crate) fn lists(&self, name: &str) -> MatchResult<bool> {
        for pattern in self.0.iter().filter(|it| !has_wildcard(it)) {
            if is_match(pattern, name)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether a rule that hides values applies to a column. A rule that matched nothing would
    /// reveal them, so it may also name a related table, omit the schema, or add the database.
    pub(crate) fn hides(&self, name: &ColumnName) -> MatchResult<bool> {
        let ColumnName { database, table, relatives, column } = *name;
        if self.matches(&format!("{table}.{column}"))? {
            return Ok(true);
        }
        // A negation matches the other spellings of the very columns that it exempts.
        let is_positive =
            |it: &&Pattern| !["(?!", "(?<!"].iter().any(|not| it.as_str().contains(not));
        for pattern in self.0.iter().filter(is_positive) {
            let source = pattern.as_str().replace('\\', "").to_lowercase();
            let starts_with = |part: &str| source.starts_with(&format!("{}.", part.to_lowercase()));
            // `audit.*` means a schema, and must not match the table `audit_log` of another one.
            let is_explicit =
                !has_wildcard(pattern) || source.ends_with(&format!(".{}", column.to_lowercase()));
            // Two parts, as in `(a|b).ss.*`, of which the second names the start of a column.
            let has_table_group = source.starts_with('(')
                && source.split_once(").").is_some_and(|(_, rest)| {
                    rest.starts_with(char::is_alphanumeric)
                        && !rest.trim_end_matches(".*").contains('.')
                });
            for table in iter::once(table).chain(relatives) {
                let short = is_explicit || starts_with(&table.table) || has_table_group;
                if is_match(pattern, &format!("{table}.{column}"))?
                    || short && is_match(pattern, &format!("{}.{column}", table.table))?
                    || is_explicit && is_match(pattern, &format!("{database}.{table}.{column}"))?
                    || !has_wildcard(pattern)
                        && plain(pattern) == format!("{table}.{column}").to_lowercase()
                {
                    return Ok(true);
                }
            }
            if !has_wildcard(pattern) && !source.contains('.') && is_match(pattern, column)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The columns of a table that these rules name without a pattern, in lower case.
    pub(crate) fn columns_of(&self, table: &TableName) -> impl Iterator<Item = String> {
        let prefixes =
            [format!("{table}."), format!("{}.", table.table)].map(|it| it.to_lowercase());
        self.0.iter().map(plain).filter_map(move |rule| {
            let column = prefixes.iter().find_map(|prefix| rule.strip_prefix(prefix))?;
            column.chars().all(|it| it.is_alphanumeric() || it == '_').then(|| column.to_owned())
        })
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn is_empty_or_matches(&self, name: &str) -> MatchResult<bool> {
        Ok(self.0.is_empty() || self.matches(name)?)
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

    pub(crate) fn includes(&self, name: &str) -> MatchResult<bool> {
        Ok(self.included.is_empty_or_matches(name)? && !self.excluded.matches(name)?)
    }
}

fn is_match(pattern: &Pattern, name: &str) -> MatchResult<bool> {
    let failed = |error| MatchError(format!("match {name} against {}: {error}", pattern.as_str()));
    pattern.try_matches(name).map_err(failed)
}

/// A rule in lower case, without escapes and SQL's quotes, and with a period in place of the colon
/// that `message.key.columns` has.
fn plain(pattern: &Pattern) -> String {
    pattern.as_str().replace(['\\', '"'], "").replace(':', ".").to_lowercase()
}

fn has_wildcard(pattern: &Pattern) -> bool {
    pattern.as_str().contains(['*', '+', '{'])
}

impl From<MatchError> for Error {
    fn from(error: MatchError) -> Self {
        Self::config(error.0)
    }
}

impl From<MatchError> for DatabaseError {
    fn from(error: MatchError) -> Self {
        Self::new(Cause::Other, error.0)
    }
}
