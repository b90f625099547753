"""What the pages of docs/security guarantee, whatever Kafka does."""

import base64
import errno
import re
import socket
import ssl
import warnings
from collections import defaultdict
from contextlib import closing, suppress
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

from acl_sets import BOB
from catalogue import UNKNOWN_ID, requests
from certificates import CA, pem
from cluster import free_ports
from node import formatted_node, plain_client, scram_client
from own_node import LOGIN_BYTES_MAX, MUTUAL, SCRAM, OwnNode
from server import BROKER, CONTROLLER, password, properties, soon
from waiting import SECONDS_MAX, Failure, expect
from wire_format import Connection, versions

TOKEN_REQUEST_NOT_ALLOWED = "UnsupportedByAuthentication"
CAROL = scram_client("carol", password("carol"))
SCRAM_USER = "configs --alter --entity-type users --entity-name"


def check_guarantees(klamm: str, folder: Path) -> None:
    with OwnNode(klamm, folder) as node:
        check_hidden_existence(node)
        check_algorithms(node)
        check_login_size(node)
        node.tool(f"{SCRAM_USER} carol --add-config SCRAM-SHA-512=[password={password('carol')}]")
        check_client_certificates(node)
        check_audit_log(node)
        check_line_breaks(node)
        hmac = check_tokens(node)
        check_secrecy(node, hmac)
    check_early_start(klamm, folder / "early")


def check_hidden_existence(node: OwnNode) -> None:
    """A user without ACLs gets the same responses before and after the resources are created."""

    def responses() -> dict[str, object]:
        found = {}
        for request in requests(defaultdict(lambda: UNKNOWN_ID)):
            connection = node.connection(BOB, request.listener)
            supported = [it for it in connection.versions[request.api] if it in versions(request.versions)]
            for version in {supported[0], supported[-1]}:
                name = f"{request.api} v{version} {request.label} on {request.listener}"
                found[name] = connection.send(request.api, request.fields, version)
        return found

    before = responses()
    node.create_resources()
    for name, response in responses().items():
        expect(name, response, before[name])


def check_algorithms(node: OwnNode) -> None:
    """TLS 1.1 is refused although the node's configuration lists it."""

    def connects(version: ssl.TLSVersion, cipher: str) -> bool:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(CA)
        context.set_ciphers(f"{cipher}:@SECLEVEL=0")
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", DeprecationWarning)
            context.minimum_version = context.maximum_version = version
        with socket.create_connection(("127.0.0.1", node.ports[SCRAM]), SECONDS_MAX) as plain:
            try:
                context.wrap_socket(plain, server_hostname="localhost").close()
            except ssl.SSLError as error:
                # Only the node's alert counts, not a limit of this client.
                if "ALERT" not in error.reason:
                    raise
                return False
        return True

    expect("ECDHE with AES-GCM", connects(ssl.TLSVersion.TLSv1_2, "ECDHE+AESGCM"), True)
    expect("TLS 1.1", connects(ssl.TLSVersion.TLSv1_1, "ALL"), False)
    expect("other suites", connects(ssl.TLSVersion.TLSv1_2, "ALL:eNULL:!ECDHE+AESGCM:!ECDHE+CHACHA20"), False)


def check_login_size(node: OwnNode) -> None:
    for length, expected in [(LOGIN_BYTES_MAX // 2, "Invalid username or password"), (LOGIN_BYTES_MAX, "closed")]:
        try:
            Connection(node.ports[BROKER], BOB.host, BOB.user, "x" * length).close()
            outcome = "admitted"
        except ConnectionError:
            outcome = "closed"
        except Failure as failure:
            outcome = str(failure)
        expect(f"a password of {length} bytes: {outcome}", expected in outcome, True)


def check_client_certificates(node: OwnNode) -> None:
    """On SASL_SSL, only the listener's own `ssl.client.auth` counts, and the login gives the principal."""
    soon("carol logs in without a certificate", lambda: logs_in(node, SCRAM, CAROL))
    expect("a login without the required certificate", logs_in(node, MUTUAL, CAROL), False)
    wrong = scram_client("carol", "wrong-secret") | pem("node")
    expect("a certificate with a wrong password", logs_in(node, MUTUAL, wrong), False)
    node.run(MUTUAL, CAROL | pem("node"), "acls --list")
    soon("the denial names carol", lambda: re.search('denied principal="User:carol".*"DescribeAcls"', node.log()))


def check_audit_log(node: OwnNode) -> None:
    """Each change is logged with the client that made it, although a broker forwards it."""
    quota = "configs --alter --entity-type users --entity-name dave --entity-type clients --entity-name app"
    group = "configs --alter --entity-type groups --entity-name g"
    store_key = "listener.name.scram.ssl.key.password"
    broker = "configs --alter --entity-type brokers --entity-name 1"
    node.tool(f"{SCRAM_USER} dave --add-config SCRAM-SHA-512=[password={password('dave')}]")
    for command, message, resource in [
        (f"{SCRAM_USER} dave --delete-config SCRAM-SHA-512", "deleted a SCRAM credential", "User:dave"),
        (f"{quota} --add-config producer_byte_rate=5", "changed a quota", "Quota:client-id=app,user=dave"),
        (f"{quota} --delete-config producer_byte_rate", "deleted a quota", "Quota:client-id=app,user=dave"),
        (f"{group} --add-config consumer.heartbeat.interval.ms=5000", "changed a configuration", "Group:g"),
        (f"{broker} --add-config {store_key}=key-secret", "changed a configuration", "Broker:1"),
        (f"{broker} --delete-config {store_key}", "deleted a configuration", "Broker:1"),
        ("client-metrics --alter --name m --interval 1000", "changed a configuration", "ClientMetrics:m"),
        ("features downgrade --feature group.version=0", "changed a feature", "Feature:group.version"),
    ]:
        node.tool(command)
        wait_for_audit(node, message, "admin", resource)
    metrics = "x" * 2000
    node.tool(f"client-metrics --alter --name long --metrics {metrics}")
    details = f"metrics={metrics}"[:1024]
    soon("the details are truncated", lambda: f'details="{details}"' in node.log())


def check_line_breaks(node: OwnNode) -> None:
    """A transactional id stays within its line, in a denial and in the reason for closing a connection."""
    forged = "a\n[2026-01-01 00:00:00,000Z] INFO forged"
    node.connection(BOB).send("InitProducerId", {"TransactionalId": forged + "x" * 1000})
    truncated = (forged + "x" * 1000)[:255].replace("\n", r"\n")
    soon("the name is escaped and truncated", lambda: f'resource="TransactionalId:{truncated}' in node.log())

    transaction = {"TransactionalId": forged}
    node.retry("FindCoordinator", {"Key": forged, "KeyType": 1}, 1)
    producer = node.retry("InitProducerId", transaction | {"TransactionTimeoutMs": 60_000}, 1)
    abort = transaction | {name: producer[name] for name in ("ProducerId", "ProducerEpoch")}
    with closing(Connection(node.ports[BROKER], "127.0.0.1", "admin", password("admin"))) as newer:
        newer.send("EndTxn", abort, 1)
        # The node closes the older connection.
        with suppress(Failure, ConnectionError):
            node.send("EndTxn", abort, 1)
    node.disconnect()
    soon("the closed connection is logged", lambda: "forged has sent a later request" in node.log())
    expect("forged lines", re.findall(r"(?m)^\[2026-01-01 .*", node.log()), [])


def check_tokens(node: OwnNode) -> str:
    """A token cannot prolong itself, outlives its owner's password, and ends with the secret key or its owner."""
    created = node.run(SCRAM, CAROL, "delegation-tokens --create --max-life-time-period -1").stdout
    token_id, hmac = re.search(r"(\S{22}) +(\S{88}) ", created).groups()
    holder = scram_client(token_id, hmac, options="tokenauth=true")
    soon("the token logs in", lambda: logs_in(node, SCRAM, holder))
    wait_for_audit(node, "created a delegation token", "carol", f"DelegationToken:{token_id}")
    expire = f"delegation-tokens --expire --hmac {hmac} --expiry-time-period -1"
    for command in (f"delegation-tokens --renew --hmac {hmac} --renew-time-period -1", expire):
        done = node.run(SCRAM, holder, command)
        expect(done, TOKEN_REQUEST_NOT_ALLOWED in done.stdout + done.stderr, True)
    done = node.run(BROKER, plain_client("admin", password("admin")), expire)
    expect(done, "DelegationTokenOwnerMismatch" in done.stdout + done.stderr, True)
    node.tool(f"{SCRAM_USER} carol --add-config SCRAM-SHA-512=[password=changed-secret]")
    soon("the previous password is rejected", lambda: not logs_in(node, SCRAM, CAROL))
    expect("the token after a new password", logs_in(node, SCRAM, holder), True)
    node.restart({"delegation.token.secret.key": "other-secret"})
    expect("a token of the previous key", logs_in(node, SCRAM, holder), False)
    node.tool(f"{SCRAM_USER} carol --delete-config SCRAM-SHA-512")
    soon("the removed user is rejected", lambda: not logs_in(node, SCRAM, scram_client("carol", "changed-secret")))
    wait_for_audit(node, "deleted a delegation token", "admin", f"DelegationToken:{token_id}")
    return hmac


def check_secrecy(node: OwnNode, hmac: str) -> None:
    """The log at level trace and the metrics have no secret, and the files have no HMAC."""
    with build_opener(ProxyHandler({})).open(f"http://127.0.0.1:{node.metrics_port}/metrics") as response:
        lines = (node.log() + response.read().decode()).splitlines()
    secrets = [hmac.encode(), base64.b64decode(hmac), b"token-secret", password("carol").encode()]
    texts = [text for secret in (b"-secret", *secrets) for text in encodings(secret)]
    expect("lines with a secret", [line for line in lines if any(text in line for text in texts)], [])
    files = [file for file in (node.folder / "data/__cluster_metadata-0").iterdir() if file.is_file()]
    expect("files with a secret", [file for file in files if any(it in file.read_bytes() for it in secrets)], [])


def encodings(secret: bytes) -> list[str]:
    """The secret within longer data: as text, in hexadecimal, as Rust prints bytes, and in Base64 at each alignment."""
    aligned = [secret[start:][: (len(secret) - start) // 3 * 3] for start in range(3)]
    in_base64 = [base64.b64encode(part).decode() for part in aligned if len(part) > 3]
    return [secret.decode("latin-1"), secret.hex(), secret.hex().upper(), str(list(secret))[1:-1], *in_base64]


def check_early_start(klamm: str, folder: Path) -> None:
    """A broker that cannot load the ACLs, because its controller is silent, keeps its listener closed."""
    with socket.create_server(("127.0.0.1", 0)) as controller:
        port = free_ports(1)
        settings = properties({BROKER: port, CONTROLLER: controller.getsockname()[1]}, allow_everyone=True)
        settings |= {"process.roles": "broker", "listeners": f"{BROKER}://127.0.0.1:{port}", "early.start.listeners": BROKER}
        controller.settimeout(SECONDS_MAX)
        with formatted_node("klamm", klamm, folder, settings, []) as broker:
            for _ in range(2):
                controller.accept()[0].close()
            with socket.socket() as client:
                expect("a connection to the broker", client.connect_ex(("127.0.0.1", port)), errno.ECONNREFUSED)
            broker.check()


def logs_in(node: OwnNode, listener: str, client: dict[str, object]) -> bool:
    return node.run(listener, client, "topics --list").returncode == 0


def wait_for_audit(node: OwnNode, message: str, user: str, resource: str) -> None:
    line = f'INFO {message} principal="User:{user}" host="127.0.0.1" resource="{resource}"'
    soon(f"the log has {line}", lambda: line in node.log())
