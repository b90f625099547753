//! Replicas: leader elections, reassignments between brokers, and log directories.

use std::collections::BTreeMap;

use protocol::generated::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use protocol::generated::alter_replica_log_dirs_request::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic,
};
use protocol::generated::describe_log_dirs_request::DescribableLogDirTopic;
use protocol::generated::describe_log_dirs_response::DescribeLogDirsResult;
use protocol::generated::elect_leaders_request::TopicPartitions;
use protocol::generated::list_partition_reassignments_request::ListPartitionReassignmentsTopics;
use protocol::generated::{
    AlterPartitionReassignmentsRequest, AlterReplicaLogDirsRequest, DescribeLogDirsRequest,
    ElectLeadersRequest, ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
};
use protocol::{Collect, ErrorCode};

use super::call::{Call, Route};
use super::partitions;
use super::retry::{Attempt, missing_item};
use super::{Admin, Outcomes};
use crate::record::{by_topic, index};
use crate::{Error, Result, TopicPartition};

/// The kind of a leader election. The discriminant is its id in requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ElectionType {
    /// Elects the first replica, if it is in sync.
    Preferred = 0,
    /// Elects any replica if there is no leader. Records that it lacks are lost.
    Unclean = 1,
}

/// A reassignment in progress.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Reassignment {
    /// All replicas, including those that are added and removed.
    pub replicas: Vec<i32>,
    /// The replicas that are added.
    pub adding: Vec<i32>,
    /// The replicas that are removed.
    pub removing: Vec<i32>,
}

/// A log directory of a broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogDirDescription {
    /// The replicas in it.
    pub replicas: BTreeMap<TopicPartition, ReplicaInfo>,
    /// The size of its file system; none before Kafka 3.3.
    pub total_bytes: Option<i64>,
    /// The free space of its file system; none before Kafka 3.3.
    pub usable_bytes: Option<i64>,
}

/// A replica in a log directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReplicaInfo {
    /// The size of its segments.
    pub size_bytes: i64,
    /// The distance to the high watermark; for a future replica, to the current one.
    pub offset_lag: i64,
    /// Whether it is a copy that will replace the replica in another directory.
    pub is_future: bool,
}

impl Reassignment {
    /// Reads a response that was received through a [`Probe`](crate::probe::Probe).
    ///
    /// # Errors
    /// When the response is an error.
    pub fn all_of(
        response: ListPartitionReassignmentsResponse<'_>,
    ) -> Result<BTreeMap<TopicPartition, Self>> {
        Error::check(response.error_code, response.error_message.as_deref())?;
        let mut all = BTreeMap::new();
        for topic in response.topics {
            for found in topic.partitions {
                let reassignment = Self {
                    replicas: found.replicas,
                    adding: found.adding_replicas,
                    removing: found.removing_replicas,
                };
                all.insert(partitions::listed(&topic.name, found.partition_index)?, reassignment);
            }
        }
        Ok(all)
    }
}

impl Admin {
    /// Elects the leaders of these partitions, or of all that need it. The outcome is false for a
    /// partition that needs no election.
    ///
    /// # Errors
    /// When the controller rejects the whole request or does not respond in time.
    pub async fn elect_leaders(
        &self,
        election_type: ElectionType,
        partitions: Option<&[TopicPartition]>,
    ) -> Result<Outcomes<TopicPartition, bool>> {
        let send = |attempt: Attempt| async move {
            let topic_partitions = partitions.map(|partitions| {
                by_topic(partitions, index, |name, partitions| TopicPartitions {
                    topic: name.into(),
                    partitions,
                })
            });
            let request = ElectLeadersRequest {
                election_type: election_type as i8,
                topic_partitions,
                timeout_ms: attempt.timeout_ms,
            };
            let response = attempt.send(&request, 2).await?;
            let response = response.decode()?;
            Error::check(response.error_code, None)?;
            let mut outcomes = Outcomes::new();
            for topic in response.replica_election_results {
                for result in topic.partition_result {
                    let outcome = match result.error_code {
                        ErrorCode::ELECTION_NOT_NEEDED => Ok(false),
                        code => Error::check(code, result.error_message.as_deref()).map(|()| true),
                    };
                    outcomes
                        .insert(partitions::listed(&topic.topic, result.partition_id)?, outcome);
                }
            }
            Ok(outcomes)
        };
        self.call(Call::change("electLeaders"), Route::Controller, send).await
    }

    /// The reassignments in progress of these partitions, or of all.
    ///
    /// # Errors
    /// When the controller rejects the request or does not respond in time.
    pub async fn list_partition_reassignments(
        &self,
        partitions: Option<&[TopicPartition]>,
    ) -> Result<BTreeMap<TopicPartition, Reassignment>> {
        let send = |attempt: Attempt| async move {
            let topics = partitions.map(|partitions| {
                by_topic(partitions, index, |name, partition_indexes| {
                    ListPartitionReassignmentsTopics { name: name.into(), partition_indexes }
                })
            });
            let timeout_ms = attempt.timeout_ms;
            let request = ListPartitionReassignmentsRequest { timeout_ms, topics };
            let response = attempt.send(&request, 0).await?;
            Reassignment::all_of(response.decode()?)
        };
        let call = Call::idempotent("listPartitionReassignments").slow().served_by_controllers();
        self.call(call, Route::Controller, send).await
    }

    /// Starts to move partitions to these brokers; no brokers cancel a reassignment.
    ///
    /// ```no_run
    /// # use klamm_client::TopicPartition;
    /// # async fn example(admin: klamm_client::Admin) -> klamm_client::Result<()> {
    /// let targets = [(TopicPartition::new("orders", 0), Some(vec![4, 5, 6]))].into();
    /// admin.alter_partition_reassignments(&targets, true).await.into_values().collect()
    /// # }
    /// ```
    #[must_use = "each item may have failed"]
    pub async fn alter_partition_reassignments(
        &self,
        targets: &BTreeMap<TopicPartition, Option<Vec<i32>>>,
        allow_replication_factor_change: bool,
    ) -> Outcomes<TopicPartition> {
        let send = |attempt: Attempt, partitions: Vec<TopicPartition>| async move {
            let topics = by_topic(
                &partitions,
                |it| ReassignablePartition {
                    partition_index: it.partition,
                    replicas: targets[it].clone(),
                },
                |name, partitions| ReassignableTopic { name: name.into(), partitions },
            );
            let request = AlterPartitionReassignmentsRequest {
                timeout_ms: attempt.timeout_ms,
                allow_replication_factor_change,
                topics,
            };
            let response = attempt.send(&request, 1).await?;
            let response = response.decode()?;
            Error::check(response.error_code, response.error_message.as_deref())?;
            let mut outcomes = Outcomes::new();
            for topic in response.responses {
                for it in topic.partitions {
                    let outcome = Error::check(it.error_code, it.error_message.as_deref());
                    outcomes.insert(partitions::listed(&topic.name, it.partition_index)?, outcome);
                }
            }
            Ok(outcomes)
        };
        let items = Route::Controller.for_all(targets.keys().cloned());
        let call = Call::change("alterPartitionReassignments").served_by_controllers();
        self.call_each(call, items, send).await
    }

    /// The log directories of brokers by path, with these replicas or with all. An offline
    /// directory is an error.
    #[must_use = "each item may have failed"]
    pub async fn describe_log_dirs(
        &self,
        broker_ids: &[i32],
        partitions: Option<&[TopicPartition]>,
    ) -> Outcomes<i32, Outcomes<String, LogDirDescription>> {
        let topics = partitions.map(|partitions| {
            by_topic(partitions, index, |name, partitions| DescribableLogDirTopic {
                topic: name.into(),
                partitions,
            })
        });
        let request = &DescribeLogDirsRequest { topics };
        let send = |attempt: Attempt, _| async move {
            let encoded = attempt.send(request, 5).await?;
            let response = encoded.decode()?;
            Error::check(response.error_code, None)?;
            // Before version 3 there is no error code for the whole request.
            if encoded.version() < 3 && response.results.is_empty() {
                return Err(Error::broker(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, None));
            }
            Ok(response
                .results
                .iter()
                .map(|it| (it.log_dir.to_string(), log_dir_of(it)))
                .collect_map())
        };
        self.call_nodes(Call::idempotent("describeLogDirs"), broker_ids, send).await
    }

    /// Starts to move replicas, each given by its broker and partition, to other log directories.
    #[must_use = "each item may have failed"]
    pub async fn alter_replica_log_dirs(
        &self,
        paths: &BTreeMap<(i32, TopicPartition), String>,
    ) -> Outcomes<(i32, TopicPartition)> {
        let send = |attempt: Attempt, replicas: Vec<(i32, TopicPartition)>| async move {
            let broker_id = replicas.first().ok_or_else(missing_item)?.0;
            let mut by_path = BTreeMap::<&str, Vec<&TopicPartition>>::new();
            for replica in &replicas {
                by_path.entry(&paths[replica]).or_default().push(&replica.1);
            }
            let dirs = by_path.into_iter().map(|(path, partitions)| AlterReplicaLogDir {
                path: path.into(),
                topics: by_topic(partitions, index, |name, partitions| AlterReplicaLogDirTopic {
                    name: name.into(),
                    partitions,
                }),
            });
            let request = AlterReplicaLogDirsRequest { dirs: dirs.collect() };
            let response = attempt.send(&request, 2).await?;
            let mut outcomes = Outcomes::new();
            for topic in response.decode()?.results {
                for result in topic.partitions {
                    let partition = partitions::listed(&topic.topic_name, result.partition_index)?;
                    outcomes.insert((broker_id, partition), Error::check(result.error_code, None));
                }
            }
            Ok(outcomes)
        };
        let items = paths.keys().map(|it| (it.clone(), Route::Node(it.0))).collect_map();
        self.call_each(Call::change("alterReplicaLogDirs"), items, send).await
    }
}

fn log_dir_of(result: &DescribeLogDirsResult<'_>) -> Result<LogDirDescription> {
    Error::check(result.error_code, None)?;
    let mut replicas = BTreeMap::new();
    for topic in &result.topics {
        for replica in &topic.partitions {
            let info = ReplicaInfo {
                size_bytes: replica.partition_size,
                offset_lag: replica.offset_lag,
                is_future: replica.is_future_key,
            };
            replicas.insert(partitions::listed(&topic.name, replica.partition_index)?, info);
        }
    }
    let known = |bytes: i64| (bytes >= 0).then_some(bytes);
    Ok(LogDirDescription {
        replicas,
        total_bytes: known(result.total_bytes),
        usable_bytes: known(result.usable_bytes),
    })
}
