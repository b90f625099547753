//! The fields that the JSON output of several tools has in common.

use client::TopicPartition;
use client::exception::Exception;
use net::clock;
use serde_json::Value;
use terminal::json_line::Object;

pub(crate) trait JsonFields {
    /// Starts an event object with the current time, in the format of Kafka's verifiable clients.
    fn event(name: &str) -> Self;

    /// Begins an object with the topic and the index of a partition.
    fn of_partition(partition: &TopicPartition) -> Self;

    /// Adds the result of an operation: an exception, or `None` for success.
    fn with_outcome(self, exception: Option<&Exception>) -> Self;

    /// Adds an error message for a failure that has no exception class.
    fn with_error(self, message: &str) -> Self;
}

impl JsonFields for Object {
    fn event(name: &str) -> Self {
        Self::new().with("timestamp", clock::wall_ms()).with("name", name)
    }

    fn of_partition(partition: &TopicPartition) -> Self {
        Self::new().with("topic", partition.topic.as_str()).with("partition", partition.partition)
    }

    fn with_outcome(self, exception: Option<&Exception>) -> Self {
        let object = self.with("error", exception.map(|it| it.message.as_str()));
        object.with("exception", exception.map(Exception::qualified_class))
    }

    fn with_error(self, message: &str) -> Self {
        self.with("error", message).with("exception", Value::Null)
    }
}
