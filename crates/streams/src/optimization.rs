//! The rules of `topology.optimization`, which change the internal topics of an application.
//!
//! As in Java, the configuration key alone optimizes nothing: the application must pass the rules
//! to the builder. A configuration that contradicts the topology is rejected, because the group
//! would not detect the mismatch.

use std::collections::BTreeSet;

use crate::error::{Error, ErrorKind, Result};

pub(crate) const KEY: &str = "topology.optimization";

/// A rule for [`Streams::optimized`](crate::Streams::optimized).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Optimization {
    /// `reuse.ktable.source.topics`: a table is restored from its topic, and has no changelog.
    ReuseTableSourceTopics,
    /// `merge.repartition.topics`: the operators after one change of the key share a topic.
    MergeRepartitionTopics,
    /// `single.store.self.join`: the join of a stream with itself has one store.
    SingleStoreSelfJoin,
}

impl Optimization {
    /// The rules of `topology.optimization=all`.
    pub const ALL: &[Self] =
        &[Self::ReuseTableSourceTopics, Self::MergeRepartitionTopics, Self::SingleStoreSelfJoin];

    /// Parses a value of `topology.optimization`.
    ///
    /// # Errors
    /// If it is not `all`, `none` or a comma-separated list of rules.
    pub fn parse(value: &str) -> Result<Vec<Self>> {
        let rule = |name: &str| match name.trim() {
            "reuse.ktable.source.topics" => Ok(Self::ReuseTableSourceTopics),
            "merge.repartition.topics" => Ok(Self::MergeRepartitionTopics),
            "single.store.self.join" => Ok(Self::SingleStoreSelfJoin),
            _ => {
                let message = format!("{KEY}={value} is invalid: use all, none or a list of rules");
                Err(Error::new(ErrorKind::Config, message))
            }
        };
        match value.trim() {
            "all" => Ok(Self::ALL.to_vec()),
            "none" => Ok(Vec::new()),
            list => list.split(',').map(rule).collect(),
        }
    }
}

/// Fails if the key is set, and has other rules than those that the topology was built with.
pub(crate) fn check(configured: Option<&str>, applied: &BTreeSet<Optimization>) -> Result<()> {
    let Some(value) = configured else { return Ok(()) };
    if BTreeSet::from_iter(Optimization::parse(value)?) == *applied {
        return Ok(());
    }
    let message = format!(
        "{KEY}={value} differs from the rules of the topology, {applied:?}: pass the same rules \
         to Streams::optimized, or remove the key if Java calls build() without properties"
    );
    Err(Error::new(ErrorKind::Config, message))
}
