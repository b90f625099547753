"""Keys and identities that several checks use."""

from dataclasses import dataclass
from pathlib import Path

from certificates import FOLDER
from secured_clients import PASSWORDS, jaas_option
from zookeeper import HOST, Klamm, Server

NETTY = "org.apache.zookeeper.server.NettyServerCnxnFactory"
SASL_PROVIDER = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
X509_PROVIDER = "org.apache.zookeeper.server.auth.X509AuthenticationProvider"
KEY_STORE, TRUST_STORE, STORE_PASSWORD = FOLDER / "stores/node.p12", FOLDER / "stores/ca.p12", "store-secret"
ALICE = "x509:CN=alice,OU=Users,O=Klamm"
IP = f"ip:{HOST}"


@dataclass(frozen=True)
class InImage(Klamm):
    """Klamm without a zoo.cfg. Only its directories and addresses do not come from variables."""

    def command(self, server: Server) -> list[object]:
        keys = [f"dataDir={server.data}", f"dataLogDir={server.data}", "admin.enableServer=false"]
        keys += [f"clientPortAddress={HOST}", f"secureClientPortAddress={HOST}"]
        return [self.binary, "zookeeper", "start", *(word for key in keys for word in ("--override", key))]


def stores(prefix: str) -> dict[str, object]:
    return {
        f"{prefix}.{store}.{name}": value
        for store, path in [("keyStore", KEY_STORE), ("trustStore", TRUST_STORE)]
        for name, value in [("location", path), ("password", STORE_PASSWORD), ("type", "PKCS12")]
    }


def add_secure_port(server: Server) -> int:
    port = server.spare_ports[0]
    server.keys |= {"secureClientPort": port, "secureClientPortAddress": HOST, "serverCnxnFactory": NETTY}
    return port


def server_jaas(folder: Path) -> str:
    sections = {
        "Server": {f"user_{user}": password for user, password in PASSWORDS.items()},
        "QuorumServer": {"user_peer": "peer-secret"},
        "QuorumLearner": {"username": "peer", "password": "peer-secret"},
    }
    return jaas_option(folder / "server.jaas", sections)
