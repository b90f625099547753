//! A cluster with TLS and SASL on every listener, and the renewal of its certificates.

use super::cluster::{CONTROLLER, Machines, SECOND, address};
use super::*;
use context::testing::log::CapturedLog;
use context::testing::requests::produce_request;
use controller::testing::pass;
use net::connector::{ClientSecurity, Connector, Identity};
use net::peer::{Peer, PeerOptions};
use net::timers::Timers;
use net::tls::TlsConnector;
use net::transport::memory::MemoryFaults;
use protocol::Backoff;
use protocol::generated::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use protocol::generated::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use protocol::generated::describe_configs_request::DescribeConfigsResource;
use protocol::generated::{
    AlterUserScramCredentialsRequest, CreateTopicsRequest, DescribeConfigsRequest,
};
use security::Secret;
use security::jaas::PLAIN_MODULE;
use security::sasl::scram::ScramMechanism;
use security::sasl::{Credentials, Mechanism};
use security::tls::{StoreFiles, Stores, TlsConfig};
use tokio::sync::watch;
use tokio::time::timeout;

const KEY_STORE: &str = "listener.name.secure.ssl.keystore.location";
const PLAIN_JAAS: &str = "listener.name.secure.plain.sasl.jaas.config";
/// Every password in this file contains this word.
const SECRET: &str = "secret";
/// The time within which a changed file is noticed.
const RELOAD: Duration = Duration::from_secs(11);

/// A broker and a controller, with the stores of `tests/certificates` on their disks.
struct Cluster {
    machines: Machines,
    controller: Node,
    broker: Node,
}

/// Mutual TLS to the controller, and SASL_SSL with short sessions to and between brokers.
fn keys(id: i32) -> String {
    let broker = format!(
        "listeners=SECURE://{{address}}:1\ninter.broker.listener.name=SECURE\n\
         {KEY_STORE}=/node.pem\nconnections.max.reauth.ms=5000\n\
         sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256\nsasl.mechanism.inter.broker.protocol=PLAIN\n\
         listener.name.secure.plain.sasl.jaas.config={PLAIN_MODULE} required username=admin \
         password=admin-{SECRET} user_admin=admin-{SECRET};\nklamm.metrics.listener={{address}}:2"
    );
    format!(
        "listener.security.protocol.map=SECURE:SASL_SSL,CONTROLLER:SSL\n\
         ssl.endpoint.identification.algorithm=\nssl.truststore.location=/ca.crt\n\
         ssl.keystore.location=/node.p12\nssl.keystore.password=store-{SECRET}\n\
         listener.name.controller.ssl.client.auth=required\n{}",
        if id == CONTROLLER { "" } else { &broker }
    )
}

/// The broker's JAAS configuration for PLAIN, with a second user.
fn with_bob(password: &str) -> String {
    format!(
        "{PLAIN_MODULE} required username=admin password=admin-{SECRET} user_admin=admin-{SECRET} \
         user_bob=\"{password}\";"
    )
}

fn fixture(name: &str) -> Vec<u8> {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/certificates");
    std::fs::read(format!("{folder}/{name}")).unwrap()
}

async fn install(machines: &Machines, id: i32, path: &str, name: &str) {
    let disk = machines.disk(id).as_ref();
    storage::disk::replace_whole(disk, Path::new(path), &fixture(name)).await.unwrap();
}

async fn machines_with_stores() -> Machines {
    let machines = Machines::new(2).await;
    for id in [1, 2, CONTROLLER] {
        install(&machines, id, "/ca.crt", "ca.crt").await;
        install(&machines, id, "/node.p12", "stores/node.p12").await;
        install(&machines, id, "/node.pem", "node.pem").await;
    }
    machines
}

impl Cluster {
    async fn start() -> Self {
        let machines = machines_with_stores().await;
        let controller = machines.start(CONTROLLER, &keys(CONTROLLER)).await.unwrap();
        let broker = machines.start(1, &keys(1)).await.unwrap();
        Self { machines, controller, broker }
    }

    /// A client of broker 1 that trusts only the certificate in `trusted`.
    fn client(&self, trusted: &str, mechanism: Mechanism, user: &str, password: &str) -> Peer {
        let config = TlsConfig::read(|key| match key {
            "ssl.truststore.location" => Some("file"),
            "ssl.endpoint.identification.algorithm" => Some(""),
            _ => None,
        });
        let config = config.unwrap();
        let files = StoreFiles { trust_store: Secret::new(fixture(trusted)), ..Default::default() };
        let tls = TlsConnector::new(&config, &Stores::parse(&config, &files).unwrap()).ok();
        let (user, password) = (user.to_owned(), Secret::new(password));
        let credentials = Some(Identity::Password(Credentials {
            mechanism,
            user,
            password,
            is_delegation_token: false,
        }));
        secured_client(&self.machines, ClientSecurity { tls, credentials })
    }

    fn admin(&self, trusted: &str) -> Peer {
        self.client(trusted, Mechanism::Plain, "admin", "admin-secret")
    }

    /// Whether broker 1 presents this certificate to new connections.
    async fn presents(&self, certificate: &str) -> bool {
        self.admin(certificate).connection().await.is_ok()
    }

    /// Sets a key of broker 1 through its listener, and returns the message of a rejection.
    async fn alter(&self, key: &str, value: &str) -> Option<String> {
        alter_through(&self.admin("ca.crt"), key, value).await
    }
}

pub(super) async fn alter_through(peer: &Peer, key: &str, value: &str) -> Option<String> {
    let request = config_request(ResourceKind::BROKER, "1", key, Some(value));
    let response = peer.ask(60 * SECOND, |_| request).await.unwrap();
    let response = response.decode().unwrap().responses.remove(0);
    assert!([ErrorCode::NONE, ErrorCode::INVALID_REQUEST].contains(&response.error_code));
    (response.error_code != ErrorCode::NONE).then(|| response.error_message.unwrap().into_owned())
}

pub(super) fn peer(connector: Connector, id: i32) -> Peer {
    let options =
        PeerOptions { connection: client_options(), backoff: Backoff::new(SECOND, SECOND) };
    Peer::new(connector, Address::new(address(id).to_string(), 1), options)
}

/// A client of broker 1.
pub(super) fn secured_client(machines: &Machines, security: ClientSecurity) -> Peer {
    let transport = machines.network.node("client", [10, 0, 0, 99].into());
    let connector = Connector::new(Arc::new(transport), &Timers::start());
    peer(connector.with_security(watch::channel(security).1), 1)
}

/// Creates a partition that broker 1 leads and broker 2 follows.
async fn create_on_both(client: &Peer, name: &str) {
    let assignments =
        vec![CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![1, 2] }];
    let topic = CreatableTopic {
        num_partitions: -1,
        replication_factor: -1,
        assignments,
        ..topic(name, 1)
    };
    let request =
        CreateTopicsRequest { topics: vec![topic], timeout_ms: 1000, ..Default::default() };
    client.ask(60 * SECOND, |_| request).await.unwrap();
}

fn set_round_trip(machines: &Machines, time: Duration) {
    let (delay_min, delay_max) = (time / 2, time / 2);
    machines.network.set_faults(MemoryFaults { delay_min, delay_max, ..MemoryFaults::default() });
}

async fn produce(client: &Peer) -> ErrorCode {
    let batch = batch(b"value");
    let request = produce_request("t", 0, &batch);
    let response = client.connection().await.unwrap().send(9, &request, 2 * SECOND).await.unwrap();
    response.decode().unwrap().responses[0].partition_responses[0].error_code
}

#[tokio::test(start_paused = true)]
async fn a_secured_cluster_replicates_across_session_renewals_and_fails_over_fast() {
    let cluster = Cluster::start().await;
    let _follower = cluster.machines.start(2, &keys(2)).await.unwrap();
    let client = cluster.admin("ca.crt");
    create_on_both(&client, "t").await;
    let isr = || {
        let published = cluster.broker.context.metadata.current();
        published.image.topics().by_name("t").unwrap().partitions[&0].isr.clone()
    };
    for _ in 0..10 {
        pass(4 * SECOND).await;
        assert_eq!((produce(&client).await, isr()), (ErrorCode::NONE, vec![1, 2]));
    }
    let metrics = cluster.broker.telemetry.exposition().await;
    for counter in ["failed_authentication_total", "expired_connections_killed_count"] {
        assert!(metrics.contains(&format!("{counter}{{listener=\"SECURE\"}} 0\n")), "{metrics}");
    }
    assert!(!metrics.contains("successful_reauthentication_total{listener=\"SECURE\"} 0\n"));
    cluster.machines.network.crash(address(2));
    pass(SECOND / 2).await;
    assert_eq!(isr(), [1]);
}

#[tokio::test(start_paused = true)]
async fn heartbeats_resume_if_connecting_takes_longer_than_their_timeout() {
    let log = CapturedLog::start();
    let Cluster { machines, controller: _controller, broker } = Cluster::start().await;
    set_round_trip(&machines, SECOND * 6 / 10);
    machines.network.reset(address(1), address(CONTROLLER));
    pass(30 * SECOND).await;
    let published = broker.context.metadata.current();
    assert!(!published.image.cluster().broker(1).unwrap().fenced);
    broker.stop().await;
    let log = log.lines().concat();
    assert!(!log.contains("without a controlled shutdown"), "{log}");
}

#[tokio::test(start_paused = true)]
async fn a_new_topic_does_not_make_other_topics_wait_for_a_new_connection() {
    const ROUND_TRIP: Duration = Duration::from_millis(200);
    let machines = machines_with_stores().await;
    let keys = |id| keys(id).replace("reauth.ms=5000", "reauth.ms=0");
    let controller = machines.start(CONTROLLER, &keys(CONTROLLER)).await.unwrap();
    let broker = machines.start(1, &keys(1)).await.unwrap();
    let _follower = machines.start(2, &keys(2)).await.unwrap();
    let cluster = Cluster { machines, controller, broker };
    let (producer, admin) = (cluster.admin("ca.crt"), cluster.admin("ca.crt"));
    create_on_both(&producer, "t").await;
    pass(SECOND).await;
    set_round_trip(&cluster.machines, ROUND_TRIP);
    let producing = async {
        for _ in 0..20 {
            let start = Instant::now();
            assert_eq!(produce(&producer).await, ErrorCode::NONE);
            assert!(start.elapsed() < 4 * ROUND_TRIP, "{:?}", start.elapsed());
        }
    };
    tokio::join!(producing, create_on_both(&admin, "new"));
}

#[tokio::test(start_paused = true)]
async fn topics_created_in_a_row_do_not_wait_for_a_whole_fetch() {
    let cluster = Cluster::start().await;
    let _follower = cluster.machines.start(2, &keys(2)).await.unwrap();
    let admin = cluster.admin("ca.crt");
    for topic in ["first", "second", "t"] {
        pass(SECOND / 100).await;
        create_on_both(&admin, topic).await;
    }
    let start = Instant::now();
    assert_eq!(produce(&admin).await, ErrorCode::NONE);
    assert!(start.elapsed() < SECOND / 5, "{:?}", start.elapsed());
}

#[tokio::test(start_paused = true)]
async fn unfinished_handshakes_are_logged_once_a_minute() {
    let log = CapturedLog::start();
    let cluster = Cluster::start().await;
    let mut connections = Vec::new();
    for host in 50..55 {
        let transport = cluster.machines.network.node(&format!("c{host}"), address(host));
        let broker = Address::new(address(1).to_string(), 1);
        connections.push(net::transport::Transport::connect(&transport, &broker).await.unwrap());
    }
    pass(net::server::HANDSHAKE_TIMEOUT + SECOND).await;
    let reason = net::server::CloseReason::HandshakeTimeout.to_string();
    let of_clients = |line: &&String| line.contains(&reason);
    assert_eq!(log.lines().iter().filter(of_clients).count(), 1, "{:?}", log.lines());
}

#[tokio::test(start_paused = true)]
async fn a_scram_user_can_log_in_once_created_and_no_output_has_a_secret() {
    let log = CapturedLog::start();
    let cluster = Cluster::start().await;
    let (scram, password) = (ScramMechanism::Sha256, "bob-secret");
    let bob = |password| cluster.client("ca.crt", Mechanism::Scram(scram), "bob", password);
    let mut output = bob(password).connection().await.unwrap_err().to_string();
    let salted = scram.salt_password(&Secret::new(password), b"salt", 4096.try_into().unwrap());
    let upsertions = vec![ScramCredentialUpsertion {
        name: "bob".into(),
        mechanism: scram.id(),
        iterations: 4096,
        salt: b"salt"[..].into(),
        salted_password: salted.reveal().into(),
    }];
    let request = AlterUserScramCredentialsRequest { upsertions, deletions: Vec::new() };
    cluster.admin("ca.crt").ask(60 * SECOND, |_| request).await.unwrap();
    output += &bob("wrong-secret").connection().await.unwrap_err().to_string();
    let swapped = cluster.client("ca.crt", Mechanism::Plain, "admin-secret", "admin");
    output += &swapped.connection().await.unwrap_err().to_string();
    output += &cluster.alter(PLAIN_JAAS, "M required password=new-secret").await.unwrap();
    let password_key = "listener.name.controller.ssl.keystore.password";
    output += &cluster.alter(password_key, "wrong-secret").await.unwrap();
    assert_eq!(cluster.alter(password_key, "store-secret").await, None);
    let resource_type = ResourceKind::BROKER.0;
    let resources = vec![DescribeConfigsResource {
        resource_type,
        resource_name: "1".into(),
        configuration_keys: None,
    }];
    let request =
        DescribeConfigsRequest { resources, include_synonyms: true, ..Default::default() };
    let described = bob(password).ask(SECOND, |_| request).await.unwrap();
    let results = described.decode().unwrap().results;
    let values = results[0].configs.iter().flat_map(|config| {
        [&config.value].into_iter().chain(config.synonyms.iter().map(|synonym| &synonym.value))
    });
    output += &format!("{:?}", values.collect::<Vec<_>>());
    output += &cluster.broker.telemetry.exposition().await;
    output += &log.lines().concat();
    assert!(output.contains("/node.p12") && output.contains("wrong password of user \"bob\""));
    assert!(!output.contains(&format!("-{SECRET}")), "{output}");
}

#[tokio::test(start_paused = true)]
async fn a_certificate_is_renewed_by_configuration_and_the_change_outlives_a_restart() {
    let mut cluster = Cluster::start().await;
    let open = cluster.admin("ca.crt").connection().await.unwrap();
    for (name, expected) in [
        ("node-without-ip.pem", "SubjectAltNames do not match"),
        ("v1.pem", "DistinguishedName does not match"),
        ("ca.crt", "no private key"),
    ] {
        install(&cluster.machines, 1, "/new.pem", name).await;
        let message = cluster.alter(KEY_STORE, "/new.pem").await.unwrap();
        assert!(message.contains(expected), "{message}");
    }
    assert!(cluster.alter(KEY_STORE, "/missing").await.unwrap().contains("does not exist"));
    assert!(cluster.presents("node.pem").await);
    install(&cluster.machines, 1, "/new.pem", "node-renewed.pem").await;
    assert_eq!(cluster.alter(KEY_STORE, "/new.pem").await, None);
    assert!(cluster.presents("node-renewed.pem").await && open.is_usable());
    cluster.broker.stop().await;
    pass(SECOND).await;
    cluster.broker = cluster.machines.start(1, &keys(1)).await.unwrap();
    assert!(cluster.presents("node-renewed.pem").await && !cluster.presents("node.pem").await);
    cluster.broker.stop().await;
    pass(SECOND).await;
    install(&cluster.machines, 1, "/new.pem", "ca.crt").await;
    let error = cluster.machines.start(1, &keys(1)).await.unwrap_err().to_string();
    assert!(error.contains("listener SECURE: load key store /new.pem"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_renewal_that_was_sent_to_the_controller_is_checked_when_it_is_applied() {
    let cluster = Cluster::start().await;
    let controller = peer(cluster.broker.context.security.connector("CONTROLLER"), CONTROLLER);
    for (name, is_applied) in [("v1.pem", false), ("node-renewed.pem", true)] {
        let path = format!("/{name}");
        install(&cluster.machines, 1, &path, name).await;
        assert_eq!(alter_through(&controller, KEY_STORE, &path).await, None);
        pass(SECOND).await;
        assert_eq!(cluster.presents(name).await, is_applied, "{name}");
    }
}

#[tokio::test(start_paused = true)]
async fn client_authentication_waits_for_an_unreadable_trust_store() {
    let machines = machines_with_stores().await;
    let _controller = machines.start(CONTROLLER, &keys(CONTROLLER)).await.unwrap();
    let keys = keys(1).replace("\nssl.truststore.", "\nlistener.name.controller.ssl.truststore.");
    let broker = machines.start(1, &keys).await.unwrap();
    let controller = peer(broker.context.security.connector("CONTROLLER"), CONTROLLER);
    for (key, value) in [("truststore.location", "/clients.crt"), ("client.auth", "required")] {
        let key = format!("listener.name.secure.ssl.{key}");
        assert_eq!(alter_through(&controller, &key, value).await, None);
    }
    pass(RELOAD).await;
    let findings = &broker.context.environment.findings;
    let is_held = || findings.current().iter().any(|it| it.message.contains("default trust store"));
    assert!(is_held());
    install(&machines, 1, "/clients.crt", "ca.crt").await;
    pass(RELOAD).await;
    assert!(!is_held());
}

#[tokio::test(start_paused = true)]
async fn requests_before_a_login_count_towards_no_quota() {
    use protocol::generated::AlterClientQuotasRequest;
    use protocol::generated::alter_client_quotas_request::{EntityData, EntryData, OpData};
    let cluster = Cluster::start().await;
    let entity =
        vec![EntityData { entity_type: "user".into(), entity_name: Some("ANONYMOUS".into()) }];
    let ops = vec![OpData { key: "request_percentage".into(), value: 1e-9, remove: false }];
    let entries = vec![EntryData { entity, ops }];
    let request = AlterClientQuotasRequest { entries, validate_only: false };
    cluster.admin("ca.crt").ask(60 * SECOND, |_| request).await.unwrap();
    pass(SECOND).await;
    let start = Instant::now();
    for _ in 0..3 {
        assert!(cluster.presents("ca.crt").await);
    }
    assert!(start.elapsed() < SECOND / 2);
}

#[tokio::test(start_paused = true)]
async fn setting_the_same_path_again_reloads_the_file() {
    let cluster = Cluster::start().await;
    assert_eq!(cluster.alter(KEY_STORE, "/node.pem").await, None);
    install(&cluster.machines, 1, "/node.pem", "v1.pem").await;
    assert!(cluster.alter(KEY_STORE, "/node.pem").await.is_some());
    assert_eq!(cluster.alter("log.retention.ms", "1000").await, None);
    install(&cluster.machines, 1, "/node.pem", "node-renewed.pem").await;
    assert_eq!(cluster.alter(KEY_STORE, "/node.pem").await, None);
    assert!(cluster.presents("node-renewed.pem").await);
}

#[tokio::test(start_paused = true)]
async fn a_changed_file_is_reloaded_and_an_unusable_one_is_reported_once() {
    let cluster = Cluster::start().await;
    let log = CapturedLog::start();
    install(&cluster.machines, 1, "/node.pem", "ca.crt").await;
    pass(3 * RELOAD).await;
    let is_warning = |line: &&String| line.contains("listener SECURE keeps its current");
    assert_eq!(log.lines().iter().filter(is_warning).count(), 1);
    assert!(cluster.presents("node.pem").await);
    install(&cluster.machines, 1, "/node.pem", "node-renewed.pem").await;
    pass(RELOAD).await;
    assert!(cluster.presents("node-renewed.pem").await);
    let expiry =
        "expiry_time_seconds{listener=\"SECURE\",subject=\"CN=node,O=Klamm\"} 4733510400\n";
    assert!(cluster.broker.telemetry.exposition().await.contains(expiry));
    assert_eq!(cluster.controller.warnings(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_refused_key_store_is_a_finding_and_holds_back_no_other_change() {
    let cluster = Cluster::start().await;
    let (machines, findings) =
        (&cluster.machines, &cluster.controller.context.environment.findings);
    install(machines, CONTROLLER, "/node.p12", "v1.pem").await;
    let both = [fixture("ca.crt"), fixture("other-ca.crt")].concat();
    let disk = machines.disk(CONTROLLER).as_ref();
    storage::disk::replace_whole(disk, Path::new("/ca.crt"), &both).await.unwrap();
    pass(RELOAD).await;
    let message = findings.current().remove(0).message;
    assert!(message.contains("listener CONTROLLER keeps its current key store"), "{message}");
    install(machines, 2, "/node.p12", "foreign.pem").await;
    let _of_other_ca = timeout(30 * SECOND, machines.start(2, &keys(2))).await.unwrap().unwrap();
    install(machines, CONTROLLER, "/node.p12", "stores/node.p12").await;
    pass(RELOAD).await;
    assert_eq!(findings.count(), 0);

    install(machines, 1, "/node.pem", "v1.pem").await;
    assert_eq!(cluster.alter(PLAIN_JAAS, &with_bob("bob-secret")).await, None);
    let bob = cluster.client("ca.crt", Mechanism::Plain, "bob", "bob-secret");
    assert!(bob.connection().await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn a_dynamic_placeholder_is_resolved_and_a_start_needs_its_value() {
    const PLACEHOLDER: &str = "${env:BOB}";
    let mut machines = machines_with_stores().await;
    machines.variables.push(("BOB".to_owned(), "bob-secret".to_owned()));
    let controller = machines.start(CONTROLLER, &keys(CONTROLLER)).await.unwrap();
    let keys = format!(
        "{}\nconfig.providers=env\nconfig.providers.env.param.allowlist.pattern=BOB\n\
         config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider",
        keys(1)
    );
    let broker = machines.start(1, &keys).await.unwrap();
    let mut cluster = Cluster { machines, controller, broker };
    assert_eq!(cluster.alter(PLAIN_JAAS, &with_bob(PLACEHOLDER)).await, None);
    for (password, is_admitted) in [("bob-secret", true), (PLACEHOLDER, false)] {
        let bob = cluster.client("ca.crt", Mechanism::Plain, "bob", password);
        assert_eq!(bob.connection().await.is_ok(), is_admitted);
    }
    let message = cluster.alter(KEY_STORE, PLACEHOLDER).await.unwrap();
    assert!(message.contains("load a store") && !message.contains(SECRET), "{message}");
    cluster.broker.stop().await;
    pass(SECOND).await;
    cluster.machines.variables.clear();
    let error = cluster.machines.start(1, &keys).await.unwrap_err().to_string();
    assert!(error.contains(PLAIN_JAAS) && error.contains("no value for ${env:BOB}"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn problems_with_a_nodes_own_stores_are_named_when_it_starts() {
    let machines = machines_with_stores().await;
    let start = async |more: &str, wall_ms| {
        machines.start_at(CONTROLLER, &format!("{}\n{more}", keys(CONTROLLER)), wall_ms).await
    };
    let error = start("ssl.keystore.password=wrong", NOON_MS).await.unwrap_err().to_string();
    let expected = "listener CONTROLLER: load key store /node.p12: the store password is wrong";
    assert!(error.starts_with(expected), "{error}");
    let node = start("", (4_733_510_400 - 13 * 86_400) * 1000).await.unwrap();
    assert!(node.warnings().concat().contains("\"CN=node,O=Klamm\" expires on 2120-01-01"));
    node.stop().await;
    pass(SECOND).await;
    install(&machines, CONTROLLER, "/node.p12", "server-only.pem").await;
    let node = start("", NOON_MS).await.unwrap();
    assert!(node.warnings().concat().contains("does not allow clientAuth"));
}

#[tokio::test(start_paused = true)]
async fn a_certificate_without_the_advertised_host_is_named_when_the_node_starts() {
    let machines = machines_with_stores().await;
    let keys = format!("{}\nssl.endpoint.identification.algorithm=https", keys(CONTROLLER));
    let warnings = machines.start(CONTROLLER, &keys).await.unwrap().warnings().concat();
    assert!(warnings.contains(&format!("is not valid for {}", address(CONTROLLER))), "{warnings}");
}

#[tokio::test(start_paused = true)]
async fn a_failure_that_repeats_is_logged_once_on_each_side() {
    let cluster = Cluster::start().await;
    install(&cluster.machines, 2, "/node.p12", "foreign.pem").await;
    let log = CapturedLog::start();
    assert!(timeout(30 * SECOND, cluster.machines.start(2, &keys(2))).await.is_err());
    for (start, cause) in
        [("connect to another node", "UnknownCA"), ("close connection", "issued by")]
    {
        let lines = log.lines().into_iter().filter(|it| it.contains(start) && it.contains(cause));
        assert_eq!(lines.count(), 1, "{:#?}", log.lines());
    }
}
