//! The text form of an address: `HOST`, `HOST:PORT` or `[IPV6]:PORT`.
//!
//! Not the job of this file: deciding which hosts and ports are valid, which differs between
//! configurations.

/// The brackets around a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Brackets {
    /// Without a bracket at either end.
    Absent,
    /// Between `[` and `]`.
    Paired,
    /// With a bracket that has no counterpart.
    Unpaired,
}

/// Splits an address into its host, the text of its port, and the brackets removed from the host.
///
/// The port follows the last colon, unless the text ends with `]`. Either part may be empty.
pub fn split_host_port(text: &str) -> (&str, Option<&str>, Brackets) {
    let (written, port) = match text.rsplit_once(':') {
        Some((host, port)) if !port.ends_with(']') => (host, Some(port)),
        _ => (text, None),
    };
    let host = written.trim_matches(['[', ']']);
    let brackets = if host == written {
        Brackets::Absent
    } else if written.starts_with('[') && written.ends_with(']') {
        Brackets::Paired
    } else {
        Brackets::Unpaired
    };
    (host, port, brackets)
}

/// Splits `HOST:REST` or `[IPV6]:REST`, for an address with further fields after its port.
pub fn split_leading_host(text: &str) -> Option<(&str, &str)> {
    text.strip_prefix('[').map_or(text.split_once(':'), |rest| rest.split_once("]:"))
}

#[cfg(test)]
mod tests {
    use super::Brackets::{Absent, Paired, Unpaired};
    use super::split_host_port;

    #[test]
    fn the_port_follows_the_last_colon_outside_of_brackets() {
        for (text, expected) in [
            ("a", ("a", None, Absent)),
            ("a:1", ("a", Some("1"), Absent)),
            (":", ("", Some(""), Absent)),
            ("::1:2", ("::1", Some("2"), Absent)),
            ("[::1]", ("::1", None, Paired)),
            ("[fe80::1%eth0]:2", ("fe80::1%eth0", Some("2"), Paired)),
            ("[::1:2", ("::1", Some("2"), Unpaired)),
        ] {
            assert_eq!(split_host_port(text), expected, "{text}");
        }
    }
}
