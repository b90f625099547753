//! Dead letters need `share.version` 2. A group can name its topic before that, so the broker with
//! the lowest id reports each such setting until it has an effect.

use std::collections::BTreeSet;

use config::DeadLetterTopic;
use context::findings::Findings;
use context::unapplied_settings::UnappliedSettings;
use metadata::features::SHARE_VERSION;
use metadata::image::{MetadataDelta, MetadataImage, ResourceKind};
use protocol::Collect;
use protocol::ids::BrokerId;

const FIRST_WITH_DEAD_LETTERS: i16 = 2;
const NEXT_STEP: &str = "Once no node runs Apache Kafka 4.3 or earlier, run `klamm features \
                         --bootstrap-server HOST:PORT upgrade --feature share.version=2`.";

/// The groups whose dead-letter topics are not used.
pub(crate) struct UnusedTopics {
    local: BrokerId,
    reported: UnappliedSettings,
}

pub fn supports_dead_letters(image: &MetadataImage) -> bool {
    image.features().level(SHARE_VERSION) >= FIRST_WITH_DEAD_LETTERS
}

impl UnusedTopics {
    pub(crate) fn new(findings: &Findings, local: BrokerId) -> Self {
        Self { local, reported: UnappliedSettings::new(findings, local.0, NEXT_STEP) }
    }

    pub(crate) fn apply(&mut self, delta: &MetadataDelta, image: &MetadataImage) {
        let has_group = delta.configs.iter().any(|resource| resource.kind == ResourceKind::GROUP);
        if !has_group && delta.features.is_empty() && delta.brokers.is_empty() {
            return;
        }
        let lowest_id = image.cluster().alive_brokers().map(|broker| broker.id).min();
        if supports_dead_letters(image) || lowest_id != Some(self.local.0) {
            return self.reported.replace(BTreeSet::new());
        }
        let groups = image.configs().resources().filter(|(id, _)| id.kind == ResourceKind::GROUP);
        let problems = groups.filter_map(|(group, values)| {
            let topic = DeadLetterTopic::of_group(|key| values.get(key).map(String::as_str))?;
            Some(format!(
                "the dead-letter topic {:?} of share group {:?} is not used, because share.version \
                 is below {FIRST_WITH_DEAD_LETTERS}",
                topic.name, group.name
            ))
        });
        self.reported.replace(problems.collect_set());
    }
}
