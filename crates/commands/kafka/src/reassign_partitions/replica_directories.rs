//! The log directory of a replica, and the progress of its move to another directory.

use terminal::json_line::Object;

use super::plan::Replica;
use crate::support::json_fields::JsonFields;

/// The states of moves in JSON.
pub(super) const COMPLETED: &str = "COMPLETED";
pub(super) const IN_PROGRESS: &str = "IN_PROGRESS";
pub(super) const INACTIVE: &str = "INACTIVE";

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct ReplicaDirectories {
    /// `None` if the replica is not in any readable directory.
    pub(super) current: Option<String>,
    /// The directory to which the replica is being copied.
    pub(super) future: Option<String>,
}

impl ReplicaDirectories {
    pub(super) const fn is_moving(&self) -> bool {
        self.current.is_some() && self.future.is_some()
    }

    /// The state of the move to `target`, as text.
    pub(super) fn progress(&self, replica: &Replica, target: &str) -> String {
        let partition = &replica.partition;
        let broker = replica.broker;
        match (&self.current, &self.future) {
            (None, _) => format!(
                "Partition {partition} is not found in any live log dir on broker {broker}. There \
                 is likely an offline log directory on the broker."
            ),
            (Some(current), None) if current == target => {
                format!("Reassignment of replica {replica} completed successfully.")
            }
            (Some(current), None) => format!(
                "Partition {partition} on broker {broker} is not being moved from log dir \
                 {current} to {target}."
            ),
            (Some(_), Some(future)) if future == target => {
                format!("Reassignment of replica {replica} is still in progress.")
            }
            (Some(_), Some(future)) => format!(
                "Partition {partition} on broker {broker} is being moved to log dir {future} \
                 instead of {target}."
            ),
        }
    }

    /// The state of the move to `target`, as JSON.
    pub(super) fn object(&self, replica: &Replica, target: &str) -> Object {
        let (current, future) = (self.current.as_deref(), self.future.as_deref());
        let status = match (current, future) {
            (Some(current), None) if current == target => COMPLETED,
            (Some(_), Some(future)) if future == target => IN_PROGRESS,
            _ => INACTIVE,
        };
        Object::of_partition(&replica.partition)
            .with("broker", replica.broker)
            .with("status", status)
            .with("logDir", current)
            .with("futureLogDir", future)
            .with("targetLogDir", target)
    }
}

#[cfg(test)]
mod tests {
    use client::TopicPartition;

    use super::*;

    #[test]
    fn the_progress_of_a_move_is_where_the_replica_lies_and_is_copied_to() {
        let replica = Replica { broker: 1, partition: TopicPartition::new("t", 0) };
        let directories = |current: Option<&str>, future: Option<&str>| ReplicaDirectories {
            current: current.map(str::to_owned),
            future: future.map(str::to_owned),
        };
        let check = |current, future, expected: &str| {
            assert_eq!(directories(current, future).progress(&replica, "/b"), expected);
        };
        let completed = "Reassignment of replica t-0-1 completed successfully.";
        check(Some("/b"), None, completed);
        let moving = "Reassignment of replica t-0-1 is still in progress.";
        check(Some("/a"), Some("/b"), moving);
        let elsewhere = "Partition t-0 on broker 1 is being moved to log dir /c instead of /b.";
        check(Some("/a"), Some("/c"), elsewhere);
        let still = "Partition t-0 on broker 1 is not being moved from log dir /a to /b.";
        check(Some("/a"), None, still);
        let lost = "Partition t-0 is not found in any live log dir on broker 1. There is likely an \
                    offline log directory on the broker.";
        check(None, None, lost);
        let moving = directories(Some("/a"), Some("/b")).object(&replica, "/b").finish();
        let expected = r#"{"topic":"t","partition":0,"broker":1,"status":"IN_PROGRESS","#
            .to_owned()
            + r#""logDir":"/a","futureLogDir":"/b","targetLogDir":"/b"}"#;
        assert_eq!(moving, expected);
        let status = |directories: ReplicaDirectories| directories.object(&replica, "/b").finish();
        assert!(status(directories(Some("/b"), None)).contains(COMPLETED));
        assert!(status(directories(Some("/a"), Some("/c"))).contains(INACTIVE));
    }
}
