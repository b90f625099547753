//! Chooses the replication factor and the minimum ISR of a new topic for which nobody has set them.
//!
//! Departure from Kafka, whose default is one replica: such a topic gets one replica per broker, up
//! to three. With three replicas, the topic also gets its own `min.insync.replicas=2`.
//!
//! Invariants:
//! - A broker that was recently alive counts, so a restart does not make new topics fragile.
//! - A new cluster with several controllers is probably still starting. Such a cluster refuses to
//!   create a topic with fewer than three replicas, and the sender retries. The brokers' internal
//!   topics do not wait, because they grow later (see `growth`).
//! - An explicit factor or minimum always wins, even if it is 1. With eligible leader replicas, the
//!   controller itself stores a cluster-wide minimum of 1, so a note in the metadata tells an
//!   operator's 1 from the controller's.

use protocol::ErrorCode;
use protocol::generated::create_topics_request::CreatableTopic;
use protocol::generated::metadata::register_broker_record::BrokerFeature;
use protocol::generated::metadata::{ConfigRecord, MetadataRecord};
use protocol::topic::AUTOMATIC_REPLICAS;
use protocol::topic_names::CONSUMER_OFFSETS;

use super::broker_history::NEW_CLUSTER_MS;
use super::configs::MIN_INSYNC_REPLICAS;
use super::growth::GROWING_TOPICS;
use super::{ApiError, Controller, UsableBroker};
use crate::image::{BrokerRegistration, ConfigResource};
use crate::record::VersionedRecord;

/// The message of the error for a topic that waits for further brokers. The error's code is
/// THROTTLING_QUOTA_EXCEEDED, because Kafka's admin client retries a creation after that code.
pub const WAITING_FOR_BROKERS: &str = "In its first minute, the cluster waits for three brokers \
    before it creates a topic without a replication factor. Try again, or name a factor.";

/// The replication factor of a topic in a cluster with enough brokers.
pub(super) const FULL_FACTOR: usize = 3;
/// The minimum ISR of a topic with `FULL_FACTOR` replicas.
pub(super) const FULL_MINIMUM: &str = "2";

/// The note that an operator has set the cluster-wide minimum ISR. Its value is a format version.
const MINIMUM_NOTE: &str = "klamm.minimum.is.explicit";

/// The features with which a broker announces its [`ReplicaSettings`]. The highest supported level
/// is the setting's value. The features are never finalized, so Kafka's controllers ignore them.
const FACTOR_FEATURE: &str = "klamm.default.replication.factor";
const MINIMUM_FEATURE: &str = "klamm.min.insync.replicas";

/// The replication defaults that a node's static configuration sets explicitly.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ReplicaSettings {
    /// `default.replication.factor`.
    pub factor: Option<i16>,
    /// `min.insync.replicas`.
    pub minimum: Option<i16>,
}

/// The facts outside the metadata on which the default replication factor depends.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Circumstances {
    /// The time at which this controller became active.
    pub activated_wall_ms: i64,
    pub now_wall_ms: i64,
    /// Whether the quorum has further controllers, or is configured to get them.
    pub has_several_controllers: bool,
}

impl ReplicaSettings {
    /// Returns the features for a broker's registration, each with its highest level. A dedicated
    /// controller learns the settings this way, because its own configuration may lack them.
    pub fn features(self) -> impl Iterator<Item = (&'static str, i16)> {
        let settings = [(FACTOR_FEATURE, self.factor), (MINIMUM_FEATURE, self.minimum)];
        settings.into_iter().filter_map(|(name, value)| Some((name, value.filter(|it| *it > 0)?)))
    }

    fn of(broker: &BrokerRegistration) -> Self {
        let value = |name| {
            let is_named = |feature: &&BrokerFeature| feature.name == name;
            broker.features.iter().find(is_named).map(|feature| feature.max_supported_version)
        };
        Self { factor: value(FACTOR_FEATURE), minimum: value(MINIMUM_FEATURE) }
    }
}

impl<'a> Controller<'a> {
    /// Returns the replication factor that the request or a node's configuration names for a topic,
    /// or `None` if the controller chooses the factor.
    pub(super) fn named_factor(&self, topic: &CreatableTopic<'_>) -> Option<i16> {
        protocol::mutant!(new_topics_get_one_replica {
            return Some(topic.replication_factor.max(1));
        });
        if topic.configs.iter().any(|config| config.name == AUTOMATIC_REPLICAS) {
            return None;
        }
        if topic.replication_factor != -1 {
            return Some(topic.replication_factor);
        }
        // One broker's file must not lower the default of the whole cluster, so the brokers' files
        // count only if each of them names a factor.
        let of_brokers = self.counted_brokers().map(|broker| ReplicaSettings::of(broker).factor);
        let of_brokers = || of_brokers.collect::<Option<Vec<_>>>()?.into_iter().max();
        self.settings.replicas.factor.or_else(of_brokers)
    }

    /// Returns the replication factor for a topic without a named factor, and the brokers among
    /// which to place the replicas.
    ///
    /// # Errors
    /// Fails if the topic has to wait for further brokers.
    pub(super) fn automatic_factor(
        &self,
        topic_name: &str,
    ) -> Result<(i16, Vec<UsableBroker<'a>>), ApiError> {
        let usable = self.counted_brokers().filter(|broker| broker.has_uncordoned_directory());
        // A broker that is shutting down gets replicas like a broker that has just stopped.
        let usable = Vec::from_iter(usable.map(|broker| UsableBroker {
            id: broker.id,
            rack: broker.rack.as_deref(),
            is_fenced: broker.fenced || broker.in_controlled_shutdown,
        }));
        let is_starting =
            self.circumstances.has_several_controllers && self.served_ms() < NEW_CLUSTER_MS;
        if is_starting && usable.len() < FULL_FACTOR && !GROWING_TOPICS.contains(&topic_name) {
            return Err(ApiError::new(ErrorCode::THROTTLING_QUOTA_EXCEEDED, WAITING_FOR_BROKERS));
        }
        Ok((usable.len().clamp(1, FULL_FACTOR) as i16, usable))
    }

    /// Returns whether a topic with three replicas and no minimum ISR of its own gets a minimum of
    /// two. As in Kafka, only the offsets topic among the internal topics follows the cluster's
    /// minimum.
    pub(super) fn needs_own_minimum(&self, topic_name: &str) -> bool {
        let ignores_cluster =
            topic_name != CONSUMER_OFFSETS && GROWING_TOPICS.contains(&topic_name);
        ignores_cluster || !self.has_explicit_minimum()
    }

    /// Returns the record that updates the note of an explicit minimum, if a client's `changes`
    /// affect the cluster-wide minimum ISR.
    pub(super) fn note_explicit_minimum(
        &self,
        changes: &[ConfigRecord],
    ) -> Option<VersionedRecord> {
        let all = ConfigResource::all_brokers();
        let change = changes.iter().find(|record| {
            (record.resource_type, &record.resource_name) == (all.kind.0, &all.name)
                && record.name == MIN_INSYNC_REPLICAS
        })?;
        let note = change.value.as_deref().is_some_and(is_one).then_some("1");
        (self.note(MINIMUM_NOTE) != note).then(|| note_record(MINIMUM_NOTE, note))
    }

    pub(super) fn note(&self, name: &str) -> Option<&'a str> {
        self.image().configs().value(&ConfigResource::controller_notes(), name)
    }

    fn has_explicit_minimum(&self) -> bool {
        let configs = self.image().configs();
        let of_brokers = self.counted_brokers().map(ReplicaSettings::of);
        let mut of_files = of_brokers.chain([self.settings.replicas]).filter_map(|it| it.minimum);
        let Some(of_cluster) = configs.value(&ConfigResource::all_brokers(), MIN_INSYNC_REPLICAS)
        else {
            let has_own = |broker: &BrokerRegistration| {
                configs.value(&ConfigResource::broker(broker.id), MIN_INSYNC_REPLICAS).is_some()
            };
            return of_files.next().is_some() || self.counted_brokers().any(has_own);
        };
        // The stored value overrides the files. So a file that was raised after the first start has
        // no effect, and must not leave new topics with a minimum of 1.
        !is_one(of_cluster)
            || !self.image().features().keeps_eligible_leader_replicas()
            || self.note(MINIMUM_NOTE).is_some()
            || of_files.any(|minimum| minimum == 1)
    }

    /// Returns the brokers that are alive, or were alive recently.
    fn counted_brokers(&self) -> impl Iterator<Item = &'a BrokerRegistration> + use<'a> {
        let (history, served_ms) = (&self.state.history, self.served_ms());
        let brokers = self.image().cluster().brokers().map(AsRef::<BrokerRegistration>::as_ref);
        brokers.filter(move |it| !it.fenced || history.was_recently_alive(it.id, served_ms))
    }

    fn served_ms(&self) -> u64 {
        let Circumstances { activated_wall_ms, now_wall_ms, .. } = self.circumstances;
        let reader = &self.state.reader;
        let written_wall_ms = reader.provenance().map_or(0, |last| last.appended_wall_ms);
        let idle_since_ms = written_wall_ms.max(activated_wall_ms);
        self.state.history.served_ms_after(reader, idle_since_ms, now_wall_ms)
    }
}

/// Returns the record that sets or deletes one of the controller's notes.
pub(super) fn note_record(name: &str, value: Option<&str>) -> VersionedRecord {
    let notes = ConfigResource::controller_notes();
    VersionedRecord::first(MetadataRecord::Config(ConfigRecord {
        resource_type: notes.kind.0,
        resource_name: notes.name,
        name: name.to_owned(),
        value: value.map(str::to_owned),
    }))
}

fn is_one(minimum: &str) -> bool {
    minimum.trim().parse() == Ok(1)
}
