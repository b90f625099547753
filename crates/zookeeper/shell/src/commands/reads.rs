//! `ls`, `get`, `stat`, `getAllChildrenNumber` and `sync`.

use anyhow::Result;
use base64::prelude::{BASE64_STANDARD, Engine};
use terminal::json_line::Object;
use znode::wire::{ReadRequest, Request};

use super::arguments::Arguments;
use super::formats::{hex_dump, print_list, print_requested_stat, print_stat};
use crate::client::{Client, Error, WithStat};
use crate::console::Console;

const LS_HELP: &str =
    "usage: ls [options] path\n -?   help\n -R   recurse\n -s   stat\n -w   watch";

pub(super) fn list(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    if arguments.has("?") {
        console.print(LS_HELP)?;
    }
    let (path, watch) = path_and_watch(arguments, "ls", "[-w]", console)?;
    if arguments.has("R") {
        return client.walk(path, watch, |paths| {
            let rows = paths.iter().map(|path| Object::new().with("path", path.as_str()));
            let lines = || paths.iter().flat_map(|path| [path, "\n"]).collect();
            Ok(console.out()?.rows(rows, lines)?)
        });
    }
    let request = |path| Request::GetChildren2(ReadRequest { path, watch });
    let WithStat(names, stat) = client.request(path, request).wait()?;
    print_list("children", names, console)?;
    print_requested_stat(arguments, &stat, console)
}

pub(super) fn get(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let (path, watch) = path_and_watch(arguments, "get", "[-s] [-w]", console)?;
    let WithStat(data, stat) = client.data(path, watch).wait()?;
    let text = match data.as_deref().unwrap_or(b"null") {
        bytes if arguments.has("x") => hex_dump(bytes),
        bytes if arguments.has("b") => BASE64_STANDARD.encode(bytes),
        bytes => String::from_utf8_lossy(bytes).into_owned(),
    };
    let row = std::iter::once_with(|| Object::new().with("data", data.map(|_| text.as_str())));
    console.out()?.rows(row, || format!("{text}\n"))?;
    print_requested_stat(arguments, &stat, console)
}

pub(super) fn stat(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let (path, watch) = path_and_watch(arguments, "stat", "[-w]", console)?;
    print_stat(&client.stat(path, watch).wait()?, console)
}

pub(super) fn count_descendants(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let [path] = arguments.required()?;
    let count: i32 = client.request(path, Request::GetAllChildrenNumber).wait()?;
    Ok(console.out()?.rows([Object::new().with("count", count)], || format!("{count}\n"))?)
}

pub(super) fn sync(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let [path] = arguments.required()?;
    Ok(match client.request(path, Request::Sync).wait() {
        Ok(()) => console.print("Sync is OK"),
        Err(Error::Code(code, _)) => console.print(&format!("Sync has failed. rc={}", code.0)),
        Err(error) => return Err(error.into()),
    }?)
}

/// In the syntax of ZooKeeper 3.4, any second operand sets a watch.
fn path_and_watch<'a>(
    arguments: &Arguments<'a>,
    name: &str,
    options: &str,
    console: &mut Console<'_>,
) -> Result<(&'a str, bool)> {
    let [path] = arguments.required()?;
    let is_old_syntax = arguments.operands.len() > 1;
    if is_old_syntax {
        console.report(&format!(
            "'{name} path [watch]' has been deprecated. Please use '{name} {options} path' instead."
        ))?;
    }
    Ok((path, is_old_syntax || arguments.has("w")))
}
