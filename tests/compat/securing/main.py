"""Secures a running cluster: main.py KLAMM SCRATCH dynamic|static [--and-back]

Performs the steps of docs/security/migration.md on three nodes with a dynamic quorum or
static voters, while an application produces with acks=all and consumes. It must consume every
record once and in order. With --and-back, the steps are then reversed.
"""

import sys
from functools import partial
from pathlib import Path

from node import scram_client
from nodes import IDS
from refusals import check_anonymous, check_unauthorized
from steps import BROKER_LISTENERS, CONTROLLER_LISTENERS, NODE_PASSWORD, MigratingNodes, Step
from traffic import ASSIGNMENT, TOPIC, Traffic
from waiting import Failure, NotYet

USER, PASSWORD, GROUP = "billing", "billing-secret", "billing"


class Migration:
    def __init__(self, nodes, traffic):
        self.nodes = nodes
        self.traffic = traffic
        self.anonymous = nodes.client("anonymous", "PLAINTEXT", {})
        self.admin = nodes.client("admin", "SASL_SSL", scram_client("admin", "admin-secret"))
        self.application = nodes.client(USER, "SASL_SSL", scram_client(USER, PASSWORD))

    def secure(self):
        self.nodes.create_topic(TOPIC, ASSIGNMENT)
        self.nodes.wait_until_healthy(self.anonymous)
        self.start_application("PLAINTEXT", {})
        self.roll(Step.LISTENERS_ADDED, self.anonymous)
        check_anonymous(self.nodes, "served")
        self.create_users()
        self.grant_what_is_denied()
        self.traffic.finish()
        self.start_application("SASL_SSL", scram_client(USER, PASSWORD))
        self.roll(Step.NODES_SWITCHED, self.admin)
        self.roll(Step.PLAINTEXT_REMOVED, self.admin)
        check_anonymous(self.nodes, "not listening")
        check_unauthorized(self.nodes, USER, PASSWORD)
        self.review()

    def go_back(self):
        self.roll(Step.NODES_SWITCHED, self.admin)
        self.roll(Step.LISTENERS_ADDED, self.admin)
        self.traffic.finish()
        self.start_application("PLAINTEXT", {})
        self.roll(Step.PLAINTEXT, self.anonymous)

    def start_application(self, listener, security):
        self.traffic.start(self.nodes.addresses(listener), security | {"group.id": GROUP})

    def roll(self, step, client):
        self.nodes.step = step
        waits_ms = []
        for node in IDS:
            self.nodes.restart(node)
            self.nodes.wait_until_healthy(client)
            waits_ms.append(self.traffic.progress())
        if not self.nodes.has_static_voters:
            self.nodes.until("the voters have their endpoints", partial(self.has_endpoints, client))
        # A node has connected to a listener with the protocol of another, and has had to retry.
        if mismatches := self.log_lines("the peer uses TLS on a connection without it"):
            raise Failure("\n".join(mismatches))
        listeners = ", ".join(BROKER_LISTENERS[step] + CONTROLLER_LISTENERS[step])
        print(f"restarted with {listeners}: the longest wait is {max(waits_ms)} ms")

    def has_endpoints(self, client):
        [status] = self.nodes.tool("metadata-quorum", *client, "describe", "--status")
        for voter in status["currentVoters"]:
            names = {endpoint.partition(":")[0] for endpoint in voter["endpoints"]}
            if names != set(CONTROLLER_LISTENERS[self.nodes.step]):
                raise NotYet(str(voter))
        return True

    def create_users(self):
        self.set_password(self.anonymous, "admin", "temporary")
        temporary = self.nodes.client("temporary", "SASL_SSL", scram_client("admin", "temporary"))
        self.wait_for_login(temporary)
        self.set_password(temporary, "admin", "admin-secret")
        self.wait_for_login(self.admin)
        self.set_password(self.admin, "node", NODE_PASSWORD)
        self.set_password(self.admin, USER, PASSWORD)
        self.wait_for_login(self.application)

    def set_password(self, client, user, password):
        entity = ["--entity-type", "users", "--entity-name", user]
        credential = f"SCRAM-SHA-512=[password={password}]"
        self.nodes.tool("configs", *client, "--alter", *entity, "--add-config", credential)

    def wait_for_login(self, client):
        """Each node learns of a new password on its own."""
        for node in IDS:
            address = self.nodes.address(node, "SASL_SSL")
            command = ["cluster", "cluster-id", "--bootstrap-server", address, *client[2:]]
            self.nodes.until(f"node {node} accepts the login", partial(self.nodes.tool, *command))

    def grant_what_is_denied(self):
        """The audit log names each resource for which the application lacks an ACL."""
        offsets = ["get-offsets", *self.application, "--topic", TOPIC]
        consume = ["console-consumer", *self.application, "--topic", TOPIC, "--group", "trial"]
        group = ["consumer-groups", *self.application, "--describe", "--group", GROUP]
        for resource, command in ((f"Topic:{TOPIC}", consume), (f"Group:{GROUP}", group)):
            self.nodes.run(*command)
            self.nodes.until(f"{resource} is in the audit log", partial(self.is_logged, resource))
        roles = ["--producer", "--consumer", "--topic", TOPIC, "--group", GROUP]
        self.nodes.tool("acls", *self.admin, "--add", "--allow-principal", f"User:{USER}", *roles)
        self.nodes.until(
            "all leaders have the ACLs", lambda: len(self.nodes.tool(*offsets)) == len(ASSIGNMENT)
        )

    def is_logged(self, resource):
        denials = self.log_lines(f'denied principal="User:{USER}"')
        return any(f'resource="{resource}"' in line for line in denials)

    def log_lines(self, text):
        logs = (process.output.read_text() for process in self.nodes.processes.values())
        return [line for log in logs for line in log.splitlines() if text in line]

    def review(self):
        acls = self.nodes.tool("acls", *self.admin, "--list")
        users = self.nodes.run("configs", *self.admin, "--describe", "--entity-type", "users")
        if {acl["principal"] for acl in acls} != {f"User:{USER}"}:
            raise Failure(f"unexpected ACLs: {acls}")
        if not all(f"'{user}'" in users.stdout for user in ("admin", "node", USER)):
            raise Failure(f"users are missing: {users}")


def main():
    klamm, scratch, quorum, *options = sys.argv[1:]
    scratch = Path(scratch)
    with MigratingNodes(klamm, scratch, quorum == "static") as nodes, Traffic(scratch) as traffic:
        migration = Migration(nodes, traffic)
        migration.secure()
        print("no plaintext listener is left, and anonymous and unauthorized clients are refused")
        if "--and-back" in options:
            migration.go_back()
        print(f"{traffic.finish()} records are acknowledged, and consumed once and in order")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"{failure}\nmore is in {Path(sys.argv[2]).resolve()}")
