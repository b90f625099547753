//! A new streams group, whose members take and give up their tasks at once.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Context, Result};
use client::group::MemberEvent;
use client::group::streams::{Process, StreamsMember, Subtopology, Topology};
use client::{Cluster, Properties};
use tokio::sync::mpsc;
use tokio::time::Instant;

use crate::Figures;

/// The time until each member has its share of the tasks. The topics are `PREFIX-0` and so on.
pub(crate) async fn settle(
    cluster: &Cluster,
    prefix: &str,
    members: u32,
    topics: u32,
    tasks: u32,
) -> Result<Figures> {
    let subtopologies = (0..topics).map(|number| {
        let source_topics = [format!("{prefix}-{number}")].into();
        (number.to_string(), Subtopology { source_topics, ..Subtopology::default() })
    });
    let topology = Topology { subtopologies: subtopologies.collect(), global_stores: Vec::new() };
    cluster.refresh(&Vec::from_iter(topology.input_topics())).await?;
    let properties = Properties::from_iter([("group.id", std::process::id().to_string())]);
    let ((sender, mut events), start) = (mpsc::unbounded_channel(), Instant::now());
    for number in 0..members {
        let process = Process {
            id: number.to_string(),
            endpoint: None,
            rack: None,
            client_tags: BTreeMap::new(),
            task_offsets: Arc::new(BTreeMap::new),
        };
        let mut member = StreamsMember::join(cluster, &properties, topology.clone(), process)?;
        let sender = sender.clone();
        tokio::spawn(
            async move { while sender.send((number, member.next_event().await)).is_ok() {} },
        );
    }
    let mut counts = vec![0; members as usize];
    while counts.iter().any(|count| *count != (tasks / members) as usize) {
        let (number, event) = events.recv().await.context("the members have ended")?;
        counts[number as usize] = match event? {
            MemberEvent::Assigned(assignment) => assignment.active.len(),
            MemberEvent::Rebalancing | MemberEvent::Lost => 0,
        };
    }
    Ok(vec![("settle_s", start.elapsed().as_secs_f64())])
}
