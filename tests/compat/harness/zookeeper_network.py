"""Proxies between the servers of an ensemble, for partitions and slow links."""

import math
from itertools import permutations

from link import Link
from zookeeper import HOST, Ensemble, Server


class Network:
    """Gives each server its own addresses for its peers. Create it before the servers start."""

    def __init__(self, ensemble: Ensemble) -> None:
        # The links to the target's two ports, for the connections that the source opens.
        self.routes: dict[tuple[Server, Server], list[Link]] = {}
        for source, target in permutations(ensemble.servers, 2):
            first, second = (Link(port, 0, math.inf) for port in (target.quorum_port, target.election_port))
            self.routes[source, target] = [first, second]
            source.keys[f"server.{target.id}"] = f"{HOST}:{first.port}:{second.port}"

    def links(self, *ends: Server) -> list[Link]:
        """All links, the links of one server, or the links between two servers."""
        return [link for route, links in self.routes.items() if set(ends) <= set(route) for link in links]

    def cut(self, *ends: Server) -> None:
        for link in self.links(*ends):
            link.is_up.clear()

    def delay(self, round_trip_seconds: float, *ends: Server) -> None:
        for link in self.links(*ends):
            link.round_trip_seconds = round_trip_seconds

    def reset(self, *ends: Server) -> None:
        for link in self.links(*ends):
            link.reset()

    def heal(self) -> None:
        self.delay(0)
        for link in self.links():
            link.is_up.set()
