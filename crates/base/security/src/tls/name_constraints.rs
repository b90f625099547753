//! The names of a certificate, and the name constraints of a CA, with Java's interpretation.
//!
//! Invariant: a name that cannot be compared with a subtree of its type is not permitted by that
//! subtree, and is excluded by it.

use std::mem::discriminant;
use std::net::Ipv6Addr;

use x509_parser::asn1_rs::FromDer;
use x509_parser::extensions::GeneralName;
use x509_parser::x509::X509Name;

use super::der;
use super::distinguished_name::{self, CanonicalName};

/// Bounds the work that a hostile CA can cause.
const COMPARISONS_MAX: usize = 250_000;
const PERMITTED_SUBTREES: u8 = 0xa0;
const EXCLUDED_SUBTREES: u8 = 0xa1;
/// The encoded default of a subtree's `minimum`.
const MINIMUM_ZERO: &[u8] = &[0x80, 1, 0];

/// The names of a certificate to which constraints apply.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Names {
    declared: Vec<Name>,
    /// The common name, if it is a host name or an address and no alternative name has its type.
    common: Option<Name>,
}

/// The default permits every name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct NameConstraints {
    permitted: Vec<Name>,
    excluded: Vec<Name>,
}

/// A name or the base of a subtree. Text is in lower case.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Name {
    Dns(String),
    Email(String),
    Uri(String),
    /// An address; in a subtree it is followed by a mask.
    Ip(Vec<u8>),
    /// In Java's form, and as text. A name that matches a subtree only as text gives a principal
    /// within it, so it cannot count as outside.
    Directory(CanonicalName, CanonicalName),
    Other,
    /// Counts as a name of every type.
    Invalid,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Relation {
    OtherType,
    Inside,
    Outside,
    Unknown,
}

impl Names {
    pub(super) fn new(subject: &X509Name<'_>, alternatives: &[GeneralName<'_>]) -> Self {
        let mut declared: Vec<Name> = alternatives.iter().map(Name::new).collect();
        if alternatives.is_empty() {
            let addresses = subject.iter_email().filter_map(distinguished_name::text);
            declared.extend(addresses.map(|it| Name::Email(it.to_ascii_lowercase())));
        }
        if subject.iter().next().is_some() {
            declared.push(Name::directory(subject));
        }
        let common = distinguished_name::common_name(subject)
            .and_then(|text| Name::of_common_name(&text))
            .filter(|name| declared.iter().all(|it| discriminant(it) != discriminant(name)));
        Self { declared, common }
    }
}

impl NameConstraints {
    /// Parses the extension's value. `x509-parser` would drop the parts that it cannot read.
    /// Constraints that Java does not support exclude every name.
    pub(super) fn parse(value: &[u8], is_critical: bool) -> Option<Self> {
        let mut constraints = Self::default();
        let mut is_unsupported = false;
        for list in der::children(value)? {
            let bases = match *list.first()? {
                PERMITTED_SUBTREES => &mut constraints.permitted,
                EXCLUDED_SUBTREES => &mut constraints.excluded,
                _ => return None,
            };
            is_unsupported |= !bases.is_empty();
            for subtree in der::children(list)? {
                let (limits, base) = GeneralName::from_der(der::content(subtree)?).ok()?;
                bases.push(match Name::new(&base) {
                    _ if !limits.is_empty() && limits != MINIMUM_ZERO => Name::Invalid,
                    Name::Uri(host) if is_critical && !is_domain(host.trim_start_matches('.')) => {
                        Name::Invalid
                    }
                    name => name,
                });
            }
            is_unsupported |= bases.contains(&Name::Invalid);
        }
        constraints.excluded.extend(is_unsupported.then_some(Name::Invalid));
        Some(constraints)
    }

    /// Permits only the DNS names in a domain, which is in lower case.
    pub(super) fn of_domain(domain: &str) -> Self {
        Self { permitted: vec![Name::Dns(domain.to_owned())], excluded: Vec::new() }
    }

    /// Whether a CA with these constraints may issue the names. Java ignores the constraints of a
    /// root; here they spare only a common name without a dot, which is usually a user's.
    pub(super) fn permit(&self, names: &Names, is_root: bool) -> bool {
        let is_spared = |name: &Name| is_root && matches!(name, Name::Dns(it) if !it.contains('.'));
        let common = names.common.iter().filter(|name| !is_spared(name));
        let subtree_count = self.permitted.len() + self.excluded.len();
        subtree_count.saturating_mul(names.declared.len()) <= COMPARISONS_MAX
            && names.declared.iter().chain(common).all(|name| self.permit_name(name))
    }

    /// A wildcard can match a host that the constraints exclude. `host` is in lower case.
    pub(super) fn permit_host(&self, host: &str) -> bool {
        self.permit_name(&Name::Dns(host.to_owned()))
    }

    fn permit_name(&self, name: &Name) -> bool {
        let relations = |bases: &[Name]| -> Vec<Relation> {
            let all = bases.iter().map(|base| name.relation_to(base));
            all.filter(|it| *it != Relation::OtherType).collect()
        };
        let permitted = relations(&self.permitted);
        (permitted.is_empty() || permitted.contains(&Relation::Inside))
            && relations(&self.excluded).iter().all(|it| *it == Relation::Outside)
    }
}

impl Name {
    fn new(name: &GeneralName<'_>) -> Self {
        match name {
            GeneralName::DNSName(name) => Self::Dns(name.to_ascii_lowercase()),
            GeneralName::RFC822Name(address) => Self::Email(address.to_ascii_lowercase()),
            GeneralName::URI(uri) => Self::Uri(uri.to_ascii_lowercase()),
            GeneralName::IPAddress(bytes) => Self::Ip(bytes.to_vec()),
            GeneralName::DirectoryName(name) => Self::directory(name),
            GeneralName::Invalid(..) => Self::Invalid,
            _ => Self::Other,
        }
    }

    fn directory(name: &X509Name<'_>) -> Self {
        Self::Directory(CanonicalName::new(name), CanonicalName::of_text(name))
    }

    /// Java takes a number for an address, and then fails to parse it as one.
    fn of_common_name(text: &str) -> Option<Self> {
        let ipv6 = text.parse::<Ipv6Addr>().ok().map(|address| address.octets().to_vec());
        match ipv6.or_else(|| parse_ipv4(text)) {
            Some(address) => text.contains(['.', ':']).then_some(Self::Ip(address)),
            None => is_domain(text).then(|| Self::Dns(text.to_ascii_lowercase())),
        }
    }

    fn relation_to(&self, base: &Self) -> Relation {
        let is_inside = match (self, base) {
            (Self::Invalid, _) | (_, Self::Invalid) | (Self::Other, Self::Other) => None,
            (Self::Dns(name), Self::Dns(base)) => is_below(name, base, Some('.')),
            (Self::Email(name), Self::Email(base)) if base.contains('@') => Some(name == base),
            (Self::Email(name), Self::Email(base)) => is_below(name, base, Some('@')),
            (Self::Uri(uri), Self::Uri(base)) => {
                host_of(uri).and_then(|it| is_below(it, base, None))
            }
            (Self::Ip(address), Self::Ip(base)) => is_in_network(address, base),
            (Self::Directory(name, text), Self::Directory(base, base_text)) => {
                let is_below = name.starts_with(base);
                (is_below == text.starts_with(base_text)).then_some(is_below)
            }
            _ => return Relation::OtherType,
        };
        match is_inside {
            Some(true) => Relation::Inside,
            Some(false) => Relation::Outside,
            None => Relation::Unknown,
        }
    }
}

/// Whether the name is the base, or ends with it after the separator or at the base's leading dot.
/// An empty base cannot be compared.
fn is_below(name: &str, base: &str, separator: Option<char>) -> Option<bool> {
    let is_boundary = |prefix: &str| {
        prefix.is_empty() || base.starts_with('.') || prefix.chars().next_back() == separator
    };
    (!base.is_empty()).then(|| name.strip_suffix(base).is_some_and(is_boundary))
}

/// Ignores the bits of the base outside its mask. In Java such a base excludes nothing.
fn is_in_network(address: &[u8], base: &[u8]) -> Option<bool> {
    let (network, mask) = base.split_at(base.len() / 2);
    let mut bytes = address.iter().zip(network).zip(mask);
    let is_inside = address.len() == mask.len()
        && bytes.all(|((byte, wanted), mask)| (byte ^ wanted) & mask == 0);
    let is_well_formed = matches!(address.len(), 4 | 16) && matches!(base.len(), 4 | 8 | 16 | 32);
    is_well_formed.then_some(is_inside || address == base)
}

/// The host of `scheme://user@host:port/path`, if it is a domain name.
fn host_of(uri: &str) -> Option<&str> {
    let authority = uri.split_once(':')?.1.strip_prefix("//")?.split(['/', '?', '#']).next()?;
    let address = authority.split_once('@').map_or(authority, |(_, address)| address);
    let (host, port) = address.split_once(':').unwrap_or((address, ""));
    (is_domain(host) && port.bytes().all(|it| it.is_ascii_digit())).then_some(host)
}

fn is_domain(text: &str) -> bool {
    text.split('.').all(|label| {
        label.starts_with(|first: char| first.is_ascii_alphanumeric())
            && label.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'-')
    })
}

/// As in Java, the last of up to four numbers fills the remaining bytes: `10.1` is `10.0.0.1`.
fn parse_ipv4(text: &str) -> Option<Vec<u8>> {
    let mut numbers = text.split('.');
    let last = numbers.next_back()?.parse::<u32>().ok()?.to_be_bytes();
    let first: Vec<u8> = numbers.map(|it| it.parse::<u8>().ok()).collect::<Option<_>>()?;
    let (overflow, rest) = last.split_at_checked(first.len())?;
    let fits = text.len() <= 15 && !rest.is_empty() && overflow.iter().all(|byte| *byte == 0);
    fits.then(|| [first.as_slice(), rest].concat())
}
