//! `config`, `reconfig` and `version`. The chroot does not apply to them.

use anyhow::{Context, Result, anyhow, ensure};
use znode::path::CONFIG;
use znode::wire::{ReadRequest, ReconfigRequest, Request};

use super::arguments::Arguments;
use super::formats::print_requested_stat;
use crate::client::{ANY_VERSION, Client, WithStat};
use crate::console::Console;
use crate::properties::parse_properties;

pub(super) fn config(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let read = ReadRequest { path: CONFIG.to_owned(), watch: arguments.has("w") };
    let WithStat::<String>(text, stat) = client.submit(CONFIG, Request::GetData(read)).wait()?;
    console.print(&if arguments.has("c") { client_addresses(&text)? } else { text })?;
    print_requested_stat(arguments, &stat, console)
}

pub(super) fn reconfigure(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let is_incremental = arguments.has("add") || arguments.has("remove");
    let is_complete = arguments.has("file") || arguments.has("members");
    ensure!(is_incremental || is_complete, arguments.usage);
    let version = arguments.value("v").map(|text| i64::from_str_radix(text, 16)).transpose();
    let version = version.context("-v must be followed by a long (configuration version)")?;
    ensure!(
        !(is_incremental && is_complete),
        "Can't use -file or -members together with -add or -remove (mixing incremental and \
         non-incremental modes is not allowed)"
    );
    ensure!(
        !(arguments.has("file") && arguments.has("members")),
        "Can't use -file and -members together (conflicting non-incremental modes)"
    );
    let list = |option| arguments.value(option).map(|list| list.to_lowercase().into_bytes());
    let read = |path| read_members(path).map_err(|it| anyhow!("Error processing {path}: {it}"));
    let request = Request::Reconfig(ReconfigRequest {
        joining: list("add"),
        leaving: list("remove"),
        members: arguments.value("file").map(read).transpose()?.or(list("members")),
        config_id: version.unwrap_or(ANY_VERSION.into()),
    });
    let WithStat::<String>(text, stat) = client.submit("", request).wait()?;
    console.print(&format!("Committed new configuration:\n{text}"))?;
    print_requested_stat(arguments, &stat, console)
}

pub(super) fn version(
    arguments: &Arguments<'_>,
    _: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    ensure!(arguments.operands.is_empty(), arguments.usage);
    Ok(console.print(&format!("ZooKeeper CLI version: {}", zookeeper::VERSION))?)
}

/// The version of a configuration and its connect string, in the order of Java's `Properties`.
fn client_addresses(text: &str) -> Result<String> {
    let properties = parse_properties(text.as_bytes())?;
    let mut entries = Vec::from_iter(&properties);
    java::hash::sort(&mut entries, |(key, _)| java::hash::string(key));
    let servers = entries.iter().filter(|(key, _)| key.starts_with("server."));
    let addresses = servers.map(|(_, server)| server.split_once(';').unwrap_or_default().1);
    let version = properties.get("version").map_or("", String::as_str);
    Ok(format!("{version} {}", Vec::from_iter(addresses).join(",")))
}

/// The lines of a configuration file that describe the ensemble. Other lines may have passwords.
fn read_members(path: &str) -> Result<Vec<u8>> {
    let mut properties = parse_properties(&std::fs::read(path)?)?;
    properties
        .retain(|key, _| ["server.", "group.", "weight."].iter().any(|it| key.starts_with(it)));
    ensure!(!properties.is_empty(), "the file names no server");
    let lines = Vec::from_iter(properties.iter().map(|(key, value)| format!("{key}={value}")));
    Ok(lines.join("\n").into_bytes())
}
