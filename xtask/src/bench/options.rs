//! The command line.

use std::path::PathBuf;

use anyhow::{Context, Result, bail, ensure};

use super::servers::Server;

/// Scenarios to measure.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Chosen {
    /// The scenarios of every visit, in rounds.
    Rounds,
    /// Start after a kill, once for each server.
    Recovery,
    /// Acknowledgements beside a slow disk, in rounds.
    SlowDisk,
    /// Many partitions, members, offsets, and a compaction, in rounds.
    Scale,
    /// Transactions, and members of a group with the consumer protocol, in rounds.
    Transactions,
    /// Three brokers that hold every record, in rounds.
    Cluster,
    /// Single records at steady rates, in rounds.
    Rates,
    /// Three nodes of which one fails, in rounds.
    Failover,
    /// Transfers and new connections over TLS, in rounds.
    Tls,
    /// The cost of ACLs and of logins, in rounds.
    Acls,
    /// The CPU time of client libraries, in rounds.
    Clients,
    /// Streams applications in Rust and in Java, in rounds.
    Streams,
    /// Connect workers of Klamm and of Kafka, in rounds.
    Connect,
    /// The web console in Chromium.
    Console,
    /// Ensembles of Klamm and of Apache ZooKeeper, in rounds.
    ZooKeeper,
    /// A clean release build.
    Build,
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
    pub(super) slow_disk_seconds: u64,
    pub(super) recovery_records: u64,
    pub(super) recovery_partitions: u32,
    pub(super) partitions: u32,
    pub(super) members: u32,
    pub(super) transactions: u32,
    pub(super) offsets: u32,
    pub(super) compacted_records: u64,
    /// Records that a broker has to catch up with.
    pub(super) missed_records: u64,
    pub(super) idle_seconds: u64,
    pub(super) kills: u32,
    pub(super) suspensions: u32,
    pub(super) busy_seconds: u64,
    pub(super) sustained_seconds: u64,
    /// New TLS connections.
    pub(super) connections: u32,
    pub(super) acls: u32,
    /// Simultaneous logins.
    pub(super) logins: u32,
}

/// Size of the measurements on the page.
pub(super) const FULL: Size = Size {
    warm_up_records: 100_000,
    records: 1_000_000,
    latency_seconds: 15,
    cold_seconds: 8,
    slow_disk_seconds: 15,
    recovery_records: 2_000_000,
    recovery_partitions: 1000,
    partitions: 10_000,
    members: 1000,
    transactions: 5000,
    offsets: 100_000,
    compacted_records: 5_000_000,
    missed_records: 5_000_000,
    idle_seconds: 60,
    kills: 20,
    suspensions: 5,
    busy_seconds: 600,
    sustained_seconds: 600,
    connections: 5000,
    acls: 100_000,
    logins: 1000,
};

/// Only tries whether everything works.
const QUICK: Size = Size {
    warm_up_records: 10_000,
    records: 100_000,
    latency_seconds: 3,
    cold_seconds: 3,
    slow_disk_seconds: 5,
    recovery_records: 100_000,
    recovery_partitions: 100,
    partitions: 500,
    members: 50,
    transactions: 200,
    offsets: 10_000,
    compacted_records: 1_500_000,
    missed_records: 200_000,
    idle_seconds: 5,
    kills: 3,
    suspensions: 2,
    busy_seconds: 20,
    sustained_seconds: 10,
    connections: 200,
    acls: 1000,
    logins: 100,
};

/// The arguments of one run.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Options {
    pub(super) chosen: Chosen,
    /// Another build of klamm, which is measured in place of Apache Kafka.
    pub(super) beside: Option<PathBuf>,
    /// A build of klamm that is measured in place of the release build of this tree.
    pub(super) program: Option<PathBuf>,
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
            rounds: 5,
            kafka_rounds: u32::MAX,
            only: None,
            size: FULL,
            writes_page: false,
        };
        let mut rounds = None;
        let mut rest = arguments.iter();
        while let Some(argument) = rest.next() {
            match argument.as_str() {
                "--rounds" => {
                    let number = rest.next().context("read --rounds: no number")?;
                    rounds = Some(number.parse().context("read --rounds: not a number")?);
                }
                "--kafka-rounds" => {
                    let number = rest.next().and_then(|number| number.parse().ok());
                    options.kafka_rounds = number.context("read --kafka-rounds: no number")?;
                }
                "--only" => {
                    let scenario = rest.next().context("read --only: no scenario")?;
                    options.only = Some(scenario.clone());
                }
                "--quick" => options.size = QUICK,
                "--page" => options.writes_page = true,
                "--beside" => {
                    let program = rest.next().context("read --beside: no program")?;
                    options.beside = Some(program.into());
                }
                "--program" => {
                    let program = rest.next().context("read --program: no program")?;
                    options.program = Some(program.into());
                }
                "tls" => options.choose(Chosen::Tls)?,
                "acls" => options.choose(Chosen::Acls)?,
                "client" => options.choose(Chosen::Clients)?,
                "streams" => options.choose(Chosen::Streams)?,
                "connect" => options.choose(Chosen::Connect)?,
                "console" => options.choose(Chosen::Console)?,
                "zookeeper" => options.choose(Chosen::ZooKeeper)?,
                "txn" => options.choose(Chosen::Transactions)?,
                "cluster" => options.choose(Chosen::Cluster)?,
                "rates" => options.choose(Chosen::Rates)?,
                "failover" => options.choose(Chosen::Failover)?,
                "--recovery" => options.choose(Chosen::Recovery)?,
                "--slow-disk" => options.choose(Chosen::SlowDisk)?,
                "--scale" => options.choose(Chosen::Scale)?,
                "--build" => options.choose(Chosen::Build)?,
                "--again" => options.choose(Chosen::Nothing)?,
                other => bail!("read arguments: `{other}` is unknown"),
            }
        }
        // These repeat their measurements within a round.
        let repeats = matches!(options.chosen, Chosen::Failover | Chosen::Console);
        let usual = if repeats { 1 } else { options.rounds };
        options.rounds = rounds.unwrap_or(usual);
        ensure!(options.rounds > 0, "read --rounds: at least one is needed");
        options.check()?;
        Ok(options)
    }

    /// Rejects options that do not fit together.
    fn check(&self) -> Result<()> {
        let has_choice = matches!(
            self.chosen,
            Chosen::Connect
                | Chosen::Console
                | Chosen::Failover
                | Chosen::Rates
                | Chosen::Streams
                | Chosen::Transactions
                | Chosen::ZooKeeper
        );
        ensure!(
            self.only.is_none() || has_choice,
            "read --only: it is for connect, console, failover, rates, streams, txn and zookeeper"
        );
        let is_small = self.writes_page && self.size == QUICK;
        ensure!(!is_small, "write page: --quick measures too little for it");
        if self.beside.is_some() {
            use Chosen::{Cluster, Failover, Rates, Rounds};
            let is_possible = matches!(self.chosen, Rounds | Cluster | Rates | Failover);
            ensure!(
                is_possible,
                "measure another build: only alone, or cluster, rates or failover"
            );
            ensure!(!self.writes_page, "write page: it has no place for another build");
        }
        ensure!(
            self.program.is_none() || !(self.writes_page || self.beside.is_some()),
            "read --program: it goes with neither --page nor --beside"
        );
        Ok(())
    }

    /// Whether a server is measured in a round.
    pub(super) fn includes(&self, server: Server, round: u32) -> bool {
        server != Server::Kafka || round <= self.kafka_rounds
    }

    fn choose(&mut self, chosen: Chosen) -> Result<()> {
        let is_first = self.chosen == Chosen::Rounds;
        ensure!(
            is_first,
            "read arguments: one of txn, cluster, rates, failover, tls, acls, client, streams, \
             connect, console, zookeeper, --recovery, --slow-disk, --scale, --build, --again"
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
    fn another_build_is_measured_and_never_gets_onto_the_page() {
        let options = read("cluster --beside old/klamm --quick").unwrap();
        assert_eq!(options.beside, Some("old/klamm".into()));
        assert_eq!(options.chosen, Chosen::Cluster);
        assert!(read("--beside old/klamm --scale").is_err());
        assert!(read("--beside").is_err());
        assert!(read("--beside old/klamm --page").is_err());
        assert_eq!(read("tls --program old/klamm").unwrap().program, Some("old/klamm".into()));
        assert!(read("tls --program old/klamm --page").is_err());
    }

    #[test]
    fn two_choices_no_round_and_unknown_words_are_refused() {
        for line in ["--build --recovery", "--rounds 0", "--rounds", "fast"] {
            assert!(read(line).is_err(), "{line}");
        }
    }
}
