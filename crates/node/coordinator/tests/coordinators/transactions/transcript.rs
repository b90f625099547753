//! Transcripts of one transactional id: requests of its producers, which have names, and the
//! records, markers and answers that come of them.
//!
//! | command | |
//! |---|---|
//! | `version V` | the feature `transaction.version`, which all clients follow; 2 at first |
//! | `NAME init`, `NAME recover` | InitProducerId of a new producer, and of one after an error |
//! | `NAME add P` | AddPartitionsToTxn for a partition of `t` |
//! | `NAME commit`, `NAME abort` | EndTxn; with an epoch behind it, one that comes again or late |
//! | `NAME exhaust` | the producer begins again and again, until it has the last epoch |
//! | `hold log`, `hold markers`, `release` | records are not committed, markers not written |
//! | `pass MS`, `move` | time passes; another coordinator takes over, with what is committed |

use std::collections::BTreeMap;

use coordinator::transactions::{Producer, Refusal};
use protocol::ids::ProducerEpoch;
use protocol::records::TransactionResult::{Abort, Commit};

use crate::transactions::harness::Harness;
use crate::transcripts::transcripts;

transcripts! {
    "testscripts/transactions/", scene();
    a_new_instance_fences_the_last
    a_producer_gets_another_id_behind_its_last_epoch
    a_producer_goes_on_after_an_error
    a_transaction_is_aborted_when_its_time_is_over
    a_transaction_is_decided_before_its_markers_are_written
    a_transaction_of_version_one_keeps_the_epoch
    a_transaction_of_version_two_has_an_epoch_of_its_own
    the_next_coordinator_finishes_a_transaction
}

struct Scene {
    harness: Harness,
    producers: BTreeMap<&'static str, Producer>,
    /// Requests without an answer, and who has sent them.
    waiting: BTreeMap<u64, &'static str>,
    holds_log: bool,
    holds_markers: bool,
}

fn scene() -> impl FnMut(&'static str) -> Vec<String> {
    let mut harness = Harness::new(2);
    (harness.commits_at_once, harness.marks_at_once) = (false, false);
    let (producers, waiting) = (BTreeMap::new(), BTreeMap::new());
    let mut scene = Scene { harness, producers, waiting, holds_log: false, holds_markers: false };
    move |command| {
        scene.obey(&command.split(' ').collect::<Vec<_>>());
        scene.go_on()
    }
}

impl Scene {
    fn obey(&mut self, words: &[&'static str]) {
        let harness = &mut self.harness;
        match *words {
            ["version", version] => {
                harness.version = version.parse().unwrap();
                harness.coordinator.set_version(harness.version);
            }
            ["hold", "log"] => self.holds_log = true,
            ["hold", "markers"] => self.holds_markers = true,
            ["release"] => (self.holds_log, self.holds_markers) = (false, false),
            ["pass", ms] => harness.pass(ms.parse().unwrap()),
            ["move"] => {
                let effects = harness.coordinator.on_unloaded();
                harness.carry_out(effects);
                harness.uncommitted.clear();
                harness.unwritten.clear();
                harness.reload();
            }
            [name, "exhaust"] => {
                harness.commits_at_once = true;
                let mut producers = std::iter::repeat_with(|| harness.init(None).unwrap());
                let last = producers.find(|it| it.epoch == ProducerEpoch(i16::MAX - 1));
                self.producers.insert(name, last.unwrap());
                harness.commits_at_once = false;
            }
            [name, ref request @ ..] => self.ask(name, request),
            [] => unreachable!("a command has a word"),
        }
    }

    fn ask(&mut self, name: &'static str, request: &[&str]) {
        let (harness, producer) = (&mut self.harness, self.producers.get(name).copied());
        let result = |verb| if verb == "commit" { Commit } else { Abort };
        let operation = match *request {
            ["init"] => harness.init_operation(None),
            ["recover"] => harness.init_operation(producer),
            ["add", index] => harness.add_operation(producer.unwrap(), index.parse().unwrap()),
            [verb @ ("commit" | "abort")] => harness.end_operation(producer.unwrap(), result(verb)),
            [verb @ ("commit" | "abort"), epoch] => {
                let epoch = ProducerEpoch(epoch.parse().unwrap());
                harness.end_operation(Producer { epoch, ..producer.unwrap() }, result(verb))
            }
            _ => panic!("{request:?} is no request"),
        };
        self.waiting.insert(harness.ask(operation), name);
    }

    /// Commits records and writes markers, one at a time, until all are done or held.
    fn go_on(&mut self) -> Vec<String> {
        let mut said = Vec::new();
        loop {
            said.extend(self.answers());
            let harness = &mut self.harness;
            if let Some(id) = harness.uncommitted.keys().next().filter(|_| !self.holds_log) {
                harness.commit(*id);
                said.push(format!("record: {}", harness.described()));
            } else if !harness.unwritten.is_empty() && !self.holds_markers {
                said.extend(harness.unwritten.iter().map(|it| {
                    let (producer, epoch) = (shown(it.producer), it.coordinator_epoch);
                    format!("markers: {:?} {producer} of coordinator epoch {epoch}", it.result)
                }));
                harness.write_markers();
            } else {
                return said;
            }
        }
    }

    fn answers(&mut self) -> Vec<String> {
        let mut said = Vec::new();
        self.waiting.retain(|waiter, name| {
            let Some(answer) = self.harness.answer(*waiter) else { return true };
            said.push(match answer {
                Ok(producer) => {
                    self.producers.insert(name, producer);
                    format!("{name}: {}", shown(producer))
                }
                Err(Refusal::Error(error_code)) => format!("{name}: {error_code:?}"),
                Err(Refusal::NeedsProducerId) => unreachable!("each request brings one"),
                Err(Refusal::Unconfirmed(_)) => unreachable!("the leadership is certain"),
            });
            false
        });
        said
    }
}

fn shown(producer: Producer) -> String {
    format!("{}/{}", producer.id, producer.epoch)
}
