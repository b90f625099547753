//! Recovery after faults: all nodes are there, one controller is active and the others have what it
//! has committed, and all replicas are in sync, as every broker says.

use super::layout::BROKERS;
use super::machines::Machines;
use crate::clients::ClientParts;
use crate::clients::connection::ClientConnections;
use crate::clients::routes::Receiver;
use protocol::ErrorCode;
use protocol::generated::describe_quorum_request::{PartitionData, TopicData};
use protocol::generated::{DescribeQuorumRequest, MetadataRequest};
use protocol::topic::METADATA_TOPIC;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The longest time until everything serves again.
const LONGEST: Duration = Duration::from_secs(120);
const PAUSE: Duration = Duration::from_millis(200);

/// Waits until the cluster has recovered; nodes that have ended are started again meanwhile.
///
/// # Errors
/// With what is missing, when that does not come in time.
pub(super) async fn wait(parts: &ClientParts, machines: &mut Machines) -> Result<(), String> {
    let mut connections = ClientConnections::new(parts, "observer");
    until(async || {
        machines.tend().await;
        match machines.stopping() {
            Some(id) => Err(format!("{id} does not stop")),
            None => check(parts, &mut connections).await,
        }
    })
    .await
}

/// Waits until all replicas are in sync. A disk that was full can count as full for a minute, and
/// replicas that are created on it meanwhile copy only then.
///
/// # Errors
/// With a partition that lacks a replica, when that does not end in time.
pub(super) async fn wait_for_replicas(parts: &ClientParts) -> Result<(), String> {
    let mut connections = ClientConnections::new(parts, "observer of replicas");
    until(async || check_replicas(parts, &mut connections, BROKERS[0]).await).await
}

/// Waits for a condition; returns its last error if it does not hold in time.
pub(super) async fn until(
    mut condition: impl AsyncFnMut() -> Result<(), String>,
) -> Result<(), String> {
    let began = Instant::now();
    loop {
        let Err(missing) = condition().await else {
            return Ok(());
        };
        if began.elapsed() > LONGEST {
            return Err(missing);
        }
        sleep(PAUSE).await;
    }
}

async fn check(parts: &ClientParts, connections: &mut ClientConnections) -> Result<(), String> {
    let mut active = None;
    for &broker in parts.brokers.keys() {
        check_replicas(parts, connections, broker).await?;
        let said = check_quorum(connections, broker).await?;
        let first = *active.get_or_insert(said);
        if first != said {
            return Err(format!("the active controller is {first:?} and {said:?}"));
        }
    }
    Ok(())
}

async fn check_replicas(
    parts: &ClientParts,
    connections: &mut ClientConnections,
    broker: i32,
) -> Result<(), String> {
    let request = MetadataRequest { topics: None, ..MetadataRequest::default() };
    let answer = connections.send(Receiver::Broker(broker), 12, &request).await;
    let answer = answer.ok_or_else(|| format!("{broker} does not answer"))?;
    let response = answer.decode().map_err(|error| error.to_string())?;
    if response.brokers.len() != parts.brokers.len() {
        return Err(format!("{broker} knows {} brokers", response.brokers.len()));
    }
    for topic in &response.topics {
        for partition in &topic.partitions {
            let (leader, isr) = (partition.leader_id, &partition.isr_nodes);
            if leader < 0 || isr.len() < partition.replica_nodes.len() {
                let (name, index) = (topic.name.as_deref(), partition.partition_index);
                let name = name.unwrap_or_default();
                return Err(format!("{broker} says {name}-{index} has leader {leader}, {isr:?}"));
            }
        }
    }
    Ok(())
}

/// Returns the epoch and the id of the active controller.
async fn check_quorum(
    connections: &mut ClientConnections,
    broker: i32,
) -> Result<(i32, i32), String> {
    let partitions = vec![PartitionData { partition_index: 0 }];
    let request = DescribeQuorumRequest {
        topics: vec![TopicData { topic_name: METADATA_TOPIC.into(), partitions }],
    };
    let answer = connections.send(Receiver::Broker(broker), 2, &request).await;
    let answer = answer.ok_or_else(|| format!("{broker} does not describe the quorum"))?;
    let response = answer.decode().map_err(|error| error.to_string())?;
    let quorum = response.topics.first().and_then(|topic| topic.partitions.first());
    let quorum = quorum.ok_or("the quorum is not described")?;
    if quorum.error_code != ErrorCode::NONE {
        return Err(format!("{broker} says {} of the quorum", quorum.error_code.name()));
    }
    let high_watermark = quorum.high_watermark;
    let behind = quorum.current_voters.iter().find(|voter| voter.log_end_offset < high_watermark);
    match behind {
        Some(voter) => Err(format!(
            "controller {} has {} of {high_watermark}",
            voter.replica_id, voter.log_end_offset
        )),
        None => Ok((quorum.leader_epoch, quorum.leader_id)),
    }
}
