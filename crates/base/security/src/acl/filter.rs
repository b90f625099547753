//! The filters with which ACLs are described and deleted.
//!
//! A filter compares text: the principal `User:*` selects only the ACLs with that principal.

use super::binding::{AclBinding, WILDCARD};
use super::kinds::{Operation, PatternType, Permission, ResourceType};

/// The code of `ANY`, in each enumeration of a filter.
pub const ANY_CODE: i8 = 1;
const MATCH_CODE: i8 = 2;

/// The patterns that a filter selects.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum PatternFilter {
    /// Patterns of both types that have the filter's name.
    #[default]
    Any,
    /// All patterns that apply to a resource with the filter's name: the name itself, its
    /// prefixes and the wildcard.
    Match,
    /// Patterns of this type that have the filter's name.
    Exact(PatternType),
}

impl PatternFilter {
    /// The code in requests.
    pub const fn code(self) -> i8 {
        match self {
            Self::Any => ANY_CODE,
            Self::Match => MATCH_CODE,
            Self::Exact(pattern_type) => pattern_type.code(),
        }
    }

    /// The value with this code.
    pub fn from_code(code: i8) -> Option<Self> {
        match code {
            ANY_CODE => Some(Self::Any),
            MATCH_CODE => Some(Self::Match),
            _ => PatternType::from_code(code).map(Self::Exact),
        }
    }
}

/// Selects ACLs. `None` matches any value, so the default selects all ACLs.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AclFilter {
    /// The type of the resources.
    pub resource_type: Option<ResourceType>,
    /// The name, which is compared as `pattern` says.
    pub resource_name: Option<String>,
    /// The patterns to select.
    pub pattern: PatternFilter,
    /// The principal, as text.
    pub principal: Option<String>,
    /// The host, as text.
    pub host: Option<String>,
    /// The operation. `All` selects only ACLs with the operation `All`.
    pub operation: Option<Operation>,
    /// Allow or deny.
    pub permission: Option<Permission>,
}

impl AclFilter {
    /// Whether the filter selects `acl`.
    pub fn matches(&self, acl: &AclBinding) -> bool {
        self.resource_type.is_none_or(|resource_type| resource_type == acl.resource_type)
            && self.operation.is_none_or(|operation| operation == acl.operation)
            && self.permission.is_none_or(|permission| permission == acl.permission)
            && self.matches_pattern(acl)
            && self.principal.as_ref().is_none_or(|principal| *principal == acl.principal)
            && self.host.as_ref().is_none_or(|host| *host == acl.host)
    }

    fn matches_pattern(&self, acl: &AclBinding) -> bool {
        if matches!(self.pattern, PatternFilter::Exact(wanted) if wanted != acl.pattern_type) {
            return false;
        }
        let Some(name) = &self.resource_name else { return true };
        match (self.pattern, acl.pattern_type) {
            (PatternFilter::Match, PatternType::Prefixed) => name.starts_with(&acl.resource_name),
            (PatternFilter::Match, PatternType::Literal) if acl.resource_name == WILDCARD => true,
            _ => *name == acl.resource_name,
        }
    }
}

/// The filter that selects exactly this ACL.
impl From<AclBinding> for AclFilter {
    fn from(acl: AclBinding) -> Self {
        Self {
            resource_type: Some(acl.resource_type),
            resource_name: Some(acl.resource_name),
            pattern: PatternFilter::Exact(acl.pattern_type),
            principal: Some(acl.principal),
            host: Some(acl.host),
            operation: Some(acl.operation),
            permission: Some(acl.permission),
        }
    }
}
