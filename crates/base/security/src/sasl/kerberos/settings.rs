//! The options of Java's `Krb5LoginModule`, and the name of the service.
//!
//! Options that only steer Java's implementation, such as `storeKey`, `doNotPrompt`, `renewTGT`,
//! `refreshKrb5Config`, `isInitiator` and `debug`, are ignored, as Java ignores unknown ones.

use std::path::PathBuf;

use crate::SettingError;
use crate::jaas::{KERBEROS_MODULE, LoginContext};
use crate::setting::{Lookup, non_blank};

pub const SERVICE_NAME: &str = "sasl.kerberos.service.name";
const JAAS: &str = "sasl.jaas.config";

/// A principal, and the file with its keys.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Keytab {
    pub path: PathBuf,
    pub principal: String,
}

/// A ticket cache that another program, such as `kinit`, fills.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TicketCache {
    /// None for the user's default cache.
    pub name: Option<String>,
    /// None for whichever principal the cache has.
    pub principal: Option<String>,
}

/// The GSSAPI settings of a client, or of a node as a client. It has a source of tickets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KerberosLogin {
    /// The first component of the servers' principals.
    pub service_name: String,
    pub ticket_cache: Option<TicketCache>,
    pub keytab: Option<Keytab>,
}

impl Keytab {
    /// The keytab with which a listener checks tickets.
    ///
    /// # Errors
    /// When the JAAS configuration has none.
    pub fn of_server(context: &LoginContext) -> Result<Self, SettingError> {
        Self::read(context)?.ok_or_else(|| missing("useKeyTab=true, keyTab and principal"))
    }

    fn read(context: &LoginContext) -> Result<Option<Self>, SettingError> {
        if !is_true(context, "useKeyTab") {
            return Ok(None);
        }
        let required = |name| {
            let reason = format!("the login module has useKeyTab=true, but no {name}");
            context.kerberos_option(name).ok_or(SettingError::new(JAAS, reason))
        };
        let path = required("keyTab")?;
        let path = match path.split_once(':') {
            Some((kind, path)) if ["FILE", "WRFILE"].contains(&&*kind.to_uppercase()) => path,
            _ => path,
        };
        Ok(Some(Self { path: path.into(), principal: required("principal")?.to_owned() }))
    }
}

impl KerberosLogin {
    /// Reads the settings; `lookup` returns the value of a key that is set.
    ///
    /// # Errors
    /// When there is no source of tickets, or no service name.
    pub fn read(lookup: &Lookup<'_>, context: &LoginContext) -> Result<Self, SettingError> {
        let option = |name| context.kerberos_option(name).map(str::to_owned);
        let ticket_cache = is_true(context, "useTicketCache")
            .then(|| TicketCache { name: option("ticketCache"), principal: option("principal") });
        let keytab = Keytab::read(context)?;
        if ticket_cache.is_none() && keytab.is_none() {
            return Err(missing("useKeyTab=true or useTicketCache=true"));
        }
        Ok(Self { service_name: service_name(lookup, context)?, ticket_cache, keytab })
    }
}

fn service_name(lookup: &Lookup<'_>, context: &LoginContext) -> Result<String, SettingError> {
    let reason = match (non_blank(lookup, SERVICE_NAME), context.kerberos_option("serviceName")) {
        (Some(name), Some(option)) if name != option => {
            format!("it is {name}, but the login module's serviceName is {option}")
        }
        (Some(name), _) | (None, Some(name)) => return Ok(name.to_owned()),
        (None, None) => "it is not set, and the login module has no serviceName".to_owned(),
    };
    Err(SettingError::new(SERVICE_NAME, reason))
}

fn is_true(context: &LoginContext, option: &str) -> bool {
    context.kerberos_option(option).is_some_and(|value| value.eq_ignore_ascii_case("true"))
}

fn missing(options: &str) -> SettingError {
    let reason = format!("GSSAPI, the default mechanism, needs {KERBEROS_MODULE} with {options}");
    SettingError::new(JAAS, reason)
}
