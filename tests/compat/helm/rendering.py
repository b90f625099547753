"""The rendered objects, and the values that the chart rejects."""

from pathlib import Path
from tempfile import TemporaryDirectory

from ruamel.yaml import YAML

from containers import tool
from containers.machine import run
from containers.pod import Object
from release import CHART, expect_failure, render
from waiting import expect

ALL_VALUES = Path(__file__).with_name("all-values.yaml")
SASL = {"existingSecret": "users", "networkIsEncrypted": True}
APPLY = {"clusterFile": "topics: {}"}
REJECTED = [
    ("replicaCount", {"replicaCount": 3}),
    ("clusterId", {"clusterId": "my-cluster"}),
    ("replicas", {"controllers": {"replicas": 2}}),
    ("the first brokers are the controllers", {"brokers": {"replicas": 2}}),
    ("config cannot set listeners", {"config": {"listeners": "PLAINTEXT://:9092"}}),
    ("config cannot set ssl.keystore.location", {"config": {"ssl.keystore.location": "x"}, "tls": {"existingSecret": "tls"}}),
    ("log.roll.ms", {"config": {"log.roll.ms": 2**63 - 1}}),
    ("must not contain a tag", {"image": {"repository": "registry.example:5000/klamm:1.0"}}),
    ("tieredStorage", {"tieredStorage": {"url": "s3://key:secret@bucket"}}),
    ("config cannot set klamm.remote", {"config": {"klamm.remote.storage.url": "s3://a"}, "tieredStorage": {"url": "s3://b"}}),
    ("only one of rack", {"rack": {"podLabel": "zone", "names": ["a"]}}),
    ("tls.clientAuth needs", {"tls": {"clientAuth": "required"}}),
    ("in clear text", {"sasl": {"existingSecret": "users"}}),
    ("in clear text", {"sasl": {"existingSecret": "users"}, "brokers": {"replicas": 1}, "controllers": {"dedicated": True}}),
    ("authorization needs", {"authorization": {"enabled": True}}),
    ("neither of tls.existingSecret and console", {"tls": {"existingSecret": "tls"}, "console": {"enabled": True}}),
    ("not be the Secret of the nodes", {"tls": {"existingSecret": "tls"}, "console": {"enabled": True, "tlsSecret": "tls"}}),
    ("needs connect.passwordSecret", {"sasl": SASL, "connect": {"enabled": True}}),
    ("must not be sasl.nodeUser", {"sasl": SASL, "connect": {"enabled": True, "passwordSecret": "rest", "user": "klamm"}}),
    ("needs PLAIN or SCRAM", {"sasl": SASL | {"mechanisms": ["GSSAPI"]}, "console": {"enabled": True}}),
    ("needs registry.passwordSecret", {"sasl": SASL, "registry": {"enabled": True}}),
    ("connect.config cannot set listeners", {"connect": {"enabled": True, "config": {"listeners": "http://:1"}}}),
    ("clusterFile", {"apply": {"clusterFile": {"topics": {}}}}),
    ("cluster.yaml", {"apply": {"files": {"cluster.yaml": ""}}}),
    ("apply.user must not be sasl.nodeUser", {"sasl": SASL, "apply": APPLY | {"user": "klamm"}}),
    ("tls.clientAuth and apply.tlsSecret", {"tls": {"existingSecret": "tls", "clientAuth": "required"}, "apply": APPLY}),
    ("scaleDown", {"scaleDown": {"options": ["--cancel"]}}),
    ("needs metrics.podMonitor", {"metrics": {"prometheusRule": {"enabled": True}}}),
    ("its own address", {"external": {"enabled": True, "host": "kafka.example"}}),
    ("a duplicate", {"external": {"enabled": True, "hosts": ["a", "b", "a"]}}),
    ("an entry for each broker", {"external": {"enabled": True, "hosts": ["a", "b"]}}),
]


def check(klamm: Path) -> None:
    run(tool("helm"), "lint", "--strict", CHART, "--values", ALL_VALUES)
    chart, version = YAML(typ="safe").load(CHART / "Chart.yaml"), run(klamm, "--version").split()[1]
    expect("versions in Chart.yaml", (chart["version"], chart["appVersion"]), (version, version))
    for message, values in REJECTED:
        expect_failure(message, render, values)
    render({"image": {"repository": "registry.example:5000/klamm"}})
    render({"sasl": SASL})
    check_image_tags()
    check_notes()
    check_identity()
    check_without_lookup()
    check_all_values()
    check_clients()
    check_client_policies()
    check_pinned_renewal()
    check_thirty_brokers()


def check_image_tags() -> None:
    for tag in (0, 4.3, 20260101, "1.10"):
        [container] = find(render({"image": {"tag": tag}}), "StatefulSet")["spec"]["template"]["spec"]["containers"]
        expect("the image", container["image"], f"klamm:{tag}")


def check_notes() -> None:
    for value, is_open in [("image.tag=1", True), ("networkPolicy.enabled=true", False), ("tls.existingSecret=tls", False)]:
        notes = run(tool("helm"), "install", "kafka", CHART, "--dry-run=client", "--set", value).rpartition("NOTES:")[2]
        expect(f"a warning with {value}", "WARNING: the controller port" in notes, is_open)


def check_identity() -> None:
    objects = render({})
    expect("a second rendering", render({}), objects)
    releases = [objects, render({}, name="other"), render({}, namespace="other")]
    identities = {find(each, "StatefulSet")["spec"]["selector"]["matchLabels"]["klamm/identity"] for each in releases}
    expect("different cluster ids", len(identities), 3)


def check_without_lookup() -> None:
    """`helm template` cannot look at the cluster, so it enables no hooks by default. The brokers still heal."""
    objects = render({})
    expect("healing", "klamm.balancer.mode=heal" in find(objects, "ConfigMap", "broker")["data"]["server.properties"], True)
    expect("Jobs", [each for each in objects if each["kind"] == "Job"], [])
    objects = render(YAML(typ="safe").load(ALL_VALUES) | {"scaleDown": {"jobs": "always"}})
    [peer] = find(objects, "NetworkPolicy", "klamm")["spec"]["ingress"][0]["from"]
    for hook in ("pre-upgrade", "post-upgrade"):
        labels = find(objects, "Job", hook)["spec"]["template"]["metadata"]["labels"].items()
        expect("the network policy admits the Job", peer["podSelector"]["matchLabels"].items() <= labels, True)
        expect("the Job gets the clients' traffic", find(objects, "Service", "klamm")["spec"]["selector"].items() <= labels, False)


def check_all_values() -> None:
    values = YAML(typ="safe").load(ALL_VALUES)
    values["metrics"] |= {"podMonitor": {"enabled": True}, "prometheusRule": {"enabled": True}}
    objects = render(values)
    lines = set(find(objects, "ConfigMap", "broker")["data"]["server.properties"].splitlines())
    settings = {"auto.create.topics.enable=false", "group.initial.rebalance.delay.ms=0", "min.insync.replicas=1", r"text=a\\b\nc"}
    expect("missing settings", settings - lines, set())
    expect("annotations", list(find(objects, "Service", "external-2")["metadata"]["annotations"].values()), ["kafka-2.example"])
    for component in ("broker", "controller"):
        properties = find(objects, "ConfigMap", component)["data"]["server.properties"].splitlines()
        expect(f"the store of a {component}", f"klamm.remote.storage.url={values['tieredStorage']['url']}" in properties, True)
        labels = find(objects, "StatefulSet", component)["spec"]["template"]["metadata"]["labels"]
        expect("the label for Azure's identity", labels["azure.workload.identity/use"], "true")
        for selecting in (find(objects, "PodDisruptionBudget", component), find(objects, "PodMonitor", "klamm")):
            expect(selecting, selecting["spec"]["selector"]["matchLabels"].items() <= labels.items(), True)
    job = find(objects, "PodMonitor", "klamm")["spec"]["podMetricsEndpoints"][0]["relabelings"][0]["replacement"]
    for rule in find(objects, "PrometheusRule")["spec"]["groups"][0]["rules"]:
        expect(rule, rule["expr"].count(f'{{job="{job}"}}'), rule["expr"].count("{"))
    expect("dashboard", find(objects, "ConfigMap", "dashboard")["data"]["klamm.json"], (CHART / "files/dashboard.json").read_text())


def check_clients() -> None:
    """The clients are off by default, and have neither the credentials nor the network access of a node."""
    expect("default objects", [each for each in render({}) if "-con" in each["metadata"]["name"]], [])
    objects = render(YAML(typ="safe").load(ALL_VALUES))
    rules = find(objects, "NetworkPolicy", "klamm")["spec"]["ingress"]
    for component, users in [("connect", {("users", "connect")}), ("registry", {("users", "registry")}), ("console", set())]:
        template = find(objects, "StatefulSet", component)["spec"]["template"]
        account = find(objects, "ServiceAccount", "clients")["metadata"]
        expect("service account", (template["spec"]["serviceAccountName"], account.get("annotations", {})), (account["name"], {}))
        keys = set()
        for volume in template["spec"]["volumes"]:
            sources = volume.get("projected", {}).get("sources", [volume])
            for secret in (source["secret"] for source in sources if "secret" in source):
                keys |= {(secret.get("name") or secret["secretName"], item["key"]) for item in secret["items"]}
        of_nodes = {key for key in keys if key[0] in ("tls", "users")}
        expect("keys of the nodes' Secrets", of_nodes, users | {("tls", "tls.crt"), ("tls", "ca.crt")})
        labels = template["metadata"]["labels"].items()
        selectors = [(rule.get("ports"), peer.get("podSelector", {})) for rule in rules for peer in rule.get("from", [])]
        ports = [ports for ports, selector in selectors if selector and selector["matchLabels"].items() <= labels]
        expect(f"the nodes' ports for {component}", ports, [[{"port": 9092}]])


def check_client_policies() -> None:
    """No rule opens the port of Connect or the console to more than its own peers, or else those of `clientsFrom`."""
    peers = {name: [{"namespaceSelector": {"matchLabels": {"team": name}}}] for name in ("clients", "connect", "console")}
    for own in ("connect", "console"):
        policy = {"enabled": True, "clientsFrom": peers["clients"], f"{own}From": peers[own]}
        objects = render({"connect": {"enabled": True}, "console": {"enabled": True}, "networkPolicy": policy})
        policies = [each["spec"] for each in objects if each["kind"] == "NetworkPolicy"]
        selectors = {name: find(objects, "StatefulSet", name)["spec"]["selector"] for name in ("connect", "console")}
        for component, pods in [("connect", list(selectors.values())), ("console", [])]:
            template = find(objects, "StatefulSet", component)["spec"]["template"]
            [port] = [it["containerPort"] for it in template["spec"]["containers"][0]["ports"] if it["name"] == "http"]
            labels = template["metadata"]["labels"].items()
            rules = [rule for it in policies if it["podSelector"]["matchLabels"].items() <= labels for rule in it["ingress"]]
            opening = [rule for rule in rules if "ports" not in rule or {"port": port} in rule["ports"]]
            allowed = [peer for rule in opening for peer in rule.get("from") or ["everyone"]]
            expected = peers[own if own == component else "clients"] + [{"podSelector": it} for it in pods]
            expect(f"the peers of {component} with {own}From", allowed, expected)


def check_pinned_renewal() -> None:
    """Without SASL and ca.crt, the pod's script trusts the previous and the renewed certificate, but never their issuer."""
    first, renewed, issuer = (f"{name}\n-----END CERTIFICATE-----\n" for name in ("first", "renewed", "issuer"))
    renewals = 'mkdir "$tls"; touch "$tls/tls.key"; for chain; do echo "$chain" >"$tls/tls.crt"; write_stores; done'
    with TemporaryDirectory() as folder:
        script = (CHART / "files/credentials.sh").read_text().replace("/etc/klamm", '"$run"')
        script = f"set -eu; run=$0 TLS_CLIENT_AUTH=none\n{script}\n{renewals}"
        run("bash", "-c", script, folder, first + issuer, renewed + issuer, renewed + issuer)
        expect("the trusted certificates", Path(folder, "trusted.pem").read_text(), first + renewed)


def check_thirty_brokers() -> None:
    values = {"external": {"enabled": True, "type": "NodePort"}}
    few, many = (render(values | {"brokers": {"replicas": count}}, name="a" * 53) for count in (3, 30))
    expect("the pod template after scaling", *(find(each, "StatefulSet")["spec"]["template"] for each in (many, few)))
    ports = [find(many, "Service", f"external-{each}")["spec"]["ports"][0]["nodePort"] for each in range(30)]
    expect("node ports", ports, list(range(30091, 30121)))
    expect("overlong names", [each["metadata"]["name"] for each in many if len(each["metadata"]["name"]) > 63], [])


def find(objects: list[Object], kind: str, suffix: str = "") -> Object:
    return next(each for each in objects if each["kind"] == kind and each["metadata"]["name"].endswith(suffix))
