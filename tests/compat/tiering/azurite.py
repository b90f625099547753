"""Azurite as Azure's blob service on a free loopback port."""

import base64
import hmac
import shutil
import subprocess
import urllib.request
from email.utils import formatdate
from pathlib import Path
from xml.etree import ElementTree

from cluster import free_ports
from maven import CACHE
from process import Process
from waiting import until


class Azurite(Process):
    """Runs in the block that it is used in; entering does not wait, `create_container` does."""

    account = "account"
    container = "container"
    key = base64.b64encode(b"test-account-key").decode()

    def __init__(self, scratch):
        self.port = free_ports(1)
        options = ["--blobHost", "127.0.0.1", "--blobPort", self.port, "--inMemoryPersistence", "--disableTelemetry"]
        super().__init__(scratch, "azurite", [program(), *options], AZURITE_ACCOUNTS=f"{self.account}:{self.key}")

    def create_container(self):
        until("Azurite starts", lambda: self.check() or [self._request("PUT", {"restype": "container"})])

    def names(self, prefix):
        page = ElementTree.fromstring(self._request("GET", {"comp": "list", "restype": "container"}))
        return sorted(it.text for it in page.iterfind("Blobs/Blob/Name") if it.text.startswith(prefix))

    def _request(self, method, query):
        """The keys of `query` are sorted."""
        path, headers = f"/{self.account}/{self.container}", {"x-ms-date": formatdate(usegmt=True), "x-ms-version": "2021-08-06"}
        lines = [method, *[""] * 11, *map(":".join, headers.items()), f"/{self.account}{path}", *map(":".join, query.items())]
        signature = base64.b64encode(hmac.digest(base64.b64decode(self.key), "\n".join(lines).encode(), "sha256")).decode()
        headers["Authorization"] = f"SharedKey {self.account}:{signature}"
        url = f"http://127.0.0.1:{self.port}{path}?{'&'.join(map('='.join, query.items()))}"
        with urllib.request.urlopen(urllib.request.Request(url, headers=headers, method=method), timeout=60) as response:
            return response.read()


def program():
    source, folder = Path(__file__).with_name("azurite"), CACHE / "azurite"
    lock, installed = source / "package-lock.json", folder / "installed.json"
    if not installed.exists() or installed.read_bytes() != lock.read_bytes():
        shutil.copytree(source, folder, dirs_exist_ok=True)
        subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--silent"], cwd=folder, check=True)
        shutil.copy(lock, installed)
    return folder / "node_modules/.bin/azurite-blob"
