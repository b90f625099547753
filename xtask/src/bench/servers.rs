//! The servers that are measured: their programs, and the profile with which they are launched.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::options::Options;
use super::traffic::PARTITIONS;
use crate::launcher::{Product, Profile, Program, RUN_KAFKA};
use crate::workspace;

/// Heap of a broker in Kafka's start script.
const KAFKA_HEAP: &str = "-Xms1G -Xmx1G";
const KAFKA_COLLECTOR: &str = "-XX:-UseSerialGC -XX:+UseG1GC -XX:MaxGCPauseMillis=20 \
    -XX:InitiatingHeapOccupancyPercent=35 -XX:+ExplicitGCInvokesConcurrent";
const PROFILE: Profile = Profile {
    kafka_variables: &[],
    kafka_server_variables: &[("KAFKA_HEAP_OPTS", KAFKA_HEAP), ("KAFKA_OPTS", KAFKA_COLLECTOR)],
    probe: answer,
    poll_interval: Duration::from_millis(1),
    start_timeout: Duration::from_secs(120),
    stop_timeout: Duration::from_secs(60),
    exit_code: None,
};
/// For a node whose only listener may use TLS.
const LISTENING: Profile =
    Profile { probe: |address| Ok(TcpStream::connect(address).map(drop)?), ..PROFILE };
/// The cipher suite that Java's clients prefer. Otherwise the servers would use different suites.
pub(super) const CIPHER_SUITE: &str = "ssl.cipher.suites=TLS_AES_256_GCM_SHA384\n";
pub(super) const SCRAM_MODULE: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";
/// Further properties of all clusters of three brokers.
pub(super) const MIN_ISR: &str = "min.insync.replicas=2\n";
/// Kafka's default, which Klamm's only node needs in order to omit fsync too.
const WITHOUT_FSYNC: &str = "log.flush.interval.messages=9223372036854775807\n";
const ANSWER_MAX: Duration = Duration::from_secs(1);
/// ApiVersions, version 0, correlation id 7, no client id, after its length.
const API_VERSIONS: [u8; 14] = [0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 7, 0xff, 0xff];

/// Kinds of servers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Server {
    /// Apache Kafka, with the heap and the collector of its start script.
    Kafka,
    /// The release build of this tree.
    Klamm,
    /// Another build of klamm, or of the Streams applications.
    Beside,
    /// Only receives, checks the checksum, writes, and sends files: the minimum of any server.
    Null,
}

impl Server {
    pub(super) const ALL: [Self; 3] = [Self::Kafka, Self::Klamm, Self::Null];
    /// Those that are used for real.
    pub(super) const REAL: [Self; 2] = [Self::Kafka, Self::Klamm];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Kafka => "kafka",
            Self::Klamm => "klamm",
            Self::Beside => "beside",
            Self::Null => "null",
        }
    }

    pub(super) fn with_program(self, path: PathBuf) -> (Self, Program) {
        let product = match self {
            Self::Kafka => Product::Kafka { version: None },
            Self::Klamm | Self::Beside => Product::Klamm,
            Self::Null => Product::Null { partitions: PARTITIONS, arguments: Vec::new() },
        };
        (self, Program::new(product, path, &PROFILE).with_single_node_properties(WITHOUT_FSYNC))
    }
}

/// One for each server that the options need, built if need be.
///
/// # Errors
/// When one does not build.
pub(super) fn programs(root: &Path, options: &Options) -> Result<Vec<(Server, Program)>> {
    let path = |given: &Option<PathBuf>, package| match given {
        Some(path) => path.canonicalize().with_context(|| format!("find {}", path.display())),
        None => workspace::built_for_release(root, package),
    };
    let program = |server: Server| {
        Ok(server.with_program(match server {
            Server::Kafka => root.join(RUN_KAFKA),
            Server::Klamm => path(&options.program, "klamm")?,
            Server::Beside => path(&options.beside, "klamm")?,
            Server::Null => path(&options.null, "null-server")?,
        }))
    };
    options.servers().into_iter().map(program).collect()
}

/// The null server as a node of a cluster.
pub(super) fn null_node(null: &Program, partitions: u32, arguments: Vec<String>) -> Program {
    null.with_product(Product::Null { partitions, arguments }, &LISTENING)
}

/// The product that the server `kafka` stands for in a scenario.
pub(super) fn baseline(scenario: &str) -> &'static str {
    match scenario.split_once('-') {
        Some(("zookeeper", _)) => "ZooKeeper",
        Some(("schemas", "reads")) => "nginx",
        Some(("schemas", "serde")) => "Java",
        Some(("schemas", _)) => "reference",
        Some(("tiered", "s3")) => "rclone",
        _ => "Kafka",
    }
}

/// Sends ApiVersions, as every client does first.
fn answer(address: SocketAddr) -> Result<()> {
    let mut stream = TcpStream::connect_timeout(&address, ANSWER_MAX)?;
    stream.set_read_timeout(Some(ANSWER_MAX))?;
    stream.write_all(&API_VERSIONS)?;
    let mut start = [0; 8];
    stream.read_exact(&mut start)?;
    ensure!(start[4..] == API_VERSIONS[8..12], "read an answer: not to our request");
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, TcpListener};
    use std::thread;

    use super::*;

    #[test]
    fn only_an_answer_to_our_request_counts() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let address = listener.local_addr().unwrap();
        let serve = thread::spawn(move || {
            for correlation in [7_u8, 8] {
                let (mut stream, _) = listener.accept().unwrap();
                let mut request = [0; API_VERSIONS.len()];
                stream.read_exact(&mut request).unwrap();
                stream.write_all(&[0, 0, 0, 4, 0, 0, 0, correlation]).unwrap();
            }
        });
        assert!(answer(address).is_ok());
        assert!(answer(address).is_err());
        serve.join().unwrap();
        assert!(answer(address).is_err());
    }
}
