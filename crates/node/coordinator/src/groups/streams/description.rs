//! The description of a topology's nodes (KIP-1331), which a member sends when it is asked to.
//!
//! Departs from Kafka, which needs a plugin to store it. Here it is a field of the topology's
//! record: the encoded request, without its ids. So it is replicated, and ends with the group.

use std::borrow::Cow;

use protocol::ErrorCode;
use protocol::generated::StreamsGroupTopologyDescriptionUpdateRequest as UpdateRequest;
use protocol::generated::group::StreamsGroupTopologyValue;
use protocol::generated::streams_group_describe_response::{
    TopologyDescription, TopologyDescriptionGlobalStore, TopologyDescriptionNode,
    TopologyDescriptionSubtopology,
};
use protocol::generated::streams_group_topology_description_update_request as update;
use protocol::streams_status::{SINK_NODE, SOURCE_NODE};
use protocol::wire::{Message, Reader, Writer};

use super::draft::StreamsDraft;
use super::topology::Topology;
use crate::groups::modern::error::GroupError;

/// Half of the default `max.message.bytes`, which the whole record must not exceed.
const BYTES_MAX: usize = 512 << 10;

impl StreamsDraft {
    pub(super) fn update_description(
        &mut self,
        request: &UpdateRequest<'_>,
    ) -> Result<(), GroupError> {
        self.known_member(&(*request.member_id).into(), None)?;
        let topology = self.group.topology.clone();
        let Some(topology) = topology.filter(|it| it.record.epoch == request.topology_epoch) else {
            return Err(GroupError::invalid_request(
                "The topology epoch is not that of the group.",
            ));
        };
        let description = encode(&request.topology_description)?;
        if description != topology.record.description {
            self.put_topology(StreamsGroupTopologyValue { description, ..topology.record.clone() });
        }
        Ok(())
    }
}

impl Topology {
    pub(super) fn description(&self) -> Option<TopologyDescription<'static>> {
        let stored = UpdateRequest::decode(&mut Reader::new(&self.record.description), 0).ok()?;
        let update::TopologyDescription { subtopologies, global_stores } =
            stored.topology_description;
        let subtopologies = subtopologies.iter().map(|it| TopologyDescriptionSubtopology {
            subtopology_id: it.subtopology_id.to_string().into(),
            nodes: it.nodes.iter().map(node_of).collect(),
        });
        let global_stores = global_stores.iter().map(|it| TopologyDescriptionGlobalStore {
            source: node_of(&it.source),
            processor: node_of(&it.processor),
        });
        Some(TopologyDescription {
            subtopologies: subtopologies.collect(),
            global_stores: global_stores.collect(),
        })
    }
}

fn encode(description: &update::TopologyDescription<'_>) -> Result<Vec<u8>, GroupError> {
    let global = description.global_stores.iter().flat_map(|it| [&it.source, &it.processor]);
    let mut nodes = description.subtopologies.iter().flat_map(|it| &it.nodes).chain(global);
    if let Some(node) = nodes.find(|node| !(SOURCE_NODE..=SINK_NODE).contains(&node.node_type)) {
        let message = format!("Unknown topology node type: {}", node.node_type);
        return Err(GroupError::invalid_request(&message));
    }
    let stored = UpdateRequest { topology_description: description.clone(), ..Default::default() };
    let mut writer = Writer::new();
    if stored.encode(&mut writer, 0).is_err() || writer.size() > BYTES_MAX {
        let message = format!("The description is larger than {BYTES_MAX} bytes.");
        return Err(GroupError::new(
            ErrorCode::STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED,
            message,
        ));
    }
    Ok(writer.into_parts().0)
}

fn node_of(node: &update::TopologyDescriptionNode<'_>) -> TopologyDescriptionNode<'static> {
    let own = |name: &Cow<'_, str>| Cow::Owned(name.to_string());
    TopologyDescriptionNode {
        name: own(&node.name),
        node_type: node.node_type,
        source_topics: node.source_topics.iter().map(own).collect(),
        sink_topic: node.sink_topic.as_ref().map(own),
        stores: node.stores.iter().map(own).collect(),
        successors: node.successors.iter().map(own).collect(),
    }
}
