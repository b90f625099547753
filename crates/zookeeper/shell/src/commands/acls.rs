//! `getAcl` and `setAcl`, and the text form of an ACL: `scheme:id:permissions,...`.

use std::io;

use anyhow::{Result, ensure};
use terminal::json_line::Object;
use znode::acl::{ADMIN, CREATE, DELETE, READ, WRITE};
use znode::wire::{Acl, Id, Request, SetAcl, Stat};

use super::arguments::Arguments;
use super::formats::print_requested_stat;
use crate::client::{Client, WithStat};
use crate::console::Console;

/// The Java client rejects an empty ACL itself, without naming the path.
pub(super) const EMPTY_ACL: &str = "Acl is not valid : null";
const PERMISSIONS: [(char, i32); 5] =
    [('c', CREATE), ('d', DELETE), ('r', READ), ('w', WRITE), ('a', ADMIN)];
/// The number of writes that `setAcl -R` pipelines.
const IN_FLIGHT_MAX: usize = 256;

pub(super) fn get(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let [path] = arguments.required()?;
    let WithStat::<Vec<Acl>>(acl, stat) = client.request(path, Request::GetAcl).wait()?;
    for Acl { permissions, id: Id { scheme, id } } in acl {
        let granted = PERMISSIONS.iter().filter(|(_, bit)| permissions & bit != 0);
        let letters = String::from_iter(granted.map(|(letter, _)| letter));
        let text = format!("'{},'{}\n: {letters}\n", escape(&scheme), escape(&id));
        let row = Object::new().with("scheme", scheme).with("id", id).with("permissions", letters);
        console.out()?.rows([row], || text)?;
    }
    print_requested_stat(arguments, &stat, console)
}

pub(super) fn set(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let [path, acl] = arguments.required()?;
    let (acl, version) = (parse(acl, console)?, arguments.version()?);
    ensure!(!acl.is_empty(), EMPTY_ACL);
    let request = |path| Request::SetAcl(SetAcl { path, acl: acl.clone(), version });
    let set = |path: &str| client.request::<Stat>(path, request);
    if !arguments.has("R") {
        return print_requested_stat(arguments, &set(path).wait()?, console);
    }
    client.walk(path, false, |paths| {
        for batch in paths.chunks(IN_FLIGHT_MAX) {
            let pending = Vec::from_iter(batch.iter().map(|path| set(path)));
            for error in pending.into_iter().filter_map(|pending| pending.wait().err()) {
                console.print(&error.client_message())?;
            }
        }
        Ok(())
    })
}

/// As in ZooKeeper, malformed entries and unknown letters are reported and skipped.
pub(super) fn parse(text: &str, console: &mut Console<'_>) -> io::Result<Vec<Acl>> {
    let mut acl = Vec::new();
    for entry in text.trim_end_matches(',').split(',') {
        let (scheme, rest) = entry.split_once(':').unwrap_or_default();
        let Some((id, letters)) = rest.rsplit_once(':') else {
            console.report(&format!("{entry} does not have the form scheme:id:perm"))?;
            continue;
        };
        let mut permissions = 0;
        for letter in letters.chars() {
            match PERMISSIONS.iter().find(|(known, _)| *known == letter) {
                Some((_, bit)) => permissions |= bit,
                None => console.report(&format!("Unknown perm type: {letter}"))?,
            }
        }
        acl.push(Acl { permissions, id: Id::new(scheme, id) });
    }
    Ok(acl)
}

/// A string in the text form of a Jute record.
fn escape(text: &str) -> String {
    String::from_iter(text.chars().map(|character| match character {
        '\0' | '\n' | '\r' | ',' | '}' | '%' => format!("%{:02X}", u32::from(character)),
        _ => character.to_string(),
    }))
}
