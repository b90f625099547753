//! The settings that keep a group from skipping records because it lacks a committed offset. Kafka
//! has no such safeguards.

use crate::broker::BrokerConfig;

/// The safeguards of committed offsets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OffsetSafeguardsConfig {
    /// `klamm.offsets.initialize.added.partitions`.
    pub initializes_added_partitions: bool,
    /// `klamm.offsets.max.idle.groups`, or `None` if `offsets.retention.minutes` is set. In that
    /// case, the retention of topics has no effect on offsets.
    pub idle_group_count_max: Option<usize>,
}

impl From<&BrokerConfig> for OffsetSafeguardsConfig {
    fn from(config: &BrokerConfig) -> Self {
        const CHECKED: &str = "the values were checked when the configuration was loaded";
        let settings = config.settings();
        let initializes = settings.boolean("klamm.offsets.initialize.added.partitions");
        let count_max = settings.number("klamm.offsets.max.idle.groups").expect(CHECKED);
        let follows_topics = settings.given("offsets.retention.minutes").is_none();
        Self {
            initializes_added_partitions: initializes.expect(CHECKED),
            idle_group_count_max: follows_topics.then_some(count_max),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::{Base, Sources};

    fn safeguards(overrides: &[&str]) -> (bool, Option<usize>) {
        let overrides = Vec::from_iter(overrides.iter().map(ToString::to_string));
        let base = Base::Standalone(Path::new("/data"));
        let sources = Sources { base, environment: &[], overrides: &overrides };
        let safeguards = OffsetSafeguardsConfig::from(&BrokerConfig::load(&sources).unwrap().0);
        (safeguards.initializes_added_partitions, safeguards.idle_group_count_max)
    }

    #[test]
    fn an_explicit_retention_has_kafkas_meaning_even_if_it_equals_kafkas_default() {
        assert_eq!(safeguards(&[]), (true, Some(1000)));
        assert_eq!(safeguards(&["offsets.retention.minutes=10080"]), (true, None));
        let others =
            ["klamm.offsets.initialize.added.partitions=false", "klamm.offsets.max.idle.groups=7"];
        assert_eq!(safeguards(&others), (false, Some(7)));
    }
}
