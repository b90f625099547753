//! `setquota`, `listquota` and `delquota`. The protocol has no requests for quotas: the client
//! edits the znodes below `/zookeeper/quota`.
//!
//! Invariant: no quota is created above or below another quota.

use anyhow::{Result, bail, ensure};
use znode::acl;
use znode::path::{QUOTA, ancestry};
use znode::tree::{LIMITS_NAME, Quota, USAGE_NAME, quota_path};
use znode::wire::{CreateMode, CreateRequest, ErrorCode};

use super::arguments::{Arguments, parse_error};
use crate::client::{ANY_VERSION, Client, Error, WithStat};
use crate::console::Console;

const NO_LIMIT: i64 = -1;
const NO_LIMITS: Quota = Quota {
    count: NO_LIMIT,
    bytes: NO_LIMIT,
    hard_count: Some(NO_LIMIT),
    hard_bytes: Some(NO_LIMIT),
};
const NO_USAGE: Quota = Quota { count: 0, bytes: 0, hard_count: None, hard_bytes: None };

pub(super) fn set(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let Some((option, value)) = arguments.only_option()? else {
        let message = "Missing required option: [-n num soft quota, -b bytes soft quota, -N num \
                       hard quota, -B bytes hard quota]";
        return Err(parse_error("MissingOption", message));
    };
    let [path] = arguments.required()?;
    // As in ZooKeeper, these two rejections have the exit code 0.
    if path.starts_with(QUOTA) {
        return Ok(console.report(&format!("cannot set a quota under the path: {QUOTA}"))?);
    }
    let limit = match parse_limit(option, value) {
        Ok(limit) => limit,
        Err(message) => return Ok(console.report(message)?),
    };
    ensure!(exists(client, path)?, "{path} does not exist.");
    check_nesting(client, path)?;
    let (limits_path, usage_path) = (quota_path(path, LIMITS_NAME), quota_path(path, USAGE_NAME));
    for parent in Vec::from_iter(ancestry(&limits_path).skip(1)).into_iter().rev() {
        create_if_missing(client, parent, None)?;
    }
    let existing = read(client, &limits_path)?;
    let limits = with_limit(existing.unwrap_or(NO_LIMITS), option, limit);
    if !create_if_missing(client, &limits_path, Some(limits))? {
        client.set_data(&limits_path, limits.to_string().into(), ANY_VERSION).wait()?;
    }
    // The server replaces the zeros with the usage.
    create_if_missing(client, &usage_path, Some(NO_USAGE))?;
    let usage = read(client, &usage_path)?.unwrap_or(NO_USAGE);
    for (unit, used, soft, hard) in [
        ("count", usage.count, limits.count, limits.hard_count),
        ("bytes", usage.bytes, limits.bytes, limits.hard_bytes),
    ] {
        if [soft, hard.unwrap_or(NO_LIMIT)].iter().any(|limit| (0..used).contains(limit)) {
            console.print(&format!(
                "[Warning]: the {unit} quota you create is less than the existing {unit}:{used}"
            ))?;
        }
    }
    Ok(())
}

pub(super) fn list(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let [path] = arguments.required()?;
    let limits_path = quota_path(path, LIMITS_NAME);
    console.report(&format!("absolute path is {limits_path}"))?;
    let found = read(client, &limits_path)?.zip(read(client, &quota_path(path, USAGE_NAME))?);
    let Some((limits, usage)) = found else {
        return Ok(console.report(&format!("quota for {path} does not exist."))?);
    };
    console.print(&format!("Output quota for {path} {limits}"))?;
    Ok(console.print(&format!("Output stat for {path} {usage}"))?)
}

pub(super) fn delete(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let (option, [path]) = (arguments.only_option()?, arguments.required()?);
    let limits_path = quota_path(path, LIMITS_NAME);
    let Some(limits) = read(client, &limits_path)? else {
        return Ok(console.print(&format!("Quota does not exist for {path}"))?);
    };
    if let Some((option, _)) = option {
        let limits = with_limit(limits, option, NO_LIMIT);
        client.set_data(&limits_path, limits.to_string().into(), ANY_VERSION).wait()?;
        return Ok(());
    }
    client.delete(&limits_path, ANY_VERSION).wait()?;
    client.delete(&quota_path(path, USAGE_NAME), ANY_VERSION).wait_unless(ErrorCode::NO_NODE)?;
    for parent in ancestry(&limits_path).skip(1).take_while(|parent| parent.len() > QUOTA.len()) {
        if !client.children(parent, false).wait()?.is_empty() {
            break;
        }
        client.delete(parent, ANY_VERSION).wait()?;
    }
    Ok(())
}

fn parse_limit(option: &str, value: &str) -> Result<i64, &'static str> {
    match (option, value.parse()) {
        (_, Err(_)) => Err("NumberFormatException happens when parsing the option value"),
        ("n" | "N", Ok(..=0)) => Err("the num quota must be greater than zero"),
        (_, Ok(..0)) => Err("the bytes quota must be greater than or equal to zero"),
        (_, Ok(limit)) => Ok(limit),
    }
}

fn with_limit(limits: Quota, option: &str, limit: i64) -> Quota {
    match option {
        "n" => Quota { count: limit, ..limits },
        "b" => Quota { bytes: limit, ..limits },
        "N" => Quota { hard_count: Some(limit), ..limits },
        _ => Quota { hard_bytes: Some(limit), ..limits },
    }
}

fn check_nesting(client: &Client, path: &str) -> Result<()> {
    let (root, suffix) = (format!("{QUOTA}{path}"), format!("/{LIMITS_NAME}"));
    if exists(client, &root)? {
        client.walk(&root, false, |paths| {
            let mut limited = paths.iter().filter_map(|it| it[QUOTA.len()..].strip_suffix(&suffix));
            match limited.find(|limited| *limited != path) {
                Some(child) => bail!("{path} has a child {child} which has a quota"),
                None => Ok(()),
            }
        })?;
    }
    for parent in ancestry(path).skip(1).filter(|parent| *parent != "/") {
        let has_quota = exists(client, &quota_path(parent, LIMITS_NAME))?;
        ensure!(!has_quota, "{path} has a parent {parent} which has a quota");
    }
    Ok(())
}

/// Returns whether it has created the znode.
fn create_if_missing(client: &Client, path: &str, quota: Option<Quota>) -> Result<bool, Error> {
    // An existing znode needs no CREATE permission on its parent.
    if exists(client, path)? {
        return Ok(false);
    }
    let request = CreateRequest {
        path: path.to_owned(),
        data: quota.map(|quota| quota.to_string().into()),
        acl: acl::world(acl::ALL),
        mode: CreateMode::PERSISTENT,
    };
    match client.create(request, None) {
        Err(Error::Code(ErrorCode::NODE_EXISTS, _)) => Ok(false),
        created => created.map(|_| true),
    }
}

fn exists(client: &Client, path: &str) -> Result<bool, Error> {
    Ok(client.stat(path, false).wait_unless(ErrorCode::NO_NODE)?.is_some())
}

fn read(client: &Client, path: &str) -> Result<Option<Quota>, Error> {
    let found = client.data(path, false).wait_unless(ErrorCode::NO_NODE)?;
    Ok(found.map(|WithStat(data, _)| Quota::parse(&data.unwrap_or_default())))
}
