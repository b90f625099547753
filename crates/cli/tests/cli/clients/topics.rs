//! Topics through the admin client.

use client::admin::{ConfigOp, ConfigResource, NewPartitions, NewTopic};
use client::exception::Exception;

use super::{admin, create_topic, run};
use crate::node::process::Node;
use crate::program::TestDirectory;

#[test]
fn a_topic_is_created_described_widened_configured_and_deleted() {
    let directory = TestDirectory::new("client-topics", "unused");
    let node = Node::start(&directory, &[]);
    run(async {
        const NAME: &str = "demo-topic";
        let admin = admin(node.address).await;
        create_topic(node.address, NAME, 1).await;
        let topics = admin.list_topics().await.unwrap();
        assert_eq!(topics.iter().map(|topic| &*topic.name).collect::<Vec<_>>(), [NAME]);

        let added = [NewPartitions::increase_to(NAME, 3)];
        assert_eq!(admin.create_partitions(&added).await[NAME], Ok(()));
        let described = admin.describe_topics(&[NAME]).await.remove(NAME).unwrap().unwrap();
        let leaders: Vec<_> = described.partitions.iter().map(|each| each.leader).collect();
        assert_eq!(leaders, [Some(1); 3]);

        let topic = ConfigResource::topic(NAME);
        let changes = [(topic.clone(), vec![ConfigOp::set("retention.ms", "60000")])];
        assert_eq!(admin.incremental_alter_configs(&changes).await[&topic], Ok(()));
        let configs = admin.describe_configs(&[topic], false).await.into_values().flatten();
        let retention = configs.flatten().find(|entry| entry.name == "retention.ms").unwrap();
        assert_eq!(retention.value.as_deref(), Some("60000"));

        assert_eq!(admin.delete_topics(&[NAME]).await[NAME], Ok(()));
        assert!(admin.list_topics().await.unwrap().is_empty());
    });
}

#[test]
fn what_is_wrong_with_a_topic_is_told_in_kafkas_words() {
    let directory = TestDirectory::new("client-topic-errors", "unused");
    let node = Node::start(&directory, &[]);
    run(async {
        create_topic(node.address, "there", 1).await;
        let again = NewTopic::new("there", 1, 1);
        let wide = NewTopic::new("wide", 1, 3);
        let odd = NewTopic::new("odd", 1, 1).with_config("no.such", "1");
        let results = admin(node.address).await.create_topics(&[again, wide, odd]).await;
        let exception = |name: &str| Exception::from(results[name].as_ref().unwrap_err());
        let exists = exception("there");
        assert_eq!(exists.class, "TopicExistsException");
        assert_eq!(exists.message, "Topic 'there' already exists.");
        assert_eq!(exception("wide").class, "InvalidReplicationFactorException");
        assert_eq!(exception("odd").message, "Unknown topic config name: no.such");
    });
}
