"""The faults. While a connected majority remains, a fault lasts until all clients have written."""

import time
from dataclasses import dataclass
from random import Random

from history import require
from waiting import until
from workload import Workload
from zookeeper import WAIT_SECONDS_MAX, Ensemble, Server
from zookeeper_network import Network

# Long enough for an election that must not succeed.
OUTAGE_SECONDS_MAX = 5
# The exit code after SIGTERM, as from a JVM.
STOPPED = 143


@dataclass
class Stage:
    ensemble: Ensemble
    network: Network
    workload: Workload
    random: Random

    def repair(self) -> None:
        """Ends any fault. The data that a partition has held back arrives late."""
        self.network.heal()
        for server in self.ensemble.servers:
            if server.is_paused:
                server.resume()
        self.ensemble.start()
        until("all servers vote", lambda: all(map(is_voter, self.ensemble.servers)), WAIT_SECONDS_MAX)
        self.workload.wait_for_progress()

    def others(self, server: Server) -> list[Server]:
        return self.random.sample([it for it in self.ensemble.servers if it is not server], 2)

    def hold(self, seconds_max: float) -> None:
        time.sleep(self.random.uniform(0, seconds_max))


def kill(stage: Stage, server: Server) -> None:
    server.kill()
    stage.workload.wait_for_progress()


def crash_loop(stage: Stage, server: Server) -> None:
    for _ in range(4):
        server.kill()
        server.start()
        stage.hold(0.3)


def pause(stage: Stage, server: Server) -> None:
    server.pause()
    stage.workload.wait_for_progress()


def stop(stage: Stage, server: Server) -> None:
    require(server.stop() == STOPPED, "a clean stop failed", server.last_words())
    stage.workload.wait_for_progress()


def kill_all(stage: Stage, _: Server) -> None:
    stage.ensemble.kill()


def stop_all(stage: Stage, _: Server) -> None:
    codes = stage.ensemble.stop()
    require(set(codes) == {STOPPED}, "a clean stop failed", codes)


def empty_disk(_: Stage, server: Server) -> None:
    server.kill()
    server.empty_disk()


def stale_majority(stage: Stage, server: Server) -> None:
    """A server that has missed writes and a server with an empty disk must wait for the third."""
    kill(stage, server)
    stage.ensemble.kill()
    emptied = stage.others(server)[0]
    emptied.empty_disk()
    emptied.start()
    server.start()
    stage.hold(OUTAGE_SECONDS_MAX)


def isolate(stage: Stage, server: Server) -> None:
    stage.network.cut(server)
    stage.workload.wait_for_progress()


def swap_minority(stage: Stage, server: Server) -> None:
    """The majority needs a server whose log is behind or has diverged."""
    isolate(stage, server)
    stage.others(server)[0].kill()
    stage.network.reset(server)
    stage.network.heal()
    stage.workload.wait_for_progress()


def cut_pair(stage: Stage, server: Server) -> None:
    stage.network.cut(server, stage.others(server)[0])
    stage.hold(OUTAGE_SECONDS_MAX)
    stage.workload.wait_for_progress()


def cut_all(stage: Stage, _: Server) -> None:
    stage.network.cut()
    stage.hold(OUTAGE_SECONDS_MAX)


def slow_links(stage: Stage, server: Server) -> None:
    stage.network.delay(stage.random.uniform(0.02, 0.2), server)
    stage.workload.wait_for_progress()


def reset_links(stage: Stage, server: Server) -> None:
    """The delay keeps data in transit, which each reset drops."""
    stage.network.delay(0.02, server)
    for _ in range(5):
        stage.hold(0.4)
        stage.network.reset(server)


def is_voter(server: Server) -> bool:
    return "catching.up=false" in (server.data / "klamm/ensemble.properties").read_text()


FAULTS = (
    kill,
    crash_loop,
    pause,
    stop,
    kill_all,
    stop_all,
    empty_disk,
    stale_majority,
    isolate,
    swap_minority,
    cut_pair,
    cut_all,
    slow_links,
    reset_links,
)
