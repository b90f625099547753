"""A single node with SASL listeners, configured in the same way for Klamm and Apache Kafka."""

import subprocess
from contextlib import contextmanager
from pathlib import Path

from certificates import pem
from node import formatted_node, free_addresses, prefixed, single_properties
from waiting import until

MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]
PASSWORDS = {"alice": "alice-secret", "bob": "bob-secret"}
LISTENERS = {
    # For the setup, and for the node's own connections.
    "PLAINTEXT": "PLAINTEXT",
    "CONTROLLER": "PLAINTEXT",
    "SASL_PLAINTEXT": "SASL_PLAINTEXT",
    "SASL_SSL": "SASL_SSL",
    # With SCRAM-SHA-512 only.
    "RESTRICTED": "SASL_SSL",
    # With short sessions. Kafka rejects more than one re-authentication per second.
    "EXPIRING": "SASL_SSL",
    # With OAUTHBEARER only.
    "OAUTH": "SASL_SSL",
}

USERS = " ".join(f'user_{user}="{password}"' for user, password in PASSWORDS.items())
PLAIN_MODULE = f"org.apache.kafka.common.security.plain.PlainLoginModule required {USERS};"
SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
# SASL_SSL has its login modules inline; the other listeners read them from this file.
JAAS_FILE = f"KafkaServer {{\n  {PLAIN_MODULE}\n  {SCRAM_MODULE}\n}};\n"
INLINE_JAAS = {
    "plain.sasl.jaas.config": PLAIN_MODULE,
    "scram-sha-256.sasl.jaas.config": SCRAM_MODULE,
    "scram-sha-512.sasl.jaas.config": SCRAM_MODULE,
}

TOKENS = Path(__file__).resolve().parents[2] / "oauth"
JWKS_URL = f"file:{TOKENS}/jwks.json"
OAUTH_PACKAGE = "org.apache.kafka.common.security.oauthbearer"
OAUTH_VALIDATOR = f"{OAUTH_PACKAGE}.OAuthBearerValidatorCallbackHandler"
OAUTH = {
    "sasl.enabled.mechanisms": "OAUTHBEARER",
    "oauthbearer.sasl.jaas.config": f"{OAUTH_PACKAGE}.OAuthBearerLoginModule required;",
    "oauthbearer.sasl.server.callback.handler.class": OAUTH_VALIDATOR,
    "sasl.oauthbearer.jwks.endpoint.url": JWKS_URL,
    "sasl.oauthbearer.expected.issuer": "https://issuer.example",
    "sasl.oauthbearer.expected.audience": "kafka",
}


@contextmanager
def running(kind, klamm, folder):
    """Runs a node with the topic `logins` and a quota for bob. Yields its listeners' addresses."""
    addresses = free_addresses(LISTENERS)
    jaas = folder.with_suffix(".jaas")
    jaas.write_text(JAAS_FILE)
    options = ["--standalone"]
    for user, password in PASSWORDS.items():
        for mechanism in MECHANISMS[1:]:
            options += ["--add-scram", f"{mechanism}=[name={user},password={password}]"]
    java_options = f"-Djava.security.auth.login.config={jaas}"
    java_options += f" -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={JWKS_URL}"
    node = formatted_node(
        kind, klamm, folder, properties(addresses), options, KAFKA_OPTS=java_options
    )

    def succeeds(name, *arguments):
        node.check()
        command = [klamm, name, "--bootstrap-server", addresses["PLAINTEXT"], *arguments]
        return subprocess.run(command, capture_output=True).returncode == 0

    with node:
        quota = ["--alter", "--user", "bob", "--add-config", "producer_byte_rate=1024"]
        until("the quota is set", lambda: succeeds("configs", *quota))
        topic = ["--create", "--if-not-exists", "--topic", "logins"]
        until("the topic is created", lambda: succeeds("topics", *topic))
        # Once the broker knows the topic, it also knows the earlier quota.
        until("the topic has a leader", lambda: succeeds("get-offsets", "--topic", "logins"))
        yield addresses
        node.check()


def properties(addresses):
    return single_properties(addresses) | {
        "listener.security.protocol.map": ",".join(map(":".join, LISTENERS.items())),
        "offsets.topic.num.partitions": 1,
        "group.initial.rebalance.delay.ms": 0,
        "sasl.enabled.mechanisms": ",".join(MECHANISMS),
        "delegation.token.secret.key": "token-secret",
        **pem("node"),
        **prefixed("SASL_SSL", INLINE_JAAS),
        **prefixed("RESTRICTED", {"sasl.enabled.mechanisms": "SCRAM-SHA-512"}),
        **prefixed("EXPIRING", {"connections.max.reauth.ms": 1500}),
        **prefixed("OAUTH", OAUTH),
    }
