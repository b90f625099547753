//! Kerberos through the system's MIT library: keytabs, tickets and security contexts. The library
//! is loaded when it is first needed, so neither the build nor a node without GSSAPI requires it.
//!
//! Not the job of this crate: the SASL exchange and the mapping of principals, which `security`
//! decides.
//!
//! Invariants:
//! - Every public function may block, on files or on the KDC.
//! - A keytab is read for each use, so a replaced one needs no restart.
//! - Tickets from a keytab stay in memory; the user's ticket cache is not changed by them.
//! - The library looks a host up in DNS only if the KDC does not know it as it is written.

#![deny(unsafe_code)]

mod ffi;
mod platform;

use std::fs;
use std::net::IpAddr;
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use security::sasl::kerberos::{
    ContextAcceptor, GssError, KerberosLogin, Keytab, SecurityContext, TicketCache,
};

use ffi::{Context, Credentials, MemoryCache, NameText, Usage};

pub use ffi::default_realm;

/// The default of Kafka's `sasl.kerberos.min.time.before.relogin`.
const RELOGIN_BACKOFF: Duration = Duration::from_secs(60);

/// Accepts the tickets for the service of a keytab.
#[derive(Debug)]
pub struct Acceptor(pub Keytab);

/// Obtains the tickets of one login, and keeps them for later connections.
#[derive(Debug)]
pub struct Initiator {
    login: KerberosLogin,
    tickets: Option<Tickets>,
    /// Receives their replacement.
    refreshed: Option<Receiver<Tickets>>,
    rejection: Option<Rejection>,
}

/// The tickets from a keytab.
#[derive(Debug)]
struct Tickets {
    cache: MemoryCache,
    /// After half of their lifetime, the next login starts a refresh.
    refresh_at: Instant,
}

/// A login that the KDC has rejected. Repeating it at each reconnect could lock the account.
#[derive(Debug)]
struct Rejection {
    error: GssError,
    at: Instant,
    /// Of the keytab.
    modified: Option<SystemTime>,
}

/// A context with its first token.
pub type Started = (Box<dyn SecurityContext>, Vec<u8>);

/// Checks that the library is installed, and that the keytab, if any, has a key of its principal.
///
/// # Errors
/// When that is not so.
pub fn check(keytab: Option<&Keytab>) -> Result<(), GssError> {
    ffi::load()?;
    let read = |it: &Keytab| accepting_credentials(it, NameText::Principal(&it.principal));
    keytab.map(read).transpose().map(drop)
}

impl ContextAcceptor for Acceptor {
    fn new_context(&self) -> Result<Box<dyn SecurityContext>, GssError> {
        // For a service, the library tries all its keys, as Java does. For a principal, it would
        // insist on the key version of the ticket, which `ktutil` leaves to its user.
        let name = match self.0.principal.split_once('/') {
            Some((service, _)) => NameText::Service(service),
            None => NameText::Principal(&self.0.principal),
        };
        Ok(Box::new(Context::accepting(accepting_credentials(&self.0, name)?)))
    }
}

impl Initiator {
    pub const fn new(login: KerberosLogin) -> Self {
        Self { login, tickets: None, refreshed: None, rejection: None }
    }

    /// Starts a context with the service on `host`. If the KDC does not know the service under a
    /// short name or an IP address, the library expands it as `krb5.conf` says.
    ///
    /// # Errors
    /// When there is no ticket for the service.
    pub fn start(&mut self, host: &str) -> Result<Started, GssError> {
        let (host, name) =
            (host.trim_end_matches('.').to_ascii_lowercase(), &self.login.service_name);
        let principal = format!("{name}/{host}@{}", ffi::host_realm(&host)?);
        let service = format!("{name}@{host}");
        let is_abbreviated = !host.contains('.') || host.parse::<IpAddr>().is_ok();
        let started = match self.start_with(NameText::Principal(&principal)) {
            Err(error) if is_abbreviated && !error.is_transient => {
                self.start_with(NameText::Service(&service)).map_err(|_| error)
            }
            started => started,
        };
        started.map_err(|error| error.during(&format!("obtain a Kerberos ticket for {principal}")))
    }

    /// Discards the tickets from the keytab.
    pub fn forget_tickets(&mut self) {
        (self.tickets, self.refreshed) = (None, None);
    }

    /// As in Java, the ticket cache is tried before the keytab.
    fn start_with(&mut self, service: NameText<'_>) -> Result<Started, GssError> {
        let cached = self.login.ticket_cache.as_ref().map(|it| start_from_cache(it, service));
        match (cached, self.login.keytab.clone()) {
            (None | Some(Err(_)), Some(keytab)) => self
                .start_from_keytab(&keytab, service)
                .map_err(|error| error.during(&format!("log in as {}", keytab.principal))),
            (Some(started), _) => started,
            (None, None) => Err(GssError::new("there is neither a keytab nor a ticket cache")),
        }
    }

    fn start_from_keytab(
        &mut self,
        keytab: &Keytab,
        service: NameText<'_>,
    ) -> Result<Started, GssError> {
        if let Some(refreshed) = self.refreshed.as_ref().and_then(|it| it.try_recv().ok()) {
            self.tickets = Some(refreshed);
        }
        if let Some(tickets) = &mut self.tickets
            && let Ok(started) = tickets.start(keytab, service)
        {
            if tickets.refresh_at <= Instant::now() {
                tickets.refresh_at = Instant::now() + RELOGIN_BACKOFF;
                self.refreshed = Some(Tickets::obtain_in_background(keytab.clone()));
            }
            return Ok(started);
        }
        // The current tickets are kept if this fails, since they may serve other hosts.
        check(Some(keytab))?;
        let modified = fs::metadata(&keytab.path).and_then(|file| file.modified()).ok();
        if let Some(rejection) = self.rejection.as_ref().filter(|it| it.applies(modified)) {
            return Err(rejection.error.clone());
        }
        let tickets = Tickets::obtain(keytab).inspect_err(|error| {
            let rejection = Rejection { error: error.clone(), at: Instant::now(), modified };
            self.rejection = Some(rejection).filter(|_| !error.is_transient);
        })?;
        self.tickets.insert(tickets).start(keytab, service)
    }
}

impl Tickets {
    /// Logs in at the KDC.
    fn obtain(keytab: &Keytab) -> Result<Self, GssError> {
        let cache = MemoryCache::new();
        let lifetime = initiating_credentials(keytab, &keytab_name(keytab), &cache)?.lifetime;
        Ok(Self { cache, refresh_at: Instant::now() + Duration::from_secs(lifetime.into()) / 2 })
    }

    /// The receiver gets nothing after a failure.
    fn obtain_in_background(keytab: Keytab) -> Receiver<Self> {
        let (sender, receiver) = mpsc::channel();
        let obtain = move || Self::obtain(&keytab).map(|tickets| sender.send(tickets).is_ok());
        let _ = thread::Builder::new().name("kerberos".to_owned()).spawn(obtain);
        receiver
    }

    /// The library is given an empty keytab. With the real one it would refresh the tickets within
    /// this call, and wait for a KDC that does not respond although they are still valid.
    fn start(&self, keytab: &Keytab, service: NameText<'_>) -> Result<Started, GssError> {
        start(initiating_credentials(keytab, "MEMORY:klamm-empty", &self.cache)?, service)
    }
}

fn initiating_credentials(
    keytab: &Keytab,
    keys: &str,
    cache: &MemoryCache,
) -> Result<Credentials, GssError> {
    let store = [(c"client_keytab", keys), (c"ccache", cache.name())];
    Credentials::acquire(Usage::Initiate, Some(NameText::Principal(&keytab.principal)), &store)
}

impl Rejection {
    fn applies(&self, modified: Option<SystemTime>) -> bool {
        self.modified == modified && self.at.elapsed() < RELOGIN_BACKOFF
    }
}

fn start_from_cache(cache: &TicketCache, service: NameText<'_>) -> Result<Started, GssError> {
    let store = Vec::from_iter(cache.name.as_deref().map(|name| (c"ccache", name)));
    Credentials::acquire(
        Usage::Initiate,
        cache.principal.as_deref().map(NameText::Principal),
        &store,
    )
    .and_then(|credentials| start(credentials, service))
    .map_err(|error| error.during("use the ticket cache"))
}

fn start(credentials: Credentials, service: NameText<'_>) -> Result<Started, GssError> {
    let mut context = Context::initiating(credentials, service)?;
    let token = context.step(&[])?.token;
    Ok((Box::new(context), token))
}

fn accepting_credentials(keytab: &Keytab, name: NameText<'_>) -> Result<Credentials, GssError> {
    let store = [(c"keytab", &*keytab_name(keytab))];
    Credentials::acquire(Usage::Accept, Some(name), &store)
        .map_err(|error| error.during(&format!("read keytab {}", keytab.path.display())))
}

fn keytab_name(keytab: &Keytab) -> String {
    format!("FILE:{}", keytab.path.display())
}
