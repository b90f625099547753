//! The configuration with which internal topics are created, as in Java.
//!
//! The settings of a store override the `topic.` properties, which override the defaults. A
//! retention time that is derived from the store also overrides the `topic.` properties.

use std::collections::BTreeMap;

use protocol::Collect;

use crate::layout::{ChangelogRetention, Layout};

/// The time by which stream time may lag the clock of the broker that compacts a history.
const COMPACTION_MARGIN_MS: i64 = 24 * 60 * 60 * 1000;

/// The configuration of a changelog or repartition topic. `shared` has the `topic.` properties.
pub(crate) fn internal_topic_configs(
    layout: &Layout,
    topic: &str,
    shared: &BTreeMap<String, String>,
    window_additional_retention_ms: i64,
) -> BTreeMap<String, String> {
    let changelog = layout.subtopologies.values().find_map(|it| it.changelog_topics.get(topic));
    let defaults: &[_] = match changelog.map(|it| it.retention) {
        None => {
            &[("cleanup.policy", "delete"), ("segment.bytes", "52428800"), ("retention.ms", "-1")]
        }
        Some(ChangelogRetention::Windowed { .. }) => &[("cleanup.policy", "compact,delete")],
        Some(_) => &[("cleanup.policy", "compact")],
    };
    let defaults = defaults.iter().chain(&[("message.timestamp.type", "CreateTime")]);
    let mut configs =
        defaults.map(|&(name, value)| (name.to_owned(), value.to_owned())).collect_map();
    configs.extend(shared.clone());
    let Some(changelog) = changelog else {
        return configs;
    };
    let derived = match changelog.retention {
        ChangelogRetention::Compacted => None,
        ChangelogRetention::Versioned { history_ms } => {
            Some(("min.compaction.lag.ms", history_ms.saturating_add(COMPACTION_MARGIN_MS)))
        }
        ChangelogRetention::Windowed { retention_ms } => {
            Some(("retention.ms", retention_ms.saturating_add(window_additional_retention_ms)))
        }
    };
    configs.extend(derived.map(|(name, value)| (name.to_owned(), value.to_string())));
    configs.extend(changelog.configs.clone());
    configs
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layout::ChangelogTopic;

    /// The `topic.` properties set `retention.ms` to 7, and windows are retained 1 ms longer.
    #[track_caller]
    fn check(changelog: Option<ChangelogTopic>, expected: &str) {
        let mut layout = Layout::default();
        let changelogs = &mut layout.subtopologies.entry(0).or_default().changelog_topics;
        changelogs.extend(changelog.map(|changelog| ("topic".to_owned(), changelog)));
        let shared = [("retention.ms".into(), "7".into())].into();
        let mut configs = internal_topic_configs(&layout, "topic", &shared, 1);
        assert_eq!(configs.remove("message.timestamp.type").unwrap(), "CreateTime");
        let configs = configs.iter().map(|(name, value)| format!("{name}={value}"));
        assert_eq!(Vec::from_iter(configs).join(" "), expected);
    }

    #[test]
    fn store_overrides_the_properties_which_override_the_defaults() {
        let of = |retention| Some(ChangelogTopic { retention, ..ChangelogTopic::default() });
        check(None, "cleanup.policy=delete retention.ms=7 segment.bytes=52428800");
        check(of(ChangelogRetention::Compacted), "cleanup.policy=compact retention.ms=7");
        check(
            of(ChangelogRetention::Versioned { history_ms: 5 }),
            "cleanup.policy=compact min.compaction.lag.ms=86400005 retention.ms=7",
        );
        let retention = ChangelogRetention::Windowed { retention_ms: 20 };
        check(of(retention), "cleanup.policy=compact,delete retention.ms=21");
        let configs = [("retention.ms".into(), "9".into())].into();
        check(
            Some(ChangelogTopic { retention, configs }),
            "cleanup.policy=compact,delete retention.ms=9",
        );
    }
}
