//! The chores of this workspace, run as `cargo xtask <chore>`.
//!
//! This file only finds the chore. What several chores need lives in [`stages`] (run named pieces
//! of work in order and say what took how long) and [`workspace`] (where the tree is).

#![forbid(unsafe_code)]
#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a chore talks to the person who started it"
)]

mod bench;
mod certificates;
mod chaos;
mod ci;
mod codegen;
mod compat;
mod compat_page;
mod dist;
mod docs;
mod fuzz;
mod latest_release;
mod launcher;
mod mutants;
mod own_process;
mod replay;
mod rotation;
mod stages;
mod tidy;
mod tool;
mod workspace;

use std::process::ExitCode;

use anyhow::{Result, bail};

const USAGE: &str = "usage: cargo xtask <chore>
  tidy                     check what no compiler checks: layers, fences, sizes, names, pages
  ci                       the whole gate: format, tidy, dependencies, lints, tests, documentation
  ci --full                the same, then the checks for macOS, of a node alone and of the size
  ci --only STAGE...       some of these stages
  ci --except STAGE...     all but some of the default stages
  rotation [--list] [--jobs N] [--budget SECONDS] [--limit SECONDS] [--background FILE]
                           run the checks of .ci/checks.txt that this commit gets
  rotation --all [--list] [--jobs N]
                           run every check that has not yet passed at this commit, oldest first
  soak [--list | COMMAND]  run the checks that are too long for .ci/run, or one of them
  codegen [--check]        write the generated code from the message definitions
  docs [--check]           write the pages that are made from the tree
  docs --site              render the manual into target/site; needs mdBook
  dist [--pgo | --program PATH] [artifact]...
                           build the image and the packages into target/dist, with checksums
  compat [scenario]...     compare with Apache Kafka itself; needs Java 17, Maven, Python 3, Go,
                           Node.js
  compat --full            run all scenarios instead of those of [always]
  compat --program PATH [scenario]...
                           compare another build of klamm
  compat clients [client]...
                           have other people's clients see at Klamm what they saw at Apache Kafka
  compat clients-secured [client]...
                           the same over SASL_SSL, as a user with ACLs
  compat clients-kafka [client]... [--record | --secured]
                           ask Apache Kafka what the clients ask Klamm; record what they see
  compat record-counts [--record]
                           check or store the allocations and system calls per record; needs strace
  bench [--rounds N] [--kafka-rounds N] [--stall-repeats N] [--only SCENARIO,...] [--quick]
        [--page [--all]] [--program PATH [--commit ID]] [--null PATH]
        [txn | cluster | rates | neighbors | failover | client | streams | connect | limit]
        [zookeeper | console | groups | schemas | tiered | --scale]
        [balance | fsync | --recovery | --again]
                           measure beside Apache Kafka; needs Java 17, Maven, Go
  bench --beside PROGRAM [--all] [the same options]
                           measure beside another build of klamm, or for streams of load-streams;
                           --all adds Apache Kafka and the null server
  chaos [--faults N] [--seed S] [--client java|librdkafka|franz-go]... [--program PATH]
        [--replicas 1 | --cut | --network | --disks] [--secure] [--idle-partitions N]
        [--tier] [--queue] [--balancer] [--only TEXT] [--keep]
                           have a cluster fail again and again while clients write and read; needs
                           Java 17, Maven, Python 3, Go
  replay --seed N [--steps M] [--count K] [--streams]
                           simulate a cluster twice, event by event the same
  mutants [--quick] [--only NAME]... [--part K/N]
                           put known bugs into the code, and show what finds them
  mutants --list           describe the known bugs
  fuzz <target> <seconds>  run a fuzz target, or all; needs cargo-fuzz and a nightly compiler";

fn main() -> ExitCode {
    let command = Vec::from_iter(std::env::args().skip(1)).join(" ");
    match rotation::recorded(&command, run) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn run() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let Some((chore, rest)) = arguments.split_first() else {
        bail!("{USAGE}");
    };
    let root = workspace::root()?;
    match (chore.as_str(), rest) {
        ("tidy", []) => tidy::run(&root),
        ("ci", []) => ci::run(&root),
        ("ci", [full]) if full == "--full" => ci::run_full(&root),
        ("ci", [only, names @ ..]) if only == "--only" && !names.is_empty() => {
            ci::run_only(&root, names)
        }
        ("ci", [except, names @ ..]) if except == "--except" => ci::run_except(&root, names),
        ("rotation", arguments) => rotation::run(&root, arguments),
        ("soak", arguments) => rotation::soak(&root, arguments),
        ("codegen", rest) => codegen::run(&root, rest),
        ("docs", []) => docs::write(&root),
        ("docs", [check]) if check == "--check" => docs::check(&root),
        ("docs", [site]) if site == "--site" => docs::site::build(&root),
        ("dist", arguments) => dist::run(&root, arguments),
        ("fuzz", [target, seconds]) => fuzz::run(&root, target, seconds),
        ("mutants", arguments) => mutants::run(&root, arguments),
        ("replay", arguments) => replay::run(&root, arguments),
        ("bench", arguments) => bench::run(&root, arguments),
        ("chaos", arguments) => chaos::run(&root, arguments),
        ("compat", scenarios) => compat::run(&root, scenarios),
        _ => bail!("run `{}`: not a chore\n{USAGE}", arguments.join(" ")),
    }
}
