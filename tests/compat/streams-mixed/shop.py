"""A group of Java and Rust instances of the purchases application, with its input and results."""

from collections import Counter

import java_streams
from customers import PROPERTIES, Customers, by_country, check_counts, check_purchases
from orders import Orders
from streams_group import StreamsGroup
from topics import read
from waiting import Failure, NotYet

PARTITIONS = 4
MINUTE_MS = 60_000
INSTANCE = PROPERTIES | {
    # If a commit takes longer than this, Java processes only one record per task and commit.
    "commit.interval.ms": 800,
    "consumer.heartbeat.interval.ms": 200,
    # A new instance gets active tasks at once, not after a probing rebalance.
    "acceptable.recovery.lag": 10**9,
}


class Shop(StreamsGroup):
    """The application with a stream-stream join and a count."""

    ARGUMENTS = ()
    INPUTS = ("views", "payments", "purchases-countries-repartition")
    TOPICS = ("views", "payments", "purchases", "counts")

    def __init__(self, cluster, folder, program, properties):
        super().__init__(cluster, folder, "purchases", INSTANCE | properties)
        self.command = [program, "purchases", *self.ARGUMENTS]
        self.partitions = {(topic, index) for topic in self.INPUTS for index in range(PARTITIONS)}
        self.customers = None

    def start_input(self, seed):
        java_streams.compare_topologies(["Purchases", *self.ARGUMENTS], self.command)
        for topic in self.TOPICS:
            self.cluster.create_topic(topic, PARTITIONS)
        self.customers = self.enter_context(Customers(self.cluster.bootstrap, seed, 5))

    def rust(self, name):
        return self.start(name, self.command)

    def java(self, name):
        return self.start_java(name, "Purchases", *self.ARGUMENTS)

    def await_work(self):
        """Waits until every running instance has active tasks, and every task has made progress.

        Under an unchanged assignment, each partition's committed offset must pass what was the end
        of the partition. Only the owner can have committed that. Returns the assignment.
        """
        assignment = targets = None

        def has_worked():
            nonlocal assignment, targets
            if (current := self._assignment()) != assignment:
                targets = {each: end + 1 for each, end in self.ends(self.partitions).items()}
                assignment = current
            return self.has_committed(targets) and self._assignment() == assignment

        self.until("all tasks make progress", has_worked)
        return {name: owned for name, (_, owned) in assignment.items()}

    def finish(self):
        """Ends the input, and compares the results with the model. Returns their number."""
        self.customers.finish()
        self.until("the results are complete", self._has_all_results)
        for instance in self.running():
            instance.stop()
        # A duplicate may have followed the last result.
        return self.check_results()

    def check_results(self):
        purchases = self.customers.purchases()
        check_purchases(self.read("purchases"), purchases)
        check_counts(self.read("counts"), by_country(purchases))
        return 2 * purchases.total()

    def read(self, topic):
        return read(self.cluster.bootstrap, topic)

    def _has_all_results(self):
        try:
            return self.check_results()
        except Failure as failure:
            raise NotYet(str(failure)) from failure

    def _assignment(self):
        members = self.members()
        owned = [member.partitions for member in members.values()]
        if not all(owned) or set().union(*owned) != self.partitions:
            raise NotYet(f"{list(members)} have the partitions {owned}")
        return {name: (member.member_id, member.partitions) for name, member in members.items()}


class ExtendedShop(Shop):
    """Adds a windowed count and a foreign-key join."""

    ARGUMENTS = ("extended",)
    INPUTS = (
        *Shop.INPUTS,
        "orders",
        "prices",
        "purchases-priced-subscription-registration-topic",
        "purchases-priced-subscription-response-topic",
    )
    TOPICS = (*Shop.TOPICS, "views-per-minute", "orders", "prices", "priced-orders")

    def start_input(self, seed):
        super().start_input(seed)
        self.orders = self.enter_context(Orders(self.cluster.bootstrap, seed))

    def finish(self):
        self.orders.finish()
        return super().finish()

    def check_results(self):
        minutes = Counter(
            window_key(customer, timestamp)
            for customer, views in self.customers.events["views"].items()
            for timestamp, _ in views
        )
        check_counts(self.read("views-per-minute"), minutes)
        priced = self.orders.check(self.read("priced-orders"))
        return super().check_results() + minutes.total() + priced


def window_key(customer, timestamp):
    start = timestamp - timestamp % MINUTE_MS
    return f"[{customer}@{start}/{start + MINUTE_MS}]"
