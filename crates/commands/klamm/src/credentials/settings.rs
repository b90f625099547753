//! The security settings in the `server.properties` of a node.

use std::path::Path;

use super::authority::{KEY_STORE, TRUST_STORE};
use super::node_names::NodeNames;
use super::users::{ADMIN, MECHANISM};

/// The listener for clients, which uses TLS and SCRAM.
pub(crate) const CLIENT_LISTENER: &str = "SASL_SSL";
/// The listener for other brokers, which uses mutual TLS.
pub(crate) const INTERNAL_LISTENER: &str = "INTERNAL";
/// The controller listener. It uses mutual TLS, because controllers cannot use SCRAM with each
/// other.
pub(crate) const CONTROLLER_LISTENER: &str = "CONTROLLER";

/// The lines for a node that has its stores in `folder`.
pub(crate) fn node_settings(folder: &Path, names: &NodeNames) -> String {
    let super_users = [names.super_users(), vec![format!("User:{ADMIN}")]].concat().join(";");
    let (key_store, trust_store) = (folder.join(KEY_STORE), folder.join(TRUST_STORE));
    let (key_store, trust_store) = (key_store.display(), trust_store.display());
    let scram = format!("{CLIENT_LISTENER}.{MECHANISM}").to_ascii_lowercase();
    format!(
        "# Clients log in with SCRAM over TLS; nodes authenticate each other by certificate.\n\
         listener.security.protocol.map=\
         {CLIENT_LISTENER}:SASL_SSL,{INTERNAL_LISTENER}:SSL,{CONTROLLER_LISTENER}:SSL\n\
         inter.broker.listener.name={INTERNAL_LISTENER}\n\
         listener.name.internal.ssl.client.auth=required\n\
         listener.name.controller.ssl.client.auth=required\n\
         ssl.keystore.type=PEM\n\
         ssl.keystore.location={key_store}\n\
         ssl.truststore.type=PEM\n\
         ssl.truststore.location={trust_store}\n\
         sasl.enabled.mechanisms={MECHANISM}\n\
         listener.name.{scram}.sasl.jaas.config=\\\n    \
         org.apache.kafka.common.security.scram.ScramLoginModule required;\n\
         # Clients log in again within this time, so a deleted user loses its connections.\n\
         connections.max.reauth.ms=600000\n\n\
         # The first nodes and {ADMIN} may do everything, others only what ACLs allow.\n\
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         super.users={super_users}\n\
         allow.everyone.if.no.acl.found=false\n"
    )
}
