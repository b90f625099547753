"""A lock for set-up that scenarios share, because scenarios run at the same time.

The system releases the lock when its process ends, so a killed scenario blocks no other scenario.
"""

import fcntl
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def exclusive(folder: Path) -> Iterator[None]:
    """Lets only one process build `folder`. The lock is beside the folder, so the block may delete the folder."""
    folder.parent.mkdir(parents=True, exist_ok=True)
    with open(folder.with_name(f"{folder.name}.lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield
