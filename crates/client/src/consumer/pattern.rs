//! A subscription to all topics whose names match a pattern, which the client evaluates itself.
//!
//! Invariant: exactly one listing of the topics is scheduled or in flight.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::task::Context;
use std::time::Duration;

use java::linear::{self, Regex};
use net::SpawnInSet;
use protocol::Collect;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::polling::poll_task;
use super::settings::Settings;
use crate::cluster::Cluster;
use crate::error::{Error, ErrorKind, Result};
use crate::group::RETRY_BACKOFF;

type Predicate = dyn Fn(&str) -> bool + Send + Sync;

/// Lists the matching topics periodically.
pub(super) struct TopicPattern {
    cluster: Cluster,
    matches: Arc<Predicate>,
    includes_internal: bool,
    interval: Duration,
    listing: JoinSet<Result<BTreeSet<String>>>,
}

impl TopicPattern {
    pub(super) fn new(cluster: &Cluster, settings: &Settings, matches: Arc<Predicate>) -> Self {
        let mut pattern = Self {
            cluster: cluster.clone(),
            matches,
            includes_internal: settings.includes_internal_topics,
            interval: settings.reader.rules.metadata_age_max.max(RETRY_BACKOFF),
            listing: JoinSet::new(),
        };
        pattern.list_after(Duration::ZERO);
        pattern
    }

    /// The matching topics, if a listing has finished. The next one is then scheduled.
    pub(super) fn poll_topics(
        &mut self,
        context: &mut Context<'_>,
    ) -> Option<Result<BTreeSet<String>>> {
        let topics = poll_task(&mut self.listing, context)?;
        self.list_after(if topics.is_ok() { self.interval } else { RETRY_BACKOFF });
        Some(topics)
    }

    fn list_after(&mut self, delay: Duration) {
        let (cluster, matches) = (self.cluster.clone(), Arc::clone(&self.matches));
        let includes_internal = self.includes_internal;
        self.listing.spawn_boxed(async move {
            sleep(delay).await;
            let metadata = loop {
                match cluster.refresh_all().await {
                    Err(error) if error.is_retriable() => sleep(RETRY_BACKOFF).await,
                    outcome => break outcome?,
                }
            };
            let topics = metadata.topics().filter(|topic| includes_internal || !topic.is_internal);
            Ok(topics.filter(|it| matches(&it.name)).map(|it| it.name.to_string()).collect_set())
        });
    }
}

/// Compiles a regular expression that must match a whole name, as Java's `matches` does.
pub(super) fn compile(pattern: &str) -> Result<Regex> {
    linear::whole(pattern).map_err(|reason| Error::new(ErrorKind::InvalidArgument, reason))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_matches_whole_names() {
        let regex = compile(r"\Qa\E|b.").unwrap();
        assert_eq!(
            ["a", "bc", "ab", "xbc"].map(|it| regex.is_match(it)),
            [true, true, false, false]
        );
        assert_eq!(compile("a)(b").unwrap_err().kind(), ErrorKind::InvalidArgument);
    }
}
