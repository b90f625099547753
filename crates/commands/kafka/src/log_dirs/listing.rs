//! Formats log directories as JSON, either in one line as Kafka's tool does, or as one object per
//! directory. Entries are sorted by name, whereas Kafka's tool prints them in hash table order.

use std::collections::{BTreeMap, BTreeSet};

use client::TopicPartition;
use client::admin::{LogDirDescription, ReplicaInfo};
use client::exception::Exception;
use terminal::json_line::{Object, array};

use crate::support::json_fields::JsonFields;

/// The directories of each broker, by path.
pub(super) type Brokers = BTreeMap<i32, BTreeMap<String, Directory>>;

/// A log directory, or the reason why it could not be described.
pub(super) type Directory = Result<LogDirDescription, Exception>;

/// Formats a directory as Kafka's tool does, with the exception's class in the field `error`.
fn directory_json(directory: &Directory, path: &str, topics: &BTreeSet<String>) -> String {
    let replicas = replicas_of(directory, topics).map(|(partition, replica)| {
        with_state(Object::new().with("partition", partition.to_string()), replica).finish()
    });
    let object = Object::new().with_json("partitions", &array(replicas));
    let error = directory.as_ref().err().map(Exception::qualified_class);
    object.with("error", error).with("logDir", path).finish()
}

fn object(directory: &Directory, broker: i32, path: &str, topics: &BTreeSet<String>) -> Object {
    let replicas = replicas_of(directory, topics)
        .map(|(partition, replica)| with_state(Object::of_partition(partition), replica).finish());
    Object::new()
        .with("broker", broker)
        .with("logDir", path)
        .with_json("partitions", &array(replicas))
        .with_outcome(directory.as_ref().err())
}

/// Returns the directory's replicas of `topics`, or all its replicas if `topics` is empty.
pub(super) fn replicas_of<'a>(
    directory: &'a Directory,
    topics: &BTreeSet<String>,
) -> impl Iterator<Item = (&'a TopicPartition, &'a ReplicaInfo)> {
    let replicas = directory.iter().flat_map(|directory| &directory.replicas);
    replicas.filter(move |(partition, _)| topics.is_empty() || topics.contains(&partition.topic))
}

/// Adds all fields of a replica except its partition.
fn with_state(object: Object, replica: &ReplicaInfo) -> Object {
    object
        .with("size", replica.size_bytes)
        .with("offsetLag", replica.offset_lag)
        .with("isFuture", replica.is_future)
}

/// Returns an object for each directory. An empty `topics` selects all topics.
pub(super) fn objects(
    brokers: &Brokers,
    topics: &BTreeSet<String>,
) -> impl Iterator<Item = Object> {
    brokers.iter().flat_map(move |(broker, directories)| {
        let directories = directories.iter();
        directories.map(move |(path, directory)| object(directory, *broker, path, topics))
    })
}

/// Formats all directories as one line of JSON. An empty `topics` selects all topics.
pub(super) fn json(brokers: &Brokers, topics: &BTreeSet<String>) -> String {
    let brokers = brokers.iter().map(|(id, directories)| {
        let directories = directories.iter();
        let directories =
            directories.map(|(path, directory)| directory_json(directory, path, topics));
        let broker = Object::new().with("broker", *id);
        broker.with_json("logDirs", &array(directories)).finish()
    });
    let all = Object::new().with_json("brokers", &array(brokers));
    all.with("version", 1).finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn brokers() -> Brokers {
        let replica = ReplicaInfo { size_bytes: 68, offset_lag: 0, is_future: false };
        let partitions = [TopicPartition::new("b", 0), TopicPartition::new("a", 1)];
        let replicas = partitions.map(|partition| (partition, replica)).into();
        let full = Ok(LogDirDescription { replicas, total_bytes: None, usable_bytes: None });
        let lost = Err(Exception { class: "org.apache.Gone", message: "Lost.".to_owned() });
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
