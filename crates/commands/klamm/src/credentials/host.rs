//! The host name or IP address of a node.
//!
//! Invariant: a host contains no character that is special in a properties file or in a shell.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use anyhow::{Error, Result, ensure};

const NAME_BYTES_MAX: usize = 253;
const LABEL_BYTES_MAX: usize = 63;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Host {
    /// A host name in lowercase.
    Name(String),
    Address(IpAddr),
}

impl Host {
    pub(crate) fn is_loopback(&self) -> bool {
        match self {
            Self::Name(name) => name == "localhost",
            Self::Address(address) => address.is_loopback(),
        }
    }
}

impl FromStr for Host {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        if let Ok(address) = text.parse::<IpAddr>() {
            ensure!(!address.is_unspecified(), "{text} is not an address to connect to");
            return Ok(Self::Address(address));
        }
        let is_label = |label: &str| {
            (1..=LABEL_BYTES_MAX).contains(&label.len())
                && label.trim_matches('-') == label
                && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
        };
        // A name that ends in a number is a mistyped address.
        let is_number = |label: &str| label.bytes().all(|byte| byte.is_ascii_digit());
        ensure!(
            text.len() <= NAME_BYTES_MAX
                && text.split('.').all(is_label)
                && !text.rsplit('.').next().is_some_and(is_number),
            "{text:?} is neither an IP address nor a host name of letters, digits, hyphens and dots"
        );
        Ok(Self::Name(text.to_ascii_lowercase()))
    }
}

/// Prints an IPv6 address without brackets.
impl fmt::Display for Host {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Name(name) => formatter.write_str(name),
            Self::Address(address) => write!(formatter, "{address}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_and_addresses_are_hosts() {
        for text in ["kafka-1.example.com", "K1", "10.0.0.1", "2001:db8::1"] {
            assert_eq!(text.parse::<Host>().unwrap().to_string(), text.to_lowercase());
        }
        let long = "a".repeat(LABEL_BYTES_MAX + 1);
        let names = ["", "a\nb=c", "a b", "a_b", "-a", "a..b", "a.", "*.a", "ä", "${a}", &long];
        for text in names.into_iter().chain(["10.0.0.256", "0.0.0.0", "::"]) {
            let message = text.parse::<Host>().unwrap_err().to_string();
            assert_eq!(message.lines().count(), 1, "{message}");
        }
    }
}
