//! Two servers with different keys, over the network in memory.

use std::path::Path;

use net::transport::memory::{MemoryFaults, MemoryNetwork};
use net::transport::{Address, Transport};

use super::*;
use crate::config::Sources;

const CERTIFICATES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/certificates");
const JAAS: &str = "QuorumServer { M required user_peer=secret; };
    QuorumLearner { M required username=peer password=secret; };
    WrongPassword { M required username=peer password=wrong; };
    WrongUser { M required username=client password=secret; };
    Server { M required user_client=secret; };";
const SASL_STEPS: [&str; 3] = [
    "quorum.auth.enableSasl=true",
    "quorum.auth.learnerRequireSasl=true",
    "quorum.auth.serverRequireSasl=true",
];

/// A server with the key store `NAME.pem`, whose peer is at `host`.
fn server(name: &str, host: &str, lines: &[&str]) -> Arc<PeerSecurity> {
    let config = format!(
        "dataDir=data\nserver.1=0.0.0.0:1:2\nserver.2={host}:3:4\n\
         ssl.quorum.keyStore.location={CERTIFICATES}/{name}.pem\n\
         ssl.quorum.trustStore.location={CERTIFICATES}/ca.crt\n{}",
        lines.join("\n")
    );
    let read = |path: &Path| match path.to_str().unwrap() {
        "zoo.cfg" => Ok(config.clone().into_bytes()),
        "jaas" => {
            Ok(JAAS.replace('M', "org.apache.zookeeper.server.auth.DigestLoginModule").into())
        }
        "data/myid" => Ok(b"1".to_vec()),
        _ => Err(ErrorKind::NotFound.into()),
    };
    let variables = &[("JVMFLAGS".into(), "-Djava.security.auth.login.config=jaas".into())];
    let sources =
        Sources { file: Some("zoo.cfg".as_ref()), overrides: &[], variables, read: &read };
    PeerSecurity::load(&Config::load(&sources).unwrap().0, &Handle::current()).unwrap()
}

/// Whether a byte from `caller` reaches the port of `callee`, which has many idle connections.
/// Both servers are at 127.0.0.1, whose name is `localhost`.
async fn reaches(caller: &Arc<PeerSecurity>, callee: &Arc<PeerSecurity>) -> bool {
    let network = MemoryNetwork::new(1, MemoryFaults::default());
    let transport = network.node("localhost", [127, 0, 0, 1].into());
    let address = Address::new("localhost", 1);
    let port = HandshakeAcceptor::new(transport.listen(&address).await.unwrap(), callee.clone());
    let receiving = async { port.accept().await?.reader.read_u8().await };
    let sending = async {
        let mut idle = Vec::new();
        for _ in 0..=acceptor::EXCHANGES_MAX {
            idle.push(transport.connect(&address).await?);
        }
        let mut connection =
            caller.run(transport.connect(&address).await?, &caller.hosts[0]).await?;
        send(connection.writer.as_mut(), &[0]).await?;
        connection.reader.read_u8().await
    };
    tokio::select! {
        biased;
        received = receiving => received.unwrap() == 0,
        _ = sending => false,
    }
}

#[tokio::test(start_paused = true)]
async fn each_step_of_a_rolling_restart_works_with_the_next_but_not_the_first_with_the_last() {
    let tls = ["portUnification=true", "sslQuorum=true", "portUnification=false"];
    for lines in [tls, SASL_STEPS] {
        let steps = [0, 1, 2, 3].map(|count| server("node", "localhost", &lines[..count]));
        for pair in steps.windows(2) {
            assert!(reaches(&pair[0], &pair[1]).await && reaches(&pair[1], &pair[0]).await);
        }
        assert!(!reaches(&steps[0], &steps[3]).await && !reaches(&steps[3], &steps[0]).await);
    }
}

#[tokio::test(start_paused = true)]
async fn a_certificate_must_be_trusted_and_name_a_server_in_both_directions() {
    let with = |name| server(name, "localhost", &["sslQuorum=true"]);
    for (name, is_valid) in [("v1", true), ("foreign", false), ("expired", false), ("alice", false)]
    {
        assert_eq!(reaches(&with(name), &with("node")).await, is_valid, "from {name}");
        assert_eq!(reaches(&with("node"), &with(name)).await, is_valid, "to {name}");
    }
}

/// CVE-2026-24281.
#[tokio::test(start_paused = true)]
async fn the_name_of_an_address_does_not_stand_in_for_the_configured_host() {
    let only_localhost = server("node-without-ip", "127.0.0.1", &["sslQuorum=true"]);
    for (line, expected) in [
        ("ssl.quorum.allowReverseDnsLookup=false", [false, false]),
        ("ssl.quorum.clientHostnameVerification=false", [true, false]),
        ("ssl.quorum.hostnameVerification=false", [true, true]),
    ] {
        let other = server("node", "127.0.0.1", &["sslQuorum=true", line]);
        let found =
            [reaches(&only_localhost, &other).await, reaches(&other, &only_localhost).await];
        assert_eq!(found, expected, "{line}");
    }
}

/// CVE-2023-44981: neither a certificate nor the login of a client skips the check.
#[tokio::test(start_paused = true)]
async fn only_the_users_of_the_quorum_section_are_servers() {
    let sasl = SASL_STEPS.join("\n");
    let with = |section| {
        let line = format!("quorum.auth.learner.saslLoginContext={section}");
        server("node", "localhost", &["sslQuorum=true", &sasl, &line])
    };
    let (member, without) =
        (with("QuorumLearner"), server("node", "localhost", &["sslQuorum=true"]));
    assert!(reaches(&member, &member).await);
    for stranger in [with("WrongPassword"), with("WrongUser"), without] {
        assert!(!reaches(&stranger, &member).await);
    }
}
