//! Transactions as fast as they go.

use anyhow::Result;

use crate::bench::load::Load;
use crate::bench::process;
use crate::bench::warm_up::steady;
use crate::bench::{Bench, Figure};
use crate::launcher::{Program, Running};

const TOPIC: &str = "transactions";
const PARTITIONS: u32 = 6;
const MILLISECONDS: f64 = 1000.0;
/// With the default of 20 ms, Kafka's rate would measure this backoff and little else.
const SHORT_BACKOFF: &str = "add.partitions.to.txn.retry.backoff.ms=1\n";

pub(super) fn measure(bench: &Bench, program: &Program) -> Result<Vec<Figure>> {
    let folder = bench.fresh_folder()?;
    let running =
        Running::format_and_start_on(program, &folder, &[folder.join("data")], SHORT_BACKOFF)?;
    let load = Load::new(bench.root, running.address());
    load.create(TOPIC, PARTITIONS)?;
    let count = bench.size.transactions;
    let work = || load.transact(TOPIC, count);
    let (committed, used) = steady(|| process::watch(&[running.id()], work))?;
    running.stop()?;
    let [(_, anonymous_mib), ..] = used.memory.figures();
    Ok(vec![
        ("per_s", f64::from(count) / committed.seconds),
        ("cpu_ms", used.cpu_seconds * MILLISECONDS / f64::from(count)),
        ("commit_p50_ms", committed.p50_ms),
        ("commit_p99_ms", committed.p99_ms),
        ("anonymous_mib", anonymous_mib),
    ])
}
