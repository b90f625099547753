//! The replicas and the minimum ISR of topics that name neither, and the growth of internal topics.

use protocol::generated::create_topics_request::CreatableTopicConfig;
use protocol::topic::AUTOMATIC_REPLICAS;
use protocol::topic_names::{CONSUMER_OFFSETS, REMOTE_LOG_METADATA, TRANSACTION_STATE};

use super::*;
use crate::controller::broker_history::{NEW_CLUSTER_MS, RETURN_EXPECTED_MS};
use crate::features::ELIGIBLE_LEADER_REPLICAS_VERSION;

/// A topic's replication factor, and its own minimum ISR.
type Copies = (i16, Option<i32>);
const FULL: Copies = (3, Some(2));

impl Node {
    /// Validates a topic in a cluster with several controllers or with one.
    fn validate(&mut self, topic: CreatableTopic<'static>, is_several: bool) -> Option<Copies> {
        let circumstances = Circumstances {
            activated_wall_ms: 0,
            now_wall_ms: self.now.wall_ms,
            has_several_controllers: is_several,
        };
        let request =
            CreateTopicsRequest { topics: vec![topic], timeout_ms: 0, validate_only: true };
        let controller = Controller::new(&self.state, &self.settings, &Rules);
        let outcome =
            controller.with_circumstances(circumstances).create_topics(&request, &mut self.random);
        match outcome.unwrap().response.remove(0).result {
            Ok(it) => {
                let minimum = it.configs.get(MIN_INSYNC_REPLICAS).map(|it| it.parse().unwrap());
                Some((it.replication_factor, minimum))
            }
            Err(error) => {
                assert_eq!(error.message.as_deref(), Some(WAITING_FOR_BROKERS));
                None
            }
        }
    }

    fn default_copies(&mut self) -> Copies {
        self.validate(topic("t", 1, -1), false).unwrap()
    }

    fn join(&mut self, id: i32, settings: ReplicaSettings) {
        let features = settings.features().map(|(name, value)| Feature {
            name: name.into(),
            min_supported_version: 0,
            max_supported_version: value,
        });
        self.register_with(id, |all| all.extend(features)).unwrap();
        self.heartbeat(id, |_| ()).unwrap();
    }

    fn set_minimum(&mut self, resource: ConfigResource, value: &str) {
        let update = update(MIN_INSYNC_REPLICAS, ConfigOperation::Set, Some(value));
        self.alter(resource, update).unwrap();
    }

    fn minimum(&self, name: &str) -> Option<&str> {
        self.image().configs().value(&ConfigResource::topic(name), MIN_INSYNC_REPLICAS)
    }

    fn grow(&mut self) -> Vec<GrowthStep> {
        let outcome = self.controller().grow_internal_topics();
        self.append(&outcome.records);
        outcome.response.into_iter().map(|(_, step)| step).collect()
    }

    fn catch_up(&mut self, name: &str) {
        let replicas = self.partition(name, 0).replicas.clone();
        self.alter_isr(name, self.partition(name, 0).leader, &replicas).unwrap();
    }
}

fn with(
    mut topic: CreatableTopic<'static>,
    key: &'static str,
    value: &'static str,
) -> CreatableTopic<'static> {
    topic.configs.push(CreatableTopicConfig { name: key.into(), value: Some(value.into()) });
    topic
}

fn internal(name: &'static str, partition_count: i32) -> CreatableTopic<'static> {
    with(topic(name, partition_count, 3), AUTOMATIC_REPLICAS, "true")
}

#[test]
fn a_topic_gets_one_replica_per_broker_up_to_three() {
    for (count, expected) in [(1, (1, None)), (2, (2, None)), (3, FULL), (5, FULL)] {
        assert_eq!(Node::with_brokers(count).default_copies(), expected);
    }
    let mut node = Node::with_brokers(3);
    node.create(topic("t", 1, -1)).unwrap();
    assert_eq!((node.partition("t", 0).replicas.len(), node.minimum("t")), (3, Some("2")));
}

#[test]
fn a_factor_or_a_minimum_in_the_request_or_the_file_wins() {
    let mut node = Node::with_brokers(3);
    assert_eq!(node.validate(topic("t", 1, 1), true), Some((1, None)));
    assert_eq!(node.validate(topic("t", 1, 3), true), Some((3, None)));
    let own = with(topic("t", 1, -1), MIN_INSYNC_REPLICAS, "1");
    assert_eq!(node.validate(own, true), Some((3, Some(1))));
    node.settings.replicas.minimum = Some(1);
    assert_eq!(node.default_copies(), (3, None));
    // The stored minimum of 1 overrides this file.
    node.settings.replicas.minimum = Some(2);
    assert_eq!(node.default_copies(), FULL);
    node.settings.replicas.factor = Some(1);
    assert_eq!(node.default_copies(), (1, None));
    assert_eq!(node.validate(internal(CONSUMER_OFFSETS, 1), false), Some(FULL));
}

#[test]
fn a_dedicated_controller_follows_the_files_of_its_brokers() {
    let copies = |settings: [ReplicaSettings; 3]| {
        let mut node = Node::with_brokers(0);
        (1..).zip(settings).for_each(|(id, settings)| node.join(id, settings));
        node.default_copies()
    };
    let unset = ReplicaSettings::default();
    let single = ReplicaSettings { factor: Some(1), ..unset };
    assert_eq!(copies([single; 3]), (1, None));
    assert_eq!(copies([single, unset, unset]), FULL);
    assert_eq!(copies([ReplicaSettings { minimum: Some(1), ..unset }; 3]), (3, None));
}

#[test]
fn an_operators_minimum_wins_even_if_it_equals_the_stored_one() {
    for value in ["1", "2", "3"] {
        let mut node = Node::with_brokers(3);
        node.set_minimum(ConfigResource::all_brokers(), value);
        assert_eq!(node.default_copies(), (3, None));
    }
}

#[test]
fn without_eligible_leader_replicas_the_minimum_of_any_broker_wins() {
    let mut node = Node::empty();
    let mut levels = default_levels(MetadataVersion::LATEST);
    levels.retain(|(name, _)| *name != ELIGIBLE_LEADER_REPLICAS_VERSION);
    let activation = node.controller().activate(&bootstrap_records(&levels)).unwrap();
    node.append(&activation.records);
    (1..=3).for_each(|id| node.join(id, ReplicaSettings::default()));
    assert_eq!(node.default_copies(), FULL);
    node.set_minimum(ConfigResource::broker(2), "3");
    assert_eq!(node.default_copies(), (3, None));
}

#[test]
fn a_broker_counts_for_ten_minutes_after_it_has_stopped() {
    let mut node = Node::with_brokers(3);
    node.now.wall_ms += 3_600_000;
    node.heartbeat(3, |request| request.want_shut_down = true).unwrap();
    assert_eq!(node.default_copies(), FULL);
    node.fence(2);
    node.fence(3);
    node.now.wall_ms += RETURN_EXPECTED_MS as i64 - 1;
    assert_eq!(node.default_copies(), FULL);
    node.now.wall_ms += 1;
    assert_eq!(node.default_copies(), (1, None));
    node.join(4, ReplicaSettings::default());
    node.create(topic("t", 1, -1)).unwrap();
    let mut replicas = node.partition("t", 0).replicas.clone();
    replicas.sort_unstable();
    assert_eq!(replicas, [1, 4]);
}

#[test]
fn the_time_in_which_the_whole_cluster_is_down_does_not_count() {
    let mut node = Node::with_brokers(3);
    (1..=3).for_each(|id| node.fence(id));
    node.now.wall_ms += 86_400_000;
    node.heartbeat(1, |_| ()).unwrap();
    assert_eq!(node.default_copies(), FULL);

    // After a power cut, broker 1 is still unfenced when the next controller's epoch begins.
    node.now.wall_ms += 86_400_000;
    let next =
        Provenance { offset: node.next_offset, epoch: 2, appended_wall_ms: node.now.wall_ms };
    let no_op = node.controller().no_op().records.remove(0).record;
    node.state.replay(&no_op, next).unwrap();
    assert_eq!(node.default_copies(), FULL);
}

#[test]
fn a_controller_that_loads_a_snapshot_expects_the_fenced_brokers_and_does_not_wait() {
    let mut node = Node::with_brokers(2);
    node.fence(2);
    node.state = ControllerState::from_snapshot(node.state.reader().clone());
    assert_eq!(node.validate(topic("t", 1, -1), true), Some((2, None)));
    node.now.wall_ms += RETURN_EXPECTED_MS as i64;
    assert_eq!(node.default_copies(), (1, None));
}

#[test]
fn a_cluster_with_several_controllers_waits_for_a_minute_after_its_first_broker() {
    let mut node = Node::with_brokers(0);
    node.now.wall_ms += 3_600_000;
    (1..=2).for_each(|id| node.join(id, ReplicaSettings::default()));
    node.now.wall_ms += NEW_CLUSTER_MS as i64 - 1;
    assert_eq!(node.validate(topic("t", 1, -1), true), None);
    assert_eq!(node.validate(topic("t", 1, 2), true), Some((2, None)));
    assert_eq!(node.validate(internal(CONSUMER_OFFSETS, 1), true), Some((2, None)));
    node.now.wall_ms += 1;
    assert_eq!(node.validate(topic("t", 1, -1), true), Some((2, None)));
    assert_eq!(Node::with_brokers(3).validate(topic("t", 1, -1), true), Some(FULL));
}

/// Returns a cluster whose topics were created while only the first of its brokers existed.
fn grown_cluster(topics: impl IntoIterator<Item = CreatableTopic<'static>>, count: i32) -> Node {
    let mut node = Node::with_brokers(1);
    for topic in topics {
        node.create(topic).unwrap();
    }
    (2..=count).for_each(|id| node.join(id, ReplicaSettings::default()));
    node
}

#[test]
fn a_short_internal_topic_grows_in_one_step_and_gets_its_minimum_afterward() {
    let name = REMOTE_LOG_METADATA;
    let mut node = grown_cluster([internal(name, 1)], 2);
    assert_eq!(node.grow(), []);
    node.join(3, ReplicaSettings::default());
    assert_eq!(node.grow(), [GrowthStep::Started]);
    assert_eq!(node.partition(name, 0).adding_replicas, [2, 3]);
    assert_eq!((node.grow(), node.minimum(name)), (vec![], None));
    node.catch_up(name);
    assert_eq!((node.grow(), node.minimum(name)), (vec![GrowthStep::Completed], Some("2")));
    assert_eq!(node.image().configs().of(&ConfigResource::controller_notes()), None);
}

#[test]
fn only_internal_topics_without_a_named_factor_grow() {
    let topics = [topic(CONSUMER_OFFSETS, 1, 1), topic("t", 1, -1), internal("_schemas", 1)];
    assert_eq!(grown_cluster(topics, 3).grow(), []);
}

#[test]
fn growth_keeps_an_explicit_minimum() {
    let own = with(internal(REMOTE_LOG_METADATA, 1), MIN_INSYNC_REPLICAS, "1");
    let names = [REMOTE_LOG_METADATA, CONSUMER_OFFSETS, TRANSACTION_STATE];
    let mut node = grown_cluster([own, internal(names[1], 1), internal(names[2], 1)], 3);
    node.set_minimum(ConfigResource::all_brokers(), "1");
    node.grow();
    names.iter().for_each(|name| node.catch_up(name));
    assert_eq!(node.grow(), [GrowthStep::Completed; 3]);
    assert_eq!(names.map(|name| node.minimum(name)), [Some("1"), None, Some("2")]);
}

#[test]
fn growth_waits_for_the_leader_and_does_not_repeat_after_a_cancellation() {
    let name = CONSUMER_OFFSETS;
    let mut node = grown_cluster([internal(name, 1)], 4);
    node.fence(1);
    assert_eq!(node.grow(), []);
    node.heartbeat(1, |_| ()).unwrap();
    assert_eq!(node.grow(), [GrowthStep::Started]);
    node.reassign(name, 0, None).unwrap();
    assert_eq!([node.grow(), node.grow()], [vec![GrowthStep::Abandoned], vec![]]);
    assert_eq!((&node.partition(name, 0).replicas[..], node.minimum(name)), (&[1][..], None));
}

#[test]
fn growth_spreads_the_preferred_leaders_and_uses_all_racks() {
    let mut node = grown_cluster([internal(CONSUMER_OFFSETS, 6)], 1);
    for (id, rack) in [(2, "a"), (3, "a"), (4, "b")] {
        node.register_incarnation(id, 1, |request| request.rack = Some(rack.into())).unwrap();
        node.heartbeat(id, |_| ()).unwrap();
    }
    node.grow();
    let replicas = (0..6).map(|index| node.partition(CONSUMER_OFFSETS, index).replicas.clone());
    let expected = [[1, 2, 4], [2, 4, 1], [4, 1, 2], [1, 3, 4], [3, 4, 1], [4, 1, 3]];
    assert_eq!(Vec::from_iter(replicas), expected);
}
