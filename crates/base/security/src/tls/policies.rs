//! Certificate policies (RFC 5280, section 6.1). As in Java, any policy is acceptable, so they
//! matter only below a CA that requires an explicit one.

use std::collections::BTreeSet;

use protocol::Collect;

const ANY_POLICY: &str = "2.5.29.32.0";

/// The policy extensions of one certificate. A delay is the number of certificates below this one
/// to which a restriction does not apply yet.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Policies {
    pub(super) ids: Vec<String>,
    /// This certificate's policies, each with its equivalent below it.
    pub(super) mappings: Vec<(String, String)>,
    pub(super) explicit_policy_delay: Option<u32>,
    pub(super) no_mapping_delay: Option<u32>,
    pub(super) no_any_policy_delay: Option<u32>,
}

/// Whether a path has a policy in common, or needs none. It begins with the peer's certificate, and
/// excludes the root.
pub(super) fn are_satisfied(path: &[&Policies]) -> bool {
    let mut valid = BTreeSet::from([ANY_POLICY]);
    for (index, own) in path.iter().enumerate().rev() {
        let above = &path[index + 1..];
        let ids = own.ids.iter().map(String::as_str);
        let mut next: BTreeSet<&str> =
            ids.clone().filter(|id| *id != ANY_POLICY && allows(&valid, id)).collect_set();
        if ids.clone().any(|id| id == ANY_POLICY) && !applies(above, |it| it.no_any_policy_delay) {
            next.append(&mut valid);
        }
        valid = next.clone();
        if index == 0 {
            break;
        }
        for (from, to) in &own.mappings {
            if from == ANY_POLICY || to == ANY_POLICY {
                return false;
            }
            valid.remove(from.as_str());
        }
        if !applies(above, |it| it.no_mapping_delay) {
            let mapped = own.mappings.iter().filter(|(from, _)| allows(&next, from));
            valid.extend(mapped.map(|(_, to)| to.as_str()));
        }
    }
    !valid.is_empty() || !applies(path, |it| it.explicit_policy_delay)
}

fn allows(valid: &BTreeSet<&str>, id: &str) -> bool {
    valid.contains(id) || valid.contains(ANY_POLICY)
}

/// Whether a restriction of one of these certificates is in force directly below them.
fn applies(issuers: &[&Policies], delay: fn(&Policies) -> Option<u32>) -> bool {
    issuers.iter().zip(0..).any(|(issuer, between)| delay(issuer).is_some_and(|it| it <= between))
}
