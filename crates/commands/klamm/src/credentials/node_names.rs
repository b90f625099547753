//! Chooses the name in each node's certificate, and the way in which the node gets its permissions.
//!
//! Invariant: adding a broker requires no change to the other nodes, because the new broker gets
//! ACLs instead of an entry in `super.users`. Controllers are super users, because they load the
//! ACLs.

use std::collections::BTreeSet;

use client::admin::{AclBinding, AclOperation, AclPermission, PatternType, ResourceType};
use security::Principal;

const SHARED_NAME: &str = "klamm-node";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum NodeNames {
    /// One name for all nodes, in a cluster that an earlier version has created.
    Shared,
    /// Each node has its id in its name.
    Own { super_user_ids: Vec<i32> },
}

impl NodeNames {
    /// Infers the naming scheme of a cluster from its super users.
    pub(crate) fn of(super_users: &BTreeSet<Principal>) -> Self {
        let prefix = format!("CN={SHARED_NAME}-");
        let ids = super_users.iter().filter_map(|it| it.name().strip_prefix(&prefix)?.parse().ok());
        let super_user_ids: Vec<i32> = ids.collect();
        if super_user_ids.is_empty() { Self::Shared } else { Self::Own { super_user_ids } }
    }

    pub(crate) fn common_name(&self, id: i32) -> String {
        match self {
            Self::Shared => SHARED_NAME.to_owned(),
            Self::Own { .. } => format!("{SHARED_NAME}-{id}"),
        }
    }

    /// The principals for `super.users`.
    pub(super) fn super_users(&self) -> Vec<String> {
        match self {
            Self::Shared => vec![format!("User:CN={SHARED_NAME}")],
            Self::Own { super_user_ids } => {
                super_user_ids.iter().map(|id| self.principal(*id)).collect()
            }
        }
    }

    pub(crate) fn needs_acls(&self, id: i32) -> bool {
        matches!(self, Self::Own { super_user_ids } if !super_user_ids.contains(&id))
    }

    /// The ACLs for a broker that is not a super user.
    pub(crate) fn acls(&self, id: i32) -> [AclBinding; 2] {
        let resources = [(ResourceType::Cluster, "kafka-cluster"), (ResourceType::Topic, "*")];
        resources.map(|(resource_type, name)| AclBinding {
            resource_type,
            resource_name: name.to_owned(),
            pattern_type: PatternType::Literal,
            principal: self.principal(id),
            host: "*".to_owned(),
            operation: AclOperation::All,
            permission: AclPermission::Allow,
        })
    }

    /// The options of `klamm acls` for [`Self::acls`].
    pub(crate) fn acl_options(&self, id: i32) -> String {
        format!("--allow-principal {} --operation All --cluster --topic '*'", self.principal(id))
    }

    fn principal(&self, id: i32) -> String {
        format!("User:CN={}", self.common_name(id))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_added_broker_is_named_like_the_nodes_of_its_cluster() {
        for (first, added, needs_acls) in
            [("CN=klamm-node-1", "klamm-node-4", true), ("CN=klamm-node", "klamm-node", false)]
        {
            let names = NodeNames::of(&[first, "admin"].map(Principal::user).into());
            assert_eq!(names.super_users(), [format!("User:{first}")]);
            assert_eq!((names.common_name(4).as_str(), names.needs_acls(4)), (added, needs_acls));
            assert!(!names.needs_acls(1));
        }
    }
}
