//! A Kafka principal that uses the console, with its connections and its cached data.
//!
//! Invariants:
//! - If people sign in, the login in the client properties is never used.
//! - A login goes to the bootstrap servers or to brokers that the cluster has advertised, always
//!   with the same security settings.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use axum::http::StatusCode;
use client::{Address, Cluster, ClusterBuilder, ErrorKind, SaslMechanism};
use inspection::SILENCE;
use net::SpawnInSet;
use security::sasl::Mechanism;
use security::sasl::oauth::TOKEN_URL;
use security::{Secret, SecurityProtocol};
use serde::{Deserialize, Deserializer};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::cluster::{CALL_TIMEOUT, Clients, Monitor};
use crate::error::{ApiError, Result, StartError};
use crate::groups::Groups;
use crate::settings::Settings;
use crate::timeline::{self, Timeline};

/// The state that all sessions and tabs of one principal share.
pub(crate) struct Identity {
    /// None if people do not sign in.
    pub user: Option<String>,
    pub clients: Clients,
    pub monitor: Monitor,
    pub groups: Arc<Groups>,
    pub timeline: Arc<Mutex<Timeline>>,
    /// The pollers, which end with the identity.
    _tasks: JoinSet<()>,
}

/// The SASL credentials of a person.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub(crate) struct Credentials {
    pub user: String,
    #[serde(deserialize_with = "secret")]
    pub password: Secret,
}

/// The meaning of a person's [`Credentials`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SignInMethod {
    Password(SaslMechanism),
    /// A client id and secret, which the identity provider exchanges for an OAuth token.
    ClientSecret,
}

impl Identity {
    /// The pages and each poller get a client from `build`.
    pub(crate) fn start(
        user: Option<String>,
        build: impl Fn() -> client::Result<Cluster>,
    ) -> client::Result<Self> {
        let cluster = build()?;
        let clients = Clients::new(&cluster)?;
        let for_poller = || clients.for_poller(&build()?);
        let monitor = Monitor::new(clients.clone(), for_poller()?);
        let (groups, timeline) = (Arc::new(Groups::new(&clients, &monitor)), Arc::default());
        let mut tasks = JoinSet::new();
        tasks.spawn_boxed(monitor.clone().run(for_poller()?));
        tasks.spawn_boxed(Arc::clone(&groups).run(for_poller()?));
        tasks.spawn_boxed(timeline::record(Arc::clone(&timeline), monitor.clone(), cluster));
        Ok(Self { user, clients, monitor, groups, timeline, _tasks: tasks })
    }

    /// The identity of a person whose `login` has succeeded. Its clients begin with the brokers
    /// that the login has found, and forget them when the cluster no longer lists them.
    pub(crate) fn of_person(
        settings: &Settings,
        method: SignInMethod,
        Credentials { user, password }: &Credentials,
        login: &Cluster,
    ) -> client::Result<Self> {
        let servers = &settings.bootstrap_servers;
        Self::start(Some(user.clone()), || {
            let cluster = method.builder(settings, servers, user, password.reveal()).build()?;
            cluster.copy_metadata_from(login);
            Ok(cluster)
        })
    }

    /// The advertised brokers; none while the cluster is unreachable, as they may have moved.
    pub(crate) fn brokers(&self) -> Vec<Address> {
        if self.monitor.subscribe().borrow().error.is_some() {
            return Vec::new();
        }
        self.clients.cluster.metadata().nodes().iter().map(|node| node.address.clone()).collect()
    }
}

impl Credentials {
    /// Connects to the cluster, which checks the password.
    pub(crate) async fn connect(
        &self,
        settings: &Settings,
        method: SignInMethod,
        discovered: &BTreeSet<Address>,
    ) -> Result<Cluster> {
        // For a blank client id or secret, the client would use that of `sasl.jaas.config`.
        let is_blank = |text: &str| text.chars().all(|it| it.is_whitespace() || it.is_control());
        if is_blank(&self.user) || is_blank(self.password.reveal()) {
            return Err(ApiError::unauthorized("the credentials must not be blank"));
        }
        let (user, password) = (self.user.as_str(), self.password.reveal());
        let attempt = |servers: String| log_in(method.builder(settings, &servers, user, password));
        with_fallback(&settings.bootstrap_servers, discovered, attempt).await
    }
}

impl SignInMethod {
    /// The method that the client properties select; none if people share an identity.
    pub(crate) fn of(settings: &Settings) -> Result<Option<Self>, StartError> {
        let property = |name| settings.client_properties.get(name).map(str::trim);
        let protocol = property("security.protocol").and_then(SecurityProtocol::from_name);
        if settings.shares_login || !protocol.is_some_and(|protocol| protocol.uses_sasl()) {
            return Ok(None);
        }
        let key = "sasl.mechanism";
        let method = match Mechanism::of_setting(key, property(key).unwrap_or("GSSAPI"))?.name() {
            "PLAIN" => Self::Password(SaslMechanism::Plain),
            "SCRAM-SHA-256" => Self::Password(SaslMechanism::ScramSha256),
            "SCRAM-SHA-512" => Self::Password(SaslMechanism::ScramSha512),
            // A token in a file would admit any credentials.
            "OAUTHBEARER" => match property(TOKEN_URL).is_none_or(|url| url.starts_with("http")) {
                true => Self::ClientSecret,
                false => return Err(StartError::Mechanism("an OAuth token in a file")),
            },
            _ => return Err(StartError::Mechanism("GSSAPI, the default mechanism")),
        };
        // Invalid properties fail the start, rather than every sign-in.
        method.builder(settings, &settings.bootstrap_servers, "user", "password").build()?;
        Ok(Some(method))
    }

    fn builder(
        self,
        settings: &Settings,
        servers: &str,
        user: &str,
        password: &str,
    ) -> ClusterBuilder {
        match self {
            Self::Password(mechanism) => builder(settings, servers).sasl(mechanism, user, password),
            // The login module stays, because it may have the scope and extensions.
            Self::ClientSecret => builder(settings, servers)
                .property("sasl.oauthbearer.client.credentials.client.id", user)
                .property("sasl.oauthbearer.client.credentials.client.secret", password),
        }
    }
}

/// A client with the properties from the command line.
pub(crate) fn builder(settings: &Settings, servers: &str) -> ClusterBuilder {
    let mut properties = settings.client_properties.clone();
    properties.set_default("client.id", "klamm-console");
    Cluster::builder(servers).properties(&properties)
}

/// Attempts a login at the bootstrap servers. If they neither accept nor reject it, the next
/// attempt includes the discovered brokers.
pub(crate) async fn with_fallback<T, F: Future<Output = Result<T>>>(
    bootstrap: &str,
    discovered: &BTreeSet<Address>,
    attempt: impl Fn(String) -> F,
) -> Result<T> {
    let mut servers = vec![bootstrap.to_owned()];
    if !discovered.is_empty() {
        match timeout(SILENCE, attempt(bootstrap.to_owned())).await {
            Ok(Ok(accepted)) => return Ok(accepted),
            Ok(Err(error)) if error.status == StatusCode::UNAUTHORIZED => return Err(error),
            _ => servers.extend(discovered.iter().map(Address::to_string)),
        }
    }
    attempt(servers.join(",")).await
}

/// Opens a new connection. The error has the status 401 if the credentials are rejected.
pub(crate) async fn log_in(builder: ClusterBuilder) -> Result<Cluster> {
    let connected = timeout(CALL_TIMEOUT, builder.connect()).await;
    let connected = connected.map_err(|_| ApiError::unavailable("no broker responds"))?;
    connected.map_err(|error| match error.kind() {
        ErrorKind::Authentication => ApiError::unauthorized(error),
        _ => error.into(),
    })
}

/// Reads a secret. Serde's own error would quote a value of the wrong type.
pub(crate) fn secret<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Secret, D::Error> {
    let text = String::deserialize(deserializer);
    text.map(Secret::new).map_err(|_| serde::de::Error::custom("expected a string"))
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use client::Properties;

    use super::*;
    use crate::http::tests::settings_for;

    #[tokio::test]
    async fn the_fallback_of_a_login_does_not_become_a_bootstrap_server() {
        let [configured, discovered] = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let client_properties = Properties::from_iter([("security.protocol", "sasl_plaintext")]);
        let settings = Settings { client_properties, ..settings_for(&configured) };
        let method = SignInMethod::Password(SaslMechanism::Plain);
        let both = format!("{},{}", settings.bootstrap_servers, discovered.local_addr().unwrap());
        let login = method.builder(&settings, &both, "alice", "secret").build().unwrap();
        let credentials = Credentials { user: "alice".into(), password: Secret::new("secret") };
        let identity = Identity::of_person(&settings, method, &credentials, &login).unwrap();
        let servers = identity.clients.cluster.bootstrap_addresses();
        assert_eq!(servers, login.bootstrap_addresses()[..1]);
    }

    #[tokio::test(start_paused = true)]
    async fn discovered_brokers_decide_a_login_only_if_the_bootstrap_servers_do_not() {
        let discovered = BTreeSet::from([Address::new("b", 2)]);
        let attempt = |servers: String| async move {
            match servers.as_str() {
                "hangs:1" => std::future::pending().await,
                "refuses:1" => Err(ApiError::unavailable("down")),
                "rejects:1" => Err(ApiError::unauthorized("wrong")),
                _ => Ok(servers.clone()),
            }
        };
        for (bootstrap, expected) in [
            ("refuses:1", Some("refuses:1,b:2")),
            ("hangs:1", Some("hangs:1,b:2")),
            ("accepts:1", Some("accepts:1")),
            ("rejects:1", None),
        ] {
            let accepted_by = with_fallback(bootstrap, &discovered, attempt).await.ok();
            assert_eq!(accepted_by.as_deref(), expected);
        }
    }
}
