//! Subscriptions of members. Members with the same subscription share one value, and topics are
//! counted as subscriptions come and go, so that a change costs as much as the one subscription.
//!
//! Invariant: `topics` counts a name once for each distinct subscription that lists it, and once
//! for each regular expression that matches it and that a member has.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;
use protocol::Collect;
use protocol::generated::group::{
    ConsumerGroupMemberMetadataValue, ConsumerGroupRegularExpressionValue,
};

use super::counts::NameCounts;

#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Subscription {
    /// Names of topics, whether they exist or not.
    names: Vec<String>,
    /// A regular expression; empty if there is none.
    pub(super) pattern: String,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Subscriptions {
    /// The distinct subscriptions, with the number of members that have each.
    shared: OrdMap<Arc<Subscription>, usize>,
    topics: NameCounts,
    /// The regular expressions of the distinct subscriptions.
    patterns: NameCounts,
    /// The topics that each regular expression matches, as its record says.
    resolved: OrdMap<Arc<str>, Arc<ConsumerGroupRegularExpressionValue>>,
}

impl Subscriptions {
    /// Counts the subscription of a member, and returns the value that all with it share.
    pub(super) fn add(&mut self, details: &ConsumerGroupMemberMetadataValue) -> Arc<Subscription> {
        let subscription = Subscription {
            names: details.subscribed_topic_names.clone(),
            pattern: details.subscribed_topic_regex.clone().unwrap_or_default(),
        };
        if let Some((shared, count)) = self.shared.get_key_value(&subscription) {
            let (shared, count) = (Arc::clone(shared), *count);
            self.shared.insert(Arc::clone(&shared), count + 1);
            return shared;
        }
        subscription.names.iter().for_each(|name| self.topics.add(name));
        if !self.has_pattern(&subscription.pattern) {
            self.update_matches(&subscription.pattern, NameCounts::add);
        }
        self.patterns.add(&subscription.pattern);
        let shared = Arc::new(subscription);
        self.shared.insert(Arc::clone(&shared), 1);
        shared
    }

    pub(super) fn remove(&mut self, subscription: &Arc<Subscription>) {
        let Some(count) = self.shared.get_mut(subscription) else {
            return;
        };
        *count -= 1;
        if *count > 0 {
            return;
        }
        self.shared.remove(subscription);
        subscription.names.iter().for_each(|name| self.topics.remove(name));
        self.patterns.remove(&subscription.pattern);
        if !self.has_pattern(&subscription.pattern) {
            self.update_matches(&subscription.pattern, NameCounts::remove);
        }
    }

    /// Applies the record of a regular expression, or its tombstone.
    pub(super) fn replay_pattern(
        &mut self,
        pattern: &str,
        resolved: Option<&ConsumerGroupRegularExpressionValue>,
    ) {
        let is_used = self.has_pattern(pattern);
        if is_used {
            self.update_matches(pattern, NameCounts::remove);
        }
        match resolved {
            Some(resolved) => self.resolved.insert(pattern.into(), Arc::new(resolved.clone())),
            None => self.resolved.remove(pattern),
        };
        if is_used {
            self.update_matches(pattern, NameCounts::add);
        }
    }

    fn update_matches(&mut self, pattern: &str, update: fn(&mut NameCounts, &str)) {
        for name in self.resolved.get(pattern).into_iter().flat_map(|it| &it.topics) {
            update(&mut self.topics, name);
        }
    }

    /// Whether a member subscribes with the regular expression.
    pub(super) fn has_pattern(&self, pattern: &str) -> bool {
        self.patterns.count(pattern) > 0
    }

    pub(super) fn resolved(&self, pattern: &str) -> Option<&ConsumerGroupRegularExpressionValue> {
        self.resolved.get(pattern).map(|resolved| &**resolved)
    }

    /// The regular expressions that have a record.
    pub(super) fn resolved_patterns(&self) -> impl Iterator<Item = &Arc<str>> {
        self.resolved.keys()
    }

    /// The names of the topics of a subscription, whether they exist or not.
    pub(super) fn names_of<'a>(&'a self, subscription: &'a Subscription) -> BTreeSet<&'a str> {
        let matched = self.resolved(&subscription.pattern);
        let matched = matched.into_iter().flat_map(|pattern| &pattern.topics);
        subscription.names.iter().chain(matched).map(String::as_str).collect_set()
    }

    /// The names of the topics that any member subscribes to, sorted.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.topics.names()
    }

    pub(super) fn has_topic(&self, name: &str) -> bool {
        self.topics.count(name) > 0
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// The topics whose bits are set.
    fn names(bits: u8) -> Vec<String> {
        (0..4).filter(|bit| bits & (1 << bit) != 0).map(|bit| format!("t{bit}")).collect()
    }

    proptest! {
        #[test]
        fn counted_topics_are_the_union_of_the_subscriptions(
            steps in prop::collection::vec((0..4_u8, 0..16_u8, 0..3_usize), 0..40),
        ) {
            let mut subscriptions = Subscriptions::default();
            let mut members = Vec::new();
            for (kind, bits, pattern) in steps {
                let pattern = ["", "a", "b"][pattern];
                match kind {
                    0 => members.push(subscriptions.add(&ConsumerGroupMemberMetadataValue {
                        subscribed_topic_names: names(bits & 3),
                        subscribed_topic_regex: Some(pattern.to_owned()),
                        ..ConsumerGroupMemberMetadataValue::default()
                    })),
                    1 if !members.is_empty() => {
                        subscriptions.remove(&members.remove(usize::from(bits) % members.len()));
                    }
                    2 => {
                        let resolved = ConsumerGroupRegularExpressionValue {
                            topics: names(bits),
                            ..ConsumerGroupRegularExpressionValue::default()
                        };
                        subscriptions.replay_pattern(pattern, Some(&resolved));
                    }
                    _ => subscriptions.replay_pattern(pattern, None),
                }
                let union: BTreeSet<&str> =
                    members.iter().flat_map(|it| subscriptions.names_of(it)).collect();
                prop_assert!(subscriptions.names().eq(union));
                let is_used = members.iter().any(|it| it.pattern == pattern);
                prop_assert_eq!(subscriptions.has_pattern(pattern), is_used);
            }
        }
    }
}
