//! The command line.

use std::path::PathBuf;

use anyhow::{Context, Result, bail, ensure};

use super::servers::Server;

/// Rounds of every published figure.
pub(super) const PAGE_ROUNDS_MIN: u32 = 3;

/// Scenarios to measure.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Chosen {
    /// The scenarios of every visit, in rounds.
    Rounds,
    /// Start after a kill, in rounds.
    Recovery,
    /// Many partitions, and a compaction, in rounds.
    Scale,
    /// Transactions, in rounds.
    Transactions,
    /// Three brokers that hold every record, in rounds.
    Cluster,
    /// Single records at steady rates, in rounds.
    Rates,
    /// A quiet topic beside the work of other clients, in rounds.
    Neighbors,
    /// Three nodes of which one fails, in rounds.
    Failover,
    /// The null server alone, which shows the limit of the machine, in rounds.
    Limit,
    /// One node with and without fsync, in rounds.
    Fsync,
    /// The balancer's plans, a drain, and the cost of watching a cluster.
    Balance,
    /// The CPU time of client libraries, in rounds.
    Clients,
    /// Streams applications in Rust and in Java, in rounds.
    Streams,
    /// Connect workers of Klamm and of Kafka, in rounds.
    Connect,
    /// The web console in Chromium.
    Console,
    /// Share groups, in rounds.
    Groups,
    /// The schema registry and its serdes, in rounds.
    Schemas,
    /// Tiered storage.
    Tiered,
    /// Ensembles of Klamm and of Apache ZooKeeper, in rounds.
    ZooKeeper,
    /// Only the page, from the stored results.
    Nothing,
}

/// Number of records to produce, and the time for which latency is measured.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Size {
    pub(super) warm_up_records: u64,
    pub(super) records: u64,
    pub(super) latency_seconds: u64,
    pub(super) cold_seconds: u64,
    pub(super) recovery_records: u64,
    pub(super) recovery_partitions: u32,
    pub(super) partitions: u32,
    pub(super) transactions: u32,
    pub(super) compacted_records: u64,
    /// Records that a broker has to catch up with.
    pub(super) missed_records: u64,
    pub(super) kills: u32,
    pub(super) suspensions: u32,
    pub(super) sustained_seconds: u64,
    /// The most repetitions of a run in which the host stalled.
    pub(super) stall_repeats: u32,
}

/// Size of the measurements on the page.
pub(super) const FULL: Size = Size {
    warm_up_records: 100_000,
    records: 1_000_000,
    latency_seconds: 15,
    cold_seconds: 8,
    recovery_records: 2_000_000,
    recovery_partitions: 1000,
    partitions: 10_000,
    transactions: 5000,
    compacted_records: 5_000_000,
    missed_records: 5_000_000,
    kills: 20,
    suspensions: 5,
    sustained_seconds: 600,
    stall_repeats: 2,
};

/// Only tries whether everything works.
const QUICK: Size = Size {
    warm_up_records: 10_000,
    records: 100_000,
    latency_seconds: 3,
    cold_seconds: 3,
    recovery_records: 100_000,
    recovery_partitions: 100,
    partitions: 500,
    transactions: 200,
    compacted_records: 1_500_000,
    missed_records: 200_000,
    kills: 3,
    suspensions: 2,
    sustained_seconds: 10,
    stall_repeats: 0,
};

/// The arguments of one run.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Options {
    pub(super) chosen: Chosen,
    /// Another build of klamm, or for Streams of `load-streams`, to measure in the same rounds.
    pub(super) beside: Option<PathBuf>,
    /// A build of klamm that is measured in place of the release build of this tree.
    pub(super) program: Option<PathBuf>,
    /// The commit from which `program` was built.
    pub(super) commit: Option<String>,
    /// A build of the null server that is measured in place of this tree's.
    pub(super) null: Option<PathBuf>,
    /// Whether `--all` adds Apache Kafka and the null server to a run that would omit them.
    has_all_servers: bool,
    pub(super) rounds: u32,
    /// The number of rounds in which Apache Kafka is measured too; by default all.
    pub(super) kafka_rounds: u32,
    /// The only scenarios to measure, separated by commas, where these can be chosen.
    pub(super) only: Option<String>,
    pub(super) size: Size,
    pub(super) writes_page: bool,
}

impl Options {
    /// # Errors
    /// When an argument is unknown, or the page would show a run that is too small.
    pub(super) fn read(arguments: &[String]) -> Result<Self> {
        let mut options = Self {
            chosen: Chosen::Rounds,
            beside: None,
            program: None,
            commit: None,
            null: None,
            has_all_servers: false,
            rounds: 5,
            kafka_rounds: u32::MAX,
            only: None,
            size: FULL,
            writes_page: false,
        };
        let (mut rounds, mut kafka_rounds, mut stall_repeats) = (None, None, None);
        let mut rest = arguments.iter();
        while let Some(argument) = rest.next() {
            let mut value = || rest.next().with_context(|| format!("read {argument}: no value"));
            let number =
                |text: &String| text.parse::<u32>().with_context(|| format!("read {argument}"));
            match argument.as_str() {
                "--rounds" => rounds = Some(number(value()?)?),
                "--kafka-rounds" => kafka_rounds = Some(number(value()?)?),
                "--stall-repeats" => stall_repeats = Some(number(value()?)?),
                "--only" => options.only = Some(value()?.clone()),
                "--quick" => options.size = QUICK,
                "--page" => options.writes_page = true,
                "--beside" => options.beside = Some(value()?.into()),
                "--program" => options.program = Some(value()?.into()),
                "--commit" => options.commit = Some(value()?.clone()),
                "--null" => options.null = Some(value()?.into()),
                "--all" => options.has_all_servers = true,
                "limit" => options.choose(Chosen::Limit)?,
                "fsync" => options.choose(Chosen::Fsync)?,
                "balance" => options.choose(Chosen::Balance)?,
                "client" => options.choose(Chosen::Clients)?,
                "streams" => options.choose(Chosen::Streams)?,
                "connect" => options.choose(Chosen::Connect)?,
                "console" => options.choose(Chosen::Console)?,
                "groups" => options.choose(Chosen::Groups)?,
                "schemas" => options.choose(Chosen::Schemas)?,
                "tiered" => options.choose(Chosen::Tiered)?,
                "zookeeper" => options.choose(Chosen::ZooKeeper)?,
                "txn" => options.choose(Chosen::Transactions)?,
                "cluster" => options.choose(Chosen::Cluster)?,
                "rates" => options.choose(Chosen::Rates)?,
                "neighbors" => options.choose(Chosen::Neighbors)?,
                "failover" => options.choose(Chosen::Failover)?,
                "--recovery" => options.choose(Chosen::Recovery)?,
                "--scale" => options.choose(Chosen::Scale)?,
                "--again" => options.choose(Chosen::Nothing)?,
                other => bail!("read arguments: `{other}` is unknown"),
            }
        }
        let has_kafka = options.has_all_servers || options.beside.is_none() || options.writes_page;
        options.kafka_rounds = kafka_rounds.unwrap_or(if has_kafka { u32::MAX } else { 0 });
        options.size.stall_repeats = stall_repeats.unwrap_or(options.size.stall_repeats);
        options.rounds = rounds.unwrap_or_else(|| options.usual_rounds());
        ensure!(options.rounds > 0, "read --rounds: at least one is needed");
        options.check()?;
        Ok(options)
    }

    const fn usual_rounds(&self) -> u32 {
        // These take long, or repeat their measurements within a round.
        match self.chosen {
            Chosen::Failover
            | Chosen::Balance
            | Chosen::Console
            | Chosen::Tiered
            | Chosen::Recovery => {
                if self.writes_page {
                    PAGE_ROUNDS_MIN
                } else {
                    1
                }
            }
            _ => self.rounds,
        }
    }

    /// Rejects options that do not fit together.
    fn check(&self) -> Result<()> {
        let has_choice = matches!(
            self.chosen,
            Chosen::Balance
                | Chosen::Cluster
                | Chosen::Connect
                | Chosen::Console
                | Chosen::Failover
                | Chosen::Fsync
                | Chosen::Groups
                | Chosen::Neighbors
                | Chosen::Rates
                | Chosen::Scale
                | Chosen::Schemas
                | Chosen::Streams
                | Chosen::Tiered
                | Chosen::Transactions
                | Chosen::ZooKeeper
        );
        ensure!(
            self.only.is_none() || has_choice,
            "read --only: it is for balance, cluster, connect, console, failover, fsync, \
             groups, neighbors, rates, schemas, streams, tiered, txn, zookeeper and --scale"
        );
        if self.writes_page {
            ensure!(!self.is_quick(), "write page: --quick measures too little for it");
            let has_rounds = self.rounds >= PAGE_ROUNDS_MIN
                && !(1..PAGE_ROUNDS_MIN).contains(&self.kafka_rounds);
            // One round of `failover` already repeats each fault at least three times.
            ensure!(
                has_rounds || self.chosen == Chosen::Failover,
                "write page: each server needs {PAGE_ROUNDS_MIN} rounds or more"
            );
            ensure!(
                self.program.is_none() || self.commit.is_some(),
                "write page: --program needs --commit"
            );
        }
        if let Some(commit) = &self.commit {
            ensure!(self.program.is_some(), "read --commit: it is for --program");
            let id = commit.trim_end_matches("-dirty");
            let is_id = !id.is_empty() && id.bytes().all(|byte| byte.is_ascii_hexdigit());
            ensure!(is_id, "read --commit: `{commit}` is not a commit id");
        }
        let can_compare = !matches!(self.chosen, Chosen::Clients | Chosen::Limit | Chosen::Nothing);
        ensure!(
            self.beside.is_none() || can_compare,
            "read --beside: it is not for client, limit and --again"
        );
        Ok(())
    }

    pub(super) fn is_quick(&self) -> bool {
        self.size.records < FULL.records
    }

    /// The servers that are measured, in the order of the first round.
    pub(super) fn servers(&self) -> Vec<Server> {
        if self.chosen == Chosen::Limit {
            return vec![Server::Null];
        }
        let has_kafka = !matches!(self.chosen, Chosen::Clients | Chosen::Console);
        let has_null = matches!(self.chosen, Chosen::Rounds | Chosen::Cluster | Chosen::Rates);
        // The pages show the null server only in its own table.
        let wants_null = self.has_all_servers
            || self.null.is_some()
            || (self.beside.is_none() && !self.writes_page);
        let servers = [
            (has_kafka && self.kafka_rounds > 0).then_some(Server::Kafka),
            Some(Server::Klamm),
            self.beside.is_some().then_some(Server::Beside),
            (has_null && wants_null).then_some(Server::Null),
        ];
        servers.into_iter().flatten().collect()
    }

    /// Whether a server is measured in a round.
    pub(super) fn includes(&self, server: Server, round: u32) -> bool {
        server != Server::Kafka || round <= self.kafka_rounds
    }

    fn choose(&mut self, chosen: Chosen) -> Result<()> {
        let is_first = self.chosen == Chosen::Rounds;
        ensure!(
            is_first,
            "read arguments: one of txn, cluster, rates, neighbors, failover, client, \
             streams, connect, console, zookeeper, groups, schemas, tiered, balance, \
             fsync, limit, --recovery, --scale, --again"
        );
        self.chosen = chosen;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(line: &str) -> Result<Options> {
        let arguments: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        Options::read(&arguments)
    }

    #[test]
    fn five_full_rounds_are_the_default() {
        let options = read("").unwrap();
        assert_eq!(options.chosen, Chosen::Rounds);
        assert_eq!((options.rounds, options.size), (5, FULL));
        assert!(!options.writes_page);
    }

    #[test]
    fn kafka_can_be_left_out_of_the_later_rounds() {
        let options = read("cluster --kafka-rounds 2").unwrap();
        assert_eq!([2, 3].map(|round| options.includes(Server::Kafka, round)), [true, false]);
        assert!(options.includes(Server::Klamm, 3));
    }

    #[test]
    fn a_quick_run_never_gets_onto_the_page() {
        assert_eq!(read("--quick --rounds 1").unwrap().size, QUICK);
        assert!(read("--quick --page").is_err());
    }

    #[test]
    fn the_options_decide_whether_kafka_and_the_null_server_take_part() {
        use Server::{Beside, Kafka, Klamm, Null};
        let servers = |line| read(line).unwrap().servers();
        assert_eq!(servers("cluster"), [Kafka, Klamm, Null]);
        assert_eq!(servers("cluster --beside a --program b"), [Klamm, Beside]);
        assert_eq!(servers("cluster --beside a --null b"), [Klamm, Beside, Null]);
        assert_eq!(servers("rates --beside a --page"), [Kafka, Klamm, Beside]);
        assert_eq!(servers("--page"), [Kafka, Klamm]);
        assert_eq!(servers("limit --page"), [Null]);
        assert_eq!(servers("cluster --page"), [Kafka, Klamm]);
        assert_eq!(servers("cluster --page --all"), [Kafka, Klamm, Null]);
        assert_eq!(servers("txn --beside a --all"), [Kafka, Klamm, Beside]);
        assert_eq!(servers("txn --beside a --kafka-rounds 1"), [Kafka, Klamm, Beside]);
        assert_eq!(servers("streams --beside a"), [Klamm, Beside]);
        assert_eq!(servers("zookeeper --beside a --page"), [Kafka, Klamm, Beside]);
        assert!(read("client --beside a").is_err() && read("--beside").is_err());
    }

    #[test]
    fn the_page_needs_three_rounds_and_a_commit() {
        let is_accepted = |line| read(&format!("--page {line}")).is_ok();
        for line in ["--rounds 3", "--kafka-rounds 0", "failover", "--program a --commit 0123abcd"]
        {
            assert!(is_accepted(line), "{line}");
        }
        assert!(is_accepted("failover --rounds 1") && is_accepted("--scale --only partitions"));
        for line in ["--rounds 2", "--kafka-rounds 2", "--program a", "--program a --commit main"] {
            assert!(!is_accepted(line), "{line}");
        }
    }

    #[test]
    fn two_choices_no_round_and_unknown_words_are_refused() {
        for line in ["--scale --recovery", "--rounds 0", "--rounds", "fast"] {
            assert!(read(line).is_err(), "{line}");
        }
    }
}
