//! SaslHandshake (key 17), versions 0 and 1, outside of an exchange.
//!
//! `net` handles the handshakes that start a login. One that arrives here is from a listener
//! without SASL or from a session that cannot be renewed, and gets ILLEGAL_SASL_STATE.

use crate::api::{Call, Unanswerable};
use crate::node_context::NodeContext;
use net::server::Handled;
use protocol::ErrorCode;
use protocol::generated::{SaslHandshakeRequest, SaslHandshakeResponse};
use std::sync::Arc;

pub(super) async fn handle(_: Arc<NodeContext>, call: Call) -> Result<Handled, Unanswerable> {
    call.decode::<SaslHandshakeRequest<'_>>()?;
    let error_code = ErrorCode::ILLEGAL_SASL_STATE;
    call.answer(&SaslHandshakeResponse { error_code, mechanisms: Vec::new() })
}
