//! The results of a regular expression by topic, so that it does not run for each record.

use std::collections::BTreeMap;
use std::sync::Arc;

use connect_api::{Error, Result};
use java::PatternError;

use crate::exception;

const TOPIC_COUNT_MAX: usize = 1024;

/// A full cache is emptied.
#[derive(Default)]
pub(super) struct TopicCache<T>(BTreeMap<Arc<str>, Result<T>>);

impl<T: Clone> TopicCache<T> {
    pub(super) fn get_or_derive(
        &mut self,
        topic: &Arc<str>,
        derive: impl FnOnce(&str) -> Result<T, PatternError>,
    ) -> Result<T> {
        if let Some(result) = self.0.get(topic) {
            return result.clone();
        }
        if self.0.len() >= TOPIC_COUNT_MAX {
            self.0.clear();
        }
        let result = derive(topic).map_err(|error| {
            Error::data(error.to_string()).with_class(match error {
                PatternError::NoGroup(_) => exception::INDEX_OUT_OF_BOUNDS,
                _ => exception::ILLEGAL_ARGUMENT,
            })
        });
        self.0.insert(topic.clone(), result.clone());
        result
    }
}
