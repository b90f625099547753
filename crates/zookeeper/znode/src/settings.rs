//! The settings that change how requests are handled. All servers of an ensemble should agree.

use std::collections::BTreeSet;

use aws_lc_rs::digest::{self, Algorithm};
use security::Secret;

use crate::digest_md5::Users;
use crate::wire::Acl;

/// The defaults are ZooKeeper's for `tickTime=2000`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    /// `minSessionTimeout`; positive.
    pub session_timeout_ms_min: i32,
    /// `maxSessionTimeout`.
    pub session_timeout_ms_max: i32,
    /// `syncLimit` times `tickTime`.
    pub sync_limit_ms: u64,
    /// `jute.maxbuffer`: the largest packet of a client.
    pub packet_bytes_max: usize,
    /// `extendedTypesEnabled`.
    pub allows_ttl: bool,
    /// `skipACL`.
    pub skips_acls: bool,
    /// `DigestAuthenticationProvider.superDigest`.
    pub super_digest: Option<Secret>,
    pub authentication: Authentication,
    /// `klamm.derivedSessionPasswords`.
    pub derives_passwords: bool,
    /// The data that this server shows in `/zookeeper/config` until the first `reconfig`; empty for
    /// a standalone server.
    pub membership: String,
    /// `reconfigEnabled`.
    pub allows_reconfig: bool,
    /// `enforceQuota`.
    pub enforces_quotas: bool,
    /// `znode.container.checkIntervalMs`; positive.
    pub container_check_interval_ms: u64,
    /// `znode.container.maxPerMinute`.
    pub container_deletions_per_minute_max: u64,
    /// `znode.container.maxNeverUsedIntervalMs`; `None` keeps a container that never had a child.
    pub container_unused_ms_max: Option<i64>,
}

/// The identities that clients can prove, and must prove.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Authentication {
    /// The schemes that have a provider: of `ip`, `digest`, `sasl`, `x509` and `ensemble`.
    pub schemes: BTreeSet<&'static str>,
    /// `enforce.auth.schemes`, of which a client needs one; empty if nothing is enforced.
    pub required_schemes: BTreeSet<&'static str>,
    /// `ensembleAuthName`: the names that a client may expect; empty accepts any name.
    pub ensemble_names: BTreeSet<String>,
    /// `DigestAuthenticationProvider.digestAlg`.
    pub digest_hash: DigestHash,
    /// `X509AuthenticationProvider.superUser`.
    pub x509_super_user: Option<String>,
    /// The users of the JAAS section `Server`; `None` disables DIGEST-MD5.
    pub sasl_users: Option<Users>,
    /// Whether that section is for Kerberos instead.
    pub uses_kerberos: bool,
    /// `superUser` and `superUser.*`.
    pub sasl_super_users: BTreeSet<String>,
    /// `letAnySaslUserDoX`: the id in an ACL that stands for all SASL users.
    pub any_sasl_user: Option<String>,
    /// `allowSaslFailedClients`.
    pub allows_failed_sasl: bool,
    /// Unless it is empty, the first transactions of an ensemble set it on the writable znodes.
    pub initial_acl: Vec<Acl>,
}

/// The hash function of the scheme `digest`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DigestHash(pub(crate) &'static Algorithm);

impl Settings {
    /// The largest transaction. Sequence numbers and resolved ACLs make it larger than its request.
    pub(crate) fn write_bytes_max(&self) -> usize {
        (self.packet_bytes_max / 2 * 3).max(7 << 20)
    }

    /// The largest response to a `multiRead`, which can name one large znode many times.
    pub(crate) fn multi_read_bytes_max(&self) -> usize {
        self.write_bytes_max().max(64 << 20)
    }
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            session_timeout_ms_min: 4000,
            session_timeout_ms_max: 40_000,
            sync_limit_ms: 10_000,
            packet_bytes_max: 0xf_ffff,
            allows_ttl: false,
            skips_acls: false,
            super_digest: None,
            authentication: Authentication::default(),
            derives_passwords: false,
            membership: String::new(),
            allows_reconfig: false,
            enforces_quotas: false,
            container_check_interval_ms: 60_000,
            container_deletions_per_minute_max: 10_000,
            container_unused_ms_max: None,
        }
    }
}

impl Authentication {
    pub fn requires_sasl(&self) -> bool {
        self.required_schemes.contains("sasl")
    }
}

impl Default for Authentication {
    fn default() -> Self {
        Self {
            schemes: BTreeSet::from(["ip", "digest"]),
            required_schemes: BTreeSet::new(),
            ensemble_names: BTreeSet::new(),
            digest_hash: DigestHash::SHA1,
            x509_super_user: None,
            sasl_users: None,
            uses_kerberos: false,
            sasl_super_users: BTreeSet::new(),
            any_sasl_user: None,
            allows_failed_sasl: false,
            initial_acl: Vec::new(),
        }
    }
}

impl DigestHash {
    pub(crate) const SHA1: Self = Self(&digest::SHA1_FOR_LEGACY_USE_ONLY);

    /// The function with this name in Java.
    pub fn from_name(name: &str) -> Option<Self> {
        Some(match name.to_ascii_uppercase().replace('-', "").as_str() {
            "SHA" | "SHA1" => Self::SHA1,
            "SHA224" => Self(&digest::SHA224),
            "SHA256" => Self(&digest::SHA256),
            "SHA384" => Self(&digest::SHA384),
            "SHA512" => Self(&digest::SHA512),
            "SHA3256" => Self(&digest::SHA3_256),
            "SHA3384" => Self(&digest::SHA3_384),
            "SHA3512" => Self(&digest::SHA3_512),
            _ => return None,
        })
    }
}
