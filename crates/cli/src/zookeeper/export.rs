//! `klamm zookeeper export`: a server's state as the files of Apache ZooKeeper.

use std::num::NonZeroUsize;
use std::path::absolute;
use std::process::ExitCode;

use anyhow::{Context, Result};
use process::Control;
use storage::disk::RealDisk;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;
use zookeeper::Exported;

use super::configuration::{Configuration, OVERRIDE};

pub(crate) const CONTROL: Control = Control {
    about: "Writes this server's znodes and sessions to DIR/version-2, on which Apache ZooKeeper \
            and Klamm can start. FILE is the server's zoo.cfg. For a backup, the server may be \
            running; for a migration, stop all servers first and export each of them.",
    options: &[OVERRIDE, OptionSpec::HELP],
    operand: "DIR [FILE]",
};

pub(crate) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((values, operands)) = CONTROL.read_with_operands(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let (config, _) = Configuration::of_arguments(operands.get(1), &values)?.load()?;
    let target = absolute(&operands[0]).context("resolve DIR")?;
    let disk = RealDisk::new(NonZeroUsize::MIN.saturating_add(7));
    let Exported { snapshot, zxid, znode_count, session_count } =
        process::runtime::run(async { Ok(zookeeper::export(&disk, &config, &target).await?) })?;
    let row = Object::new().with("file", snapshot.display().to_string());
    let row = row.with("zxid", zxid.to_string()).with("znodes", znode_count as u64);
    let content = format!("{znode_count} znodes and {session_count} sessions");
    let mut text = format!("exported {content} at zxid {zxid} to {}\n", snapshot.display());
    if config.members.len() > 1 {
        text += "this server may be behind: among the exports of a stopped majority, the highest \
            zxid has every acknowledged write\n";
    }
    out.rows([row.with("sessions", session_count as u64)], || text)?;
    Ok(ExitCode::SUCCESS)
}
