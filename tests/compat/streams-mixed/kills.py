"""A seeded sequence of kills of instances and brokers.

Invariants:
- Every task makes progress between two kills, and a killed instance had active tasks.
- A broker is killed only while all replicas are in sync.
"""

import random
import time
from typing import NamedTuple

from streams_group import REQUEST_SECONDS
from waiting import NotYet

BROKERS = 3
INSTANCES = ("java1", "rust1", "java2", "rust2")
RUST_INSTANCES = INSTANCES[1::2]
PROPERTIES = {
    "num.standby.replicas": 1,
    # Tasks move only at the next probing rebalance if the leader could not list end offsets.
    "probing.rebalance.interval.ms": 60_000,
    # Short timeouts, because each kill waits for one of them.
    "consumer.session.timeout.ms": 2500,
    "transaction.timeout.ms": 4000,
}


class Kill(NamedTuple):
    # The name of an instance, or the id of a broker.
    victim: str | int
    # Whether the group must make progress without the victim. It then returns at the next kill.
    stays_down: bool
    wipes_state: bool

    def is_of_broker(self):
        return self.victim not in INSTANCES

    def __str__(self):
        name = f"broker {self.victim}" if self.is_of_broker() else self.victim
        return name + ", stays down" * self.stays_down + ", state wiped" * self.wipes_state


def plan(seed, count):
    """Each round kills all instances and two brokers, in random order."""
    choices, kills = random.Random(seed), []
    while len(kills) < count:
        victims = [*INSTANCES, *choices.sample(range(1, BROKERS + 1), 2)]
        choices.shuffle(victims)
        if kills and kills[-1].victim == victims[0]:
            victims.reverse()
        for victim in victims:
            wipes_state = victim in RUST_INSTANCES and choices.random() < 0.3
            kills.append(Kill(victim, choices.random() < 0.5, wipes_state))
    return kills[:count]


def run(shop, kills):
    instances = {name: (shop.rust if name in RUST_INSTANCES else shop.java)(name) for name in INSTANCES}
    shop.await_work()
    for number, kill in enumerate(kills, 1):
        print(f"{time.strftime('%T')} kill {number}: {kill}", flush=True)
        if kill.is_of_broker():
            kill_broker(shop, kill)
        else:
            kill_instance(shop, instances[kill.victim], kill)
    shop.await_work()


def kill_broker(shop, kill):
    shop.until("all replicas are in sync", lambda: is_in_sync(shop))
    shop.cluster.kill(kill.victim)
    recover(shop, kill, lambda: shop.cluster.start(kill.victim))


def kill_instance(shop, instance, kill):
    instance.check()
    shop.kill(instance, kill.wipes_state)
    recover(shop, kill, instance.start)


def recover(shop, kill, restart):
    if kill.stays_down:
        shop.await_work()
        restart()
    else:
        restart()
        shop.await_work()


def is_in_sync(shop):
    for name, topic in shop.admin.list_topics(timeout=REQUEST_SECONDS).topics.items():
        if any(len(partition.isrs) < BROKERS for partition in topic.partitions.values()):
            raise NotYet(f"{name} is under-replicated")
    return True
