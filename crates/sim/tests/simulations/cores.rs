//! Some seeds of the cores, and the check that a seed determines everything.

use sim::CoresCounters;
use std::process::Command;

const SEEDS: u64 = 60;

#[test]
fn no_invariant_breaks_and_enough_happens() {
    let mut total = CoresCounters::default();
    for seed in 1..=SEEDS {
        let outcome = sim::run_cores(seed);
        if let Some(violation) = outcome.violation {
            let (invariant, message) = (violation.invariant, violation.message);
            panic!("seed {seed} breaks {invariant}: {message}\n{}", violation.history.join("\n"));
        }
        total += outcome.counters;
    }
    assert_eq!(total.too_few(SEEDS), Vec::<String>::new());
}

#[test]
fn the_same_seed_prints_the_same_in_two_processes_and_another_does_not() {
    let first = print(7);
    assert!(first.starts_with("seed=7 hash="), "{first}");
    assert_eq!(print(7), first);
    let hash = |line: &str| line.split(' ').nth(1).map(str::to_owned);
    assert_ne!(hash(&print(8)), hash(&first));
}

fn print(seed: u64) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_sim"));
    let output = command.args(["--cores", "--seed", &seed.to_string()]).output();
    let output = output.expect("the program can be run");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).expect("reports are text")
}
