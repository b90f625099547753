//! The time of a start after a kill.
//!
//! The node is killed after 2,000,000 records of 1 KiB were written to 1,000 partitions. The start
//! lasts until the first ApiVersions response, and all records are then read back.

use std::fs;

use anyhow::{Context, Result};

use super::load::Load;
use super::servers::Server;
use super::{Bench, Figure};
use crate::launcher::Running;

const TOPIC: &str = "stream";

/// Time until a server answers after it was killed with many partitions full of records. All
/// records are read afterwards.
pub(super) fn recovery(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    let folder = bench.fresh_folder()?;
    let program = bench.program(server);
    let running = Running::format_and_start(program, &folder)?;
    let address = running.address();
    let load = Load::new(bench.root, address);
    load.create(TOPIC, bench.size.recovery_partitions)?;
    load.produce(TOPIC, bench.size.recovery_records, "1")?;
    running.kill();
    let running = Running::start(program, &folder, address.port())?;
    let ready_ms = running.ready_ms();
    load.consume(TOPIC, bench.size.recovery_records)?;
    running.kill();
    fs::remove_dir_all(folder).context("remove the server's folder")?;
    Ok(vec![("ready_ms", ready_ms)])
}
