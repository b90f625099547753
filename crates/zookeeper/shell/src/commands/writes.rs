//! `create`, `set`, `delete` and `deleteall`.

use anyhow::{Context, Result, bail, ensure};
use base64::Engine;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use znode::acl;
use znode::tree::Lifetime;
use znode::wire::{CreateMode, CreateRequest, ErrorCode};

use super::acls;
use super::arguments::Arguments;
use super::formats::print_requested_stat;
use crate::client::{ANY_VERSION, Client, Error};
use crate::console::Console;

const DEFAULT_BATCH_SIZE: i32 = 1000;
/// Accepts what Java's decoder accepts.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    GeneralPurposeConfig::new()
        .with_decode_padding_mode(DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true),
);

pub(super) fn create(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let [path] = arguments.required()?;
    let mode = create_mode(arguments)?;
    let ttl_ms = arguments.value("t").map(parse_ttl).transpose()?;
    let data = arguments.operands.get(1).map(|data| data.as_bytes().to_vec());
    let acl = match arguments.operands.get(2) {
        Some(text) => acls::parse(text, console)?,
        None => acl::world(acl::ALL),
    };
    ensure!(!acl.is_empty(), "KeeperErrorCode = InvalidACL\n{}", acls::EMPTY_ACL);
    let created = client.create(CreateRequest { path: path.to_owned(), data, acl, mode }, ttl_ms);
    if let Err(error @ Error::Code(ErrorCode::INVALID_ACL, _)) = &created {
        console.report(&error.client_message())?;
    }
    // ZooKeeper prints this to standard error too.
    Ok(console.report(&format!("Created {}", created?))?)
}

pub(super) fn set(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let [path, data] = arguments.required()?;
    let data = match arguments.has("b") {
        true => BASE64.decode(data).context("-b needs data in base64 format")?,
        false => data.into(),
    };
    let stat = client.set_data(path, data, arguments.version()?).wait()?;
    print_requested_stat(arguments, &stat, console)
}

pub(super) fn delete(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let [path] = arguments.required()?;
    // As in ZooKeeper, a version in the old syntax is ignored.
    if arguments.operands.len() > 1 {
        console.report(
            "'delete path [version]' has been deprecated. Please use 'delete [-v version] path' \
             instead.",
        )?;
    }
    Ok(client.delete(path, arguments.version()?).wait()?)
}

pub(super) fn delete_all(
    arguments: &Arguments<'_>,
    client: &Client,
    console: &mut Console<'_>,
) -> Result<()> {
    let [root] = arguments.required()?;
    let batch_size = arguments.value("b").map_or(Ok(DEFAULT_BATCH_SIZE), str::parse);
    let batch_size = batch_size.context("-b argument must be an int value")?;
    let mut subtree = client.subtree(root)?;
    subtree.reverse();
    if batch_size <= 0 {
        subtree.iter().try_for_each(|path| client.delete(path, ANY_VERSION).wait())?;
    } else if !client.delete_all(&subtree, batch_size as usize)? {
        console.report("Failed to delete some node(s) in the subtree!")?;
    }
    Ok(())
}

fn create_mode(arguments: &Arguments<'_>) -> Result<CreateMode> {
    let options =
        String::from_iter(["c", "e", "s", "t"].into_iter().filter(|it| arguments.has(it)));
    Ok(match options.as_str() {
        "" => CreateMode::PERSISTENT,
        "s" => CreateMode::PERSISTENT_SEQUENTIAL,
        "e" => CreateMode::EPHEMERAL,
        "es" => CreateMode::EPHEMERAL_SEQUENTIAL,
        "t" => CreateMode::TTL,
        "st" => CreateMode::TTL_SEQUENTIAL,
        "c" => CreateMode::CONTAINER,
        "et" | "est" => bail!("TTLs cannot be used with Ephemeral znodes"),
        "ct" => bail!("TTLs cannot be used with Container znodes"),
        _ => bail!(
            "-c cannot be combined with -s or -e. Containers cannot be ephemeral or sequential."
        ),
    })
}

fn parse_ttl(text: &str) -> Result<i64> {
    let ttl_ms = text.parse().context("-t argument must be a long value")?;
    let max = Lifetime::TTL_MS_MAX;
    ensure!((1..=max).contains(&ttl_ms), "ttl must be positive and cannot be larger than: {max}");
    Ok(ttl_ms)
}
