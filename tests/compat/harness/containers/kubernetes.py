"""A model of a Kubernetes namespace, which runs the StatefulSets and the Jobs that Helm renders.

Nothing happens between calls of `reconcile`. A Service's name resolves to its pods, without a cluster IP or a DNS cache.
Scheduling, load balancers, network policies, evictions, the timing of probes and `minReadySeconds` are not modelled.
Updates follow the StatefulSet controller without the feature gate MaxUnavailableStatefulSet: they ignore unready lower ordinals.
"""

import os
import signal
from collections.abc import Callable, Iterable
from pathlib import Path

from waiting import expect, until

from .engine import Engine
from .pod import Object, Pod

SECONDS_MAX = 120
POD_UPDATE_SECONDS_MAX = 40


class Namespace:
    def __init__(self, engine: Engine, name: str) -> None:
        self.pods: dict[str, Pod] = {}
        # Pods are spread over these zones in turn, and get the label as in Kubernetes 1.35.
        self.zones: list[str] = []
        self.before_start: Callable[[Pod], None] = lambda pod: None
        self.before_update: Callable[[Pod], None] = lambda pod: None
        # The directories of the PersistentVolumeClaims are created here.
        self.claims_folder = engine.folder
        self._engine = engine
        self._domain = f"{name}.svc.cluster.local"
        self._objects: list[Object] = []
        self._node_ports: dict[int, Pod] = {}
        engine.network.share_names()

    def apply(self, objects: list[Object]) -> None:
        self._objects = objects
        for config_map in self._all("ConfigMap"):
            self._write_files(f"configmap-{config_map['metadata']['name']}", config_map["data"])

    def set_secret(self, name: str, data: dict[str, str]) -> None:
        """Running pods see the change."""
        self._write_files(f"secret-{name}", data)

    def start_job(self, job: Object | None = None) -> Pod:
        """Starts a pod of a Job, by default of the only one. The pod is not among `pods`, so it may exit."""
        [job] = [job] if job else self._all("Job")
        template = job["spec"]["template"]
        volumes = {volume["name"]: self._volume(volume) for volume in template["spec"]["volumes"]}
        pod = Pod(self._engine, f"{job['metadata']['name']}-{len(self._engine.containers)}", template, {}, volumes)
        pod.container.start()
        return pod

    def wait_for_rollout(self) -> None:
        # A rolling update replaces one pod at a time.
        seconds_max = max(SECONDS_MAX, POD_UPDATE_SECONDS_MAX * len(self.pods))
        until("all pods are updated and ready", self.reconcile, seconds_max, poll_seconds=0.1)

    def reconcile(self) -> bool:
        """Probes the pods and takes the next step for each StatefulSet. Returns whether the rollout is complete."""
        for pod in self.pods.values():
            pod.probe()
        self._update_endpoints()
        return all([self._reconcile(stateful_set) for stateful_set in self._all("StatefulSet")])

    def delete(self, pods: Iterable[Pod]) -> None:
        """Sends SIGTERM to all at once. Fails if one outlasts its grace period."""
        stopping = list(pods)
        for pod in stopping:
            pod.is_ready = False
            pod.container.signal(signal.SIGTERM)

        def have_exited() -> bool:
            for pod in [pod for pod in stopping if not pod.container.is_running]:
                stopping.remove(self.pods.pop(pod.name))
                pod.container.remove()
                self._engine.network.remove(pod.host)
            self._update_endpoints()
            return not stopping

        until("the pods exit", have_exited, max((pod.grace_seconds for pod in stopping), default=0), poll_seconds=0.05)

    def claim(self, name: str) -> Path:
        """The directory of a PersistentVolumeClaim."""
        return self.claims_folder / f"claim-{name}"

    def _reconcile(self, stateful_set: Object) -> bool:
        spec = stateful_set["spec"]
        expect("the modelled policies", (spec["podManagementPolicy"], list(spec["updateStrategy"])), ("Parallel", ["type"]))
        is_rolling = spec["updateStrategy"]["type"] == "RollingUpdate"
        names = [f"{stateful_set['metadata']['name']}-{ordinal}" for ordinal in range(spec["replicas"])]
        self.delete(pod for pod in self.pods.values() if pod.matches(spec["selector"]["matchLabels"]) and pod.name not in names)
        outdated = [self.pods[name] for name in names if name in self.pods and self.pods[name].template != spec["template"]]
        for ordinal, name in enumerate(names):
            if name not in self.pods:
                # Without a partition, an ordinal below `status.currentReplicas` is recreated with the old template.
                is_old = is_rolling and ordinal < len(outdated)
                self._start(name, ordinal, spec, outdated[0].template if is_old else spec["template"])
        for pod in (self.pods[name] for name in reversed(names)):
            if is_rolling and pod.template != spec["template"]:
                self.before_update(pod)
                self.delete([pod])
            if not pod.is_ready:
                return False
        return True

    def _start(self, name: str, ordinal: int, spec: Object, template: Object) -> None:
        labels = {"statefulset.kubernetes.io/pod-name": name}
        if self.zones:
            labels["topology.kubernetes.io/zone"] = self.zones[ordinal % len(self.zones)]
        volumes = {volume["name"]: self._volume(volume) for volume in template["spec"]["volumes"]}
        for claim in (claim["metadata"]["name"] for claim in spec.get("volumeClaimTemplates", [])):
            volumes[claim] = self._provision(f"{claim}-{name}", template["spec"]["securityContext"].get("fsGroup"))
        pod = self.pods[name] = Pod(self._engine, name, template, labels, volumes)
        self._update_endpoints()
        self.before_start(pod)
        pod.container.start()

    def _volume(self, volume: Object) -> Path | None:
        if "emptyDir" in volume:
            return None
        if "secret" in volume:
            return self._engine.folder / f"secret-{volume['secret']['secretName']}"
        if "projected" in volume:
            return self._projected_secret([source["secret"] for source in volume["projected"]["sources"]])
        return self._engine.folder / f"configmap-{volume['configMap']['name']}"

    def _projected_secret(self, sources: list[Object]) -> Path:
        """All sources must name one Secret, which is mounted with all its keys."""
        [name] = {source["name"] for source in sources}
        folder = self._engine.folder / f"secret-{name}"
        required = [item["key"] for source in sources if not source.get("optional") for item in source["items"]]
        expect(f"missing keys of the Secret {name}", [key for key in required if not (folder / key).exists()], [])
        return folder

    def _provision(self, name: str, group: int | None) -> Path:
        """A new volume belongs to root and contains lost+found, as ext4 does."""
        folder = self.claim(name)
        (folder / "lost+found").mkdir(0o700, parents=True, exist_ok=True)
        if group is not None:
            os.chown(folder, 0, group)
            folder.chmod(0o2775)
        return folder

    def _write_files(self, name: str, files: dict[str, str]) -> None:
        folder = self._engine.folder / name
        folder.mkdir(exist_ok=True)
        for key, text in files.items():
            (folder / "..new").write_text(text)
            (folder / "..new").rename(folder / key)

    def _update_endpoints(self) -> None:
        governing = {stateful_set["spec"]["serviceName"] for stateful_set in self._all("StatefulSet")}
        for pod in self.pods.values():
            pod.host.names = [pod.name]
            for service in self._all("Service"):
                name, spec = service["metadata"]["name"], service["spec"]
                if not pod.matches(spec["selector"]) or not (pod.is_ready or spec.get("publishNotReadyAddresses")):
                    continue
                pod.host.names.append(f"{name}.{self._domain}")
                if name in governing and spec.get("clusterIP") == "None":
                    pod.host.names.append(f"{pod.name}.{name}.{self._domain}")
                for port in spec["ports"]:
                    if "nodePort" in port and self._node_ports.get(port["nodePort"]) not in self.pods.values():
                        self._node_ports[pod.host.publish(port["nodePort"], pod.port(port["targetPort"]))] = pod
        self._engine.network.write_names()

    def _all(self, kind: str) -> list[Object]:
        return [each for each in self._objects if each["kind"] == kind]
