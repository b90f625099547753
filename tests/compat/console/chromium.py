"""The browser of the tests and the benchmark."""

import shutil
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent


def prepare_chromium() -> str:
    """Installs the npm packages that drive Chromium, and returns its path."""
    lock, installed = HERE / "package-lock.json", HERE / "node_modules/installed.json"
    if not installed.exists() or installed.read_bytes() != lock.read_bytes():
        # The benchmark prints its figures on standard output.
        install = ["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"]
        subprocess.run(install, cwd=HERE, stdout=sys.stderr, check=True)
        shutil.copy(lock, installed)
    return shutil.which("chromium") or sys.exit("chromium is not on the PATH")
