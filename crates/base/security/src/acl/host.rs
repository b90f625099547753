//! The host of an ACL, parsed once so that a check compares numbers.
//!
//! Kafka compares the host with the text of the client's address. An address therefore matches
//! only in Java's spelling (`0:0:0:0:0:0:0:1`, not `::1`), and a host name never matches.

use std::net::IpAddr;

use super::binding::WILDCARD;

/// An address in the spelling that an ACL must use.
pub fn host_text(address: IpAddr) -> String {
    match address.to_canonical() {
        IpAddr::V4(address) => address.to_string(),
        IpAddr::V6(address) => address.segments().map(|segment| format!("{segment:x}")).join(":"),
    }
}

/// Single addresses sort last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum HostPattern {
    Any,
    /// The addresses of the same family that share their first `prefix_bits` with `network`.
    Range {
        network: IpAddr,
        prefix_bits: u8,
    },
    Nothing,
    /// In its canonical form.
    Address(IpAddr),
}

impl HostPattern {
    pub(super) fn parse(host: &str) -> Self {
        if host == WILDCARD { Self::Any } else { Self::parse_range(host).unwrap_or(Self::Nothing) }
    }

    fn parse_range(host: &str) -> Option<Self> {
        let Some((network, length)) = host.split_once('/') else {
            let address = host.parse().ok().filter(|address| host_text(*address) == host);
            return address.map(Self::Address);
        };
        // Clients with an IPv4-mapped address count as IPv4, so such a range could never match.
        let network = network.parse().ok().filter(|it: &IpAddr| it.to_canonical() == *it)?;
        let is_number = length.bytes().all(|byte| byte.is_ascii_digit());
        let prefix_bits =
            length.parse().ok().filter(|bits| is_number && *bits <= width(network))?;
        Some(Self::Range { network, prefix_bits })
    }

    pub(super) fn matches(self, address: IpAddr) -> bool {
        match self {
            Self::Any => true,
            Self::Nothing => false,
            Self::Address(own) => own == address.to_canonical(),
            Self::Range { network, prefix_bits } => {
                let shared_bits = match (network, address.to_canonical()) {
                    (IpAddr::V4(a), IpAddr::V4(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
                    (IpAddr::V6(a), IpAddr::V6(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
                    _ => return false,
                };
                shared_bits >= u32::from(prefix_bits)
            }
        }
    }
}

const fn width(address: IpAddr) -> u8 {
    if address.is_ipv4() { 32 } else { 128 }
}
