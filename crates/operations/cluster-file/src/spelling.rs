//! Finds ACLs that a broker accepts, but that match nothing that their author meant. A denial with
//! such a mistake leaves the access open.

use client::admin::{AclBinding, ResourceType};
use security::acl::WILDCARD;

use crate::definitions::RESOURCE_KEYS;
use crate::yaml::scalar;

/// Returns the likely mistake in an ACL, with the right spelling.
pub(crate) fn mistake(acl: &AclBinding) -> Option<String> {
    let AclBinding { resource_type, resource_name: name, principal, host, .. } = acl;
    let is_pattern = |text: &str| text != WILDCARD && text.contains('*');
    let (kind, user) = principal.split_once(':')?;
    let (key, _) = RESOURCE_KEYS.iter().find(|(_, known)| known == resource_type)?;
    if is_pattern(name) && *resource_type != ResourceType::Cluster {
        let prefix = name.split('*').next().unwrap_or_default();
        return Some(match prefix {
            "" => format!("an ACL takes no pattern such as {name}, only a name or a prefix"),
            _ => format!(
                "an ACL takes no pattern such as {name}; write `{key}Prefix: {}`",
                scalar(prefix)
            ),
        });
    }
    if kind.trim().eq_ignore_ascii_case("User") && (kind != "User" || user.trim() != user) {
        return Some(format!(
            "no client has the principal {principal}; write User:{}",
            user.trim()
        ));
    }
    // The name in a certificate may have a wildcard, such as `CN=*.example.com`.
    let pattern = [user, host].into_iter().find(|text| is_pattern(text) && !text.contains('='))?;
    Some(format!("an ACL takes no pattern such as {pattern}; write one name, or * alone"))
}
