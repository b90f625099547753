//! Formats the state of the quorum as JSON, with field names that follow Kafka's tool.

use anyhow::Result;
use serde_json::json;
use terminal::json_line::{Object, array};

use super::{Quorum, Replica};

impl Quorum {
    /// # Errors
    /// Fails if the quorum has no leader.
    pub(in crate::metadata_quorum) fn status_object(&self) -> Result<Object> {
        let lag = self.lag()?;
        Ok(Object::new()
            .with("clusterId", self.cluster_id.as_str())
            .with("leader", self.leader_id)
            .with("leaderEpoch", self.leader_epoch)
            .with("highWatermark", self.high_watermark)
            .with("maxFollowerLag", lag.offset_count)
            .with("maxFollowerLagTimeMs", lag.time_ms)
            .with_json("currentVoters", &self.node_objects(&self.voters))
            .with_json("currentObservers", &self.node_objects(&self.observers)))
    }

    fn node_objects(&self, replicas: &[Replica]) -> String {
        array(replicas.iter().map(|replica| {
            let endpoints = json!(self.endpoints_of(replica));
            identity(replica).with("endpoints", endpoints).finish()
        }))
    }
}

fn identity(replica: &Replica) -> Object {
    let directory_id = Some(replica.directory_id).filter(|id| !id.is_zero());
    let object = Object::new().with("id", replica.id);
    object.with("directoryId", directory_id.map(|id| id.to_string()))
}
