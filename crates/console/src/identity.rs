//! A Kafka principal that uses the console, with its connections and its cached data.
//!
//! Invariant: if people sign in, the login in the client properties is never used.

use std::sync::{Arc, Mutex};

use client::{Cluster, ClusterBuilder, ErrorKind, SaslMechanism};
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

impl Identity {
    pub(crate) fn start(user: Option<String>, cluster: &Cluster) -> client::Result<Self> {
        let clients = Clients::new(cluster)?;
        let monitor = Monitor::new(clients.clone());
        let (groups, timeline) = (Arc::new(Groups::new(&clients, &monitor)), Arc::default());
        let mut tasks = JoinSet::new();
        tasks.spawn(monitor.clone().run());
        tasks.spawn(Arc::clone(&groups).run());
        tasks.spawn(timeline::record(Arc::clone(&timeline), monitor.clone(), cluster.clone()));
        Ok(Self { user, clients, monitor, groups, timeline, _tasks: tasks })
    }
}

impl Credentials {
    /// Connects to the cluster, which checks the password.
    pub(crate) async fn connect(
        &self,
        settings: &Settings,
        mechanism: SaslMechanism,
    ) -> Result<Cluster> {
        let builder = builder(settings).sasl(mechanism, &self.user, self.password.reveal());
        let connected = timeout(CALL_TIMEOUT, builder.connect()).await;
        let connected = connected.map_err(|_| ApiError::unavailable("no broker responds"))?;
        connected.map_err(|error| match error.kind() {
            ErrorKind::Authentication => ApiError::unauthorized(error),
            _ => error.into(),
        })
    }
}

/// A client with the properties from the command line.
pub(crate) fn builder(settings: &Settings) -> ClusterBuilder {
    let mut properties = settings.client_properties.clone();
    properties.set_default("client.id", "klamm-console");
    Cluster::builder(&settings.bootstrap_servers).properties(&properties)
}

/// The mechanism with which people sign in; none if they share an identity.
pub(crate) fn sign_in_mechanism(settings: &Settings) -> Result<Option<SaslMechanism>, StartError> {
    let property = |name| settings.client_properties.get(name).map(str::trim);
    let protocol = property("security.protocol").and_then(SecurityProtocol::from_name);
    if settings.shares_login || !protocol.is_some_and(|protocol| protocol.uses_sasl()) {
        return Ok(None);
    }
    let mechanism = match property("sasl.mechanism").unwrap_or("GSSAPI") {
        "PLAIN" => SaslMechanism::Plain,
        "SCRAM-SHA-256" => SaslMechanism::ScramSha256,
        "SCRAM-SHA-512" => SaslMechanism::ScramSha512,
        other => return Err(StartError::Mechanism(other.to_owned())),
    };
    // Invalid properties fail the start, rather than every sign-in.
    builder(settings).sasl(mechanism, "user", "password").build()?;
    Ok(Some(mechanism))
}

/// Reads a secret. Serde's own error would quote a value of the wrong type.
pub(crate) fn secret<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Secret, D::Error> {
    let text = String::deserialize(deserializer);
    text.map(Secret::new).map_err(|_| serde::de::Error::custom("expected a string"))
}
