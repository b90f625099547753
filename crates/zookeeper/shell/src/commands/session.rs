//! The commands about the session: its identities, watches and ephemeral znodes.

use anyhow::{Result, bail, ensure};
use security::Secret;
use terminal::json_line::Object;
use znode::wire::{AuthPacket, Id, Request, WatchRequest};

use super::arguments::Arguments;
use super::formats::print_list;
use crate::client::{Client, WatchMode, WatcherType, validate_path};
use crate::console::Console;

pub(super) fn add_auth(
    arguments: &Arguments<'_>,
    client: &Client,
    _: &mut Console<'_>,
) -> Result<()> {
    let [scheme] = arguments.required()?;
    let credentials = Secret::new(arguments.operands.get(1).copied().unwrap_or_default());
    let packet = AuthPacket { kind: 0, scheme: scheme.to_owned(), credentials };
    // A rejection is reported as an event, and a reconnect sends the credentials again.
    _ = client.submit::<()>("", Request::Auth(packet)).wait();
    Ok(())
}

pub(super) fn list_identities(
    _: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let identities: Vec<Id> = client.submit("", Request::WhoAmI(())).wait()?;
    let out = console.out()?;
    out.heading("Auth scheme: User")?;
    for Id { scheme, id } in identities {
        let text = format!("{scheme}: {id}\n");
        out.rows([Object::new().with("scheme", scheme).with("user", id)], || text)?;
    }
    Ok(())
}

pub(super) fn add_watch(
    arguments: &Arguments<'_>,
    client: &Client,
    _: &mut Console<'_>,
) -> Result<()> {
    let [path] = arguments.required()?;
    ensure!(arguments.operands.len() == 1, arguments.usage);
    let mode = match arguments.value("m").map(str::to_uppercase).as_deref() {
        Some("PERSISTENT") => WatchMode::Persistent,
        Some("PERSISTENT_RECURSIVE") | None => WatchMode::Recursive,
        Some(_) => bail!(arguments.usage),
    };
    let request = |path| Request::AddWatch(WatchRequest { path, kind: mode as i32 });
    Ok(client.request(path, request).wait()?)
}

pub(super) fn remove_watches(
    arguments: &Arguments<'_>,
    client: &Client,
    _: &mut Console<'_>,
) -> Result<()> {
    let [path] = arguments.required()?;
    let kinds = [
        ("c", WatcherType::Children),
        ("d", WatcherType::Data),
        ("p", WatcherType::Persistent),
        ("r", WatcherType::Recursive),
    ];
    let selected = kinds.into_iter().find(|(option, _)| arguments.has(option));
    let kind = selected.map_or(WatcherType::Any, |(_, kind)| kind);
    Ok(client.remove_watches(path, kind, arguments.has("l")).wait()?)
}

/// As in ZooKeeper, the chroot applies neither to the prefix nor to the result.
pub(super) fn list_ephemerals(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let prefix = arguments.operands.first().copied().unwrap_or("/");
    validate_path(prefix)?;
    let paths = client.submit("", Request::GetEphemerals(prefix.to_owned())).wait()?;
    print_list("ephemerals", paths, console)
}

pub(super) fn close(_: &Arguments<'_>, client: &Client, _: &mut Console<'_>) -> Result<()> {
    client.close();
    Ok(())
}
