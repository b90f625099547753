"""The four-letter words, the admin server and the metrics. Apache ZooKeeper passes the same checks."""

import json
import re
from contextlib import closing, suppress
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import QuotaExceededError
from waiting import until
from zookeeper import HOST, Ensemble, Klamm, Program, Server

SECRET = "c2VjcmV0c2VjcmV0c2VjcmV0c2U="
KEYS = {
    "enforceQuota": "true",
    "admin.enableServer": "true",
    "admin.serverAddress": HOST,
    "metricsProvider.httpHost": HOST,
    "DigestAuthenticationProvider.superDigest": f"super:{SECRET}",
}
# Only for Klamm: Maven Central does not have this class.
PROMETHEUS = {"metricsProvider.className": "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"}
# More than the server copies at once.
WATCH_COUNT = 2100
VERSION = r"Zookeeper version: 3\.\d+\.\d+-[\w.-]+, built on (?:\d{4}-\d\d-\d\d|\d\d/\d\d/\d{4}) \d\d:\d\d UTC\n"
CLIENT = r" /127.0.0.1:\d+\[\d\]\(queued=\d+,recved=\d+,sent=\d+"
COUNTERS = (
    r"Latency min/avg/max: \d+/\d+\.\d+/\d+\nReceived: \d+\nSent: \d+\nConnections: \d\nOutstanding: \d\n"
    r"Zxid: 0x\w+\nMode: leader\nNode count: 6\nProposal sizes last/min/max: \d+/\d+/\d+\n"
)
# The metrics and JSON members that ZooKeeper 3.9 does not have.
OWN_NAMES = {
    "followers",
    "klamm_leader_epoch",
    "environment.klamm.version",
    "configuration.secure_client_port",
    "configuration.data_dir_size",
    "configuration.data_log_size",
}


def check(program: Program, folder: Path) -> set[str]:
    """Returns the names of the leader's metrics and JSON members."""
    ensemble = Ensemble(program, folder, 3, KEYS | PROMETHEUS if isinstance(program, Klamm) else KEYS)
    lines = {f"server.{it.id}": f"{HOST}:{it.quorum_port}:{it.election_port}" for it in ensemble.servers}
    membership = "".join(f"{key}={value}:participant\n" for key, value in lines.items()) + "version=0"
    for it in ensemble.servers:
        it.keys |= {"admin.serverPort": it.spare_ports[0], "metricsProvider.httpPort": it.spare_ports[1]}
    with ensemble, (leader := ensemble.leader()).client() as client:
        data, stat = client.get("/zookeeper/config")
        assert (data.decode(), stat.version, stat.dataLength) == (membership, -1, len(data)), (data, stat)
        assert leader.word("conf").endswith(f"peerType=0\nmembership: \n{membership}")
        client.create("/e", ephemeral=True)
        client.get_children("/e", watch=id)
        for result in [client.exists_async(f"/w{index}", watch=id) for index in range(WATCH_COUNT)]:
            result.get()
        check_words(leader, client)
        follower = ensemble.followers()[0]
        until("the follower has the ephemeral", lambda: "\t/e\n" in follower.word("dump"), 60)
        assert f"Global Sessions(1):\n{client.client_id[0]:#x}\t30000ms\n" in follower.word("dump")
        assert "zk_peer_state\tfollowing - broadcast\n" in follower.word("mntr")
        until("two followers are in sync", lambda: metrics(leader)["synced_followers"] == 2, 60)
        found = metrics(leader)
        expected = {"znode_count": 6, "watch_count": WATCH_COUNT + 1, "ephemerals_count": 1, "quorum_size": 3}
        assert expected.items() <= found.items() and found["cnt_readlatency"] > 0, found
        names = set(found) | check_admin(leader, client.client_id[0])
        client.create("/w0")
        assert metrics(leader)["watch_count"] == WATCH_COUNT
        if isinstance(program, Klamm):
            check_prometheus(leader)
            check_exposure(leader)
        check_quotas(leader, client)
        assert all(metrics(it)["cnt_fsynctime"] > 0 for it in ensemble.servers)
        follower.kill()
        until("the leader misses a follower", lambda: metrics(leader)["synced_followers"] == 1, 60)
    return names


def check_words(server: Server, client: KazooClient) -> None:
    session = hex(client.client_id[0])
    details = r"lop=\w+,est=\d+,to=30000,lcxid=0x\w+,lzxid=0x\w+,lresp=\d+,llat=\d+,minlat=\d+,avglat=\d+,maxlat=\d+"
    patterns = {
        "ruok": "imok",
        "isro": "rw",
        "srvr": VERSION + COUNTERS,
        "stat": rf"{VERSION}Clients:\n({CLIENT}\)\n)+\n{COUNTERS}",
        "cons": rf"({CLIENT}\)\n)*{CLIENT},sid={session},{details}\)\n({CLIENT}\)\n)*\n",
        "mntr": r"zk_version\t3\..*\nzk_server_state\tleader\n(zk_.+\t.+\n)+",
        "dirs": r"datadir_size: \d+\nlogdir_size: [1-9]\d*\n",
        "dump": rf"(?s)SessionTracker dump:\n.*1 expire at [^\n]+:\n\t{session}\n.*\(1\):\n{session}:\n\t/e\nConn.*",
        "wchs": f"1 connections watching {WATCH_COUNT} paths\nTotal watches:{WATCH_COUNT}\n",
        "wchc": rf"{session}\n(\t/w\d+\n){{{WATCH_COUNT}}}\n",
        "wchp": rf"(/w\d+\n\t{session}\n){{{WATCH_COUNT}}}\n",
        "hash": r"(\w+: \d+\n)*",
        "stmk\0\0\0\0\0\0\0\x02": "2",
        "gtmk": "2",
        "crst": "Connection stats reset.\n",
    }
    for word, pattern in patterns.items():
        text = server.word(word)
        assert re.fullmatch(pattern, text), (word, text[:2000])
    assert client.server_version()[0] == 3


def check_admin(server: Server, session: int) -> set[str]:
    def command(name: str) -> Any:
        return json.loads(fetch(server, f"/commands/{name}"))

    assert fetch(server, "/commands/ruok") == '{\n  "command" : "ruok",\n  "error" : null\n}'
    assert command("nope")["error"] == "Unknown command: nope"
    assert command("stmk?traceMask=306")["tracemask"] == 306
    assert command("lead")["leader_id"] == server.id
    assert command("dump")["session_id_to_ephemeral_paths"] == {str(session): ["/e"]}
    assert command("wchp")["path_to_session_ids"]["/w7"] == [session]
    assert command("mntr")["server_state"] == command("srvr")["server_stats"]["server_state"] == "leader"
    commands = set(re.findall(r">(\w+)</a>", fetch(server, "/commands"))) - {"snapshot", "restore", "monitor"}
    names = set().union(*(members(name, command(name)) for name in sorted(commands)))
    assert command("srvr")["server_stats"]["packets_received"] < WATCH_COUNT, "stat_reset has no effect"
    return names


def check_quotas(server: Server, client: KazooClient) -> None:
    for path in ("/q/a", "/q/b"):
        client.create(path, b"123", makepath=True)
        limits = b"count=-1,bytes=100=;byteHardLimit=-1;countHardLimit=2"
        client.create(f"/zookeeper/quota{path}/zookeeper_limits", limits, makepath=True)
        client.create(f"/zookeeper/quota{path}/zookeeper_stats", b"count=0,bytes=0")
    client.create("/q/a/1")
    with suppress(QuotaExceededError):
        client.create("/q/a/2")
    expected = {"count_limit": 4, "bytes_limit": 200, "count_usage": 3, "bytes_usage": 6, "exceeded_error": 1}
    found = {name: metrics(server).get(f"q_quota_{name}_per_namespace") for name in expected}
    assert found == expected, found
    if isinstance(server.program, Klamm):
        assert 'quota_count_usage_per_namespace{key="q"} 3\n' in fetch(server, "/metrics")


def check_exposure(server: Server) -> None:
    for name in [*re.findall(r">(\w+)</a>", fetch(server, "/commands")), "sysp", "icfg", "snapshot"]:
        assert SECRET not in fetch(server, f"/commands/{name}"), name
    assert SECRET not in server.log()
    assert fetch(server, "/commands/dump", port_index=1) == "Not Found\n"


def check_prometheus(server: Server) -> None:
    lines = set(fetch(server, "/metrics", port_index=1).splitlines())
    assert {"znode_count 7", "klamm_serving 1", "# TYPE updatelatency summary", "updatelatency_count 1"} <= lines, lines
    assert fetch(server, "/ready", port_index=1) == "OK\n"


def members(prefix: str, value: Any) -> set[str]:
    """The paths of the members in a JSON value, with `N` for each number."""
    if isinstance(value, dict):
        return {prefix}.union(*(members(prefix + "." + re.sub(r"\d+", "N", key), it) for key, it in value.items()))
    return {prefix}.union(*(members(prefix, it) for it in value)) if isinstance(value, list) else {prefix}


def metrics(server: Server) -> dict[str, float]:
    samples = re.findall(r"^zk_(\w+)\t([-\d.]+)$", server.word("mntr"), re.MULTILINE)
    return {name: float(value) for name, value in samples}


def fetch(server: Server, path: str, port_index: int = 0) -> str:
    with closing(HTTPConnection(HOST, server.spare_ports[port_index], timeout=60)) as connection:
        connection.request("GET", path)
        return connection.getresponse().read().decode()
