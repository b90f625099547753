//! Ends a connection when the credential with which it has logged in is deleted. Kafka keeps such a
//! connection open until the client must authenticate again, which by default is never.
//!
//! Invariants:
//! - A changed password ends no connection, so that a password can be rotated without an outage.
//! - A SCRAM credential is watched from the step that looks it up, so a deletion in the middle of
//!   the exchange is noticed. The connection ends only after the client has proven the credential,
//!   because an earlier end would reveal that the user has existed.

use super::observer::CloseReason;
use super::security::ListenerSecurity;
use crate::BoxFuture;
use crate::when_woken::WhenWoken;
use security::Principal;
use security::sasl::scram::ScramLogin;
use std::fmt;
use std::future::pending;
use std::pin::pin;
use tokio::sync::watch;

/// Reports the deletion of SCRAM users and delegation tokens.
pub trait Revocations: fmt::Debug + Send + Sync {
    /// Returns a future that completes once the credential has been deleted, even if it has been
    /// created again since. The watch starts with this call, not with the first poll.
    fn watch(&self, login: ScramLogin) -> BoxFuture<'static, ()>;
}

/// The wait for the deletion of a connection's credential. The default never completes.
#[derive(Default)]
pub(super) struct Revocation(Option<BoxFuture<'static, CloseReason>>);

impl Revocation {
    pub(super) fn new(principal: Principal, deleted: BoxFuture<'static, ()>) -> Self {
        Self(Some(Box::pin(async move {
            // The connection polls this future for every request, and polling `deleted` takes a
            // lock that all connections share.
            WhenWoken::new(pin!(deleted)).await;
            CloseReason::Revoked(principal)
        })))
    }

    /// Watches a user of the mechanism PLAIN, which the listener's settings list.
    pub(super) fn of_plain_user(
        principal: Principal,
        mut security: watch::Receiver<ListenerSecurity>,
    ) -> Self {
        let name = principal.name().to_owned();
        let deleted = async move {
            let lacks_user = |security: &ListenerSecurity| {
                let sasl = security.sasl.as_ref();
                sasl.is_some_and(|sasl| !sasl.config.plain_users.contains_key(&name))
            };
            // A listener that cannot be reconfigured has no sender.
            if security.wait_for(lacks_user).await.is_err() {
                pending::<()>().await;
            }
        };
        Self::new(principal, Box::pin(deleted))
    }

    /// Waits until the credential is deleted. The future may be dropped and created again, but not
    /// after it has completed.
    pub(super) async fn wait(&mut self) -> CloseReason {
        match &mut self.0 {
            Some(revoked) => revoked.await,
            None => pending().await,
        }
    }
}
