//! Matches a host with the names of a certificate, as Java does for HTTPS.

use std::net::IpAddr;

use rustls_pki_types::ServerName;

use super::{Certificate, Rejection};

/// An IP address must be an alternative name, and the common name counts only if no alternative
/// name is a DNS name. Below a public CA, a wildcard cannot cover a top-level domain.
pub(super) fn verify(
    peer: &Certificate,
    host: &ServerName<'_>,
    has_public_root: bool,
) -> Result<(), Rejection> {
    let names = peer.alternative_names();
    let is_valid = if let ServerName::IpAddress(address) = host {
        names.contains(&format!("IP:{}", IpAddr::from(*address)))
    } else {
        let mut patterns: Vec<&str> =
            names.iter().filter_map(|it| it.strip_prefix("DNS:")).collect();
        if patterns.is_empty() {
            patterns.extend(peer.common_name.as_deref());
        }
        let host = normalize(host);
        patterns.iter().any(|it| matches(&it.to_ascii_lowercase(), &host, has_public_root))
    };
    if is_valid {
        return Ok(());
    }
    let names = names.iter().map(|name| name.escape_debug().to_string()).collect::<Vec<_>>();
    Err(Rejection::WrongHost { host: host.to_str().into_owned(), names: names.join(", ") })
}

/// The host in lower case, without a final dot.
pub(super) fn normalize(host: &ServerName<'_>) -> String {
    host.to_str().trim_end_matches('.').to_ascii_lowercase()
}

/// Wildcards count only in the first of several labels.
fn matches(pattern: &str, host: &str, has_public_root: bool) -> bool {
    match (pattern.split_once('.'), host.split_once('.')) {
        (Some((first, domain)), Some((label, rest)))
            if !has_public_root || domain.contains('.') =>
        {
            domain == rest && matches_label(first, label)
        }
        _ => pattern == host,
    }
}

/// A wildcard cannot stand for a part of an internationalized label.
fn matches_label(pattern: &str, label: &str) -> bool {
    if label.starts_with("xn--") {
        return pattern == "*" || pattern == label;
    }
    let Some((head, rest)) = pattern.split_once('*') else {
        return pattern == label;
    };
    let (middle, tail) = rest.rsplit_once('*').unwrap_or(("", rest));
    label.strip_prefix(head).and_then(|it| it.strip_suffix(tail)).is_some_and(|inner| {
        middle.split('*').try_fold(inner, |rest, part| Some(rest.split_once(part)?.1)).is_some()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_public_ca_cannot_cover_a_top_level_domain() {
        assert!(matches("*.com", "example.com", false));
        assert!(!matches("*.com", "example.com", true));
        assert!(matches("example.com", "example.com", true));
        assert!(matches("*.example.com", "a.example.com", true));
    }

    #[test]
    fn a_wildcard_after_the_first_label_matches_nothing() {
        assert!(!matches("*.*.svc", "a.b.svc", false));
    }
}
