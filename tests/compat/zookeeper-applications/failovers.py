"""Kills of the ensemble's leader.

They follow the steps of a run instead of a timer. Each new leader grants full session timeouts,
so steady kills would keep a dead application's session alive.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from zookeeper import Ensemble


@dataclass
class Failovers:
    ensemble: Ensemble
    # The number of times that a run repeats its main step.
    rounds: int
    count: int = 0

    @contextmanager
    def leader_killed(self) -> Iterator[None]:
        """The leader is down during the block. A standalone server restarts at once."""
        self.ensemble.leader().kill()
        self.count += 1
        if len(self.ensemble.servers) == 1:
            self.ensemble.start()
        yield
        self.ensemble.start()
