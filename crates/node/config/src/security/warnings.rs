//! Warnings about security settings that are accepted, but do less than they seem to.

use std::net::IpAddr;

use security::SecurityProtocol;
use security::sasl::Mechanism;
use security::tls::ClientAuth;

use super::scope::Scope;
use super::{CLIENT_AUTH, JAAS, OAuthConfig, SecuredListener, SecurityConfig};
use crate::error::ConfigWarning;
use crate::key::Support;
use crate::keys::{self, base_name};
use crate::listeners::{Listener, ListenersConfig};
use crate::settings::{Settings, known_key};
use crate::value::{Value, asks_for_something};

impl SecurityConfig {
    pub(crate) fn warnings(
        &self,
        settings: &Settings,
        listeners: &ListenersConfig,
    ) -> Vec<ConfigWarning> {
        let mut texts: Vec<String> =
            settings.all().filter_map(|(name, text)| self.unused(name, text)).collect();
        for (name, listener) in &self.listeners {
            let problems = problems(listener, &Scope::of_listener(settings, name));
            texts.extend(problems.into_iter().map(|it| format!("listener {name}: {it}")));
        }
        let is_open = |listener: &Listener| {
            listeners.protocols[&listener.name] == SecurityProtocol::Plaintext
                && !is_local(listener)
        };
        if !self.listeners.is_empty() && !listeners.of_broker().any(is_open) {
            texts.extend(listeners.of_controller().filter(|it| is_open(it)).map(|listener| {
                format!(
                    "listener {} is PLAINTEXT, although the others are secured: anyone who can \
                     reach port {} can change the cluster's metadata",
                    listener.name, listener.port
                )
            }));
        }
        texts.into_iter().map(ConfigWarning::Unwise).collect()
    }

    /// The warning for a TLS or SASL setting that no listener reads.
    fn unused(&self, name: &str, text: &str) -> Option<String> {
        let key = known_key(name).filter(|key| key.support == Support::Used)?;
        if !keys::is_security_key(key.name)
            || !asks_for_something(key, &Value::parse(key, text).ok()?)
        {
            return None;
        }
        let is_tls = key.name.starts_with("ssl.") || key.name == "security.providers";
        let named = keys::listener_of(name, base_name(name));
        let is_used = self.listeners.iter().any(|(listener, config)| {
            let has_sasl = config.sasl.is_some() || config.login.is_some();
            named.is_none_or(|named| named.eq_ignore_ascii_case(listener))
                && if is_tls { config.tls.is_some() } else { has_sasl }
        });
        let protocols = if is_tls { "SSL or SASL_SSL" } else { "SASL_PLAINTEXT or SASL_SSL" };
        let reason = match named {
            Some(named) if self.has_longer_name(named) && !is_used => format!(
                "no listener is named {named}; in an environment variable, write each _ of a \
                 listener's name as __"
            ),
            Some(named) if !is_used => format!("no listener named {named} uses {protocols}"),
            None if !is_used => format!("no listener uses {protocols}"),
            _ if base_name(name) == JAAS => {
                "it needs the prefix listener.name.LISTENER.MECHANISM.".to_owned()
            }
            _ => return None,
        };
        Some(format!("configuration {name} has no effect: {reason}"))
    }

    /// Whether this is the part of a listener's name before an underscore.
    fn has_longer_name(&self, start: &str) -> bool {
        let start = format!("{}_", start.to_ascii_uppercase());
        self.listeners.keys().any(|name| name.starts_with(&start))
    }
}

fn problems(listener: &SecuredListener, scope: &Scope<'_>) -> Vec<String> {
    let mut problems = Vec::new();
    if let Some(tls) = &listener.tls {
        if !tls.config.skipped.is_empty() {
            let names = tls.config.skipped.join(", ");
            problems.push(format!("skipping unsupported TLS versions and cipher suites: {names}"));
        }
        let is_asked = scope.get_or_default(CLIENT_AUTH) != "none";
        match tls.client_auth {
            _ if !listener.is_served => {}
            ClientAuth::None if is_asked => problems.push(format!(
                "{CLIENT_AUTH} applies to SASL_SSL only with the prefix listener.name.{}.",
                scope.listener().to_ascii_lowercase()
            )),
            ClientAuth::Requested | ClientAuth::Required if tls.config.trust_store.is_none() => {
                problems.push("without a trust store, every public CA can admit clients".into());
            }
            _ => {}
        }
    }
    if let Some(sasl) = &listener.sasl
        && sasl.plain_users.is_empty()
        && sasl.has(Mechanism::Plain)
    {
        problems.push("PLAIN admits nobody: its JAAS configuration has no user_NAME".to_owned());
    }
    if let Some(OAuthConfig { rules, .. }) = &listener.oauth {
        for (claim, is_open) in
            [("issuer", rules.issuer.is_none()), ("audience", rules.audiences.is_empty())]
        {
            problems.extend(is_open.then(|| format!("OAUTHBEARER accepts tokens of any {claim}")));
        }
    }
    if listener.login.as_ref().is_some_and(|login| login.user() == Some("")) {
        problems.push(
            "this node cannot log in to other nodes: the JAAS configuration has no username and \
             password"
                .to_owned(),
        );
    }
    problems
}

fn is_local(listener: &Listener) -> bool {
    let is_loopback = |host: &str| host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    listener.host.as_deref().is_some_and(|host| host == "localhost" || is_loopback(host))
}
