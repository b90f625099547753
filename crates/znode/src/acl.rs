//! Access control lists and the schemes `world`, `auth`, `digest` and `ip`.
//!
//! Invariant: an entry of an unknown scheme grants nothing.

use std::collections::BTreeSet;
use std::net::IpAddr;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;

use crate::settings::Settings;
use crate::wire::{Acl, AuthPacket, ErrorCode, Id};

pub const READ: i32 = 0x01;
pub const WRITE: i32 = 0x02;
pub const CREATE: i32 = 0x04;
pub const DELETE: i32 = 0x08;
pub const ADMIN: i32 = 0x10;
pub const ALL: i32 = 0x1f;

/// Bounds an ACL, in which each `auth` entry expands to all identities.
const ACL_BYTES_MAX: usize = 512 << 10;
/// Bounds the identities of a connection, which accompany each of its writes.
const IDENTITY_BYTES_MAX: usize = 64 << 10;

/// The client of a request.
#[derive(Clone, Copy)]
pub(crate) struct Caller<'a> {
    pub(crate) settings: &'a Settings,
    pub(crate) identities: &'a [Id],
}

/// An ACL that grants `permissions` to everyone.
pub fn world(permissions: i32) -> Vec<Acl> {
    vec![Acl { permissions, id: Id::new("world", "anyone") }]
}

impl Id {
    pub fn new(scheme: &str, id: impl Into<String>) -> Self {
        Self { scheme: scheme.to_owned(), id: id.into() }
    }

    /// The identity that `user:password` authenticates.
    pub fn digest(credentials: &str) -> Self {
        let user = credentials.split(':').next().unwrap_or_default();
        let hash = digest(&SHA1_FOR_LEGACY_USE_ONLY, credentials.as_bytes());
        Self::new("digest", format!("{user}:{}", BASE64_STANDARD.encode(hash)))
    }

    /// This identity with `mask` in place of a password's hash and its colon.
    pub(crate) fn masked(&self, mask: &str) -> Self {
        match self.id.split_once(':').filter(|_| self.scheme == "digest") {
            Some((user, _)) => Self::new("digest", format!("{user}{mask}")),
            None => self.clone(),
        }
    }

    const fn size(&self) -> usize {
        12 + self.scheme.len() + self.id.len()
    }

    fn is_valid(&self) -> bool {
        match self.scheme.as_str() {
            "world" => self.id == "anyone",
            "digest" => self.id.trim_end_matches(':').matches(':').count() == 1,
            "ip" => network(&self.id).is_some(),
            _ => false,
        }
    }

    fn includes(&self, identity: &Self) -> bool {
        match self.scheme.as_str() {
            "world" => self.id == "anyone",
            _ if self.scheme != identity.scheme => false,
            "ip" => is_in_network(&identity.id, &self.id),
            _ => is_same_secret(&self.id, &identity.id),
        }
    }
}

impl Caller<'_> {
    /// Checks that the ACL grants at least one of `permissions`.
    pub(crate) fn authorise(self, acl: &[Acl], permissions: i32) -> Result<(), ErrorCode> {
        let is_granted = |identity: &Id| {
            let mut entries = acl.iter().filter(|entry| entry.permissions & permissions != 0);
            identity.scheme == "super" || entries.any(|entry| entry.id.includes(identity))
        };
        let is_allowed = self.settings.skips_acls || self.identities.iter().any(is_granted);
        if is_allowed { Ok(()) } else { Err(ErrorCode::NO_AUTH) }
    }

    /// Validates a requested ACL, removes its duplicates and expands `auth`.
    pub(crate) fn resolve(self, requested: &[Acl]) -> Result<Vec<Acl>, ErrorCode> {
        let (mut resolved, mut seen, mut size) = (Vec::new(), BTreeSet::new(), 0);
        for Acl { permissions, id } in requested.iter().filter(|entry| seen.insert(*entry)) {
            let start = resolved.len();
            let entry = |id: &Id| Acl { permissions: *permissions, id: id.clone() };
            if id.scheme == "auth" {
                let is_authenticated = |it: &&Id| !matches!(it.scheme.as_str(), "ip" | "super");
                resolved.extend(self.identities.iter().filter(is_authenticated).map(entry));
            } else if id.is_valid() {
                resolved.push(entry(id));
            }
            size += resolved[start..].iter().map(|entry| entry.id.size()).sum::<usize>();
            if resolved.len() == start || size > ACL_BYTES_MAX {
                return Err(ErrorCode::INVALID_ACL);
            }
        }
        if resolved.is_empty() { Err(ErrorCode::INVALID_ACL) } else { Ok(resolved) }
    }

    /// The caller's identities after an auth packet; `None` if it is rejected.
    pub(crate) fn authenticate(self, packet: &AuthPacket) -> Option<Vec<Id>> {
        let mut identities = self.identities.to_vec();
        match packet.scheme.as_str() {
            // Every connection has this identity already.
            "ip" => {}
            "digest" => {
                let identity = Id::digest(&String::from_utf8_lossy(packet.credentials.reveal()));
                if !identities.contains(&identity) {
                    let super_digest = self.settings.super_digest.as_ref();
                    if super_digest.is_some_and(|it| is_same_secret(it.reveal(), &identity.id)) {
                        identities.push(Id::new("super", ""));
                    }
                    identities.push(identity);
                }
            }
            _ => return None,
        }
        (identities.iter().map(Id::size).sum::<usize>() <= IDENTITY_BYTES_MAX).then_some(identities)
    }
}

pub(crate) fn is_same_secret(left: impl AsRef<[u8]>, right: impl AsRef<[u8]>) -> bool {
    verify_slices_are_equal(left.as_ref(), right.as_ref()).is_ok()
}

/// The address and the prefix length of `ADDRESS[/BITS]`.
fn network(text: &str) -> Option<(IpAddr, u32)> {
    let mut parts = text.splitn(2, '/');
    let address: IpAddr = parts.next()?.parse().ok()?;
    let width = if address.is_ipv4() { 32 } else { 128 };
    let bits = parts.next().map_or(Ok(width), str::parse).ok()?;
    (bits <= width).then_some((address, bits))
}

fn is_in_network(address: &str, pattern: &str) -> bool {
    match (address.parse(), network(pattern)) {
        (Ok(IpAddr::V4(address)), Some((IpAddr::V4(base), bits))) => {
            (address.to_bits() ^ base.to_bits()).leading_zeros() >= bits
        }
        (Ok(IpAddr::V6(address)), Some((IpAddr::V6(base), bits))) => {
            (address.to_bits() ^ base.to_bits()).leading_zeros() >= bits
        }
        _ => false,
    }
}
