"""The test certificates of tests/certificates, as `ssl.*` properties."""

from pathlib import Path

FOLDER = Path(__file__).resolve().parents[2] / "certificates"
CA = FOLDER / "ca.crt"

PEM_TRUST = {"ssl.truststore.type": "PEM", "ssl.truststore.location": CA}

JKS = {
    "ssl.keystore.location": FOLDER / "stores/node.jks",
    "ssl.keystore.password": "störe-secret",
    "ssl.key.password": "key-secret",
    "ssl.truststore.location": FOLDER / "stores/ca.jks",
    "ssl.truststore.password": "störe-secret",
}

PKCS12 = {
    "ssl.keystore.type": "PKCS12",
    "ssl.keystore.location": FOLDER / "stores/node.p12",
    "ssl.keystore.password": "store-secret",
    "ssl.truststore.type": "PKCS12",
    "ssl.truststore.location": FOLDER / "stores/ca.p12",
    "ssl.truststore.password": "store-secret",
}


def pem(name):
    """The key and certificate of NAME.pem, and the CA."""
    return PEM_TRUST | {"ssl.keystore.type": "PEM", "ssl.keystore.location": FOLDER / f"{name}.pem"}
