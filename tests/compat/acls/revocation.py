"""The procedure of docs/security/setup.md that revokes the key of a node."""

import json
import shlex
import shutil
import subprocess
from pathlib import Path

from cluster import free_ports
from node import node_process, write_properties
from server import soon
from waiting import SECONDS_MAX, Failure, expect

SUPER_USER, WITH_ACLS, REPLACEMENT = 2, 3, 4


def check_revocation(klamm: str, folder: Path) -> None:
    """Only node 1 runs. Tools present the keys of the others to its listeners for nodes."""
    files, port = folder / "files", free_ports(3)
    installed = folder / "node-1/server.properties"

    def run(*words: object) -> subprocess.CompletedProcess[str]:
        return subprocess.run([klamm, *map(str, words)], capture_output=True, text=True, timeout=SECONDS_MAX)

    def succeed(*words: object) -> str:
        done = run(*words)
        expect(done, done.returncode, 0)
        return done.stdout

    def setup(ids: list[int], *options: object) -> list[list[str]]:
        """The arguments of the printed commands."""
        nodes = [f"--node={id}@127.0.0.{id}:{port}" for id in ids]
        steps = succeed("security", "setup", files, *nodes, *options, "--output", "json").splitlines()
        return [shlex.split(command.partition("&&")[0])[1:] for step in steps for command in json.loads(step)["commands"]]

    def access(id: int) -> set[bool]:
        """Whether the internal and the controller listener let the key of this node list the ACLs."""
        stores = {"ssl.keystore.location": files / f"node-{id}/node.pem", "ssl.truststore.location": files / "ca.crt"}
        write_properties(folder / "client.properties", stores | {"security.protocol": "SSL"})
        found = set()
        for target in (f"--bootstrap-controller=127.0.0.1:{port + 1}", f"--bootstrap-server=127.0.0.1:{port + 2}"):
            done = run("acls", "--list", target, "--command-config", folder / "client.properties")
            if done.returncode != 0 and "uthoriz" not in done.stdout + done.stderr:
                raise Failure(str(done))
            found.add(done.returncode == 0)
        return found

    commands = setup([1, SUPER_USER], "--controllers", 1, "--install-dir", folder, "--data-dir", folder / "data")
    shutil.copytree(files / "node-1", installed.parent)
    succeed(*next(words for words in commands if words[0] == "storage" and str(installed) in words))
    [grant] = [words for words in setup([WITH_ACLS]) if words[0] == "acls"]
    grant[grant.index("--bootstrap-server") + 1] = f"127.0.0.1:{port}"
    with node_process("klamm", klamm, installed) as node:
        succeed(*grant)
        soon("both keys have access", lambda: access(SUPER_USER) | access(WITH_ACLS) == {True})

        succeed(*("--remove" if word == "--add" else word for word in grant), "--force")
        soon("the key without ACLs is denied", lambda: access(WITH_ACLS) == {False})
        for file in (installed, *files.glob("node-*/server.properties")):
            file.write_text(file.read_text().replace(f";User:CN=klamm-node-{SUPER_USER}", ""))
        layout = files / "setup.conf"
        layout.write_text(layout.read_text().replace(f"super.user.ids=1,{SUPER_USER}", "super.user.ids=1"))
        node.stop()
        node.start()
        expect("the access of the remaining node", access(1), {True})
        expect("the access of revoked keys", access(SUPER_USER) | access(WITH_ACLS), {False})

    later = setup([REPLACEMENT])
    inherited = (files / f"node-{REPLACEMENT}/server.properties").read_text()
    expect(inherited, "\nsuper.users=User:CN=klamm-node-1;User:admin\n" in inherited, True)
    grants = [words[words.index("--allow-principal") + 1] for words in later if words[0] == "acls"]
    expect("the principals of new ACLs", grants, [f"User:CN=klamm-node-{REPLACEMENT}"])
