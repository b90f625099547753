//! A topic that is written to all the time, and consumers of a group that come and go.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Instant;

use rustix::process::Signal;
use serde_json::Value;

use super::stage::{Stage, Tool};
use crate::node::process::TIMEOUT;

/// A topic of three partitions, and a group that reads it.
pub(super) struct Scene {
    stage: Stage,
    kind: Kind,
    producer: Tool,
    consumers: Vec<Tool>,
    round: usize,
    /// Every record that came.
    came: Vec<Record>,
}

/// The consumers of a scene.
#[derive(Clone, Copy)]
pub(super) struct Kind {
    name: &'static str,
    /// The tool and its arguments.
    call: &'static str,
    /// The record of which a line tells, if it does.
    record: fn(&str) -> Option<Record>,
    /// Start of the text on standard error.
    last_words: &'static str,
}

/// The partition and the value.
type Record = (String, String);

/// Keys enough for every partition to have some.
const KEY_COUNT: usize = 24;

/// Arguments of all members.
const MEMBER: &str = "--topic topic --command-config often";

pub(super) const CONSOLE: Kind = Kind {
    name: "console",
    call: "console-consumer --group group --from-beginning \
           --formatter-property print.partition=true --command-property \
           partition.assignment.strategy=\
           org.apache.kafka.clients.consumer.RangeAssignor",
    record: |line| {
        let (partition, value) = line.split_once('\t')?;
        Some((partition.to_owned(), value.to_owned()))
    },
    last_words: "Processed a total of ",
};

pub(super) const COOPERATIVE: Kind = Kind {
    name: "cooperative",
    call: "console-consumer --group group --from-beginning \
           --formatter-property print.partition=true --command-property \
           partition.assignment.strategy=\
           org.apache.kafka.clients.consumer.CooperativeStickyAssignor",
    ..CONSOLE
};

pub(super) const VERIFIABLE: Kind = Kind {
    name: "verifiable",
    call: "verifiable-consumer --group-id group --verbose",
    record: |line| {
        let event: Value = serde_json::from_str(line).unwrap();
        let value = event["value"].as_str()?;
        Some((event["partition"].to_string(), value.to_owned()))
    },
    last_words: "",
};

pub(super) const VERIFIABLE_COOPERATIVE: Kind = Kind {
    name: "verifiable-cooperative",
    call: "verifiable-consumer --group-id group --verbose --assignment-strategy \
           org.apache.kafka.clients.consumer.CooperativeStickyAssignor",
    ..VERIFIABLE
};

impl Scene {
    pub(super) fn start(kind: Kind) -> Self {
        let stage = Stage::start(&format!("group-{}", kind.name));
        stage.create_topic("topic", 3);
        // So often that some heartbeat is always under way while the group changes.
        stage.directory.write("often", "heartbeat.interval.ms=10\n");
        let reader = "--reader-property parse.key=true --reader-property key.separator=:";
        Self {
            producer: stage.producer("topic", reader),
            stage,
            kind,
            consumers: Vec::new(),
            round: 0,
            came: Vec::new(),
        }
    }

    pub(super) fn join(&mut self) {
        let consumer = self.start_member(self.kind.call);
        self.consumers.push(consumer);
    }

    /// Starts a tool as a member of the group.
    pub(super) fn start_member(&self, call: &str) -> Tool {
        self.stage.tool(&format!("{call} {MEMBER}"))
    }

    /// Stops the consumer that has been there longest.
    pub(super) fn leave(&mut self, signal: Signal) {
        let ran = self.consumers.remove(0).stopped(signal);
        let code = if signal == Signal::INT { 130 } else { 143 };
        assert_eq!(ran.code, Some(code), "{ran:?}");
        assert!(ran.errors.starts_with(self.kind.last_words), "{ran:?}");
        self.came.extend(ran.out.lines().filter_map(self.kind.record));
    }

    /// Writes until the consumers read so many partitions each, of no partition the same.
    pub(super) fn settle(&mut self, expected: &[usize]) {
        let began = Instant::now();
        loop {
            let shares = self.write();
            let mut counts: Vec<usize> = shares.iter().map(BTreeSet::len).collect();
            counts.sort_unstable();
            if counts == expected {
                return;
            }
            assert!(began.elapsed() < TIMEOUT, "{shares:?}");
        }
    }

    /// Waits until the first consumer, a verifiable one, says that it got so many partitions.
    pub(super) fn await_share(&mut self, expected: Range<usize>) {
        loop {
            let line = self.consumers[0].line();
            self.came.extend((self.kind.record)(&line));
            let event: Value = serde_json::from_str(&line).unwrap();
            let share = event["partitions"].as_array().map_or(0, Vec::len);
            if event["name"] == "partitions_assigned" && expected.contains(&share) {
                return;
            }
        }
    }

    /// Writes one record for each key.
    pub(super) fn type_round(&mut self) {
        self.round += 1;
        let round = self.round;
        let lines = (0..KEY_COUNT).map(|key| format!("{key}:{key} of {round}\n"));
        self.producer.type_in(&lines.collect::<String>());
    }

    /// All records have come once, `elsewhere` of them to somebody else.
    pub(super) fn expect_each_once(&self, elsewhere: usize) {
        let mut counts = BTreeMap::new();
        for record in &self.came {
            *counts.entry(record).or_insert(0) += 1;
        }
        let twice: Vec<_> = counts.iter().filter(|(_, count)| **count > 1).collect();
        assert!(twice.is_empty(), "{twice:?}");
        assert_eq!(counts.len() + elsewhere, self.round * KEY_COUNT);
    }

    /// Writes a round and waits until all of it has come; the partitions from which each consumer
    /// got it.
    fn write(&mut self) -> Vec<BTreeSet<String>> {
        self.type_round();
        let mut shares = vec![BTreeSet::new(); self.consumers.len()];
        let of_round = format!(" of {}", self.round);
        let began = Instant::now();
        let mut count = 0;
        while count < KEY_COUNT {
            assert!(began.elapsed() < TIMEOUT, "{count}{of_round}: {:?}", self.came);
            std::thread::yield_now();
            for (consumer, share) in self.consumers.iter().zip(&mut shares) {
                while let Some(line) = consumer.printed() {
                    let Some(record) = (self.kind.record)(&line) else {
                        continue;
                    };
                    if record.1.ends_with(&of_round) {
                        share.insert(record.0.clone());
                        count += 1;
                    }
                    self.came.push(record);
                }
            }
        }
        shares
    }
}
