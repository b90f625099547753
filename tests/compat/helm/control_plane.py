"""Connects the model of Kubernetes to a real API server, so that Helm itself runs its hooks and looks up objects."""

import json
import subprocess
import time
from collections.abc import Callable
from datetime import UTC, datetime

from api_server import ApiServer
from containers.pod import Object, Pod
from release import CHART, Release
from waiting import Failure, NotYet, until

GROUPS = {"ConfigMap": "api/v1", "Service": "api/v1", "StatefulSet": "apis/apps/v1", "Job": "apis/batch/v1"}


class ControlPlane:
    """Runs the pods of the API server's StatefulSets and Jobs, and reports their status. A Job gets only one attempt."""

    def __init__(self, release: Release, server: ApiServer) -> None:
        # Called before the pods follow a change of the StatefulSet's size.
        self.before_scaling: Callable[[int], None] = lambda count: None
        # The pods of the Jobs that the last command has started, by hook.
        self.hooks: dict[str, Pod] = {}
        self._release = release
        self._server = server
        self._jobs: dict[str, Pod] = {}

    def upgrade(self, values: Object, *options: str) -> None:
        file = self._release.folder / "values.json"
        file.write_text(json.dumps(values))
        self.helm("upgrade", "--install", "kafka", CHART, "--values", file, *options)

    def helm(self, *arguments: object) -> None:
        """Runs Helm, and waits for the rollout. A failure has the logs of the hooks."""
        self.hooks, start = {}, time.monotonic()
        with subprocess.Popen(self._server.helm_command(*arguments), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as helm:
            try:
                until("Helm exits", lambda: self.reconcile() is not None and helm.poll() is not None)
            finally:
                helm.kill()
            errors = helm.stderr.read()
        print(f"  helm {arguments[0]} exited with {helm.returncode} after {time.monotonic() - start:.0f} s; hooks: {list(self.hooks)}")
        if helm.returncode != 0:
            raise Failure("\n".join([errors, *(pod.container.logs() for pod in self.hooks.values())]))
        until("all pods are updated and ready", self.reconcile)

    def reconcile(self) -> bool:
        """Returns whether the rollout is complete."""
        stateful_sets, pods = self._list("StatefulSet"), self._release.pods
        self._release.apply([*self._list("ConfigMap"), *self._list("Service"), *stateful_sets])
        for stateful_set in stateful_sets:
            if stateful_set["spec"]["replicas"] != len(pods):
                self.before_scaling(stateful_set["spec"]["replicas"])
        is_complete = self._release.reconcile()
        for stateful_set in stateful_sets:
            self._report(stateful_set, {"replicas": len(pods), "readyReplicas": sum(pod.is_ready for pod in pods.values())})
        self._reconcile_jobs()
        return is_complete

    def _reconcile_jobs(self) -> None:
        jobs = {job["metadata"]["uid"]: job for job in self._list("Job")}
        for deleted in self._jobs.keys() - jobs.keys():
            self._jobs.pop(deleted).container.stop()
        for uid, job in jobs.items():
            if uid not in self._jobs:
                self._jobs[uid] = self.hooks[job["metadata"]["annotations"]["helm.sh/hook"]] = self._release.start_job(job)
            exit_code = self._jobs[uid].container.exit_code
            if exit_code is not None and not job["status"]:
                self._report(job, final_status(exit_code))

    def _list(self, kind: str) -> list[Object]:
        return [each | {"kind": kind} for each in json.loads(self._server.request("GET", path(kind)))["items"]]

    def _report(self, found: Object, status: Object) -> None:
        try:
            self._server.request("PUT", f"{path(found['kind'])}/{found['metadata']['name']}/status", found | {"status": status})
        except NotYet as failure:
            # Helm has changed the object meanwhile, so the next round reports the status.
            if json.loads(str(failure))["reason"] not in ("Conflict", "NotFound"):
                raise Failure(str(failure)) from failure


def path(kind: str) -> str:
    return f"/{GROUPS[kind]}/namespaces/test/{kind.lower()}s"


def final_status(exit_code: int) -> Object:
    """The status of a Job whose only pod has exited."""
    now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    conditions = ["FailureTarget", "Failed"] if exit_code else ["SuccessCriteriaMet", "Complete"]
    status = {"startTime": now, "conditions": [{"type": name, "status": "True"} for name in conditions]}
    return status | ({"failed": 1} if exit_code else {"succeeded": 1, "completionTime": now})
