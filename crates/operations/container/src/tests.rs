//! Plans for given variables and files.

mod command;
mod console;
mod debezium;
mod peers;
mod security_keys;

use std::io::{self, ErrorKind};
use std::path::Path;

use security::jaas::LoginContext;

use super::*;
use crate::platform::MOUNT_TABLE;

/// Paths with their contents. Directories are implied.
struct Files<'a>(&'a [(&'a str, &'a str)]);

impl Machine for Files<'_> {
    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        let file = self.0.iter().find(|(name, _)| Path::new(name) == path);
        Ok(file.ok_or(ErrorKind::NotFound)?.1.into())
    }

    fn list(&self, path: &Path) -> io::Result<Vec<String>> {
        let below = self.0.iter().filter_map(|(name, _)| Path::new(name).strip_prefix(path).ok());
        Ok(below.filter_map(|rest| Some(rest.iter().next()?.to_str()?.to_owned())).collect())
    }

    fn check_writable(&self, _: &Path) -> io::Result<()> {
        Ok(())
    }

    fn owner(&self, path: &Path) -> io::Result<String> {
        let exists = self.0.iter().any(|(name, _)| Path::new(name).starts_with(path));
        exists.then(|| "0:0".to_owned()).ok_or(ErrorKind::NotFound.into())
    }

    fn has_name(&self, name: &str) -> bool {
        self.0.contains(&("/etc/hostname", name))
    }

    fn evaluate(&self, command: &str) -> Result<String> {
        Ok(command.replace("echo-", "").replace("hostname -i", "::1 127.0.0.1 192.0.2.7"))
    }
}

/// The role, properties, variables and warnings as lines, or else the error.
fn describe(variables: &str, files: &[(&str, &str)]) -> String {
    let pairs = variables.split_whitespace().map(|pair| pair.split_once('=').unwrap());
    let variables = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let plan = match Plan::new(variables, &Files(files)) {
        Ok(plan) => plan,
        Err(error) => return format!("error: {error:#}"),
    };
    let (role, properties) = match &plan.server {
        Server::Node(node) => ("node", Vec::from_iter(node.properties.clone())),
        Server::ZooKeeper => ("zookeeper", Vec::new()),
        Server::Worker(map) => ("worker", Vec::from_iter((**map).clone())),
        Server::Registry(map) => ("registry", Vec::from_iter((**map).clone())),
        Server::Console(plan) => {
            let mut lines = vec![("arguments".to_owned(), plan.arguments().join(" "))];
            lines.extend(plan.files.iter().map(|it| ((*it.0).to_owned(), it.1.reveal().clone())));
            ("console", lines)
        }
    };
    let lines = properties.iter().chain(&plan.variables).map(|it| format!("{}={}\n", it.0, it.1));
    format!("role={role}\n{}{}", lines.collect::<String>(), plan.warnings.join("\n"))
}

#[track_caller]
fn check_with(variables: &str, files: &[(&str, &str)], expected: &str) {
    let text = describe(variables, files);
    assert!(text.contains(expected), "{text}");
}

#[track_caller]
fn check(variables: &str, expected: &str) {
    check_with(variables, &[], expected);
}

/// The mount table of a container with the image's anonymous volumes and these named ones.
fn mounts(named: &[&str]) -> String {
    let line = |name: &str, point: &str| {
        format!("3 1 8:1 /docker/volumes/{name}/_data {point} rw master:1 - ext4 /dev/a rw\n")
    };
    let mut table = "1 0 0:1 / / rw - overlay a rw\n2 1 0:2 / /tmp rw - tmpfs b rw\n".to_owned();
    let anonymous = [
        "/var/lib/kafka/data",
        "/var/lib/zookeeper/data",
        "/var/lib/zookeeper/log",
        "/data",
        "/datalog",
    ];
    table.extend(anonymous.map(|point| line(&"0f".repeat(32), point)));
    table.extend(named.iter().map(|point| line("named", point)));
    table
}

#[test]
fn a_node_that_advertises_localhost_is_reachable_through_a_published_port() {
    for variables in ["", "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092"] {
        check(variables, "\nlisteners=PLAINTEXT://:9092,CONTROLLER://127.0.0.1:9093\n");
    }
}

#[test]
fn the_variables_decide_the_role() {
    check("", "role=node");
    check("ZOOKEEPER_CLIENT_PORT=2181 KAFKA_OPTS=-Da=b", "role=zookeeper");
    check("ALLOW_ANONYMOUS_LOGIN=yes", "role=zookeeper");
    check("KLAMM_ROLE=zookeeper KAFKA_BROKER_ID=1", "role=zookeeper");
    check_with("", &[("/conf/zoo.cfg", "")], "role=zookeeper");
    check_with("", &[("/data/version-2", "")], "role=zookeeper");
    check("CONNECT_BOOTSTRAP_SERVERS=a:1 CONNECT_REST_PORT=80", "listeners=http://:80\n");
    check("BOOTSTRAP_SERVERS=a:1 CONFIG_STORAGE_TOPIC=c", "config.storage.topic=c\n");
    check("CONNECT_GROUP_ID=g", "error: a Connect worker needs");
    check("ZOOKEEPER_CLIENT_PORT=1 KAFKA_BROKER_ID=1", "node because KAFKA_BROKER_ID is set");
    check("KLAMM_ROLE=x", "error: KLAMM_ROLE");
}

#[test]
fn the_variables_of_another_product_start_no_broker() {
    for (variable, product) in [
        ("KSQL_BOOTSTRAP_SERVERS", "ksqlDB"),
        ("KAFKA_REST_BOOTSTRAP_SERVERS", "Confluent's REST Proxy"),
        ("CONTROL_CENTER_BOOTSTRAP_SERVERS", "Control Center"),
        ("KAFKA_BROKERCONNECT", "Kafdrop"),
        ("AKHQ_CONFIGURATION", "AKHQ"),
        ("KAFKA_BROKERS", "Redpanda Console"),
    ] {
        let refusal = format!("error: {variable} is a variable of {product},");
        check(&format!("{variable}=a:1"), &refusal);
        let with_zookeeper = match product {
            "ksqlDB" | "AKHQ" | "Redpanda Console" => "role=node",
            _ => refusal.as_str(),
        };
        check(&format!("{variable}=a:1 KAFKA_ZOOKEEPER_CONNECT=z:1"), with_zookeeper);
        check(&format!("{variable}=a:1 KAFKA_LOG_DIRS=/var/lib/kafka/data"), "role=node");
        check(&format!("{variable}=a:1 KAFKA_NODE_ID=1"), "role=node");
        check(&format!("{variable}=a:1 KLAMM_ROLE=kafka"), "role=node");
    }
    check("SCHEMA_REGISTRY_URL=a AKHQ_SERVICE_HOST=a AKHQ_PORT=tcp://a:1", "role=node");
}

#[test]
fn the_variables_of_a_registry_select_it_and_its_service_links_do_not() {
    let links = "SCHEMA_REGISTRY_PORT=tcp://a:8081 SCHEMA_REGISTRY_SERVICE_HOST=a";
    check(links, "role=node");
    let zookeeper = "SCHEMA_REGISTRY_KAFKASTORE_CONNECTION_URL=z:2181 SCHEMA_REGISTRY_OPTS=-Da=b";
    check(&format!("{links} {zookeeper}"), "role=registry\nkafkastore.connection.url=z:2181\nl");
    check("SCHEMA_REGISTRY_KAFKA_BROKERS=a:1", "\nlisteners=http://0.0.0.0:8081\nK");
    check("SCHEMA_REGISTRY_KAFKA_BROKERS=a:1 SCHEMA_REGISTRY_PORT=1", "=http://0.0.0.0:1\n");
    check("SCHEMA_REGISTRY_KAFKA_BROKERS=a:1", "role=registry\nkafkastore.bootstrap.servers=a:1\n");
    check("SCHEMA_REGISTRY_KAFKA_BROKERS=a:1 SCHEMA_REGISTRY_KAFKA_SASL_USERS=a", "error: ");
    check("SCHEMA_REGISTRY_HOST_NAME=a KAFKA_NODE_ID=1", "role=node");
    check("SCHEMA_REGISTRY_HOST_NAME=a CONNECT_BOOTSTRAP_SERVERS=a:1", "role=worker");
}

#[test]
fn kubernetes_service_links_configure_nothing() {
    let links = "CONNECT_SERVICE_HOST=a CONNECT_PORT_8083_TCP_PORT=8083 KAFKA_PORT=tcp://a:1 \
                 ZOOKEEPER_CLIENT_PORT=tcp://a:2 KAFKA_TLS_SERVICE_PORT=1";
    check(links, "\nlisteners=PLAINTEXT://:9092,CONTROLLER://127.0.0.1:9093\n");
}

#[test]
fn empty_values_and_quotes_are_dropped_unless_they_mean_something() {
    check("KAFKA_LOG_DIRS= ZOOKEEPER_CLIENT_PORT=''", "log.dirs=/var/lib/kafka/data\n");
    check("KAFKA_NODE_ID=\"7\"", "node.id=7\n");
    check("KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM=\"\"", "identification.algorithm=\n");
    check("KAFKA_SSL_KEY_PASSWORD='a'", "ssl.key.password='a'\n");
}

#[test]
fn data_wins_over_an_empty_volume_and_is_never_passed_over_silently() {
    let table = mounts(&["/bitnami"]);
    let volume = (MOUNT_TABLE, table.as_str());
    let apache = ("/tmp/kafka-logs/meta.properties", "");
    let wurstmeister = ("/kafka/kafka-logs-abc/meta.properties", "");
    let lost = ("/var/lib/kafka/data/lost+found", "");
    check_with("", &[volume, lost], "log.dirs=/bitnami/kafka/data\n");
    check_with("", &[volume, apache], "/tmp/kafka-logs is not on a volume");
    check_with("KAFKA_LOG_DIR=/logs", &[wurstmeister], "log.dirs=/kafka/kafka-logs-abc\n");
    check_with("KAFKA_LOG_DIR=/a", &[("/a/meta.properties", "")], "log.dirs=/a\n");
    check_with("", &[apache, wurstmeister], "error: both /tmp/kafka-logs and /kafka/");
    check_with("KAFKA_LOG_DIRS=/a", &[apache], "/tmp/kafka-logs has data that is not used");
}

#[test]
fn a_later_volume_does_not_hide_zookeepers_log() {
    let table = mounts(&["/data", "/datalog"]);
    let volumes = (MOUNT_TABLE, table.as_str());
    check_with("ZOO_MY_ID=1", &[volumes], "ZOO_DATA_DIR=/data\nZOO_DATA_LOG_DIR=/datalog\n");
    check_with("ZOO_MY_ID=1", &[volumes, ("/data/version-2", "")], "ZOO_DATA_LOG_DIR=/data\n");
}

#[test]
fn values_come_from_files_and_providers() {
    check_with("KAFKA_NODE_ID_FILE=/id KAFKA_CONF_FILE=/none", &[("/id", "4\n")], "node.id=4\n");
    let variables = "KAFKA_CONFIG_PROVIDERS=env KAFKA_MY_PASSWORD=a \
        KAFKA_CONFIG_PROVIDERS_ENV_CLASS=org.apache.kafka.common.config.provider.\
        EnvVarConfigProvider KAFKA_SSL_KEY_PASSWORD=${env:KAFKA_MY_PASSWORD}";
    check(variables, "ssl.key.password=a\n");
}

#[test]
fn log4j_levels_are_translated() {
    let levels = "KAFKA_LOG4J_ROOT_LOGLEVEL=DEBUG KAFKA_LOG4J_LOGGERS=kafka.controller=FATAL,a=b";
    check(levels, "KLAMM_LOG=debug,controller=error\n");
    check(levels, "invalid log level `a=b`");
    check("KAFKA_LOG4J_ROOT_LOGLEVEL=DEBUG KLAMM_LOG=warn", "KLAMM_LOG=warn\n");
}

#[test]
fn hosts_ports_and_commands_become_settings() {
    check("KAFKA_ADVERTISED_HOST_NAME=h KAFKA_PORT=1", "advertised.listeners=PLAINTEXT://h:1\n");
    check("HOSTNAME_COMMAND=echo-h KAFKA_BROKER_RACK=_{HOSTNAME_COMMAND}", "broker.rack=h\n");
    check("KAFKA_NODE_ID_COMMAND=echo-", "error: run KAFKA_NODE_ID_COMMAND");
    check("KAFKA_BROKER_ID=-1", "node.id=1\n");
    check("KAFKA_CREATE_TOPICS=a:1:1,b:x", "error: KAFKA_CREATE_TOPICS: `b:x`");
}

#[test]
fn a_security_variable_that_cannot_be_applied_is_refused() {
    for variables in [
        "KAFKA_SSL_CLIENT_AUTHENTICATION=required",
        "KAFKA_LISTENER_NAME_A_B_SSL_CLIENTAUTH=required",
        "KAFKA_CLIENT_USERS=a KAFKA_CLIENT_PASSWORDS=hunter2",
        "KAFKA_LISTENERS=SASL_PLAINTEXT://:1 KAFKA_CLIENT_USERS=a KAFKA_CLIENT_PASSWORDS=",
        "KAFKA_CERTIFICATE_PASSWORD=hunter2",
        "KAFKA_CLIENT_PASSWORDS_FILE=/missing",
        "KAFKA_LISTENERS=SSL://:1 KAFKA_TLS_TYPE=PEM",
        "KAFKA_LISTENERS=PLAINTEXT://:1 KAFKA_CFG_LISTENERS=SSL://:1",
        "ALLOW_PLAINTEXT_LISTENER=no",
        "CUSTOM_INIT_SCRIPT=true",
    ] {
        let text = describe(variables, &[]);
        assert!(text.starts_with("error: ") && !text.contains("hunter2"), "{variables}: {text}");
    }
    let file = [("/bitnami/kafka/config/server.properties", "ssl.client.auth=none")];
    check_with("KAFKA_CFG_SSL_CLIENT_AUTH=required", &file, "contradicts /bitnami/kafka/config");
}

#[test]
fn underscores_in_a_listeners_name_need_no_escape() {
    let with = |name| format!("KAFKA_LISTENERS=A://:1,A_SSL://:2 KAFKA_LISTENER_NAME_{name}=x");
    check(&with("A_SSL_CLIENT_AUTH"), "name.a.ssl.client.auth=x");
    check(&with("A_SSL_SSL_CLIENT_AUTH"), "name.a_ssl.ssl.client.auth=x");
    check(&with("A_SSL_SCRAM_SHA_256_SASL_JAAS_CONFIG"), "a_ssl.scram-sha-256.sasl.jaas.config=x");
}

#[test]
fn bitnamis_certificates_require_client_authentication_by_default() {
    let files = [
        ("/opt/bitnami/kafka/config/certs/kafka.keystore.jks", ""),
        ("/bitnami/kafka/config/certs/kafka.truststore.jks", ""),
    ];
    let variables = "KAFKA_CFG_LISTENERS=SSL://:1";
    check_with(variables, &files, "ssl.client.auth=required\n");
    check_with(variables, &files[..1], "error: TLS needs the file");
}

#[test]
fn bitnamis_users_keep_their_special_characters() {
    let variables = "KAFKA_LISTENERS=SASL_PLAINTEXT://:1 KAFKA_CLIENT_USERS=a@b \
                     KAFKA_CLIENT_PASSWORDS_FILE=/secret";
    let text = describe(variables, &[("/secret", "p\"\\n\n")]);
    let jaas = text.lines().find_map(|line| line.split_once(".plain.sasl.jaas.config="));
    let users = LoginContext::parse(jaas.unwrap().1).unwrap().plain_users();
    assert_eq!((users.len(), users["a@b"].reveal().as_str()), (1, "p\"\\n"));
}

#[test]
fn an_anonymous_volume_is_used_only_for_its_data_or_as_the_last_resort() {
    check_with("", &[(MOUNT_TABLE, &mounts(&[]))], "/var/lib/kafka/data is on an anonymous volume");
    let table = mounts(&["/var/lib/kafka", "/var/lib/zookeeper"]);
    let parents = (MOUNT_TABLE, table.as_str());
    check_with("", &[parents], "log.dirs=/var/lib/kafka/klamm-data\n");
    check_with("", &[parents, ("/var/lib/kafka/data/meta.properties", "")], "which hides");
    check_with("ZOO_MY_ID=1", &[parents], "ZOO_DATA_LOG_DIR=/var/lib/zookeeper/klamm-data\n");
}

#[test]
fn edits_of_confluents_file_are_applied_at_launch() {
    let files = [
        ("/etc/kafka/kafka.properties.generated", "node.id=2\nbroker.rack=a\nlog.retention.ms=1"),
        ("/etc/kafka/kafka.properties", "node.id=2\nlog.retention.ms=1\nlog.retention.ms=-1"),
    ];
    let variables = "KAFKA_NODE_ID=3 KAFKA_BROKER_RACK=a KAFKA_LOG_RETENTION_MS=1";
    check_with(variables, &files, "log.retention.ms=1\n");
    let launch = format!("{variables} KLAMM_CONFLUENT_LAUNCH=true");
    check_with(&launch, &files, "log.retention.ms=-1\n");
    check_with(&launch, &files, "node.id=3\n");
    check_with(&launch, &files[1..], "node.id=2\n");
    assert!(!describe(&launch, &files).contains("broker.rack"));
}

#[test]
fn a_file_that_only_another_image_reads_is_refused() {
    for (variables, path) in [
        ("", "/etc/confluent/docker/kafka.properties.template"),
        ("", "/etc/kafka/docker/server.properties"),
        ("ZOO_MY_ID=1 KLAMM_CONFLUENT_LAUNCH=true", "/etc/kafka/zookeeper.properties"),
        ("KLAMM_ROLE=connect", "/etc/confluent/docker/kafka-connect.properties.template"),
    ] {
        check_with(variables, &[(path, "")], &format!("error: {path} would be ignored"));
    }
}

#[test]
fn a_secured_cluster_gets_no_open_controller_by_default() {
    let voters = "KAFKA_BROKER_ID=1 KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:2,2@b:2";
    let secured = "KAFKA_LISTENERS=A://:1 KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=A:SASL_SSL";
    let strict = "ALLOW_PLAINTEXT_LISTENER=no";
    check(&format!("{voters} {secured}"), "error: listener CONTROLLER would accept");
    check(&format!("{voters} {secured},CONTROLLER:PLAINTEXT"), "role=node");
    check(&format!("{secured} {strict}"), "CONTROLLER://127.0.0.1:9093");
    check(&format!("{voters} {strict} KAFKA_PROCESS_ROLES=controller"), "CONTROLLER is PLAINTEXT");
}

#[test]
fn variables_that_bitnami_ignored_neither_delete_data_nor_grant_access() {
    let file = [("/bitnami/kafka/config/server.properties", "listeners=SASL_PLAINTEXT://:1")];
    let data = [("/bitnami/kafka/data/meta.properties", "")];
    for (name, files) in [("KAFKA_CFG_LOG_RETENTION_MS", file), ("KAFKA_LOG_RETENTION_MS", data)] {
        let text = describe(&format!("{name}=1"), &files);
        assert!(text.starts_with("role=") && !text.contains("log.retention.ms="), "{text}");
        assert!(text.contains(&format!("{name} ")), "{text}");
    }
    for name in ["KAFKA_CFG_ALLOW_EVERYONE_IF_NO_ACL_FOUND", "KAFKA_CLIENT_PASSWORDS"] {
        check_with(&format!("{name}=true"), &file, &format!("error: {name} has no effect"));
    }
    let both = |value| format!("KAFKA_CFG_LOG_RETENTION_MS=-1 KAFKA_LOG_RETENTION_MS={value}");
    check_with(&both(-1), &data, "log.retention.ms=-1\n");
    check(&both(1), "error: KAFKA_CFG_LOG_RETENTION_MS contradicts");
}

#[test]
fn variables_that_apache_ignored_neither_delete_data_nor_grant_access() {
    let (roles, bitnami) = ("KAFKA_PROCESS_ROLES=broker,controller", mounts(&["/bitnami"]));
    for setting in ["LOG_RETENTION_HOURS=1", "LOG_CLEANUP_POLICY=compact", "SUPER_USERS=User:a"] {
        let variables = format!("{roles} KAFKA_CFG_{setting}");
        check(&variables, "has no effect in Apache's and Confluent's images");
        check(&format!("{variables} KAFKA_{setting}"), "role=node");
        check_with(&variables, &[(MOUNT_TABLE, &bitnami)], "role=node");
    }
    let file = [(config::MOUNTED_FILE, "")];
    check_with("KAFKA_CFG_LOG_RETENTION_MS=1", &file, "rename it to KAFKA_LOG_RETENTION_MS");
    check(&format!("{roles} KAFKA_CFG_LOG_RETENTION_CHECK_INTERVAL_MS=5"), "check.interval.ms=5\n");
}

#[test]
fn bitnamis_older_names_are_known() {
    check("KAFKA_LOGS_DIRS=/a", "log.dirs=/a\n");
    check("KAFKA_SEGMENT_BYTES=2000000", "log.segment.bytes=2000000\n");
    check("KAFKA_MAX_MESSAGE_BYTES=5", "message.max.bytes=5\n");
    let user = "KAFKA_LISTENERS=SASL_PLAINTEXT://:1 KAFKA_BROKER_USER=a KAFKA_BROKER_PASSWORD=b";
    check(user, r#""user_a"="b""#);
    check_with("KAFKA_DATA_DIR=/a", &[("/a/meta.properties", "")], "log.dirs=/a\n");
    check_with("KAFKA_DATA_DIR=/a", &[(MOUNT_TABLE, &mounts(&["/a"]))], "log.dirs=/a\n");
}

#[test]
fn bitnamis_tls_paths_and_defaults_are_those_of_the_image() {
    let files = [
        ("/bitnami/kafka/config/certs/kafka.keystore.jks", ""),
        ("/bitnami/kafka/config/a.jks", ""),
        ("/bitnami/kafka/config/server.properties", "listeners=SSL://:1"),
    ];
    let variables = "KAFKA_CFG_LISTENERS=SSL://:1 KAFKA_TLS_SSL_CLIENT_AUTH= \
                     KAFKA_TLS_TRUSTSTORE_FILE=/opt/bitnami/kafka/config/a.jks \
                     KAFKA_OPTS=-Da=/opt/bitnami/kafka/config/a.jks";
    check_with(variables, &files[..2], "truststore.location=/bitnami/kafka/config/a.jks\n");
    check_with(variables, &files[..2], "-Da=/bitnami/kafka/config/a.jks\n");
    assert!(!describe(variables, &files[..2]).contains("name.ssl.ssl.client.auth"));
    let text = describe("", &files);
    assert!(text.starts_with("role=") && !text.contains("client.auth"), "{text}");
}

#[test]
fn a_service_named_zookeeper_needs_no_variable() {
    let files = [("/etc/resolv.conf", "nameserver 127.0.0.11\n"), ("/etc/hostname", "zookeeper")];
    check_with("", &files, "role=zookeeper");
    check_with("", &files[..1], "role=node");
    check_with("KAFKA_NUM_PARTITIONS=2", &files, "role=node");
}

#[test]
fn leftovers_that_secure_nothing_are_accepted() {
    let variables = "KAFKA_LISTENERS=SASL_PLAINTEXT://:1 KAFKA_CLIENT_PASSWORDS=a \
        KAFKA_CLIENT_SASL_MECHANISMS=PLAIN KAFKA_LISTENER_NAME_A_SASL_MECHANISM=PLAIN \
        KAFKA_OPTS=-Djava.security.auth.login.config=/opt/bitnami/kafka/config/kafka_jaas.conf";
    check(variables, "KAFKA_OPTS=\n");
}

#[test]
fn an_advertised_listener_needs_a_name() {
    check("KAFKA_ADVERTISED_LISTENERS=localhost:9092", "`localhost:9092` is not NAME://HOST:PORT");
}
