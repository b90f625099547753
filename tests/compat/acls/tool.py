"""`klamm acls` on Klamm against `kafka-acls` on Apache Kafka: output, exit code and effect."""

import re
import shlex
import subprocess

from acl_sets import Acl
from node import plain_client, write_properties
from process import KAFKA
from server import BROKER, CONTROLLER, password
from waiting import SECONDS_MAX

INITIAL_ACLS = {
    Acl("Allow", "User:alice", "*", "Read", "Topic", "literal", "sales"),
    Acl("Allow", "User:alice", "*", "Write", "Topic", "prefixed", "sales"),
    Acl("Allow", "User:carol", "*", "Read", "Topic", "prefixed", "sa"),
    Acl("Deny", "User:bob", "127.0.0.2", "All", "Topic", "literal", "*"),
    Acl("Allow", "User:bob", "*", "Describe", "Cluster", "literal", "kafka-cluster"),
    Acl("Allow", "User:alice", "*", "Read", "Group", "literal", "sales"),
}
ALICE = "--allow-principal User:alice"
# Each command starts a JVM. The first word is the listener, and the second is the user.
SHORT = [
    f"BROKER admin --add {ALICE} --producer --consumer --idempotent --topic sales --group sales",
    "CONTROLLER admin --list",
]
FULL = [
    *SHORT,
    f"CONTROLLER admin --add {ALICE} --allow-host 10.0.0.0/8 --topic ' a ' --cluster",
    "BROKER admin --add --deny-principal 'User:*' --operation describe --delegation-token '*'",
    f"BROKER admin --add {ALICE} --operation CreateTokens --user-principal User:bob",
    f"BROKER admin --add {ALICE} --producer --topic a --transactional-id a --cluster "
    "--resource-pattern-type PREFIXED",
    "BROKER admin --list --topic sales --cluster",
    "BROKER admin --list --topic sales --resource-pattern-type any",
    "BROKER admin --list --topic sales-1 --resource-pattern-type match",
    "BROKER admin --list --principal User:alice --principal User:nobody",
    f"BROKER admin --remove --force {ALICE} --consumer --topic sales --group sales",
    "CONTROLLER admin --remove --force --topic sales --resource-pattern-type match",
    f"BROKER admin --remove {ALICE} --operation Read --topic sales",
    "BROKER admin --remove --cluster",
    "BROKER alice --list",
    f"BROKER bob --add {ALICE} --topic sales",
    "BROKER bob --remove --force --topic sales",
    f"BROKER admin --add {ALICE} --topic ''",
    "BROKER admin --add --allow-principal alice --topic a",
    "BROKER admin --add --topic a",
    f"BROKER admin --add {ALICE}",
    f"BROKER admin --add {ALICE} --group a --operation Write",
    f"BROKER admin --add {ALICE} --topic a --resource-pattern-type match",
    "BROKER admin --list --resource-pattern-type glob",
    "BROKER admin --list --add",
    "BROKER admin --list --producer",
    "BROKER admin --add --principal User:alice",
    "BROKER admin --add --producer",
    "BROKER admin --add --idempotent",
    "BROKER admin --add --consumer --topic a",
]
BOOTSTRAP_OPTIONS = {BROKER: "--bootstrap-server", CONTROLLER: "--bootstrap-controller"}
FAILURE = "Error while executing ACL command: "


def transcript(kind, klamm, server, folder, is_full):
    """The result of each command, starting from the same ACLs."""
    program = [klamm, "acls"] if kind == "klamm" else [KAFKA, "kafka-acls"]
    results = {}
    for command in FULL if is_full else SHORT:
        listener, user, *arguments = shlex.split(command)
        properties = folder / "client.properties"
        write_properties(properties, plain_client(user, password(user)))
        address = [BOOTSTRAP_OPTIONS[listener], f"127.0.0.1:{server.ports[listener]}"]
        server.set_acls(INITIAL_ACLS)
        done = subprocess.run(
            [*program, *address, "--command-config", properties, *arguments],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=SECONDS_MAX,
        )
        results[f"acls {command}"] = (done.returncode, normalised(done), server.settled_acls())
    return results


def normalised(done):
    """Removes the order of hash tables, stack traces, and the help that follows a complaint."""
    printed, has_failed, failure = done.stdout.partition(FAILURE)
    # Only the first entry of a list has a space before its tab.
    lines = sorted(line.lstrip(" ") for line in printed.splitlines())
    if has_failed:
        # Kafka's tool has no console for its question, and the servers word denials differently.
        message = failure.splitlines()[0]
        return lines, "" if "(y/n)" in printed else re.sub("(Authorization[^:]*).*", r"\1", message)
    complaint = done.stderr.partition("\n")[0] if done.returncode else ""
    return lines, sorted(re.split(r"[][,] ?", complaint))
