//! The topics that regular expressions of members match.
//!
//! An expression is resolved with the heartbeat that brings it; Kafka does so in the background and
//! gives the member its partitions with a later heartbeat.
//!
//! A refresh is a decision of its own, on one expression, after a heartbeat of a member that has
//! it: the work and the batch are those of one expression, with the permissions of a member that
//! uses it. Kafka refreshes all expressions of a group in one batch.

use protocol::ErrorCode;
use protocol::generated::group::ConsumerGroupRegularExpressionValue;
use protocol::time::Now;

use super::ConsumerGroup;
use super::draft::Draft;
use super::heartbeat::Heartbeat;
use super::pattern_matcher::PatternMatcher;
use crate::groups::modern::error::GroupError;
use crate::groups::topics::Topics;
use crate::names::TopicName;

/// The shortest time between two refreshes of an expression, as in Kafka, so that many new topics
/// cause one rebalance.
pub(crate) const REFRESH_INTERVAL_MS_MIN: i64 = 10_000;

/// The topics that regular expressions are matched against.
#[derive(Clone, Copy)]
pub(crate) struct PatternResolver<'a> {
    pub(crate) topics: &'a Topics,
    /// Whether the member may know of a topic.
    pub(crate) may_describe: &'a dyn Fn(&TopicName) -> bool,
    /// Milliseconds since 1970.
    pub(crate) now_ms: i64,
}

impl Draft {
    /// Resolves the regular expression that a member changes to if it is new to the group, and
    /// removes the previous one if no other member has it. Returns whether it has changed.
    pub(super) fn update_pattern(
        &mut self,
        before: &str,
        heartbeat: &Heartbeat<'_>,
    ) -> Result<bool, GroupError> {
        let member = self.group.members.get(heartbeat.member_id);
        let pattern = member.map_or("", |member| member.pattern());
        if pattern == before {
            return Ok(false);
        }
        if !pattern.is_empty() && self.group.subscriptions.resolved(pattern).is_none() {
            let (pattern, &Heartbeat { topics, may_describe, now_ms, .. }) =
                (pattern.to_owned(), heartbeat);
            let resolver = PatternResolver { topics, may_describe, now_ms };
            let resolved = resolver.resolve(&pattern).map_err(|reason| {
                let message = format!(
                    "SubscribedTopicRegex `{pattern}` is not a valid regular expression: {reason}."
                );
                GroupError::new(ErrorCode::INVALID_REGULAR_EXPRESSION, message)
            })?;
            self.put_pattern(&pattern, resolved);
        }
        self.forget_pattern(before);
        Ok(true)
    }

    /// Removes a regular expression that no member has any more.
    pub(super) fn forget_pattern(&mut self, pattern: &str) {
        let subscriptions = &self.group.subscriptions;
        if subscriptions.resolved(pattern).is_some() && !subscriptions.has_pattern(pattern) {
            self.remove_pattern(pattern);
        }
    }

    /// Resolves a regular expression again. Bumps the group epoch if it matches other topics than
    /// before, or was unresolved: Kafka writes a member before its expression.
    ///
    /// # Errors
    /// The reason why the expression cannot be resolved; the draft is unchanged.
    pub(crate) fn refresh_pattern(
        &mut self,
        pattern: &str,
        resolver: PatternResolver<'_>,
    ) -> Result<(), &'static str> {
        let resolved = resolver.resolve(pattern)?;
        let before = self.group.subscriptions.resolved(pattern);
        let has_changed = before.is_none_or(|before| before.topics != resolved.topics);
        self.put_pattern(pattern, resolved);
        if has_changed {
            self.update_epoch(resolver.topics, true);
        }
        Ok(())
    }
}

impl ConsumerGroup {
    /// Whether a member's regular expression is unresolved, or older than the topics or than
    /// `refresh_interval_ms`.
    pub(crate) fn is_refresh_due(
        &self,
        now: Now,
        pattern: &str,
        topics: &Topics,
        refresh_interval_ms: i64,
    ) -> bool {
        let Some(resolved) = self.subscriptions.resolved(pattern) else {
            return !pattern.is_empty();
        };
        let age_ms = now.wall_ms.saturating_sub(resolved.timestamp);
        let is_outdated = resolved.version < topics.version() || age_ms > refresh_interval_ms;
        is_outdated && !(0..=REFRESH_INTERVAL_MS_MIN).contains(&age_ms)
    }
}

impl PatternResolver<'_> {
    /// The topics that a regular expression matches and that the member may know of.
    fn resolve(self, pattern: &str) -> Result<ConsumerGroupRegularExpressionValue, &'static str> {
        let mut matcher = PatternMatcher::new(pattern)?;
        let mut topics = Vec::new();
        for name in self.topics.names() {
            if matcher.is_match(name.as_str())? && (self.may_describe)(name) {
                topics.push(name.as_str().to_owned());
            }
        }
        Ok(ConsumerGroupRegularExpressionValue {
            topics,
            version: self.topics.version(),
            timestamp: self.now_ms,
        })
    }
}
