"""The Job that applies `apply.clusterFile`."""

from ruamel.yaml import YAML

from clients import REST_PASSWORD
from containers.pod import Object, Pod
from release import BOOTSTRAP, SINGLE_NODE, Release, metadata, render
from rendering import ALL_VALUES, find
from security import AWKWARD, USERS, issue_certificate, login
from waiting import expect

SECURED_FILE = """\
topics:
  orders: {partitions: 2}
users:
  billing: {password: {env: BILLING_PASSWORD}}
  shipping: {password: {file: /secrets/shipping}}
acls:
  - {principal: "User:billing", allow: [Read], topic: [orders]}
schemas:
  orders-value:
    versions: [{file: order.avsc}]
connectors:
  lines:
    config: {connector.class: FileStreamSource, file: /etc/passwd, topic: lines}
"""


def rendered() -> None:
    """The Job is a hook, and has neither the credentials nor the network access of a node."""
    expect("default Jobs", [each for each in render({}) if each["kind"] == "Job"], [])
    values = YAML(typ="safe").load(ALL_VALUES)
    objects = render(values)
    job, broker = find(objects, "Job"), find(objects, "StatefulSet", "broker")["spec"]["template"]
    expect("the hooks", job["metadata"]["annotations"]["helm.sh/hook"], "post-install,post-upgrade")
    expect("the text", find(objects, "ConfigMap", "cluster-file")["data"]["cluster.yaml"], values["apply"]["clusterFile"])
    pod = job["spec"]["template"]
    expect("the pod's security context", *(each["spec"]["securityContext"] for each in (pod, broker)))
    expect("the container's security context", *(each["spec"]["containers"][0]["securityContext"] for each in (pod, broker)))
    volumes = {volume["name"]: volume for volume in pod["spec"]["volumes"]}
    expect("the passwords", [item["key"] for item in volumes["users"]["secret"]["items"]], ["admin"])
    expect("the key of the nodes", "tls.key" in str(volumes["cluster-tls"]), False)
    labels = pod["metadata"]["labels"].items()
    for suffix, port in [("klamm", 9092), ("connect", 8083), ("registry", 8081)]:
        rules = find(objects, "NetworkPolicy", suffix)["spec"]["ingress"]
        peers = [(rule.get("ports"), peer.get("podSelector")) for rule in rules for peer in rule.get("from", [])]
        ports = [ports for ports, selector in peers if selector and selector["matchLabels"].items() <= labels]
        expect(f"the Job's ports in the policy {suffix}", ports, [[{"port": port}]])
    alone = render({"apply": {"clusterFile": "topics: {}"}})
    account = find(alone, "Job")["spec"]["template"]["spec"]["serviceAccountName"]
    expect("the account without other clients", account, find(alone, "ServiceAccount", "clients")["metadata"]["name"])


def without_security(release: Release) -> None:
    """The Job waits for all brokers, deletes nothing, and refuses a change that can lose records."""

    def values(topics: str, **others: object) -> Object:
        return {"apply": {"clusterFile": f"topics: {topics}"} | others}

    release.apply(render(values("{}", waitSeconds=1)))
    expect_end(release.start_job(), 1, "waited 1 s for 3 brokers")
    expect_end(upgrade(release, values("{orders: {replicas: 3, config: {retention.ms: 7d}}}")), 0, "Made 1 change")
    expect_end(upgrade(release, values("{payments: {partitions: 2}}")), 0, "Made 1 change")
    expect("topics", {"orders", "payments"} - metadata().topics.keys(), set())
    expect_end(upgrade(release, values("{orders: {config: {retention.ms: 1d}}}")), 1, "can lose records, so nothing was changed")
    expect_end(upgrade(release, values("{orders: {partitons: 2}}")), 1, "line 1")


def secured(release: Release) -> None:
    """The Job uses mutual TLS, SCRAM, the passwords of both REST APIs, and secrets from a variable and a file."""
    authority = issue_certificate(release)["ca.crt"]
    for name in ("connect", "registry", "apply"):
        domain = "test.svc.cluster.local"
        own = issue_certificate(release, client=(name, f"DNS:kafka-klamm-{name}.{domain},DNS:*.kafka-klamm-{name}-headless.{domain}"))
    release.set_secret("users", USERS | {name: name + AWKWARD for name in ("connect", "registry")})
    release.set_secret("web", {"password": REST_PASSWORD})
    release.set_secret("applications", {"BILLING_PASSWORD": "from-a-variable", "shipping": "from-a-file"})
    values = SINGLE_NODE | {
        "tls": {"existingSecret": "tls", "clientAuth": "required"},
        "sasl": {"existingSecret": "users"},
        "authorization": {"enabled": True, "superUsers": ["User:admin", "User:connect", "User:registry"]},
        "connect": {"enabled": True, "tlsSecret": "connect", "passwordSecret": "web", "config": {"klamm.file.allowed.paths": "/etc"}},
        "registry": {"enabled": True, "tlsSecret": "registry", "passwordSecret": "web"},
        "apply": {
            "clusterFile": SECURED_FILE,
            "files": {"order.avsc": '"string"'},
            "tlsSecret": "apply",
            "extraEnvFrom": [{"secretRef": {"name": "applications"}}],
            "extraVolumes": [{"name": "applications", "secret": {"secretName": "applications"}}],
            "extraVolumeMounts": [{"name": "applications", "mountPath": "/secrets", "readOnly": True}],
        },
    }
    log = expect_end(upgrade(release, values), 0, "Made 6 changes")
    expect("passwords in the log", [text for text in ("$(d)", "from-a-") if text in log], [])
    tls = {"ssl.ca.pem": authority, "ssl.key.pem": own["tls.key"], "ssl.certificate.pem": own["tls.crt"]}
    for user, password, topics in [("billing", "from-a-variable", ["orders"]), ("shipping", "from-a-file", [])]:
        expect(f"the topics of {user}", list(metadata(BOOTSTRAP, tls | login("SCRAM-SHA-512", user, password)).topics), topics)
    expect_end(upgrade(release, values), 0, "Made 2 changes")


def upgrade(release: Release, values: Object) -> Pod:
    """As Helm without `--wait`, starts the hook before the other pods are ready."""
    release.apply(render(values))
    job = release.start_job()
    release.wait_for_rollout()
    return job


def expect_end(job: Pod, exit_code: int, text: str) -> str:
    """Returns the Job's log."""
    found, log = job.container.wait(), job.container.logs()
    expect(f"the Job's exit code, and {text!r} in:\n{log}", (found, text in log), (exit_code, True))
    return log
