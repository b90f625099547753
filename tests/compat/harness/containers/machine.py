"""The machine's programs, and the namespaces that keep a scenario away from the rest of the machine."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

from locks import exclusive
from waiting import Failure

REPOSITORY = Path(__file__).resolve().parents[4]
DEBIAN_PACKAGES = {
    "buildah": "buildah",
    "busybox": "busybox",
    "bwrap": "bubblewrap",
    "ip": "iproute2",
    "nc.openbsd": "netcat-openbsd",
    "umoci": "umoci",
}
CONDA_PACKAGES = {"helm": "kubernetes-helm", "kube-apiserver": "kubernetes-server"}
ISOLATED = "KLAMM_SCENARIO_IS_ISOLATED"


def isolate() -> None:
    """Restarts the scenario in its own network, mount and process namespaces, where nothing can be downloaded.

    All processes, mounts and interfaces end with the scenario, even if it is killed.
    """
    if is_isolated():
        return
    if missing := [package for program, package in DEBIAN_PACKAGES.items() if not shutil.which(program)]:
        raise Failure(f"install the Debian packages {', '.join(missing)}")
    if os.geteuid() != 0:
        raise Failure("run as root: containers need namespaces, mounts and several user ids")
    sys.stdout.flush()
    namespaces = ["--unshare-net", "--unshare-pid", "--die-with-parent", "--dev-bind", "/", "/", "--proc", "/proc"]
    os.execvp("bwrap", ["bwrap", *namespaces, "--setenv", ISOLATED, "1", sys.executable, "-u", *sys.argv])


def is_isolated() -> bool:
    return ISOLATED in os.environ


@exclusive(REPOSITORY / "target/conda")
def tool(name: str) -> Path:
    """A program from PATH, or else from conda-forge. The first call must precede `isolate`."""
    if found := shutil.which(name):
        return Path(found)
    prefix = REPOSITORY / "target/conda" / name
    if not (prefix / "bin" / name).exists():
        if not shutil.which("micromamba"):
            raise Failure(f"install {name} or micromamba")
        run("micromamba", "create", "-qy", "-p", prefix, "-c", "conda-forge", CONDA_PACKAGES.get(name, name))
    return prefix / "bin" / name


def run(*command: object, input: str = "") -> str:
    """Returns the output of a command that must succeed."""
    words = list(map(str, command))
    result = subprocess.run(words, input=input, capture_output=True, text=True)
    if result.returncode != 0:
        raise Failure(f"{' '.join(words)} exited with {result.returncode}\n{result.stderr}")
    return result.stdout
