//! The client of `benches/load`: one call is one run of it, which prints one line of JSON.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::probe::{self, Stalls};
use crate::{certificates, workspace};

/// Builds the client and runs it.
pub(super) const BUILD_AND_RUN: &str = "benches/load/run";
/// The built client, called directly: Go's check for changes would disturb the measurement.
pub(super) const CLIENT: &str = "benches/load/.bin/load";
/// Time limit of a call; the longest one runs for ten minutes.
const SECONDS_MAX: &str = "720";
/// Size of a record's value; key and headers are empty.
pub(super) const RECORD_BYTES: &str = "1024";
/// Records per second of the latency measurement of one server.
pub(super) const RATE: u32 = 2000;
/// Records per second of a consumer that reads as fast as it can.
const UNLIMITED: &str = "0";
/// Records per second that fit through 125 MB/s.
const GIGABIT: &str = "122000";
/// The SCRAM user of a client that logs in.
pub(super) const USER: &str = "load";
pub(super) const PASSWORD: &str = "load-password";

/// The client for one server.
#[derive(Clone, Copy)]
pub(super) struct Load<'a> {
    root: &'a Path,
    address: SocketAddr,
    uses_tls: bool,
    logs_in: bool,
    has_lowest_priority: bool,
}

/// A run that produces and consumes single records on a fixed schedule, with `acks=all`.
#[derive(Clone, Copy)]
pub(super) struct Rate<'a> {
    pub(super) load: Load<'a>,
    pub(super) topic: &'a str,
    pub(super) per_second: u32,
    pub(super) seconds: u64,
    pub(super) warm_up_seconds: u64,
    /// Written in turn; if empty, the client's partitioner chooses.
    pub(super) partitions: &'a [u32],
    pub(super) consumers: u32,
}

/// Bytes sent or received, and the time for it.
pub(super) struct Transfer {
    pub(super) bytes: f64,
    pub(super) seconds: f64,
}

/// Time for all transactions, and for the commit of one.
pub(super) struct Committed {
    pub(super) seconds: f64,
    pub(super) p50_ms: f64,
    pub(super) p99_ms: f64,
}

/// Milliseconds from the time a record was due.
pub(super) struct Latency {
    /// All records of the run, including those of the warm-up.
    pub(super) sent_count: f64,
    pub(super) p50: f64,
    pub(super) p99: f64,
    pub(super) p999: f64,
    pub(super) max: f64,
    pub(super) ack_p99: f64,
    pub(super) ack_max: f64,
    pub(super) stalls: Option<Stalls>,
}

impl<'a> Load<'a> {
    pub(super) fn new(root: &'a Path, address: SocketAddr) -> Self {
        Self { root, address, uses_tls: false, logs_in: false, has_lowest_priority: false }
    }

    /// The client for an SSL listener that has the test certificate.
    pub(super) fn with_tls(self) -> Self {
        Self { uses_tls: true, ..self }
    }

    /// The client for a SASL listener that knows [`USER`].
    pub(super) fn with_login(self) -> Self {
        Self { logs_in: true, ..self }
    }

    /// Returns the same client, which then takes no CPU time that a server wants.
    pub(super) fn with_lowest_priority(self) -> Self {
        Self { has_lowest_priority: true, ..self }
    }

    pub(super) fn delete(&self, topic: &str) -> Result<()> {
        self.call(CLIENT, "delete", topic, &[]).map(drop)
    }

    /// Creates a topic. Builds the client first if need be, so this is called before the others.
    pub(super) fn create(&self, topic: &str, partitions: u32) -> Result<()> {
        self.create_with(topic, partitions, &[])
    }

    /// The same with further options of the client.
    pub(super) fn create_with(&self, topic: &str, partitions: u32, options: &[&str]) -> Result<()> {
        let partitions = partitions.to_string();
        let arguments = [&["--partitions", partitions.as_str()], options].concat();
        self.call(BUILD_AND_RUN, "create", topic, &arguments).map(drop)
    }

    /// # Errors
    /// When not all of them are acknowledged.
    pub(super) fn produce(&self, topic: &str, records: u64, acks: &str) -> Result<Transfer> {
        self.produce_with(topic, records, &["--acks", acks])
    }

    /// The same with `acks=all` and [`RECORD_BYTES`], unless the client's `options` override them.
    ///
    /// # Errors
    /// When not all of them are acknowledged.
    pub(super) fn produce_with(
        &self,
        topic: &str,
        records: u64,
        options: &[&str],
    ) -> Result<Transfer> {
        let number = records.to_string();
        let arguments = [&["--records", &number, "--size", RECORD_BYTES], options].concat();
        transfer(&self.call(CLIENT, "produce", topic, &arguments)?, records)
    }

    /// Produces one record to each partition, after which all replicas have created their logs.
    pub(super) fn produce_to_each(&self, topic: &str, partitions: u32) -> Result<()> {
        let all = joined_numbers(&Vec::from_iter(0..partitions));
        self.produce_with(topic, partitions.into(), &["--only", &all]).map(drop)
    }

    /// The same with `keys` different keys, one after the other.
    ///
    /// # Errors
    /// When not all of them are acknowledged.
    pub(super) fn produce_with_keys(&self, topic: &str, records: u64, keys: u64) -> Result<()> {
        let (records, keys) = (records.to_string(), keys.to_string());
        let arguments = ["--records", &records, "--keys", &keys, "--acks", "1"];
        self.call(CLIENT, "produce", topic, &arguments)?;
        Ok(())
    }

    /// # Errors
    /// When not all transactions are committed.
    pub(super) fn transact(&self, topic: &str, transactions: u32) -> Result<Committed> {
        let arguments = ["--transactions", &transactions.to_string(), "--size", RECORD_BYTES];
        let answer = parse(&self.call(CLIENT, "transactions", topic, &arguments)?)?;
        Ok(Committed {
            seconds: number(&answer, "seconds")?,
            p50_ms: number(&answer, "commit_p50_ms")?,
            p99_ms: number(&answer, "commit_p99_ms")?,
        })
    }

    /// Reads from the beginning of all partitions.
    ///
    /// # Errors
    /// When there are not as many records in time.
    pub(super) fn consume(&self, topic: &str, records: u64) -> Result<Transfer> {
        self.consume_at(UNLIMITED, topic, records)
    }

    /// The same, but no faster than a gigabit network brings them.
    ///
    /// # Errors
    /// When there are not as many records in time.
    pub(super) fn consume_over_gigabit(&self, topic: &str, records: u64) -> Result<Transfer> {
        self.consume_at(GIGABIT, topic, records)
    }

    fn consume_at(&self, rate: &str, topic: &str, records: u64) -> Result<Transfer> {
        let number = records.to_string();
        let arguments = ["--records", &number, "--rate", rate];
        transfer(&self.call(CLIENT, "consume", topic, &arguments)?, records)
    }

    /// Runs `produce` or `consume` with another program that has these commands.
    ///
    /// # Errors
    /// When it transfers fewer records.
    pub(super) fn transfer_with(
        &self,
        program: &Path,
        command: &str,
        topic: &str,
        records: u64,
        options: &[&str],
    ) -> Result<()> {
        let number = records.to_string();
        let arguments = [&["--records", number.as_str()], options].concat();
        transfer(&self.call(program, command, topic, &arguments)?, records)?;
        Ok(())
    }

    /// A run at [`RATE`] on all partitions, with one consumer.
    pub(super) fn rate(&self, topic: &'a str, seconds: u64) -> Rate<'a> {
        Rate {
            load: *self,
            topic,
            per_second: RATE,
            seconds,
            warm_up_seconds: 3,
            partitions: &[],
            consumers: 1,
        }
    }

    /// Waits until each partition has this many in-sync replicas, and returns the seconds for it.
    ///
    /// # Errors
    /// When it has not in time.
    pub(super) fn wait_for_replicas(&self, topic: &str, replicas: usize) -> Result<f64> {
        seconds(&self.call(CLIENT, "in-sync", topic, &["--replicas", &replicas.to_string()])?)
    }

    fn call(
        &self,
        program: impl AsRef<Path>,
        what: &str,
        topic: &str,
        rest: &[&str],
    ) -> Result<String> {
        let mut command = Command::new("timeout");
        command.arg(SECONDS_MAX);
        if self.has_lowest_priority {
            command.args(["nice", "-n", "19"]);
        }
        command.arg(self.root.join(program)).arg(what);
        command.args(["--bootstrap", &self.address.to_string(), "--topic", topic]);
        if self.uses_tls {
            command.args(["--ca", &certificates::ca(self.root)]);
        }
        if self.logs_in {
            command.args(["--user", USER, "--password", PASSWORD]);
        }
        let output = workspace::output(command.args(rest))?;
        String::from_utf8(output).context("read the client's answer: not UTF-8")
    }
}

impl Rate<'_> {
    /// A run on warm servers, whose warm-up only lets the clients connect.
    pub(super) fn brief(self, seconds: u64) -> Self {
        Self { seconds, warm_up_seconds: 2, ..self }
    }

    /// # Errors
    /// When a record is lost.
    pub(super) fn run(self) -> Result<Latency> {
        let (latency, stalls) = probe::watch(|| self.run_without_probe())?;
        Ok(Latency { stalls, ..latency })
    }

    /// # Errors
    /// When a record is lost.
    pub(super) fn run_without_probe(self) -> Result<Latency> {
        let mut arguments = vec![
            format!("--rate={}", self.per_second),
            format!("--seconds={}", self.seconds),
            format!("--warm-up={}", self.warm_up_seconds),
            format!("--consumers={}", self.consumers),
            format!("--size={RECORD_BYTES}"),
        ];
        if !self.partitions.is_empty() {
            arguments.push(format!("--only={}", joined_numbers(self.partitions)));
        }
        let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
        latency(&self.load.call(CLIENT, "latency", self.topic, &arguments)?)
    }
}

pub(super) fn joined_numbers(partitions: &[u32]) -> String {
    let partitions: Vec<String> = partitions.iter().map(u32::to_string).collect();
    partitions.join(",")
}

fn transfer(line: &str, records: u64) -> Result<Transfer> {
    let answer = parse(line)?;
    let carried = number(&answer, "records")?;
    let is_complete = carried >= records as f64;
    ensure!(is_complete, "carry {records} records: {carried} were");
    Ok(Transfer { bytes: number(&answer, "bytes")?, seconds: number(&answer, "seconds")? })
}

fn latency(line: &str) -> Result<Latency> {
    let answer = parse(line)?;
    let lost = number(&answer, "lost")?;
    ensure!(lost == 0.0, "measure latency: {lost} records are lost");
    Ok(Latency {
        sent_count: number(&answer, "sent")?,
        p50: number(&answer, "p50_ms")?,
        p99: number(&answer, "p99_ms")?,
        p999: number(&answer, "p999_ms")?,
        max: number(&answer, "max_ms")?,
        ack_p99: number(&answer, "ack_p99_ms")?,
        ack_max: number(&answer, "ack_max_ms")?,
        stalls: None,
    })
}

fn seconds(line: &str) -> Result<f64> {
    number(&parse(line)?, "seconds")
}

pub(super) fn parse(line: &str) -> Result<Value> {
    serde_json::from_str(line.trim()).with_context(|| format!("read the client's answer: {line}"))
}

pub(super) fn number(answer: &Value, name: &str) -> Result<f64> {
    let number = answer.get(name).and_then(Value::as_f64);
    number.with_context(|| format!("read the client's answer: no number {name} in {answer}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_with_fewer_records_than_asked_for_is_an_error() {
        let line = r#"{"records":10,"bytes":10240,"seconds":0.5}"#;
        let whole = transfer(line, 10).unwrap();
        assert_eq!((whole.bytes, whole.seconds), (10240.0, 0.5));
        assert!(transfer(line, 11).is_err());
    }

    #[test]
    fn a_lost_record_or_a_missing_number_is_an_error() {
        let line = r#"{"sent":9,"lost":0,"p50_ms":1,"p99_ms":2.5,"p999_ms":3,"max_ms":4,
            "ack_p99_ms":2,"ack_max_ms":3}"#;
        assert_eq!(latency(line).unwrap().p99, 2.5);
        assert!(latency(&line.replace("\"lost\":0", "\"lost\":1")).is_err());
        assert!(latency(&line.replace("p999_ms", "p998_ms")).is_err());
    }
}
