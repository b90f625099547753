"""Three nodes with mutual TLS on every listener, and stores of all formats."""

from certificates import CA, FOLDER, JKS, PKCS12, pem
from node import prefixed
from nodes import Nodes

TLS_LISTENERS = ("CLIENT", "REPLICATION", "CONTROLLER")
# The key and trust stores of each node, in the order of the listeners.
STORES = {
    1: (pem("node"), JKS, PKCS12),
    2: (JKS, PKCS12, pem("node")),
    3: (pem("v1"), pem("v1"), pem("v1")),
}


class MutualTlsNodes(Nodes):
    LISTENERS = TLS_LISTENERS
    # The X.509 version 1 certificate has no SAN, only a host name in its CN.
    HOSTS = Nodes.HOSTS | {3: "localhost"}

    def properties(self, node):
        properties = super().properties(node) | {
            "listeners": ",".join(
                f"{name}://127.0.0.1:{self.port(node, name)}" for name in self.LISTENERS
            ),
            "advertised.listeners": ",".join(
                f"{name}://{self.address(node, name)}" for name in self.LISTENERS
            ),
            "listener.security.protocol.map": ",".join(f"{name}:SSL" for name in TLS_LISTENERS),
            "inter.broker.listener.name": "REPLICATION",
            "ssl.client.auth": "required",
        }
        for listener, stores in zip(TLS_LISTENERS, STORES[node], strict=True):
            properties |= prefixed(listener, stores)
        return properties

    def librdkafka_security(self):
        return {
            "security.protocol": "SSL",
            "ssl.ca.location": str(CA),
            "ssl.certificate.location": str(FOLDER / "node.pem"),
            "ssl.key.location": str(FOLDER / "node.pem"),
        }
