//! Remembers what one connection was recently allowed to do, so that its repeated Produce and Fetch
//! requests do not evaluate the same ACLs again.
//!
//! Invariants:
//! - A grant is used only under the version of the ACLs that allowed it, so a revocation applies to
//!   the connection's next request.
//! - A denial is never remembered, because each denial must reach the audit log.

use protocol::ids::Offset;
use protocol::mutant;

use super::{Authorizer, Operation, Resource, ResourceType, Sender, audit};

/// The most grants of a connection. Searching a longer list would cost as much as the ACLs do.
const COUNT_MAX: usize = 8;
/// The longest name that is remembered, so that a client cannot make its connection hold memory.
const NAME_BYTES_MAX: usize = 256;

/// The grants of one connection, whose principal and host never change.
#[derive(Debug, Default)]
pub struct Grants {
    version: Option<Offset>,
    granted: Vec<(Operation, ResourceType, Box<str>)>,
}

impl Authorizer {
    /// Works like [`Self::authorize`], but first looks in the `grants` of the sender's connection.
    pub fn authorize_with(
        &self,
        grants: &mut Grants,
        sender: Sender<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool {
        // Read the version before the ACLs, so that the next request notices a concurrent change.
        let version = self.version();
        mutant!(connections_keep_revoked_grants: version = grants.version.or(version));
        if std::mem::replace(&mut grants.version, version) != version {
            grants.granted.clear();
        }
        let asked = (operation, resource.resource_type(), resource.name());
        let is_granted = grants.granted.iter().any(|it| (it.0, it.1, &*it.2) == asked);
        if is_granted && !audit::logs_allowed() {
            return true;
        }
        let is_allowed = self.authorize(sender, operation, resource);
        let has_room = grants.granted.len() < COUNT_MAX && asked.2.len() <= NAME_BYTES_MAX;
        if is_allowed && !is_granted && has_room {
            grants.granted.push((asked.0, asked.1, asked.2.into()));
        }
        is_allowed
    }
}
