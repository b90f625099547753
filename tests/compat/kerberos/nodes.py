"""The configuration of Kerberized nodes, which is the same for Klamm and Apache Kafka."""

from node import STANDARD_AUTHORIZER, Launcher, prefixed
from realm import NAME

SERVICE = "kafka/localhost"
MODULE = "com.sun.security.auth.module.Krb5LoginModule required"
# Without DEFAULT, so that some principals of the realm have no user.
CLIENT_RULES = rf"RULE:[2:$1-$2](ETL-.*)s/[.].*///L,RULE:[1:$1@$0](a.*@\\Q{NAME}\\E)s/@.*//"
SESSION_MS = 2000


class Nodes(Launcher):
    """Formats `count` nodes of one cluster. `server` is "klamm" or "kafka"."""

    LISTENERS = ("CLIENT", "REPLICATION", "CONTROLLER")
    HOSTS = dict.fromkeys(Launcher.HOSTS, "localhost")
    has_static_voters = True

    def __init__(self, server, klamm, folder, realm, count):
        folder.mkdir()
        # Kafka would log out whenever it replaces the short tickets of the service, so it gets
        # none, and uses Kerberos only for its clients.
        is_klamm = server == "klamm"
        jaas = folder / "jaas.conf"
        options = f"storeKey=true refreshKrb5Config=true isInitiator={str(is_klamm).lower()}"
        jaas.write_text(f"KafkaServer {{\n  {keytab_login(realm, SERVICE, options)}\n}};\n")
        environment = {
            "KAFKA_OPTS": f"{java_options(realm)} -Djava.security.auth.login.config={jaas}",
            "KRB5_CONFIG": str(realm.configuration_without_realm),
        }
        self.internal = "SASL_PLAINTEXT" if is_klamm else "PLAINTEXT"
        super().__init__(klamm, folder, [server] * count, **environment)

    def log(self):
        self.check()
        files = (file for each in self.processes.values() for file in (each.output, each.errors))
        return "".join(file.read_text() for file in files)

    def properties(self, node):
        internal = self.internal
        protocols = f"CLIENT:SASL_PLAINTEXT,REPLICATION:{internal},CONTROLLER:{internal}"
        anonymous = ";User:ANONYMOUS" if internal == "PLAINTEXT" else ""
        return super().properties(node) | {
            "listener.security.protocol.map": protocols,
            "inter.broker.listener.name": "REPLICATION",
            "default.replication.factor": len(self.ids),
            "min.insync.replicas": len(self.ids),
            "authorizer.class.name": STANDARD_AUTHORIZER,
            "super.users": f"User:kafka;User:admin{anonymous}",
            "sasl.kerberos.service.name": "kafka",
            **prefixed("CLIENT", {"sasl.kerberos.principal.to.local.rules": CLIENT_RULES}),
            **prefixed("REPLICATION", {"connections.max.reauth.ms": SESSION_MS}),
            **prefixed("CONTROLLER", {"connections.max.reauth.ms": SESSION_MS}),
        }


def keytab_login(realm, principal, options="doNotPrompt=true"):
    keytab = realm.keytab(principal)
    return f'{MODULE} useKeyTab=true keyTab="{keytab}" principal="{principal}@{NAME}" {options};'


def java_options(realm):
    return f"-Djava.security.krb5.conf={realm.configuration}"
