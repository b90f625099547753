"""Runs the image without a container engine. Needs root.

    isolate()
    with Engine(klamm, scratch) as engine:
        broker = engine.run(Spec("broker"))
        broker.wait_until_healthy()
        broker.exec("kafka-topics", "--bootstrap-server", "localhost:9092", "--list")

As in Docker, a container has its own network, host name, process ids and writable layer, a real user id, and its
command as process 1. Unlike in Docker, names come from /etc/hosts, and there are no cgroups and no seccomp filter.
"""

from .container import Container, Mount, Spec
from .engine import Engine
from .machine import isolate, tool
from .network import Host

__all__ = ["Container", "Engine", "Host", "Mount", "Spec", "isolate", "tool"]
