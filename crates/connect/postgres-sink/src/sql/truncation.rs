//! Decides whether a `TRUNCATE` of a source table may empty the sink's table.
//!
//! Records of different partitions arrive in any order. If a second partition fed the table, the
//! sink would delete rows that are newer than the truncation, or that come from another table.

use connect_api::sink::{SinkRecord, TRUNCATION_HEADER};
use connect_api::{ConfigMap, Error, Record};

/// Whether no table gets the records of two topics, and whether a truncation shows its table.
pub(crate) fn has_topic_per_table(config: &ConfigMap, table_format: &str) -> bool {
    let list = |key| {
        let items = config.get(key).unwrap_or_default().split(',');
        Vec::from_iter(items.map(str::trim).filter(|it| !it.is_empty()))
    };
    let (mut renames, mut reads_rows) = (false, false);
    for alias in list("transforms") {
        let setting = |name| config.get(&format!("transforms.{alias}.{name}")).unwrap_or_default();
        let is_regex = setting("type").trim().ends_with("RegexRouter");
        renames |= is_regex;
        reads_rows |= !is_regex && setting("type").contains("Router")
            || !setting("route.by.field").is_empty();
    }
    let (is_named_by_topic, has_one_topic) =
        (table_format.contains("${topic}"), list("topics").len() == 1);
    if is_named_by_topic { !reads_rows && (has_one_topic || !renames) } else { has_one_topic }
}

pub(crate) fn is_truncation(record: &Record) -> bool {
    record.value.value.is_null() && record.headers.iter().any(|it| it.key == TRUNCATION_HEADER)
}

/// Whether a router in the source may have sent other tables to the truncation's topic.
pub(crate) fn has_shared_topic(record: &Record) -> bool {
    record.headers.iter().any(|it| it.key == TRUNCATION_HEADER && it.value.value == false.into())
}

/// The error for a truncation whose table may have the rows of other partitions.
pub(crate) fn truncation_error(SinkRecord { origin, .. }: &SinkRecord) -> Error {
    Error::permanent(format!(
        "offset {} of topic {} truncates its table, but other partitions, topics or source \
         tables may feed that table; set klamm.truncate.enabled=false, and delete the stale rows",
        origin.offset, origin.topic
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_configuration_that_keeps_topics_apart_allows_a_truncation() {
        for (settings, table_format, expected) in [
            ("topics=a", "t", true),
            ("topics=a,b", "t", false),
            ("topics.regex=a", "t", false),
            ("topics.regex=a", "${topic}", true),
            ("topics=a transforms.x.type=RegexRouter", "${topic}", true),
            ("topics=a,b transforms.x.type=RegexRouter", "${topic}", false),
            ("topics=a transforms.x.type=TimestampRouter", "${topic}", false),
            ("topics=a transforms.x.route.by.field=f", "${topic}", false),
        ] {
            let pairs = settings.split(' ').filter_map(|it| it.split_once('='));
            let config = pairs.chain([("transforms", "x")]).collect();
            assert_eq!(has_topic_per_table(&config, table_format), expected, "{settings}");
        }
    }
}
