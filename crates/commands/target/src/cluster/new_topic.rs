//! Warns about a topic that does not exist. Producers and consumers let the broker create their
//! topic, so a mistyped name would otherwise go unnoticed.

use client::{Cluster, topics};
use config::nearest;
use protocol::ErrorCode;
use terminal::warn;

/// The minimum length of a name that gets a suggestion. Shorter names resemble too many others.
const SIMILAR_LENGTH_MIN: usize = 4;

/// Warns if there is no topic of this name, and names a similar one. Call it before any request
/// that may create the topic.
pub async fn warn_if_topic_is_missing(cluster: &Cluster, topic: &str) {
    // The list of all topics may be long, so it is requested only if the topic is missing.
    let is_missing = |metadata: &client::Metadata| {
        let is_denied = metadata.topic_error(topic) == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
        metadata.topic(topic).is_none() && !is_denied
    };
    if cluster.refresh(&[topic]).await.is_ok_and(|metadata| is_missing(&metadata))
        && let Ok(metadata) = cluster.refresh_all().await
    {
        let known: Vec<_> = metadata.topics().map(|it| (&*it.name, it.is_internal)).collect();
        if let Some(warning) = warning(topic, known.into_iter()) {
            warn(format_args!("{warning}"));
        }
    }
}

/// The warning, from the names of the topics that exist and whether they are internal.
fn warning<'a>(
    topic: &str,
    known: impl Iterator<Item = (&'a str, bool)> + Clone,
) -> Option<String> {
    // The request for an invalid name fails with its own error, so no warning is needed.
    if topics::validate_name(topic).is_err() || known.clone().any(|(name, _)| name == topic) {
        return None;
    }
    let others = known.filter(|(_, is_internal)| !is_internal).map(|(name, _)| name);
    let similar = nearest(topic, others).filter(|_| topic.len() >= SIMILAR_LENGTH_MIN);
    let similar = similar.map(|name| format!("; did you mean {name}?")).unwrap_or_default();
    Some(format!("topic {topic} does not exist (UNKNOWN_TOPIC_OR_PARTITION){similar}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_topic_is_named_with_a_similar_one() {
        let known = [("demo-topic", false), ("orders", false), ("ab", false), ("__offsets", true)];
        let check = |topic, expected: Option<&str>| {
            let expected = expected.map(|end| {
                format!("topic {topic} does not exist (UNKNOWN_TOPIC_OR_PARTITION){end}")
            });
            assert_eq!(warning(topic, known.into_iter()), expected);
        };
        check("demo-topic", None);
        check("__offsets", None);
        check("bad/topic", None);
        check("demo-topc", Some("; did you mean demo-topic?"));
        check("payments", Some(""));
        check("__offset", Some(""));
        check("xab", Some(""));
    }
}
