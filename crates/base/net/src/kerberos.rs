//! Runs the blocking calls of the Kerberos library outside the runtime's threads.
//!
//! Invariants:
//! - A login configuration has at most one login that waits for the KDC. It has a thread of its
//!   own, so an unreachable KDC delays neither the disks nor the exit of a program.
//! - That request outlives a caller that times out, so a retry finds the ticket.

use crate::blocking::run_blocking;
use gssapi::{Acceptor, Initiator};
use security::sasl::Login;
use security::sasl::kerberos::{GssError, KerberosLogin, KerberosService, Keytab, ShortNameRules};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::{Mutex, oneshot};

/// The tickets with which a client logs in, shared by all its connections.
#[derive(Debug)]
pub struct TicketSource {
    initiator: Arc<Mutex<Initiator>>,
    was_rejected: AtomicBool,
}

/// The service of a listener.
///
/// # Errors
/// When the library is missing, or the keytab has no key of its principal.
pub async fn load_service(
    keytab: Keytab,
    rules: ShortNameRules,
) -> Result<KerberosService, GssError> {
    run_blocking(move || {
        gssapi::check(Some(&keytab))?;
        let default_realm = gssapi::default_realm()?;
        Ok(KerberosService { acceptor: Box::new(Acceptor(keytab)), rules, default_realm })
    })
    .await
}

/// Checks a login as far as that is possible without the KDC.
///
/// # Errors
/// When the library is missing, or a keytab that is the only source of tickets has no key.
pub async fn check_login(login: &KerberosLogin) -> Result<(), GssError> {
    let keytab = login.keytab.clone().filter(|_| login.ticket_cache.is_none());
    run_blocking(move || gssapi::check(keytab.as_ref())).await
}

impl TicketSource {
    pub fn new(login: KerberosLogin) -> Self {
        Self { initiator: Arc::new(Mutex::new(Initiator::new(login))), was_rejected: false.into() }
    }

    /// Starts an exchange with the service on `host`, and returns its first token.
    ///
    /// # Errors
    /// When there is no ticket for the service within the timeout.
    pub async fn start_login(
        &self,
        host: &str,
        timeout: Duration,
    ) -> Result<(Login, Vec<u8>), GssError> {
        let started = async {
            let mut initiator = Arc::clone(&self.initiator).lock_owned().await;
            let was_rejected = self.was_rejected.swap(false, Ordering::Relaxed);
            let (host, (sender, started)) = (host.to_owned(), oneshot::channel());
            let start = move || {
                if was_rejected {
                    initiator.forget_tickets();
                }
                // A receiver that is gone has timed out.
                let _ = sender.send(initiator.start(&host));
            };
            // If there is no thread, the sender is dropped.
            let _ = std::thread::Builder::new().name("kerberos".to_owned()).spawn(start);
            started.await.unwrap_or_else(|_| Err(unavailable("no thread is available")))
        };
        let started = tokio::time::timeout(timeout, started).await;
        let (context, token) = started.map_err(|_| unavailable("the KDC does not respond"))??;
        Ok((Login::of_kerberos(context), token))
    }

    /// Makes the next login obtain new tickets: the server may have new keys.
    pub(crate) fn on_rejected(&self) {
        self.was_rejected.store(true, Ordering::Relaxed);
    }
}

fn unavailable(cause: &str) -> GssError {
    GssError { is_transient: true, ..GssError::new(cause).during("obtain a Kerberos ticket") }
}
