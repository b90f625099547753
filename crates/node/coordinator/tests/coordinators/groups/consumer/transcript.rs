//! Transcripts of a consumer group: requests of its members, which have names, and the records and
//! answers that come of them. Members do at once what they are told, and say so with their next
//! heartbeat.
//!
//! | command | |
//! |---|---|
//! | `topics NAME=PARTITIONS...` | the topics of the cluster |
//! | `NAME join [KEY=VALUE]...` | a new member, with `instance`, `pattern` or `assignor` |
//! | `NAME heartbeat`, `NAME leave`, `NAME pause` | a static member that pauses will be back |
//! | `NAME commit PARTITION EPOCH` | an offset of `t` |
//! | `classic NAME NAME` | a classic group of two members, with a partition of `t` each |
//! | `NAME heartbeat`, `NAME rejoin` | of such a member; it joins and syncs |
//! | `pass MS`, `move` | time passes; another coordinator takes over |

use std::collections::BTreeMap;

use coordinator::{Record, Topics};
use protocol::ErrorCode;
use protocol::generated::group::GroupKey;
use protocol::wire::Reader;

use super::migration::{classic_pair, rejoin};
use super::offsets::commit;
use super::{Consumer, topics};
use crate::groups::harness::{Harness, config};
use crate::transcripts::transcripts;

transcripts! {
    "testscripts/consumer_groups/", scene();
    a_group_changes_its_protocol_and_back
    a_member_commits_the_partitions_that_it_has
    a_member_that_keeps_silent_is_removed
    a_partition_is_given_up_before_another_member_gets_it
    a_regular_expression_finds_new_topics_and_partitions
    a_static_member_keeps_its_partitions_over_a_restart
    the_next_coordinator_goes_on_with_a_rebalance
}

struct Scene {
    harness: Harness,
    topics: Topics,
    consumers: BTreeMap<&'static str, Consumer>,
    /// The id and generation of each classic member.
    classic: BTreeMap<&'static str, (String, i32)>,
}

fn scene() -> impl FnMut(&'static str) -> Vec<String> {
    let (consumers, classic) = (BTreeMap::new(), BTreeMap::new());
    let mut scene =
        Scene { harness: Harness::new(), topics: Topics::default(), consumers, classic };
    move |command| {
        let (written, before) = (scene.harness.log.len(), scene.group());
        let answer = scene.obey(&command.split(' ').collect::<Vec<_>>());
        let records: Vec<_> = scene.harness.log[written..].iter().map(kind).collect();
        let records = (!records.is_empty()).then(|| format!("records: {}", records.join(", ")));
        let group = Some(scene.group()).filter(|group| *group != before);
        [records, group, answer].into_iter().flatten().collect()
    }
}

impl Scene {
    /// Returns the answer, if the command is a request.
    fn obey(&mut self, words: &[&'static str]) -> Option<String> {
        let harness = &mut self.harness;
        match *words {
            ["topics", ref each @ ..] => {
                let each = each.iter().map(|topic| topic.split_once('=').unwrap());
                let each: Vec<_> =
                    each.map(|(name, count)| (name, count.parse().unwrap())).collect();
                self.topics = topics(&each, harness.now.wall_ms);
                harness.coordinator.on_topics_changed(self.topics.clone());
            }
            ["classic", leader, follower] => {
                let (first, second) = classic_pair(harness);
                self.classic.extend([(leader, (first, 1)), (follower, (second, 1))]);
            }
            ["pass", ms] => harness.pass(ms.parse().unwrap()),
            ["move"] => {
                *harness = Harness::load_at(config(), &harness.log, harness.now);
                harness.coordinator.on_topics_changed(self.topics.clone());
            }
            [name, verb] if self.classic.contains_key(name) => {
                return Some(format!("{name}: {}", self.ask_as_classic(name, verb)));
            }
            [name, ref request @ ..] => {
                return Some(format!("{name}: {}", self.ask(name, request)));
            }
            [] => unreachable!("a command has a word"),
        }
        None
    }

    fn ask(&mut self, name: &'static str, request: &[&'static str]) -> String {
        let harness = &mut self.harness;
        harness.api_version = 1;
        let consumer = self.consumers.entry(name).or_insert_with(|| Consumer::new(name));
        let error_code = match *request {
            ["join", ref settings @ ..] => {
                for setting in settings {
                    match setting.split_once('=').unwrap() {
                        ("instance", id) => consumer.instance_id = Some(id),
                        ("assignor", assignor) => consumer.assignor = Some(assignor),
                        ("pattern", text) => {
                            (consumer.pattern, consumer.topics) = (Some(text), vec![])
                        }
                        other => panic!("{other:?} is no setting"),
                    }
                }
                consumer.beat(harness)
            }
            ["heartbeat"] => consumer.beat(harness),
            ["leave"] => return format!("{:?}", consumer.leave(harness, -1)),
            ["pause"] => return format!("{:?}", consumer.leave(harness, -2)),
            ["commit", partition, epoch] => {
                harness.api_version = 10;
                let (epoch, partition) = (epoch.parse().unwrap(), partition.parse().unwrap());
                return format!("{:?}", commit(harness, name, epoch, &[partition]));
            }
            _ => panic!("{request:?} is no request"),
        };
        match error_code {
            ErrorCode::NONE => format!("epoch {}, reads [{}]", consumer.epoch, consumer.reads()),
            _ => format!("{error_code:?}"),
        }
    }

    fn ask_as_classic(&mut self, name: &str, verb: &str) -> String {
        let (harness, (id, generation)) = (&mut self.harness, self.classic.get_mut(name).unwrap());
        harness.api_version = 9;
        match verb {
            "heartbeat" => format!("{:?}", harness.heartbeat(id, *generation)),
            "rejoin" => {
                let (next, partitions) = rejoin(harness, id);
                *generation = next;
                format!("generation {next}, reads partitions {partitions:?}")
            }
            _ => panic!("{verb} is no request"),
        }
    }

    fn group(&self) -> String {
        match self.harness.described().error_code {
            ErrorCode::NONE => {
                let (state, epoch, _) = self.harness.group_state();
                format!("group: {state} in epoch {epoch}")
            }
            _ => format!("classic group: {}", self.harness.state()),
        }
    }
}

/// The type of a record, with `-` before that of a tombstone.
fn kind(record: &Record) -> String {
    let key = format!("{:?}", GroupKey::decode(&mut Reader::new(&record.key)).unwrap());
    let name = key.split('(').next().unwrap();
    let name = name.strip_prefix("ConsumerGroup").unwrap_or(name);
    format!("{}{name}", if record.value.is_none() { "-" } else { "" })
}
