//! The keys, certificates, passwords and security settings of a new cluster, for `klamm cluster
//! start --secure` and `klamm security setup`.
//!
//! ```text
//! ca.key, ca.crt      the certificate authority
//! NAME.properties     the client file of a user, such as admin
//! NAME.credential     the user's password for `klamm configs`; admin is formatted instead
//! node-1/node.pem     the key and the certificate of a node
//! node-1/ca.crt
//! ```
//!
//! Invariants:
//! - Files and folders are for their owner only, from their creation on.
//! - No key and no password is ever replaced or printed.
//! - The key of the authority is in no node's folder.
//! - Apache Kafka and its tools accept the files unchanged.

mod authority;
mod host;
mod node_names;
mod settings;
mod users;

pub(super) use authority::{Authority, KEY_STORE, TRUST_STORE};
pub(super) use host::Host;
pub(super) use node_names::NodeNames;
pub(super) use settings::{CLIENT_LISTENER, CONTROLLER_LISTENER, INTERNAL_LISTENER, node_settings};
pub(super) use users::User;
