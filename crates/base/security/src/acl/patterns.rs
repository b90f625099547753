//! A persistent map from resource patterns to values, searched by the name of a resource.
//!
//! A search allocates nothing. It costs two lookups for the literal patterns, and one for each
//! distinct length of the stored prefixes that does not exceed the length of the name.

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;

use super::binding::{AclBinding, WILDCARD};
use super::kinds::PatternType;

type ByName<V> = OrdMap<Arc<str>, V>;

#[derive(Debug, Clone, Default)]
pub(super) struct Patterns<V> {
    literal: ByName<V>,
    /// The prefixes, by their length in bytes. No inner map is empty.
    prefixed: BTreeMap<usize, ByName<V>>,
}

impl<V: Clone + Default + PartialEq> Patterns<V> {
    pub(super) fn is_empty(&self) -> bool {
        self.literal.is_empty() && self.prefixed.is_empty()
    }

    /// Changes the value for the pattern of `acl`. The default value is not stored.
    pub(super) fn update(&mut self, acl: &AclBinding, change: impl FnOnce(&mut V)) {
        let name = acl.resource_name.as_str();
        let by_name = match acl.pattern_type {
            PatternType::Literal => &mut self.literal,
            PatternType::Prefixed => self.prefixed.entry(name.len()).or_default(),
        };
        let value = by_name.entry(name.into()).or_default();
        change(value);
        if *value == V::default() {
            by_name.remove(name);
            self.prefixed.retain(|_, by_name| !by_name.is_empty());
        }
    }

    pub(super) fn get(&self, pattern_type: PatternType, name: &str) -> Option<&V> {
        match pattern_type {
            PatternType::Literal => self.literal.get(name),
            PatternType::Prefixed => self.prefixed.get(&name.len())?.get(name),
        }
    }

    pub(super) fn values(&self) -> impl Iterator<Item = &V> {
        self.literal.values().chain(self.prefixed.values().flat_map(OrdMap::values))
    }

    /// The values of the patterns that apply to the resource `name`, the most specific first.
    pub(super) fn matching<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a V> {
        self.literal.get(name).into_iter().chain(self.covering(name))
    }

    /// The values of the patterns that apply to all names that start with `name`.
    pub(super) fn covering<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a V> {
        self.prefixed
            .range(..=name.len())
            .rev()
            .filter_map(move |(length, by_name)| by_name.get(name.get(..*length)?))
            .chain(self.literal.get(WILDCARD))
    }
}
