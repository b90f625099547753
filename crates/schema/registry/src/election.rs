//! The settings and the log messages of the group that elects the registry's writer.
//!
//! The group has the protocol type of Confluent's registry and Karapace, and another protocol name.
//! So the coordinator admits either them or us, and we serve only reads while they hold the group.

use std::sync::Arc;

use client::admin::remote_member;
use client::group::Member;
use client::state_topic::{Role, Standing};
use client::{Cluster, Properties};
use net::transport::Transport;
use tokio::time::timeout;
use tracing::{info, warn};

use crate::{RegistryConfig, StartError};

pub(crate) fn join(
    cluster: &Cluster,
    config: &RegistryConfig,
    standing: &Arc<Standing>,
) -> client::Result<Member> {
    let setting =
        |name: &str, default| config.get(&[&format!("kafkagroup.{name}")]).unwrap_or(default);
    let properties = Properties::from_iter([
        ("group.id", config.group_id.as_str()),
        // The shortest that a broker allows by default.
        ("session.timeout.ms", setting("session.timeout.ms", "6000")),
        ("heartbeat.interval.ms", setting("heartbeat.interval.ms", "500")),
        // Otherwise two failures in a row would cost two session timeouts.
        ("max.poll.interval.ms", setting("rebalance.timeout.ms", "3000")),
    ]);
    standing.join(cluster, &properties, "sr")
}

/// Fails if the group has a member on another machine. Waits for the first election, so that two
/// instances that start at the same time notice each other.
pub(crate) async fn require_local_group(
    cluster: &Cluster,
    transport: &dyn Transport,
    config: &RegistryConfig,
    standing: &Standing,
) -> Result<(), StartError> {
    let is_member =
        config.is_eligible && timeout(config.timeout, standing.first_join()).await == Ok(true);
    let group = &config.group_id;
    match remote_member(cluster, transport, group, is_member).await {
        Ok(Some(host)) => Err(StartError::new(format!(
            "the group {group} has an instance at {host}, which cannot reach this instance on \
             127.0.0.1; set listeners to an address on the instances' network, and require a \
             password with klamm.rest.password.file"
        ))),
        Ok(None) => Ok(()),
        Err(error) => {
            warn!("describe the group {group}: {error}");
            Ok(())
        }
    }
}

pub(crate) fn log_outcome(outcome: client::Result<Role>) {
    match outcome {
        Ok(Role::Writer) => info!("this instance is the writer"),
        Ok(Role::Follower) => info!("this instance forwards changes to the writer"),
        Ok(Role::Excluded) => warn!("another product holds the group, so only reads are served"),
        Err(error) => warn!("join the group: {error}"),
    }
}
