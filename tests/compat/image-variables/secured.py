"""The images' security variables admit the right clients, and no others."""

from collections.abc import Mapping

from certificates import CA, FOLDER
from containers import Container, Engine, Mount, Spec
from containers.compose import Project
from steps import HERE, expect_refusal, expect_text, folder_with, properties, start
from waiting import expect

TRUST = {"security.protocol": "SSL", "ssl.truststore.type": "PEM", "ssl.truststore.location": "/tmp/ca.crt"}
CERTIFICATE = TRUST | {"ssl.keystore.type": "PEM", "ssl.keystore.location": "/tmp/alice.pem"}
PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"
SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule"
# Holds a key and the CA, under the password `store-secret`.
STORE = (FOLDER / "stores/node-pkcs12.jks").read_bytes()


def bitnami_with_pem(engine: Engine) -> None:
    key, begin, chain = (FOLDER / "node.pem").read_bytes().partition(b"-----BEGIN CERTIFICATE")
    files = {"kafka.keystore.key": key, "kafka.keystore.pem": begin + chain, "kafka.truststore.pem": CA.read_bytes()}
    check_bitnami(engine, files, TLS_TYPE="PEM", STORE_PASSWORD="")


def bitnami_with_jks(engine: Engine) -> None:
    check_bitnami(engine, {"kafka.keystore.jks": STORE, "kafka.truststore.jks": STORE}, TLS_TYPE="", STORE_PASSWORD="store-secret")


def check_bitnami(engine: Engine, files: Mapping[str, bytes], **variables: str) -> None:
    kafka = Project(engine, HERE / "bitnami.yaml", CERTIFICATES=str(folder_with(engine, files)), **variables).up()["kafka"]
    kafka.wait_until_healthy()
    kafka.wait_for_log("created topic own")
    check_clients(kafka)
    expect_admission(kafka, 9092, login("SCRAM-SHA-512", "bob", "bob-secret"), True)
    expect_admission(kafka, 9092, login("PLAIN", "user", "bitnami"), False)


def secrets_of_apache_and_confluent(engine: Engine) -> None:
    jaas = f'KafkaServer {{ {PLAIN_MODULE} required user_alice="alice-secret"; }};'
    secrets = folder_with(engine, {"store.jks": STORE, "password": b"store-secret\n", "jaas.conf": jaas.encode()})
    environment = {
        "KAFKA_ADVERTISED_LISTENERS": "SASL_SSL://localhost:9092,SSL://localhost:9095",
        "KAFKA_SECURITY_INTER_BROKER_PROTOCOL": "SSL",
        "KAFKA_LISTENER_NAME_SASL_SSL_SASL_ENABLED_MECHANISMS": "PLAIN",
        "KAFKA_OPTS": '"-Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf"',
        "KAFKA_SSL_CLIENT_AUTH": "required",
        "KAFKA_AUTHORIZER_CLASS_NAME": "kafka.security.authorizer.AclAuthorizer",
        **{f"KAFKA_SSL_{name}_FILENAME": "store.jks" for name in ("KEYSTORE", "TRUSTSTORE")},
        **{f"KAFKA_SSL_{name}_CREDENTIALS": "password" for name in ("KEY", "KEYSTORE", "TRUSTSTORE")},
    }
    mounts = [Mount(secrets, "/etc/kafka/secrets", True)]
    kafka = start(engine, Spec("kafka", environment=environment, mounts=mounts))
    check_clients(kafka)
    expect_admission(kafka, 9095, CERTIFICATE, False, ("--create", "--topic", "without-acl"))
    expect_refusal(engine, Spec("unmounted", environment=environment), "/etc/kafka/secrets/")
    for name, value, message in [
        ("KAFKA_SSL_CLIENT_AUTH", "", "ssl.client.auth"),
        ("KAFKA_LDAP_USER_SEARCH_BASE", "ou=users", "KAFKA_LDAP_USER_SEARCH_BASE"),
        ("KAFKA_AUTHORIZER_CLASS_NAME", "example.Authorizer", "example.Authorizer"),
    ]:
        expect_refusal(engine, Spec("refused", environment=environment | {name: value}, mounts=mounts), message)


def check_clients(kafka: Container) -> None:
    for name in ("ca.crt", "alice.pem"):
        kafka.write(f"/tmp/{name}", (FOLDER / name).read_text())
    expect_admission(kafka, 9092, login("PLAIN", "alice", "alice-secret"), True)
    expect_admission(kafka, 9092, login("PLAIN", "alice", "wrong"), False)
    expect_admission(kafka, 9095, CERTIFICATE, True)
    expect_admission(kafka, 9095, TRUST, False)
    for secret in ("-secret", "PRIVATE KEY"):
        expect_text(kafka.logs(), secret, is_present=False)


def login(mechanism: str, user: str, password: str) -> dict[str, str]:
    module = PLAIN_MODULE if mechanism == "PLAIN" else SCRAM_MODULE
    jaas = f'{module} required username="{user}" password="{password}";'
    return TRUST | {"security.protocol": "SASL_SSL", "sasl.mechanism": mechanism, "sasl.jaas.config": jaas}


def expect_admission(
    kafka: Container, port: int, settings: Mapping[str, str], is_admitted: bool, action: tuple[str, ...] = ("--list",)
) -> None:
    kafka.write("/tmp/client.properties", properties(settings))
    connection = ("--bootstrap-server", f"localhost:{port}", "--command-config", "/tmp/client.properties")
    result = kafka.try_exec("kafka-topics", *connection, *action)
    expect(f"admission with {settings}: {result.stderr}", result.returncode == 0, is_admitted)


CHECKS = [bitnami_with_pem, bitnami_with_jks, secrets_of_apache_and_confluent]
