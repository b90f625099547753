//! The command line.

use std::path::PathBuf;

use anyhow::{Context, Result, bail, ensure};

const FAULTS: usize = 200;
const REPLICAS: usize = 3;

/// The clients, which are folders of `tests/chaos`.
const CLIENTS: [&str; 3] = ["java", "librdkafka", "franz-go"];

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Options {
    /// Runs the case of the cut way between two brokers, and no other faults.
    pub(super) is_cut: bool,
    /// Gives each node a machine of its own.
    pub(super) is_network: bool,
    /// Injects the faults that endanger durability. Implies `is_network`.
    pub(super) has_disk_faults: bool,
    /// Clients and nodes connect with SASL_SSL.
    pub(super) is_secure: bool,
    /// Runs the balancer in the mode `continuous`, with short waiting times and a fourth broker.
    pub(super) has_balancer: bool,
    /// Adds a share group.
    pub(super) has_queue: bool,
    /// Tiers the clients' topics, and adds outages of the store.
    pub(super) has_tier: bool,
    pub(super) faults: usize,
    /// Decides which faults there are, and in which order. None: another one each time.
    pub(super) seed: Option<u64>,
    pub(super) clients: Vec<String>,
    /// The `klamm` to test. None: that of this tree.
    pub(super) program: Option<PathBuf>,
    /// Keeps the files also if everything holds.
    pub(super) is_kept: bool,
    /// Of each topic. With one, there are only faults that lose nothing.
    pub(super) replicas: usize,
    /// Partitions of an additional topic that no client uses during the faults.
    pub(super) idle_partitions: usize,
    /// Part of the lines of the only faults that there are to be.
    pub(super) only: String,
}

impl Options {
    /// # Errors
    /// When a word is unknown or a value is not of its kind.
    pub(super) fn parse(arguments: &[String]) -> Result<Self> {
        let mut options = Self { faults: FAULTS, replicas: REPLICAS, ..Self::default() };
        let mut words = arguments.iter();
        while let Some(word) = words.next() {
            let mut value = || words.next().with_context(|| format!("{word} needs a value"));
            match word.as_str() {
                "--keep" => options.is_kept = true,
                "--cut" => options.is_cut = true,
                "--network" => options.is_network = true,
                "--disks" => options.has_disk_faults = true,
                "--secure" => options.is_secure = true,
                "--balancer" => options.has_balancer = true,
                "--queue" => options.has_queue = true,
                "--tier" => options.has_tier = true,
                "--faults" => options.faults = number(word, value()?)?,
                "--seed" => options.seed = Some(number(word, value()?)?),
                "--client" => options.clients.push(client(value()?)?),
                "--program" => options.program = Some(value()?.into()),
                "--only" => options.only.clone_from(value()?),
                "--replicas" => options.replicas = number(word, value()?)?,
                "--idle-partitions" => options.idle_partitions = number(word, value()?)?,
                _ => bail!("read arguments: `{word}` is not an option of chaos"),
            }
        }
        ensure!(options.faults > 0, "--faults is 1 at least: a run without faults proves nothing");
        let replicas = options.replicas;
        ensure!([1, REPLICAS].contains(&replicas), "--replicas is 1 or {REPLICAS}");
        let is_alone = !options.is_cut && replicas == REPLICAS;
        ensure!(
            !options.has_disk_faults || is_alone && !options.is_secure && !options.is_network,
            "--disks excludes --cut, --network, --replicas and --secure"
        );
        options.is_network |= options.has_disk_faults;
        ensure!(
            is_alone || !options.is_network,
            "--network goes with neither --cut nor --replicas"
        );
        ensure!(
            !options.is_secure || !(options.is_cut || options.is_network),
            "--secure goes with neither --cut nor --network"
        );
        ensure!(
            !options.has_balancer || is_alone && !options.is_network,
            "--balancer excludes --cut, --disks, --network and --replicas"
        );
        ensure!(!options.has_queue || !options.is_secure, "--queue excludes --secure");
        ensure!(
            !options.has_tier || !(options.is_cut || options.is_network),
            "--tier excludes --cut, --disks and --network"
        );
        if options.clients.is_empty() {
            options.clients = CLIENTS.map(str::to_owned).into();
        }
        Ok(options)
    }
}

fn number<T: std::str::FromStr>(option: &str, text: &str) -> Result<T> {
    text.parse().ok().with_context(|| format!("{option} takes a number, not `{text}`"))
}

fn client(name: &str) -> Result<String> {
    let is_known = CLIENTS.contains(&name);
    ensure!(is_known, "--client is one of {}, not `{name}`", CLIENTS.join(", "));
    Ok(name.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Options> {
        Options::parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn without_options_all_clients_see_all_faults() {
        let options = parse("").unwrap();
        assert_eq!((options.faults, options.replicas, options.seed), (200, 3, None));
        assert_eq!(options.clients, CLIENTS);
        assert!(!options.is_cut);
    }

    #[test]
    fn options_are_read_and_clients_add_up() {
        let line = "--faults 8 --seed 7 --client java --client franz-go --program a/klamm";
        let options = parse(&format!("{line} --only kill --idle-partitions 3000")).unwrap();
        assert_eq!((options.only.as_str(), options.idle_partitions), ("kill", 3000));
        assert_eq!((options.faults, options.seed), (8, Some(7)));
        assert_eq!(options.clients, ["java", "franz-go"]);
        assert_eq!(options.program, Some("a/klamm".into()));
    }

    #[test]
    fn what_is_not_understood_is_an_error() {
        let check = |line: &str, message: &str| {
            assert_eq!(parse(line).unwrap_err().to_string(), message);
        };
        check("--faults many", "--faults takes a number, not `many`");
        check("--faults 0", "--faults is 1 at least: a run without faults proves nothing");
        check("--seed", "--seed needs a value");
        check("--replicas 2", "--replicas is 1 or 3");
        check("--network --cut", "--network goes with neither --cut nor --replicas");
        check("--secure --cut", "--secure goes with neither --cut nor --network");
        check("--disks --secure", "--disks excludes --cut, --network, --replicas and --secure");
        check("--tier --disks", "--tier excludes --cut, --disks and --network");
        check("--client c", "--client is one of java, librdkafka, franz-go, not `c`");
        check("slowly", "read arguments: `slowly` is not an option of chaos");
    }
}
