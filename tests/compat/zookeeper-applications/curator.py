"""Curator's lock and its two leader elections never have two holders; Recipes.java checks that."""

from collections import Counter
from pathlib import Path

import maven
from failovers import Failovers
from process import Process
from waiting import until
from zookeeper import JAVA, VERSION, Ensemble

ARTIFACTS = ("org.apache.curator:curator-recipes:5.9.0", f"org.apache.zookeeper:zookeeper:{VERSION}")
RECIPES = ("lock", "latch", "selector")
CLIENTS = 4


def run(folder: Path, ensemble: Ensemble, failovers: Failovers) -> str:
    source = Path(__file__).with_name("Recipes.java")
    command = [*JAVA, "-cp", maven.class_path(*ARTIFACTS), source, ensemble.hosts, CLIENTS]
    with Process(folder, "recipes", command) as recipes:
        wait_for_turns(recipes)
        for _ in range(failovers.rounds):
            with failovers.leader_killed():
                wait_for_turns(recipes)
        return f"{turns(recipes).total()} turns with one holder"


def wait_for_turns(recipes: Process) -> None:
    """Waits for two more turns, because the first may have begun already."""
    goal = turns(recipes) + Counter({f"{recipe} {client}": 2 for recipe in RECIPES for client in range(CLIENTS)})
    until("each client holds each recipe", lambda: turns(recipes) >= goal)


def turns(recipes: Process) -> Counter[str]:
    recipes.check()
    return Counter(recipes.output.read_text().split("\n")[:-1])
