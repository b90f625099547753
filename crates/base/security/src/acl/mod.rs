//! Access control lists with the semantics of Kafka's `StandardAuthorizer`.
//!
//! An [`AclBinding`] allows or denies an operation, an [`AclFilter`] selects bindings, an
//! [`AclSet`] indexes them, and a [`Policy`] evaluates an [`Action`] against the set.
//!
//! Not the job of this module: which action a request needs, storing ACLs, and logging.

mod binding;
mod filter;
mod host;
mod kinds;
mod patterns;
mod policy;
mod set;
#[cfg(test)]
mod tests;

pub use binding::{AclBinding, CLUSTER_NAME, InvalidAcl, Resource, WILDCARD, WILDCARD_PRINCIPAL};
pub use filter::{ANY_CODE, AclFilter, PatternFilter};
pub use host::host_text;
pub use kinds::{Operation, PatternType, Permission, ResourceType};
pub use policy::{Action, Decision, Policy};
pub use set::AclSet;
