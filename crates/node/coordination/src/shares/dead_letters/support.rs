//! A group can name a dead-letter topic that cannot be used: `share.version` is below 2, or the
//! topic would refuse the letters. The broker with the lowest id reports each such setting, so that
//! an operator learns of it before a record is archived without a letter.

use std::collections::BTreeSet;

use config::{BrokerConfig, DEAD_LETTERS_ENABLE, DeadLetterTopic};
use context::findings::Findings;
use context::unapplied_settings::UnappliedSettings;
use metadata::features::SHARE_VERSION;
use metadata::image::{ConfigResource, MetadataDelta, MetadataImage, ResourceKind};
use protocol::ids::BrokerId;

const FIRST_WITH_DEAD_LETTERS: i16 = 2;
const UPGRADE: &str = "Once no node runs Apache Kafka 4.3 or earlier, run `klamm features \
                       --bootstrap-server HOST:PORT upgrade --feature share.version=2`.";
const CORRECT: &str = "Provide that topic with errors.deadletterqueue.group.enable=true and no \
                       compaction, or change or delete the group's \
                       errors.deadletterqueue.topic.name with `klamm configs`.";

/// The groups whose dead-letter topics are not used.
pub(crate) struct UnusedTopics {
    local: BrokerId,
    /// Each group that names a dead-letter topic, with that topic.
    named: Vec<(String, String)>,
    unsupported: UnappliedSettings,
    unfit: UnappliedSettings,
}

pub fn supports_dead_letters(image: &MetadataImage) -> bool {
    image.features().level(SHARE_VERSION) >= FIRST_WITH_DEAD_LETTERS
}

impl UnusedTopics {
    pub(crate) fn new(findings: &Findings, local: BrokerId) -> Self {
        Self {
            local,
            named: Vec::new(),
            unsupported: UnappliedSettings::new(findings, local.0, UPGRADE),
            unfit: UnappliedSettings::new(findings, local.0, CORRECT),
        }
    }

    pub(crate) fn apply(
        &mut self,
        config: &BrokerConfig,
        delta: &MetadataDelta,
        image: &MetadataImage,
    ) {
        if delta.configs.iter().any(|resource| resource.kind == ResourceKind::GROUP) {
            self.named = named_topics(image);
        }
        let (mut unsupported, mut unfit) = (BTreeSet::new(), BTreeSet::new());
        let lowest_id = || image.cluster().alive_brokers().map(|broker| broker.id).min();
        if !self.named.is_empty() && lowest_id() == Some(self.local.0) {
            for (group, topic) in &self.named {
                let subject =
                    || format!("the dead-letter topic {topic:?} of share group {group:?}");
                if !supports_dead_letters(image) {
                    unsupported.insert(format!(
                        "{} is not used, because share.version is below {FIRST_WITH_DEAD_LETTERS}",
                        subject()
                    ));
                } else if let Some(flaw) = flaw_of(topic, config, image) {
                    unfit.insert(format!("{} cannot take letters: {flaw}", subject()));
                }
            }
        }
        self.unsupported.replace(unsupported);
        self.unfit.replace(unfit);
    }
}

fn named_topics(image: &MetadataImage) -> Vec<(String, String)> {
    let groups = image.configs().resources().filter(|(id, _)| id.kind == ResourceKind::GROUP);
    let named = groups.filter_map(|(group, values)| {
        let topic = DeadLetterTopic::of_group(|key| values.get(key).map(String::as_str))?;
        Some((group.name.to_string(), topic.name.to_owned()))
    });
    named.collect()
}

fn flaw_of(name: &str, config: &BrokerConfig, image: &MetadataImage) -> Option<String> {
    let exists = image.topics().by_name(name).is_some();
    let own = image.configs().of(&ConfigResource::topic(name));
    let enable = own.and_then(|own| own.get(DEAD_LETTERS_ENABLE)).map(String::as_str);
    if let Err(refusal) = config.groups.share.dead_letters.check("", name, exists, enable) {
        return Some(refusal.to_string());
    }
    if let Err(error) = name.parse::<protocol::topic::TopicName>() {
        return Some(error.to_string());
    }
    let is_compacted = config.topic_config(own.into_iter().flatten()).log.compact;
    is_compacted.then(|| "it is compacted, so it refuses every letter without a key".to_owned())
}
