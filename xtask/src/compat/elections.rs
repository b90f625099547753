//! The random faults of Raft's election tests with fresh seeds. `cargo test` always runs the same
//! few seeds, which find nothing new after their first pass.

use std::path::Path;

use anyhow::Result;

use crate::workspace;

const SEED_COUNT: u64 = 1000;

pub(super) fn run_fresh_seeds(root: &Path) -> Result<()> {
    let first = u64::from(fastrand::u32(..));
    let seeds = format!("{first}..{}", first + SEED_COUNT);
    println!("KLAMM_SIM_SEEDS={seeds}");
    let mut test = workspace::whole(root, "test");
    test.args(["--test", "elections", "no_fault"]);
    workspace::run(test.env("KLAMM_SIM_SEEDS", seeds))
}
