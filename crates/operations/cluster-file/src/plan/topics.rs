//! Plans the changes of topics.

use std::collections::BTreeMap;

use client::admin::NewTopic;
use inspection::topic_owner::TopicOwner;
use inspection::topic_settings::with_units;
use protocol::Collect;

use super::{Action, Mode, Operation, Planner};
use crate::definitions::Topic;
use crate::ownership::Section;

const KIND: Section = Section::Topics;

impl Planner<'_> {
    pub(super) fn plan_topics(&mut self) {
        let existing = self.state.definitions.topics.as_ref();
        // A controller compares a new name only with the topics that existed before the request.
        let mut new_names = BTreeMap::new();
        for (name, wanted) in self.file.topics.iter().flatten() {
            self.check_keys((KIND, name, wanted.line), &wanted.config);
            match existing.and_then(|topics| topics.get(name)) {
                None => match new_names.insert(name.replace('.', "_"), name) {
                    Some(other) => self.refuse(
                        (KIND, name, wanted.line),
                        format!("it collides with {other}, because metrics write . as _"),
                    ),
                    None => self.create_topic(name, wanted),
                },
                Some(_) if self.mode == Mode::CreateMissing => {}
                Some(current) => {
                    self.configure((KIND, name, wanted.line), &wanted.config, &current.config);
                    self.resize_topic(name, wanted, current);
                }
            }
        }
    }

    pub(super) fn prune_topics(&mut self) {
        let existing = self.state.definitions.topics.as_ref();
        for (name, _) in self.unlisted(KIND, self.file.topics.as_ref(), existing) {
            match self.state.owners.get(name) {
                Some(TopicOwner::Brokers) => {}
                Some(owner) => {
                    self.plan
                        .notes
                        .push(format!("the topic {name}, which seems to have {}", owner.content()));
                }
                None => {
                    let change = self.add(
                        Action::Delete,
                        (KIND, name, 0),
                        Vec::new(),
                        Operation::DeleteTopic,
                    );
                    change.can_lose_records = true;
                }
            }
        }
    }

    fn create_topic(&mut self, name: &str, wanted: &Topic) {
        let set =
            wanted.config.iter().filter_map(|(key, value)| Some((key.clone(), value.clone()?)));
        let topic = NewTopic {
            name: name.to_owned(),
            partition_count: wanted.partitions,
            replication_factor: wanted.replicas,
            assignment: Vec::new(),
            configs: set.collect_map(),
        };
        let mut details =
            Vec::from_iter(wanted.partitions.map(|count| format!("partitions {count}")));
        details.extend(wanted.replicas.map(|count| format!("replicas {count}")));
        details
            .extend(topic.configs.iter().map(|(key, it)| format!("{key} {}", with_units(key, it))));
        let subject = (KIND, name, wanted.line);
        if wanted.lacks_retention_unit && self.mode != Mode::CreateMissing {
            let value = &topic.configs["retention.ms"];
            let reason = format!("retention.ms is in milliseconds; write {value}d, or {value}ms");
            self.refuse(subject, reason);
        }
        self.add(Action::Create, subject, details, Operation::CreateTopic(topic));
    }

    fn resize_topic(&mut self, name: &str, wanted: &Topic, current: &Topic) {
        let subject = (KIND, name, wanted.line);
        let owner = TopicOwner::of(name);
        match (current.partitions.zip(wanted.partitions), owner) {
            (Some((now, then)), _) if then < now => {
                self.refuse(
                    subject,
                    format!("it has {now} partitions, and cannot shrink to {then}"),
                );
            }
            (Some((now, then)), Some(owner)) if then > now => {
                let content = owner.content();
                self.refuse(
                    subject,
                    format!("it has {content}, which more partitions would break"),
                );
            }
            (Some((now, then)), None) if then > now => {
                let detail =
                    format!("partitions {now} -> {then}, which maps keys to other partitions");
                self.add(Action::Update, subject, vec![detail], Operation::AddPartitions(then));
            }
            _ => {}
        }
        if let Some((now, then)) =
            current.replicas.zip(wanted.replicas).filter(|(now, then)| now != then)
        {
            let reason = format!(
                "its replication factor is {now}, not {then}. A change copies data, so make it \
                 first with `klamm reassign-partitions --replication-factor {then}`"
            );
            self.refuse(subject, reason);
        }
    }
}
