//! Runs each fuzz target on its seeds. A target panics if an input breaks one of its invariants.

#![allow(clippy::unwrap_used, reason = "a failure here fails a test")]

use fuzz_targets::seeds;

macro_rules! seed_tests {
    ($($target:ident),*) => {
        const TARGETS: &[&str] = &[$(stringify!($target)),*];

        $(
            #[test]
            fn $target() {
                for seed in seeds::of_target(stringify!($target)).unwrap() {
                    fuzz_targets::$target::run(&seed);
                }
            }
        )*
    };
}

seed_tests!(
    jaas,
    jute,
    oauth,
    principal_rules,
    record_batches,
    request,
    response,
    sasl,
    schemas,
    stores,
    zookeeper_packets
);

#[test]
fn every_program_of_the_fuzzer_has_a_test() {
    let programs = std::fs::read_dir("../../fuzz/fuzz_targets").unwrap();
    let mut programs: Vec<_> = programs.map(|entry| entry.unwrap().path()).collect();
    programs.sort();
    let names: Vec<_> = programs.iter().map(|path| path.file_stem().unwrap()).collect();
    assert_eq!(names, TARGETS);
}

#[test]
fn golden_samples_are_seeds() {
    for target in ["request", "response", "record_batches"] {
        assert!(seeds::of_target(target).unwrap().len() > 50, "{target}");
    }
}

#[test]
fn a_golden_line_is_version_case_and_bytes() {
    let text = "# Heartbeat\n0 absent 00ff\n4 empty \n";
    assert_eq!(seeds::samples(text).unwrap(), [(0, vec![0x00, 0xff]), (4, Vec::new())]);
    assert!(seeds::samples("0 absent 0g").is_err());
}
