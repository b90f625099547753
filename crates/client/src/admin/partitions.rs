//! Routes the partitions of an admin call to their leaders, and matches them with their results.

use std::collections::BTreeMap;

use protocol::Collect;
use protocol::topic::TopicName;

use super::call::Route;
use crate::{Error, ErrorKind, Result, TopicPartition};

/// The items of a call that goes to the leaders of these partitions.
pub(super) fn to_leaders<'a>(
    partitions: impl IntoIterator<Item = &'a TopicPartition>,
) -> BTreeMap<TopicPartition, Route> {
    partitions.into_iter().map(|it| (it.clone(), Route::Leader(it.clone()))).collect_map()
}

/// A partition in a response. Each one copies the name, so a long name would multiply the size of
/// the response.
pub(super) fn listed(topic: &str, index: i32) -> Result<TopicPartition> {
    if topic.len() > TopicName::SIZE_MAX {
        let message = format!("The response names a topic of {} bytes.", topic.len());
        return Err(Error::new(ErrorKind::Malformed, message));
    }
    Ok(TopicPartition::new(topic, index))
}
