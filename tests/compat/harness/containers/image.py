"""The image of a binary, built from the Dockerfile and unpacked."""

import fcntl
import hashlib
import json
import shutil
import tarfile
import tempfile
from pathlib import Path
from typing import Any

from .machine import REPOSITORY, run


class Image:
    """Stays in `cache` until the binary or a source of the image changes."""

    def __init__(self, klamm: Path, cache: Path) -> None:
        folder = cache / hashlib.sha256(bytes(klamm)).hexdigest()[:12]
        self.archive = folder / "image.tar"
        self.root = folder / "bundle/rootfs"
        cache.mkdir(parents=True, exist_ok=True)
        with open(cache / "lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            stamp = folder / _fingerprint(klamm)
            if not stamp.exists():
                shutil.rmtree(folder, ignore_errors=True)
                folder.mkdir()
                run(REPOSITORY / "packaging/image/build", klamm, self.archive)
                self.export(folder / "oci", "--disable-compression")
                run("umoci", "unpack", "--image", f"{folder}/oci:klamm", self.root.parent)
                shutil.rmtree(folder / "oci")
                stamp.touch()
        with tarfile.open(self.archive) as archive:
            (manifest,) = json.load(archive.extractfile("manifest.json"))
            # `Cmd`, `Env`, `User` and so on, as `docker inspect` shows them.
            self.config: dict[str, Any] = json.load(archive.extractfile(manifest["Config"]))["config"]

    def export(self, layout: Path, *push_options: str) -> None:
        """Writes an OCI layout, whose blobs are those that a registry would store."""
        with tempfile.TemporaryDirectory() as work:
            buildah = ["buildah", "--root", f"{work}/storage", "--runroot", f"{work}/run", "--storage-driver", "vfs"]
            image_id = run(*buildah, "pull", "--quiet", f"docker-archive:{self.archive}").strip()
            run(*buildah, "push", "--quiet", *push_options, image_id, f"oci:{layout}:klamm")


def _fingerprint(klamm: Path) -> str:
    sources = [klamm, REPOSITORY / "Dockerfile", *REPOSITORY.glob("packaging/image/**/*"), *REPOSITORY.glob("config/*")]
    versions = sorted((str(path), path.lstat().st_mtime_ns, path.lstat().st_mode) for path in sources)
    return hashlib.sha256(repr(versions).encode()).hexdigest()
