"""A broker and a tool log in with the image's Kerberos library, on a read-only root and with an unknown user id."""

import os
from pathlib import Path

from containers import Engine, Host, Mount, Spec
from realm import NAME, Realm
from waiting import expect

BROKER, CLIENT = "kafka/localhost", "alice"


def check(engine: Engine) -> None:
    realm = Realm(engine.folder / "realm")
    mounts = [Mount(realm.configuration, "/etc/krb5.conf", True), Mount(None, "/tmp")]
    mounts.append(Mount(engine.volume("data"), "/var/lib/kafka/data"))
    for principal in (BROKER, CLIENT):
        realm.add(principal)
        os.chown(realm.keytab(principal), 54321, 0)
        mounts.append(Mount(realm.keytab(principal), f"/keytabs/{principal}", True))
    environment = {
        "KAFKA_ADVERTISED_LISTENERS": "CLIENT://localhost:9092",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "CLIENT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "KAFKA_INTER_BROKER_LISTENER_NAME": "CLIENT",
        "KAFKA_SASL_KERBEROS_SERVICE_NAME": "kafka",
        "KAFKA_LISTENER_NAME_CLIENT_GSSAPI_SASL_JAAS_CONFIG": login_module(BROKER),
    }
    # As with `--network host`, because the KDC listens on the scenario's loopback.
    host = Host(["localhost"], "127.0.0.1", Path(f"/proc/{os.getpid()}/ns/net"))
    with realm.kdc:
        realm.wait_for_kdc()
        broker = engine.run(Spec("broker", environment=environment, mounts=mounts, user="54321", is_read_only=True), host)
        broker.wait_until_healthy()
        client = f"security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\nsasl.jaas.config={login_module(CLIENT)}"
        broker.exec("tee", "/tmp/client", input=client)
        options = ["--bootstrap-server", "localhost:9092", "--command-config", "/tmp/client"]
        expect("creation", broker.exec("kafka-topics", *options, "--create", "--topic", "orders"), "Created topic orders.\n")
        expect("the KDC has issued a ticket", bool(realm.login_times(CLIENT)), True)


def login_module(principal: str) -> str:
    options = f'useKeyTab=true storeKey=true keyTab="/keytabs/{principal}" principal="{principal}@{NAME}"'
    return f"com.sun.security.auth.module.Krb5LoginModule required {options};"
