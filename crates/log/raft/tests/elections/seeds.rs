//! The seeds of the seeded tests.
//!
//! A seed determines a whole run, and each test must pass for every seed. By default a test runs a
//! few seeds from 0 on. `KLAMM_SIM_SEEDS=FIRST..END` selects other seeds.

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Runs `test` with each selected seed, or with the first `default_count` seeds. A failure does not
/// end the loop, so that a long run lists every seed that fails.
pub(crate) fn for_each_seed(default_count: u64, mut test: impl FnMut(u64)) {
    let seeds = selected_seeds().unwrap_or(0..default_count);
    println!("seeds {seeds:?}");
    let mut failures = Vec::new();
    for seed in seeds {
        if catch_unwind(AssertUnwindSafe(|| test(seed))).is_err() {
            println!("seed {seed} failed; KLAMM_SIM_SEEDS={seed}..{} replays it", seed + 1);
            failures.push(seed);
        }
    }
    assert!(failures.is_empty(), "{} seeds failed: {failures:?}", failures.len());
}

#[expect(clippy::disallowed_methods, reason = "the environment only selects the seeds")]
fn selected_seeds() -> Option<Range<u64>> {
    let text = std::env::var("KLAMM_SIM_SEEDS").ok()?;
    let parse = |(first, end): (&str, &str)| Some(first.parse().ok()?..end.parse().ok()?);
    let seeds = text.split_once("..").and_then(parse).filter(|seeds| !seeds.is_empty());
    Some(seeds.expect("KLAMM_SIM_SEEDS is FIRST..END, with FIRST below END"))
}
