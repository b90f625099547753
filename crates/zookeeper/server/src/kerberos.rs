//! Verifies the Kerberos tokens of clients outside the thread that serves requests.
//!
//! Invariant: a burst of logins occupies only a few threads.

use std::io;
use std::sync::Arc;

use security::sasl::kerberos::KerberosError;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use znode::kerberos::{Login, Service, Step};

use crate::config::{Config, ConfigError, KerberosSettings};

const THREAD_COUNT_MAX: usize = 4;

pub(crate) struct Verifier {
    service: Service,
    threads: Semaphore,
    runtime: Handle,
}

impl Verifier {
    /// Loads the library and checks the keytab, if the server uses Kerberos.
    pub(crate) async fn load(
        config: &Config,
        runtime: &Handle,
    ) -> Result<Option<Arc<Self>>, ConfigError> {
        let Some(settings) = config.security.kerberos.clone() else { return Ok(None) };
        let KerberosSettings { keytab, rules, removes_host, removes_realm } = settings;
        let kerberos = net::kerberos::load_service(keytab, rules).await;
        let kerberos = kerberos.map_err(|error| KerberosSettings::invalid(&error.message))?;
        Ok(Some(Arc::new(Self {
            service: Service { kerberos, removes_host, removes_realm },
            threads: Semaphore::new(THREAD_COUNT_MAX),
            runtime: runtime.clone(),
        })))
    }

    pub(crate) async fn step(
        self: &Arc<Self>,
        mut login: Login,
        token: Vec<u8>,
    ) -> io::Result<(Login, Result<Step, KerberosError>)> {
        let (_thread, verifier) = (self.threads.acquire().await, Arc::clone(self));
        let verify = move || {
            let step = login.step(&verifier.service, &token);
            (login, step)
        };
        Ok(self.runtime.spawn_blocking(verify).await?)
    }
}
