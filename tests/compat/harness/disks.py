"""Finds a disk for scenarios in which the balancer must move replicas within its default limit of 80 %."""

import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from waiting import Failure

# Other checks may fill the disk further while a scenario runs.
USED_SHARE_MAX = 0.7
MEMORY = Path("/dev/shm")
MEMORY_BYTES_MIN = 2 << 30


@contextmanager
def folder_with_room(scratch: Path) -> Iterator[Path]:
    """Yields `scratch`, or a temporary folder in memory if the disk of `scratch` is too full.

    After a failure, the temporary folder is copied to `scratch`, so that its logs can be read.
    """
    usage = shutil.disk_usage(scratch)
    if 1 - usage.free / usage.total <= USED_SHARE_MAX:
        yield scratch
    elif MEMORY.is_dir() and shutil.disk_usage(MEMORY).free >= MEMORY_BYTES_MIN:
        with tempfile.TemporaryDirectory(prefix="klamm-", dir=MEMORY) as folder:
            try:
                yield Path(folder)
            except Exception:
                # Sockets cannot be copied.
                with suppress(shutil.Error):
                    shutil.copytree(folder, scratch, symlinks=True, dirs_exist_ok=True)
                raise
    else:
        raise Failure(f"the disk of {scratch} must be at most {USED_SHARE_MAX:.0%} full, because the balancer avoids full disks")
