//! Preferred and unclean leader elections, for exactly the partitions in the preview.

use std::collections::BTreeMap;

use client::admin::ElectionType;
use client::{PartitionInfo, TopicPartition};
use serde::Deserialize;
use serde_json::json;

use super::plan::{Difference, Plan, Preview};
use super::requests::{self, all, with_file};
use crate::error::{ApiError, Result};
use crate::http::Caller;

/// A controller limits the metadata records of one request.
const PARTITIONS_PER_REQUEST: usize = 1000;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct Election {
    /// None for all topics.
    topic: Option<String>,
    #[serde(default)]
    is_unclean: bool,
}

pub(super) async fn elect(
    caller: &Caller,
    Election { topic, is_unclean }: Election,
) -> Result<Plan> {
    let admin = caller.clients.admin.clone();
    let topics = match &topic {
        Some(name) => vec![requests::topic(caller, name).await?],
        None if is_unclean => {
            return Err(ApiError::bad_request("an unclean election needs a topic"));
        }
        None => admin.list_topics().await?,
    };
    let (kind, name, needless) = match is_unclean {
        false => (
            ElectionType::Preferred,
            "preferred",
            "every preferred replica in the ISR is the leader already",
        ),
        true => (
            ElectionType::Unclean,
            "unclean",
            "each partition either has a leader that is not fenced yet, or no running replica",
        ),
    };
    let (mut rows, mut partitions) = (Vec::new(), Vec::new());
    for topic in &topics {
        for (info, leader) in topic.partitions.iter().filter_map(|it| Some((it, winner(it, kind)?)))
        {
            let partition = TopicPartition::new(&*topic.name, info.index);
            let before = info.leader.map(|id| format!("broker {id}"));
            rows.push(Difference {
                before,
                ..Difference::added(&partition, format!("broker {leader}"))
            });
            partitions.push(partition);
        }
    }
    if rows.is_empty() {
        return Ok(Plan::unneeded(needless));
    }
    let scope = if topic.is_some() { "--path-to-json-file" } else { "--all-topic-partitions" };
    let command = caller.settings.command("leader-election", &["--election-type", name, scope]);
    let mut preview = Preview::new(format!("Elect {name} leaders"), rows, command);
    if let Some(topic) = topic {
        let listed = partitions.iter().map(|it| json!({"topic": topic, "partition": it.partition}));
        preview.command =
            with_file(&preview.command, &json!({"partitions": Vec::from_iter(listed)}));
        if is_unclean {
            let warning =
                "The new leaders are not in sync. Acknowledged records that they lack are lost.";
            preview.mark_destructive(&topic, warning);
        }
    }
    Ok(preview.executed_by(async move {
        let mut outcomes = BTreeMap::new();
        for batch in partitions.chunks(PARTITIONS_PER_REQUEST) {
            outcomes.extend(admin.elect_leaders(kind, Some(batch)).await?);
        }
        all(outcomes)
    }))
}

/// The replica that the controller would elect; none if the election changes nothing.
fn winner(partition: &PartitionInfo, kind: ElectionType) -> Option<i32> {
    let PartitionInfo { leader, replicas, isr, offline_replicas, .. } = partition;
    let first = replicas.iter().find(|id| !offline_replicas.contains(id))?;
    let is_elected = match kind {
        ElectionType::Preferred => {
            replicas.first() == Some(first) && isr.contains(first) && *leader != Some(*first)
        }
        ElectionType::Unclean => leader.is_none(),
    };
    is_elected.then_some(*first)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unclean_election_takes_a_replica_outside_the_isr() {
        let winners = |leader, isr: &[i32], offline: &[i32]| {
            let (replicas, isr, offline_replicas) = (vec![1, 2], isr.to_vec(), offline.to_vec());
            let info = PartitionInfo {
                index: 0,
                leader,
                leader_epoch: 0,
                replicas,
                isr,
                offline_replicas,
            };
            [ElectionType::Preferred, ElectionType::Unclean].map(|kind| winner(&info, kind))
        };
        assert_eq!(winners(Some(1), &[1, 2], &[]), [None, None]);
        assert_eq!(winners(Some(2), &[1, 2], &[]), [Some(1), None]);
        assert_eq!(winners(Some(2), &[2], &[]), [None, None]);
        assert_eq!(winners(None, &[1], &[1]), [None, Some(2)]);
        assert_eq!(winners(None, &[1], &[1, 2]), [None, None]);
    }
}
