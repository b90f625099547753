//! One ACL, the resources that it can apply to, and the validation of a new ACL.

use std::fmt;

use protocol::ErrorCode;

use super::host::HostPattern;
use super::kinds::{Operation, PatternType, Permission, ResourceType};

/// The name of the only resource of type `Cluster`.
pub const CLUSTER_NAME: &str = "kafka-cluster";
/// As a host or a literal resource name, matches all hosts or names.
pub const WILDCARD: &str = "*";
/// Matches all principals, of any type.
pub const WILDCARD_PRINCIPAL: &str = "User:*";

/// A resource that a request accesses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resource<'a> {
    /// The cluster as a whole.
    Cluster,
    /// A topic, by name.
    Topic(&'a str),
    /// A group, by id.
    Group(&'a str),
    /// A transactional id.
    TransactionalId(&'a str),
    /// A delegation token, by id.
    DelegationToken(&'a str),
    /// The owner of delegation tokens, as a whole principal such as `User:alice`.
    User(&'a str),
}

impl<'a> Resource<'a> {
    /// The resource with this type and name. The name of the cluster is ignored.
    pub const fn new(resource_type: ResourceType, name: &'a str) -> Self {
        match resource_type {
            ResourceType::Cluster => Self::Cluster,
            ResourceType::Topic => Self::Topic(name),
            ResourceType::Group => Self::Group(name),
            ResourceType::TransactionalId => Self::TransactionalId(name),
            ResourceType::DelegationToken => Self::DelegationToken(name),
            ResourceType::User => Self::User(name),
        }
    }

    pub const fn resource_type(self) -> ResourceType {
        match self {
            Self::Cluster => ResourceType::Cluster,
            Self::Topic(_) => ResourceType::Topic,
            Self::Group(_) => ResourceType::Group,
            Self::TransactionalId(_) => ResourceType::TransactionalId,
            Self::DelegationToken(_) => ResourceType::DelegationToken,
            Self::User(_) => ResourceType::User,
        }
    }

    pub const fn name(self) -> &'a str {
        match self {
            Self::Cluster => CLUSTER_NAME,
            Self::Topic(name)
            | Self::Group(name)
            | Self::TransactionalId(name)
            | Self::DelegationToken(name)
            | Self::User(name) => name,
        }
    }
}

/// An ACL: allows or denies a principal on a host an operation on the resources of a pattern.
/// Bindings sort by their pattern first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AclBinding {
    /// The type of the resources.
    pub resource_type: ResourceType,
    /// A name, a prefix, or a literal `*` for all names.
    pub resource_name: String,
    /// Whether the resource name is a whole name or a prefix.
    pub pattern_type: PatternType,
    /// A principal such as `User:alice`, or `User:*` for all principals.
    pub principal: String,
    /// An IP address as Java prints it, a CIDR range, or `*` for all hosts.
    pub host: String,
    /// The operation, or `All`.
    pub operation: Operation,
    /// Whether the ACL allows or denies.
    pub permission: Permission,
}

/// The reason why an ACL cannot be created.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidAcl {
    #[error("The only valid name for the CLUSTER resource is {CLUSTER_NAME}")]
    ClusterName,
    #[error("Invalid empty resource name")]
    EmptyName,
    #[error(
        "Could not parse principal from `{0}` (no colon is present separating the principal type \
         from the principal name)"
    )]
    Principal(String),
    #[error("Host pattern cannot be null or empty")]
    EmptyHost,
    #[error("Invalid CIDR notation '{0}': expected an IP address, a slash and a prefix length")]
    Cidr(String),
    #[error("CIDR-based ACL host patterns require metadata version 4.4-IV1 or higher.")]
    CidrUnsupported,
}

impl InvalidAcl {
    pub const fn error_code(&self) -> ErrorCode {
        match self {
            Self::CidrUnsupported => ErrorCode::UNSUPPORTED_VERSION,
            _ => ErrorCode::INVALID_REQUEST,
        }
    }
}

impl AclBinding {
    /// Checks a new ACL. `supports_cidr` says whether the metadata version allows address ranges.
    pub fn validate(&self, supports_cidr: bool) -> Result<(), InvalidAcl> {
        if self.resource_type == ResourceType::Cluster && self.resource_name != CLUSTER_NAME {
            Err(InvalidAcl::ClusterName)
        } else if self.resource_name.is_empty() {
            Err(InvalidAcl::EmptyName)
        } else if !self.principal.contains(':') {
            Err(InvalidAcl::Principal(self.principal.clone()))
        } else if self.host.is_empty() {
            Err(InvalidAcl::EmptyHost)
        } else if self.has_cidr_host() && !supports_cidr {
            Err(InvalidAcl::CidrUnsupported)
        } else if self.has_cidr_host() && HostPattern::parse(&self.host) == HostPattern::Nothing {
            Err(InvalidAcl::Cidr(self.host.clone()))
        } else {
            Ok(())
        }
    }

    /// The reason why a valid ACL can apply to no client, if there is one.
    pub fn ineffective_because(&self) -> Option<&'static str> {
        let kind = self.principal.split_once(':').map(|(kind, _)| kind).unwrap_or_default();
        if HostPattern::parse(&self.host) == HostPattern::Nothing {
            Some("its host is neither an IP address in its unabbreviated form nor a range")
        } else if kind != "User" && kind.eq_ignore_ascii_case("User") {
            Some("the type of a principal is case-sensitive, and is User")
        } else {
            None
        }
    }

    /// Whether the host is written as an address range.
    pub fn has_cidr_host(&self) -> bool {
        self.host.contains('/')
    }
}

/// For example `Allow User:alice Read on Topic:PREFIXED:orders from *`.
impl fmt::Display for AclBinding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { resource_type, resource_name, principal, host, operation, permission, .. } =
            self;
        let pattern_type = self.pattern_type.constant();
        write!(formatter, "{permission} {principal} {operation} on ")?;
        write!(formatter, "{resource_type}:{pattern_type}:{resource_name} from {host}")
    }
}
