"""Fetches Java plugins of Kafka Connect with Maven, each into a folder of its own."""

from pathlib import Path

import maven

# The value for `plugin.path`.
PLUGINS = maven.CACHE / "plugins"
DEBEZIUM_POSTGRES = "io.debezium:debezium-connector-postgres:3.7.1.Final"
# The worker provides these.
PROVIDED_GROUPS = "org.apache.kafka,org.slf4j"


def debezium() -> Path:
    """The folder of Debezium's connector for PostgreSQL."""
    return fetch("debezium-postgres", DEBEZIUM_POSTGRES)


def fetch(name: str, *coordinates: str) -> Path:
    """The folder PLUGINS/name with these artifacts (GROUP:ARTIFACT:VERSION) and their dependencies."""
    return maven.fetch(PLUGINS / name, coordinates, PROVIDED_GROUPS)
