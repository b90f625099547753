//! Warns of outgoing connections whose TLS handshake or SASL login has failed. Most parts of a node
//! retry in silence, because they expect their peers to be down at times.

use net::connector::ConnectObserver;
use net::repeated_events::RepeatedEvents;
use net::transport::Address;
use std::error::Error;
use tracing::warn;

#[derive(Debug, Default)]
pub(super) struct FailureLog(RepeatedEvents<(Address, String)>);

impl ConnectObserver for FailureLog {
    fn authentication_failed(&self, address: &Address, error: &dyn Error) {
        if let Some(repeats) = self.0.note((address.clone(), error.to_string())) {
            warn!(peer = %address, "connect to another node: {error}{repeats}");
        }
    }
}
