//! Connect strings: `host[:port],...[/chroot]`.

use std::str::FromStr;

use anyhow::{Context, Result, ensure};
use net::transport::Address;
use protocol::address::{Brackets, split_host_port};

use super::error::validate_path;

const DEFAULT_PORT: u16 = 2181;

#[derive(Debug)]
pub(crate) struct ConnectString {
    /// Never empty.
    pub(super) servers: Vec<Address>,
    /// Empty if there is none.
    pub(super) chroot: String,
}

/// The client's path for a path on the server. A path outside the chroot is unchanged.
pub(super) fn strip_chroot<'a>(chroot: &str, path: &'a str) -> &'a str {
    match path.strip_prefix(chroot) {
        Some("") => "/",
        Some(rest) if rest.starts_with('/') => rest,
        _ => path,
    }
}

impl FromStr for ConnectString {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> Result<Self> {
        let (servers, chroot) = text.find('/').map_or((text, "/"), |at| text.split_at(at));
        validate_path(chroot)?;
        let servers = servers.split(',').map(str::trim).filter(|server| !server.is_empty());
        let parse = |it| parse_address(it).with_context(|| format!("`{it}` is not HOST:PORT"));
        let servers = servers.map(parse).collect::<Result<Vec<_>>>()?;
        ensure!(!servers.is_empty(), "the connect string `{text}` names no server");
        Ok(Self { servers, chroot: chroot.trim_end_matches('/').to_owned() })
    }
}

fn parse_address(text: &str) -> Option<Address> {
    let (host, port, brackets) = split_host_port(text);
    let port = port.filter(|port| !port.is_empty()).map_or(Ok(DEFAULT_PORT), str::parse).ok()?;
    let host = if host.is_empty() { "localhost" } else { host };
    (brackets != Brackets::Unpaired).then(|| Address::new(host, port))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_and_the_chroot_are_optional() {
        let parsed: ConnectString = "a, b:1,[::1],[::1]:2,:3,/x/y".parse().unwrap();
        let servers = Vec::from_iter(parsed.servers.iter().map(Address::to_string));
        assert_eq!(servers, ["a:2181", "b:1", "[::1]:2181", "[::1]:2", "localhost:3"]);
        assert_eq!(parsed.chroot, "/x/y");
        assert_eq!("a/".parse::<ConnectString>().unwrap().chroot, "");
        for text in ["", "/x", "a:b", "a:65536", "[::1", "a/x/", "zk://a"] {
            assert!(text.parse::<ConnectString>().is_err(), "{text}");
        }
    }

    #[test]
    fn the_chroot_matches_whole_names() {
        assert_eq!(strip_chroot("/zoo", "/zoo"), "/");
        assert_eq!(strip_chroot("/zoo", "/zoo/a"), "/a");
        assert_eq!(strip_chroot("/zoo", "/zookeeper/config"), "/zookeeper/config");
    }
}
