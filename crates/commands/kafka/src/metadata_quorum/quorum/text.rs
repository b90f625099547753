//! The quorum as text, as Kafka's tool prints it.

use anyhow::Result;

use super::{Quorum, Replica};

impl Quorum {
    /// # Errors
    /// Fails if the quorum has no leader.
    pub(in crate::metadata_quorum) fn status(&self) -> Result<String> {
        let lag = self.lag()?;
        Ok(format!(
            "ClusterId:              {}\nLeaderId:               {}\nLeaderEpoch:            {}\n\
             HighWatermark:          {}\nMaxFollowerLag:         {}\n\
             MaxFollowerLagTimeMs:   {}\nCurrentVoters:          {}\n\
             CurrentObservers:       {}\n",
            self.cluster_id,
            self.leader_id,
            self.leader_epoch,
            self.high_watermark,
            lag.offset_count,
            lag.time_ms.unwrap_or(-1),
            self.nodes(&self.voters),
            self.nodes(&self.observers),
        ))
    }

    fn nodes(&self, replicas: &[Replica]) -> String {
        let nodes = replicas.iter().map(|replica| {
            let mut node = format!("{{\"id\": {}", replica.id);
            if !replica.directory_id.is_zero() {
                node.push_str(&format!(", \"directoryId\": \"{}\"", replica.directory_id));
            }
            let endpoints = self.endpoints_of(replica).iter();
            let endpoints: Vec<String> = endpoints.map(|text| format!("\"{text}\"")).collect();
            if !endpoints.is_empty() {
                node.push_str(&format!(", \"endpoints\": [{}]", endpoints.join(", ")));
            }
            node + "}"
        });
        format!("[{}]", nodes.collect::<Vec<_>>().join(", "))
    }
}
