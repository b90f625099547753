//! Log directories as JSON: all in one line as in Kafka's tool, or an object for each directory.
//! The order is that of the names, where Kafka's is that of a hash table.

use std::collections::{BTreeMap, BTreeSet};

use client::TopicPartition;
use client::exception::Exception;
use terminal::json_line::{Object, array};

use crate::json_fields::JsonFields;

/// The directories of each broker, by path.
pub(super) type Brokers = BTreeMap<i32, BTreeMap<String, Directory>>;

/// A log directory.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Directory {
    /// The reason why it could not be described.
    pub(super) error: Option<Exception>,
    pub(super) replicas: Vec<Replica>,
    /// The size of its file system, if the broker reports it.
    pub(super) total_bytes: Option<i64>,
    pub(super) usable_bytes: Option<i64>,
}

/// The log of a partition in a directory.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Replica {
    pub(super) partition: TopicPartition,
    pub(super) size_bytes: i64,
    pub(super) offset_lag: i64,
    /// Whether it is a copy that will replace the log in another directory.
    pub(super) is_future: bool,
}

impl Directory {
    pub(super) fn of_failure(why: Exception) -> Self {
        Self { error: Some(why), ..Self::of(std::iter::empty()) }
    }

    pub(super) fn of(replicas: impl Iterator<Item = Replica>) -> Self {
        let mut replicas: Vec<Replica> = replicas.collect();
        replicas.sort_unstable_by(|one, other| one.partition.cmp(&other.partition));
        Self { error: None, replicas, total_bytes: None, usable_bytes: None }
    }

    /// The directory as in Kafka's tool, where the error is the class of the exception.
    fn json(&self, path: &str, topics: &BTreeSet<String>) -> String {
        let replicas = array(self.replicas_of(topics).map(Replica::json));
        let object = Object::new().with_json("partitions", &replicas);
        let error = self.error.as_ref().map(Exception::qualified_class);
        object.with("error", error).with("logDir", path).finish()
    }

    fn object(&self, broker: i32, path: &str, topics: &BTreeSet<String>) -> Object {
        let replicas = self.replicas_of(topics).map(|replica| {
            let TopicPartition { topic, partition: id } = &replica.partition;
            let object = Object::new().with("topic", topic.as_str());
            replica.with_state(object.with("partition", *id)).finish()
        });
        Object::new()
            .with("broker", broker)
            .with("logDir", path)
            .with_json("partitions", &array(replicas))
            .with_outcome(self.error.as_ref())
    }

    /// The replicas of these topics, or all if there are none.
    pub(super) fn replicas_of(&self, topics: &BTreeSet<String>) -> impl Iterator<Item = &Replica> {
        let is_meant = move |topic: &String| topics.is_empty() || topics.contains(topic);
        let replicas = self.replicas.iter();
        replicas.filter(move |replica| is_meant(&replica.partition.topic))
    }
}

impl Replica {
    fn json(&self) -> String {
        let object = Object::new().with("partition", self.partition.to_string());
        self.with_state(object).finish()
    }

    /// Adds all fields but the partition.
    fn with_state(&self, object: Object) -> Object {
        object
            .with("size", self.size_bytes)
            .with("offsetLag", self.offset_lag)
            .with("isFuture", self.is_future)
    }
}

/// An object for each directory, with these topics, or all if there are none.
pub(super) fn objects(
    brokers: &Brokers,
    topics: &BTreeSet<String>,
) -> impl Iterator<Item = Object> {
    brokers.iter().flat_map(move |(broker, directories)| {
        let directories = directories.iter();
        directories.map(move |(path, directory)| directory.object(*broker, path, topics))
    })
}

/// All directories in one line, with these topics, or all if there are none.
pub(super) fn json(brokers: &Brokers, topics: &BTreeSet<String>) -> String {
    let brokers = brokers.iter().map(|(id, directories)| {
        let directories = directories.iter();
        let directories = directories.map(|(path, directory)| directory.json(path, topics));
        let broker = Object::new().with("broker", *id);
        broker.with_json("logDirs", &array(directories)).finish()
    });
    let all = Object::new().with_json("brokers", &array(brokers));
    all.with("version", 1).finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replica(topic: &str, id: i32) -> Replica {
        Replica {
            partition: TopicPartition::new(topic, id),
            size_bytes: 68,
            offset_lag: 0,
            is_future: false,
        }
    }

    fn brokers() -> Brokers {
        let full = Directory::of([replica("b", 0), replica("a", 1)].into_iter());
        let lost = Directory::of_failure(Exception {
            class: "org.apache.Gone",
            message: "Lost.".to_owned(),
        });
        let directories = [("/d1".to_owned(), full), ("/d\"2".to_owned(), lost)];
        BTreeMap::from([(1, BTreeMap::from(directories)), (2, BTreeMap::new())])
    }

    #[test]
    fn directories_are_printed_with_their_partitions_or_what_went_wrong() {
        let expected = r#"{"brokers":[{"broker":1,"logDirs":["#.to_owned()
            + r#"{"partitions":[],"error":"org.apache.Gone","logDir":"/d\"2"},"#
            + r#"{"partitions":[{"partition":"a-1","size":68,"offsetLag":0,"isFuture":false},"#
            + r#"{"partition":"b-0","size":68,"offsetLag":0,"isFuture":false}],"#
            + r#""error":null,"logDir":"/d1"}]},{"broker":2,"logDirs":[]}],"version":1}"#;
        assert_eq!(json(&brokers(), &BTreeSet::new()), expected);
    }

    #[test]
    fn each_directory_is_an_object() {
        let topics = BTreeSet::from(["b".to_owned()]);
        let brokers = brokers();
        let objects: Vec<_> = objects(&brokers, &topics).map(Object::finish).collect();
        let partition = r#"{"topic":"b","partition":0,"size":68,"offsetLag":0,"isFuture":false}"#;
        let expected = [
            r#"{"broker":1,"logDir":"/d\"2","partitions":[],"error":"Lost.","#.to_owned()
                + r#""exception":"org.apache.Gone"}"#,
            format!(r#"{{"broker":1,"logDir":"/d1","partitions":[{partition}],"#)
                + r#""error":null,"exception":null}"#,
        ];
        assert_eq!(objects, expected);
    }

    #[test]
    fn partitions_of_other_topics_are_left_out() {
        let topics = BTreeSet::from(["b".to_owned()]);
        let text = json(&brokers(), &topics);
        assert!(text.contains("\"b-0\"") && !text.contains("\"a-1\""), "{text}");
    }
}
