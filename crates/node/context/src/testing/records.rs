//! Records of metadata, and batches of records that clients produce.

use metadata::image::ResourceKind;
use protocol::Uuid;
use protocol::compression::Compressor;
use protocol::generated::metadata::register_broker_record::BrokerEndpoint;
use protocol::generated::metadata::{
    ConfigRecord, FenceBrokerRecord, MetadataRecord, PartitionChangeRecord, PartitionRecord,
    RegisterBrokerRecord, TopicRecord,
};
use protocol::records::{BatchBuilder, BatchTemplate, NewRecord};

/// A broker in epoch 10 that serves, with a listener of its own name.
pub fn broker(id: i32) -> MetadataRecord {
    MetadataRecord::RegisterBroker(RegisterBrokerRecord {
        broker_id: id,
        broker_epoch: 10,
        fenced: false,
        rack: Some("r".to_owned()),
        end_points: vec![BrokerEndpoint {
            name: "PLAINTEXT".to_owned(),
            host: format!("b{id}"),
            port: 9092,
            security_protocol: 0,
        }],
        ..RegisterBrokerRecord::default()
    })
}

/// The end of the same broker's session.
pub fn fenced(id: i32) -> MetadataRecord {
    MetadataRecord::FenceBroker(FenceBrokerRecord { id, epoch: 10 })
}

pub fn topic(name: &str, topic_id: Uuid) -> MetadataRecord {
    let name = name.to_owned();
    MetadataRecord::Topic(TopicRecord { name, topic_id })
}

/// A key of a resource's configuration.
pub fn config_record(
    kind: ResourceKind,
    resource: &str,
    name: &str,
    value: &str,
) -> MetadataRecord {
    MetadataRecord::Config(ConfigRecord {
        resource_type: kind.0,
        resource_name: resource.to_owned(),
        name: name.to_owned(),
        value: Some(value.to_owned()),
    })
}

/// A key of a topic's configuration.
pub fn topic_config(topic: &str, name: &str, value: &str) -> MetadataRecord {
    config_record(ResourceKind::TOPIC, topic, name, value)
}

/// A partition with all replicas in sync, the first of which leads in epoch 0.
pub fn partition(topic_id: Uuid, index: i32, replicas: &[i32]) -> PartitionRecord {
    PartitionRecord {
        partition_id: index,
        topic_id,
        replicas: replicas.to_vec(),
        isr: replicas.to_vec(),
        leader: replicas[0],
        leader_epoch: 0,
        partition_epoch: 0,
        ..PartitionRecord::default()
    }
}

/// The election of a leader, into the next epoch.
pub fn election(topic_id: Uuid, index: i32, leader: i32) -> MetadataRecord {
    MetadataRecord::PartitionChange(PartitionChangeRecord {
        partition_id: index,
        topic_id,
        leader,
        ..PartitionChangeRecord::default()
    })
}

/// A batch of records without keys, all of the same time.
pub fn batch(template: BatchTemplate, values: &[impl AsRef<[u8]>], timestamp_ms: i64) -> Vec<u8> {
    let mut builder = BatchBuilder::new(template);
    for value in values {
        let record =
            NewRecord { timestamp_ms, key: None, value: Some(value.as_ref()), headers: &[] };
        builder.append(&record).unwrap();
    }
    builder.finish(&mut Compressor::new()).unwrap()
}

/// A batch of one record with a key.
pub fn keyed_batch(
    template: BatchTemplate,
    key: &[u8],
    value: Option<&[u8]>,
    timestamp_ms: i64,
) -> Vec<u8> {
    let mut builder = BatchBuilder::new(template);
    builder.append(&NewRecord { timestamp_ms, key: Some(key), value, headers: &[] }).unwrap();
    builder.finish(&mut Compressor::new()).unwrap()
}
