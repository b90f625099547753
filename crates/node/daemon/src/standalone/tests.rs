//! Tests the first start of a container, with an in-memory disk and network.

use config::{Base, Sources};
use net::transport::memory::{MemoryFaults, MemoryNetwork};
use storage::disk::simulated::SimulatedDisk;

use super::*;

const VOTERS: (&str, &str) = ("KAFKA_CONTROLLER_QUORUM_VOTERS", "1@a:9093,2@b:9093,3@c:9093");
const BOOTSTRAP: &str = "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS";
const LISTENERS: (&str, &str) = ("KAFKA_LISTENERS", "PLAINTEXT://:9092,CONTROLLER://:9093");
const DIRECTORY_ID: &str = "JEXY6aqzQY-32P5TStzaFg";

struct Formatted {
    cluster_id: String,
    directory_id: String,
    /// Whether the metadata log names its first voters.
    has_voters: bool,
}

/// Formats a node on the machine `kafka-0`, also known as `alias`. `kafka-1` is another machine.
async fn format(node_id: i32, variables: &[(&str, &str)]) -> Result<Formatted> {
    let node_id = node_id.to_string();
    let id = [("KAFKA_NODE_ID", node_id.as_str())];
    let variables = variables.iter().chain(&id);
    let variables: Vec<_> = variables.map(|&(name, value)| (name.into(), value.into())).collect();
    let directory = Path::new("/data");
    let sources =
        Sources { base: Base::Standalone(directory), environment: &variables, overrides: &[] };
    let (config, _) = BrokerConfig::load(&sources)?;
    let network = MemoryNetwork::new(1, MemoryFaults::default());
    network.node("kafka-1", [10, 0, 0, 2].into());
    network.node("alias", [10, 0, 0, 1].into());
    let transport = network.node("kafka-0", [10, 0, 0, 1].into());
    let disk = SimulatedDisk::new(1);
    format_if_new(&disk, &transport, &config, &variables, &Random::from_system()?, 0).await?;
    let meta = read_meta_properties(&disk, directory).await?.unwrap();
    Ok(Formatted {
        cluster_id: meta.cluster_id.unwrap(),
        directory_id: meta.directory_id.unwrap().to_string(),
        has_voters: disk.list(&directory.join(quorum::METADATA_DIRECTORY)).await.is_ok(),
    })
}

async fn error_of(variables: &[(&str, &str)]) -> String {
    format!("{:#}", format(1, variables).await.err().expect("an error"))
}

#[tokio::test]
async fn every_role_is_formatted_with_the_same_cluster_id() {
    for (given, expected) in [("", DEFAULT_CLUSTER_ID), (DIRECTORY_ID, DIRECTORY_ID)] {
        for (id, roles) in [(1, "controller"), (2, "broker,controller"), (4, "broker")] {
            let variables = [VOTERS, ("KAFKA_PROCESS_ROLES", roles), ("CLUSTER_ID", given)];
            let formatted = format(id, &variables).await.unwrap();
            assert_eq!((&*formatted.cluster_id, formatted.has_voters), (expected, false));
        }
    }
    assert_ne!(format(1, &[]).await.unwrap().cluster_id, DEFAULT_CLUSTER_ID);
}

#[tokio::test]
async fn a_controller_is_the_only_voter_only_if_it_is_its_only_bootstrap_server() {
    for own in ["kafka-0:9093", "alias:9093", "kafka-0.headless:9093", "localhost:9093"] {
        assert!(format(1, &[LISTENERS, (BOOTSTRAP, own)]).await.unwrap().has_voters, "{own}");
    }
    let advertised = ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://service:9092");
    let behind_service = format(1, &[LISTENERS, advertised, (BOOTSTRAP, "service:9093")]).await;
    assert!(behind_service.unwrap().has_voters);
    for others in ["kafka-1:9093", "kafka-0:9093,kafka-1:9093", "kafka-0:1", "not-up-yet:9093"] {
        let error = error_of(&[LISTENERS, (BOOTSTRAP, others)]).await;
        assert!(error.contains("names other controllers"), "{others}: {error}");
    }
}

#[tokio::test]
async fn a_controller_on_another_port_of_the_advertised_host_is_another_node() {
    let advertised =
        ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://host:29092,CONTROLLER://host:9094");
    let error = error_of(&[LISTENERS, advertised, (BOOTSTRAP, "host:9093")]).await;
    assert!(error.contains("names other controllers"), "{error}");
    let advertised = ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://host:29092");
    let joins = ("KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE", "true");
    let joined = format(2, &[LISTENERS, advertised, (BOOTSTRAP, "host:9093"), joins]).await;
    assert!(!joined.unwrap().has_voters);
}

#[tokio::test]
async fn a_dynamic_quorum_starts_from_initial_controllers_or_is_joined() {
    let bootstrap = (BOOTSTRAP, "kafka-0:9093,kafka-1:9093");
    let listed = format!("1@kafka-0:9093:{DIRECTORY_ID},2@kafka-1:9093:{DEFAULT_CLUSTER_ID}");
    let listed = (INITIAL_CONTROLLERS, listed.as_str());
    let first = format(1, &[LISTENERS, bootstrap, listed]).await.unwrap();
    assert_eq!((&*first.directory_id, first.has_voters), (DIRECTORY_ID, true));
    let joins = ("KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE", "true");
    assert!(!format(3, &[LISTENERS, bootstrap, joins]).await.unwrap().has_voters);
    assert!(error_of(&[VOTERS, listed]).await.contains("cannot be combined"));
}

#[tokio::test]
async fn a_seed_controller_with_auto_join_does_not_start_a_second_cluster() {
    let joins = ("KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE", "true");
    let error = error_of(&[LISTENERS, (BOOTSTRAP, "kafka-0:9093"), joins]).await;
    assert!(error.contains("its own only bootstrap server"), "{error}");
}
