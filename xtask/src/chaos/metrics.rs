//! The metrics of a broker about its partitions.

use std::collections::BTreeMap;
use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use anyhow::{Context, Result, ensure};

/// A suspended broker accepts connections, so only this timeout ends a request to it.
pub(super) const ANSWER_MAX: Duration = Duration::from_millis(500);
const REPLICAS: &str = "kafka_cluster_partition_replicascount";
const IN_SYNC_REPLICAS: &str = "kafka_cluster_partition_insyncreplicascount";
const NONE_OFFLINE: &str = "kafka_log_logmanager_offlinelogdirectorycount 0";
const ISR_SHRINKS: &str = "kafka_server_replicamanager_isrshrinks_total ";
const END_OFFSET: &str = "kafka_log_log_logendoffset";

/// A partition: its topic and its index.
pub(super) type Partition = (String, u32);

/// A replica as its broker sees it.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub(super) struct Replica {
    /// Replicas of the partition if the broker leads it, otherwise 0.
    pub(super) replicas: u64,
    pub(super) in_sync_replicas: u64,
    pub(super) end_offset: u64,
}

/// The replicas on a broker.
///
/// # Errors
/// When the broker does not respond within `timeout`.
pub(super) fn replicas(
    address: SocketAddr,
    timeout: Duration,
) -> Result<BTreeMap<Partition, Replica>> {
    Ok(parse(&fetch(address, timeout)?))
}

/// Whether all log directories of a broker work, as far as it knows.
///
/// # Errors
/// When it does not answer at once.
pub(super) fn has_all_directories(address: SocketAddr) -> Result<bool> {
    Ok(fetch(address, ANSWER_MAX)?.lines().any(|line| line == NONE_OFFLINE))
}

/// The number of times that a broker has removed lagging followers from an ISR.
///
/// # Errors
/// When it does not respond at once.
pub(super) fn isr_shrinks(address: SocketAddr) -> Result<u64> {
    let metrics = fetch(address, ANSWER_MAX)?;
    let count = metrics.lines().find_map(|line| line.strip_prefix(ISR_SHRINKS)?.parse().ok());
    count.context("read metrics: no count of ISR shrinks")
}

fn fetch(address: SocketAddr, timeout: Duration) -> Result<String> {
    let mut stream = TcpStream::connect_timeout(&address, timeout)?;
    stream.set_read_timeout(Some(timeout))?;
    stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n")?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    let (head, metrics) = answer.split_once("\r\n\r\n").context("read metrics: no answer")?;
    ensure!(head.contains(" 200 "), "read metrics: {head}");
    Ok(metrics.to_owned())
}

fn parse(metrics: &str) -> BTreeMap<Partition, Replica> {
    let mut replicas: BTreeMap<Partition, Replica> = BTreeMap::new();
    for line in metrics.lines() {
        let Some((name, rest)) = line.split_once('{') else { continue };
        let Some((labels, value)) = rest.split_once("} ") else { continue };
        let field: fn(&mut Replica) -> &mut u64 = match name {
            REPLICAS => |replica| &mut replica.replicas,
            IN_SYNC_REPLICAS => |replica| &mut replica.in_sync_replicas,
            END_OFFSET => |replica| &mut replica.end_offset,
            _ => continue,
        };
        if let (Some(partition), Ok(value)) = (partition(labels), value.parse()) {
            *field(replicas.entry(partition).or_default()) = value;
        }
    }
    replicas
}

/// Reads `topic="a",partition="0"`.
fn partition(labels: &str) -> Option<Partition> {
    let value = |name: &str| {
        let mut labels = labels.split(',').filter_map(|label| label.split_once('='));
        labels.find(|(label, _)| *label == name).map(|(_, value)| value.trim_matches('"'))
    };
    Some((value("topic")?.to_owned(), value("partition")?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_numbers_of_each_partition_are_found_among_others() {
        let text = "# TYPE kafka_log_log_logendoffset gauge\n\
                    kafka_log_log_logendoffset{topic=\"a\",partition=\"1\"} 7\n\
                    kafka_log_log_logendoffset{partition=\"2\",topic=\"a\"} 8\n\
                    kafka_log_log_size{topic=\"a\",partition=\"1\"} 700\n\
                    kafka_cluster_partition_replicascount{topic=\"a\",partition=\"1\"} 3\n\
                    kafka_cluster_partition_insyncreplicascount{topic=\"a\",partition=\"1\"} 2\n\
                    process_threads 4\n";
        let led = Replica { replicas: 3, in_sync_replicas: 2, end_offset: 7 };
        let followed = Replica { end_offset: 8, ..Replica::default() };
        let expected = [(("a".to_owned(), 1), led), (("a".to_owned(), 2), followed)];
        assert_eq!(parse(text), expected.into());
    }
}
