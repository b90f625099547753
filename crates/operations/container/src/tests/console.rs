//! Plans for the console.

use super::{check, check_with, describe};

const CLUSTER: &str = "KAFKA_CLUSTERS_0_NAME=local KAFKA_CLUSTERS_0_BOOTSTRAPSERVERS=a:1";

/// In `variables`, `~` stands for the prefix of the first cluster.
#[track_caller]
fn check_kafka_ui(variables: &str, expected: &str) {
    check(&format!("{CLUSTER} {}", variables.replace('~', "KAFKA_CLUSTERS_0_")), expected);
}

#[test]
fn the_console_has_variables_of_its_own() {
    let own = "KLAMM_CONSOLE_BOOTSTRAP_SERVER=a:1";
    check(own, "--port=9080 --bootstrap-server=a:1 --public-url=http://localhost:9080\n");
    check(&format!("{own} KLAMM_CONSOLE_TLS_CONFIG=/t"), "=a:1 --tls-config=/t\n");
    check(&format!("{own} KLAMM_CONSOLE_NO_RECORDS=true"), " --no-records\n");
    check(&format!("{own} KLAMM_CONSOLE_TOKEN=t"), "token-file=t\n");
    check(&format!("{own} KLAMM_CONSOLE_READONLY=true"), "error: KLAMM_CONSOLE_READONLY is not");
    check(&format!("{own} KLAMM_CONSOLE_PORT=0"), "error: KLAMM_CONSOLE_PORT is a port");
    check(&format!("{own} KLAMM_CONSOLE_PORT=tcp://b:2"), "--port=9080");
    check("KLAMM_ROLE=console", "error: the console needs");
}

#[test]
fn kafka_uis_variables_start_the_console_unless_there_are_those_of_a_server() {
    check_kafka_ui("", "--port=8080 --bootstrap-server=a:1 --public-url=http://localhost:8080\n");
    check_kafka_ui("KAFKA_ZOOKEEPER_CONNECT=z:1", "role=console");
    check_kafka_ui("KAFKA_NODE_ID=1", "role=node");
    check_kafka_ui("ZOOKEEPER_CLIENT_PORT=1", "role=zookeeper");
    check("kafka.clusters[0].bootstrap-servers=a:1", "--bootstrap-server=a:1");
    check("DYNAMIC_CONFIG_ENABLED=true", "error: the console needs");
}

#[test]
fn kafka_uis_connections_and_listener_are_translated() {
    let sasl = "~PROPERTIES_SECURITY_PROTOCOL=SASL_SSL ~SSL_TRUSTSTORELOCATION=/t";
    check_kafka_ui(sasl, "--shared-login\ncommand-config=security.protocol=SASL_SSL\nssl.trust");
    check_kafka_ui(&format!("{sasl} KLAMM_CONSOLE_SHARED_LOGIN=false"), ":8080\ncommand-config");
    let connect =
        "~KAFKACONNECT_0_ADDRESS=c:1 ~KAFKACONNECT_0_USERNAME=u ~KAFKACONNECT_0_PASSWORD=p";
    check_kafka_ui(connect, "--connect=c:1 ");
    check_kafka_ui(connect, "KLAMM_CONNECT_USER=u:p\n");
    check_kafka_ui("SERVER_PORT=81 SERVER_SERVLET_CONTEXT_PATH=/ui", "=http://localhost:81/ui\n");
    check_kafka_ui("~SCHEMAREGISTRY=http://r:8081", "--schema-registry=http://r:8081");
    check_kafka_ui("~SCHEMAREGISTRYAUTH_PASSWORD=p", "ignores KAFKA_CLUSTERS_0_SCHEMAREGISTRYAUTH");
    check_kafka_ui("KAFKA_CLUSTERS_1_READONLY=true", "ignores KAFKA_CLUSTERS_1_READONLY");
}

#[test]
fn kafka_uis_restrictions_are_applied() {
    for read_only in ["~READONLY=true", "~READ_ONLY=Yes", "kafka.clusters.0.readOnly=1"] {
        check_kafka_ui(&format!("{read_only} KLAMM_CONSOLE_READ_ONLY=false"), " --read-only\n");
    }
    check_kafka_ui("~MASKING_0_TYPE=REMOVE", " --no-records\n");
    check_kafka_ui("SERVER_ADDRESS=127.0.0.1", "--host=127.0.0.1 ");
    check_kafka_ui("AUTH_TYPE=LOGIN_FORM SPRING_SECURITY_USER_PASSWORD=p", "token replaces");
    let tls = "SERVER_SSL_KEYSTORE=file:/k SERVER_SSL_CLIENT_AUTH=need";
    check_kafka_ui(tls, "tls-config=ssl.client.auth=required\nssl.keystore.location=/k\n");
    check_kafka_ui(&format!("{tls} KLAMM_CONSOLE_TLS_CONFIG=/t"), "error: both a file and");
}

#[test]
fn a_restriction_that_cannot_be_applied_prevents_the_start() {
    for variables in [
        "AUTH_TYPE=OAUTH2",
        "auth.type=LDAP",
        "RBAC_ROLES_0_NAME=secret",
        "SERVER_SSL_ENABLED=true",
        "SERVER_SSL_CERTIFICATE=secret",
        "SPRING_CONFIG_ADDITIONAL-LOCATION=/roles.yml",
        "SPRING_APPLICATION_JSON=secret",
        "JAVA_OPTS=-Dauth.type=secret",
        "KAFKA_CLUSTERS_0_READONLY=ture",
        "KAFKA_CLUSTERS_0_READONLY=true KAFKA_CLUSTERS_0_READ_ONLY=false",
        "KAFKA_CLUSTERS_0_CONSUMERPROPERTIES_SASL_JAAS_CONFIG=secret",
    ] {
        let text = describe(&format!("{CLUSTER} {variables}"), &[]);
        assert!(text.starts_with("error: ") && !text.contains("secret"), "{variables}: {text}");
    }
    check_with("", &[("/etc/kafkaui/dynamic_config.yaml", "")], "would be ignored");
}
