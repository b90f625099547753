//! Checks whether the disks of other brokers respond. A broker whose own disk hangs probes the
//! other brokers before it hands over any work, because a volume snapshot or a storage outage can
//! freeze all disks at once.
//!
//! The probe is a DescribeConfigs request for a special broker key, so Kafka's protocol is
//! unchanged. The probed broker fsyncs a file in each log directory, and responds with an error if
//! that takes too long. Apache Kafka and older Klamm releases respond immediately, so their disks
//! count as responsive.
//!
//! Invariant: a broker has at most one probe blocked on its disks, however many brokers send probe
//! requests.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use config::reports::DISK_PROBE_KEY;
use metadata::image::ResourceKind;
use net::SpawnInSet;
use protocol::generated::describe_configs_request::DescribeConfigsResource;
use protocol::generated::{DescribeConfigsRequest, DescribeConfigsResponse};
use protocol::ids::BrokerId;
use protocol::{Collect, ErrorCode};
use storage::directories::Apart;
use storage::directory_health;
use storage::disk::Disk;
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::broker_peers::BrokerPeers;

/// The error code with which a broker responds to a probe if one of its disks hangs.
pub const SILENT: ErrorCode = ErrorCode::KAFKA_STORAGE_ERROR;
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// The timeout of a probe request. It exceeds `PROBE_TIMEOUT` by one second, to allow for a slow
/// network.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// The handler that probes this broker's disks when another broker requests a probe.
#[derive(Debug, Default)]
pub struct DiskProbe {
    turn: Arc<Mutex<()>>,
}

impl DiskProbe {
    /// Returns whether a DescribeConfigs request is a disk probe, that is, whether it names a
    /// single resource and only the key `DISK_PROBE_KEY`.
    pub fn is_requested(request: &DescribeConfigsRequest<'_>) -> bool {
        matches!(&request.resources[..], [only]
            if matches!(only.configuration_keys.as_deref(), Some([key]) if key == DISK_PROBE_KEY))
    }

    /// Returns whether a test write to each of `directories` finishes within `PROBE_TIMEOUT` in
    /// total, including the wait for an earlier probe. A write that fails counts as finished,
    /// because the disk did not hang.
    pub async fn responds(&self, disk: Arc<dyn Disk>, directories: Vec<PathBuf>) -> bool {
        let probed = async {
            let turn = Arc::clone(&self.turn).lock_owned().await;
            let mut probes = Apart::default();
            probes.begin(async move {
                for directory in directories {
                    let _ = directory_health::probe(&*disk, &directory).await;
                }
                drop(turn);
            });
            probes.next().await
        };
        timeout(PROBE_TIMEOUT, probed).await.is_ok()
    }
}

/// Probes all unfenced brokers except `local`, and returns the brokers whose disks respond.
pub async fn responsive_brokers(peers: &Arc<BrokerPeers>, local: BrokerId) -> BTreeSet<BrokerId> {
    let mut questions = JoinSet::new();
    for broker in peers.unfenced_brokers().into_iter().filter(|broker| *broker != local) {
        let peers = Arc::clone(peers);
        questions.spawn_boxed(async move { responds(&peers, broker).await.then_some(broker) });
    }
    questions.join_all().await.into_iter().flatten().collect_set()
}

async fn responds(peers: &BrokerPeers, broker: BrokerId) -> bool {
    let request = |_| DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type: ResourceKind::BROKER.0,
            resource_name: broker.to_string().into(),
            configuration_keys: Some(vec![DISK_PROBE_KEY.into()]),
        }],
        ..DescribeConfigsRequest::default()
    };
    let Ok(response) = peers.ask(broker, REQUEST_TIMEOUT, request).await else {
        return false;
    };
    response.decode().is_ok_and(|response: DescribeConfigsResponse<'_>| {
        response.results.iter().all(|result| result.error_code != SILENT)
    })
}
