//! Connects to the brokers of a [`Target`], and checks that they are the profile's cluster.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use client::{Admin, Cluster};
use inspection::SILENCE;
use process::runtime;
use terminal::arguments::missing_option;
use tokio::time::{Instant, timeout};

use crate::{ProfileRefusal, Target, cluster};

/// Kafka's tools wait a minute for a first response, which is too long for a person.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

impl Target {
    /// Makes one attempt to connect to the brokers, and prints no warnings.
    ///
    /// # Errors
    /// Fails if there is no address, no broker responds, or the cluster is not the profile's.
    pub async fn connect_quietly(&self) -> Result<Cluster> {
        let servers =
            self.servers.as_deref().with_context(|| missing_option("bootstrap-server"))?;
        let cluster = Cluster::connect_to(servers, &self.properties).await?;
        if let Some(profile) = self.profile() {
            profile.check_cluster(&cluster).map_err(ProfileRefusal)?;
        }
        Ok(cluster)
    }

    /// Checks a profile's cluster for a command that starts a server, which makes its own
    /// connections. If no broker responds, the server waits and explains that itself.
    ///
    /// # Errors
    /// Fails if the cluster is not the profile's cluster.
    pub fn check_cluster(&self) -> Result<()> {
        let Some(profile) = self.profile() else { return Ok(()) };
        runtime::run(async {
            let properties = profile.client_properties();
            match timeout(2 * SILENCE, Cluster::connect_to(self.servers(), &properties)).await {
                Ok(Ok(cluster)) => profile.check_cluster(&cluster),
                _ => Ok(()),
            }
        })
    }

    /// Connects to the brokers for a short command.
    ///
    /// # Errors
    /// Fails if no broker responds in time, or the cluster is not the profile's cluster.
    pub async fn connect(&self) -> Result<Cluster> {
        match cluster::connect_until(self, Some(Instant::now() + CONNECT_TIMEOUT)).await {
            Err(error) if cluster::is_retriable(&error) => {
                bail!("{} does not respond", self.name())
            }
            connected => connected.with_context(|| format!("connect to {}", self.name())),
        }
    }

    /// Like [`Self::connect`], but `client_id` replaces the client id of the settings.
    ///
    /// # Errors
    /// As [`Self::connect`].
    pub async fn connect_as(&self, client_id: Option<&str>) -> Result<Cluster> {
        let mut target = self.clone();
        target.properties.extend(client_id.map(|name| ("client.id", name)));
        target.connect().await
    }

    /// Connects, and returns an admin client for the cluster.
    ///
    /// # Errors
    /// As [`Self::connect`].
    pub async fn admin(&self) -> Result<Admin> {
        Ok(Admin::new(&self.connect().await?)?)
    }
}
