"""The four clients of the smoke test, and its driver."""

from streams_group import StreamsGroup

PARTITIONS = 4
CLIENT = {
    "commit.interval.ms": 500,
    "consumer.session.timeout.ms": 6000,
    "consumer.heartbeat.interval.ms": 500,
    # The timestamps of the input are two days old.
    "windowstore.changelog.additional.retention.ms": 3 * 24 * 3600 * 1000,
}


class Clients(StreamsGroup):
    def __init__(self, cluster, folder, properties):
        super().__init__(cluster, folder, "SmokeTest", CLIENT | properties)

    def start_all(self, program, topics):
        """Starts the clients, and waits until they form a group."""
        for topic in topics:
            self.cluster.create_topic(topic, PARTITIONS)
        for number in (1, 2):
            self.start(f"rust{number}", [program, "smoke-client"])
            self.start_java(f"java{number}", "Smoke", "client")
        self.until("the clients form a group", self.members)

    def start_driver(self):
        driver = self.start_java("driver", "Smoke", "driver")
        # The driver has the properties of a client, but is not a member.
        self.instances.remove(driver)
        return driver

    def crash(self, client):
        """Kills and restarts a client, and waits until its new member has replaced the old one."""
        old = self.until("the group is stable", self.members)[client.name].member_id
        self.kill(client)
        client.start()
        self.until(f"{client.name} is back", lambda: self.members()[client.name].member_id != old)

    def await_commit(self, client, is_input_over):
        """Waits until a client commits progress, so that killing it interrupts its work."""
        before = {}

        def has_advanced():
            owned = self.members()[client.name].partitions
            now = self.committed(owned) if owned else {}
            return any(offset > before.setdefault(each, offset) for each, offset in now.items())

        self.until(f"{client.name} commits", lambda: is_input_over() or has_advanced())
