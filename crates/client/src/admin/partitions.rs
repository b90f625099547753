//! Partitions as the items of a call: routed to their leaders, and grouped by topic in requests.

use std::collections::BTreeMap;

use super::call::Route;
use crate::{Error, ErrorKind, Result, TopicPartition};

/// The longest name that a topic can have.
const TOPIC_LENGTH_MAX: usize = 249;

/// One element for each topic, made by `topic` from its name and the elements of its partitions.
pub(super) fn by_topic<'a, P, T>(
    partitions: impl IntoIterator<Item = &'a TopicPartition>,
    partition: impl Fn(&'a TopicPartition) -> P,
    topic: impl Fn(&'a str, Vec<P>) -> T,
) -> Vec<T> {
    let mut topics = BTreeMap::<&str, Vec<P>>::new();
    for each in partitions {
        topics.entry(&each.topic).or_default().push(partition(each));
    }
    topics.into_iter().map(|(name, partitions)| topic(name, partitions)).collect()
}

/// The partition's element in requests that list indexes only.
pub(super) const fn index(partition: &TopicPartition) -> i32 {
    partition.partition
}

/// The items of a call that goes to the leaders of these partitions.
pub(super) fn to_leaders<'a>(
    partitions: impl IntoIterator<Item = &'a TopicPartition>,
) -> BTreeMap<TopicPartition, Route> {
    partitions.into_iter().map(|it| (it.clone(), Route::Leader(it.clone()))).collect()
}

/// A partition in a response. Each one copies the name, so a long name would multiply the size of
/// the response.
pub(super) fn listed(topic: &str, index: i32) -> Result<TopicPartition> {
    if topic.len() > TOPIC_LENGTH_MAX {
        let message = format!("The response names a topic of {} bytes.", topic.len());
        return Err(Error::new(ErrorKind::Malformed, message));
    }
    Ok(TopicPartition::new(topic, index))
}
