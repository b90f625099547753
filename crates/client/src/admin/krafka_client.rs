//! The two calls of krafka's admin client that the producer and consumer tools still use.

use std::collections::HashMap;

use krafka::admin::{CreateTopicsOptions, ListTopicsOptions, NewTopic};
use krafka::{Kafka, Result};

/// Administers a cluster through krafka.
#[derive(Debug)]
pub struct AdminClient(krafka::admin::AdminClient);

impl AdminClient {
    /// A client that uses these connections.
    pub fn new(kafka: &Kafka) -> Self {
        Self(kafka.admin())
    }

    /// The names of all topics.
    ///
    /// # Errors
    /// When no broker responds in time.
    pub async fn list_topics(&self, options: ListTopicsOptions) -> Result<Vec<String>> {
        self.0.list_topics(options).await
    }

    /// Creates topics.
    ///
    /// # Errors
    /// When a name is repeated.
    pub async fn create_topics(
        &self,
        topics: Vec<NewTopic>,
        options: CreateTopicsOptions,
    ) -> Result<HashMap<String, Result<()>>> {
        self.0.create_topics(topics, options).await
    }
}
