"""Runs many scripts at once in both clusters, each in a namespace of its own."""
import concurrent.futures
import dataclasses
import itertools
import time
from collections.abc import Iterable, Iterator

from tests.kubernetes.twin import kubelet, situations, steps
from tests.kubernetes.twin.api import Json
from tests.kubernetes.twin.cluster import Cluster
from tests.kubernetes.twin.compare import Difference, differences, views

BATCHING_SECONDS = 1.2  # controllers of Jobs and endpoints collect changes for a second
PATIENCE_ROUNDS = 12  # a difference counts when nothing has changed for this many rounds
MAX_EVENTS = 400  # after one action; more means that a cluster doesn't come to rest
MAX_TICKS = 30


@dataclasses.dataclass
class Trial:
    name: str
    script: list[Json]
    executed: int = 0  # steps
    comparisons: int = 0
    differences: list[Difference] = dataclasses.field(default_factory=list)
    situation: str | None = None  # the listed situation that explains the differences
    objects: dict[str, list[Json]] = dataclasses.field(default_factory=dict)  # by cluster, at the time of a difference

    def failed(self) -> bool:
        return bool(self.differences) and not self.situation


class Player:
    """Advances one trial. `advance` is called whenever its namespace has settled in both clusters."""

    def __init__(self, trial: Trial, clusters: list[Cluster], namespace: str) -> None:
        self.trial, self.clusters, self.namespace = trial, clusters, namespace
        self.contents = [cluster.namespaces[namespace] for cluster in clusters]
        self.events_before = [0, 0]
        self.moves = self.play()

    def advance(self) -> bool:
        """Returns whether the trial goes on."""
        self.events_before = [content.events for content in self.contents]
        return next(self.moves, False)

    def settled_since(self, moment: float) -> bool:
        return all(content.changed_at < moment for content in self.contents)

    def restless(self) -> bool:
        events = [content.events - before for content, before in zip(self.contents, self.events_before)]
        if max(events) <= MAX_EVENTS:
            return False
        self.trial.differences = [Difference(self.namespace, "writes without end", *events)]
        self.clusters[0].api.call("DELETE", f"/api/v1/namespaces/{self.namespace}")
        return True

    def play(self) -> Iterator[bool]:
        for cluster in self.clusters:
            cluster.create_namespace(self.namespace)
        for step in self.trial.script:
            self.trial.executed += 1
            ours, theirs = (steps.execute(step, cluster, self.namespace) for cluster in self.clusters)
            if ours[0] != theirs[0] and not all(200 <= status < 300 for status, _ in (ours, theirs)):
                shown = (f"{status} {body.decode() if status >= 300 else ''}" for status, body in (ours, theirs))
                self.record([Difference(step["do"], "response", *shown)])
                return
            yield from self.agree("ticks" not in step)
            for _ in range(step.get("ticks", MAX_TICKS)):
                if self.trial.differences or not self.tick():
                    break
                yield from self.agree("ticks" not in step)
            if self.trial.differences:
                return

    def tick(self) -> bool:
        return any([kubelet.tick(cluster.api, content.all("pods")) for cluster, content in zip(self.clusters, self.contents)])

    def agree(self, tick_follows: bool) -> Iterator[bool]:
        """Waits until both clusters have settled in the same state, or records how they differ."""
        yield True
        if self.contents[1].all("resourcequotas"):
            # After a quota has refused a Pod, Kubernetes waits for up to 16 minutes.
            steps.nudge(self.clusters[1], self.namespace, "replicasets", "replicationcontrollers", "statefulsets")
            yield True
        self.trial.comparisons += 1
        for waited in range(PATIENCE_ROUNDS):
            found = differences(*self.contents)
            if not found or tick_follows and situations.find(self.contents[0], self.contents[1], found).get("ends_with_tick"):
                return
            if waited == 1:
                # Kubernetes' endpoints miss the end of a Pod that wasn't ready. Recreate misses that of the last old Pod if a failed one remains.
                steps.nudge(self.clusters[1], self.namespace, "services", "deployments")
            yield True
        if found := differences(*self.contents):
            self.record(found)

    def record(self, found: list[Difference]) -> None:
        self.trial.differences = found
        self.trial.situation = situations.find(self.contents[0], self.contents[1], found).get("name")
        for cluster, content in zip(self.clusters, self.contents):
            self.trial.objects[cluster.name] = [{"resource": resource} | item for (resource, _), items in sorted(views(content).items()) for item in items]


class Twin:
    def __init__(self, kubus: Cluster, kubernetes: Cluster, at_once: int) -> None:
        self.clusters, self.at_once = [kubus, kubernetes], at_once
        self.numbers = itertools.count(1)
        self.pool = concurrent.futures.ThreadPoolExecutor(4)

    def run(self, trials: Iterable[Trial]) -> Iterator[Trial]:
        """Yields each trial when it has ended. A namespace has settled if it didn't change during a whole round."""
        waiting = iter(trials)
        players: list[Player] = []
        while True:
            players += [Player(trial, self.clusters, f"twin-{next(self.numbers)}") for trial in itertools.islice(waiting, self.at_once - len(players))]
            if not players:
                return
            began = time.monotonic()
            time.sleep(BATCHING_SECONDS)
            list(self.pool.map(Cluster.barrier, self.clusters))
            ended = [player for player in players if player.restless()]
            settled = [player for player in players if player not in ended and player.settled_since(began)]
            ended += [player for player, goes_on in zip(settled, list(self.pool.map(Player.advance, settled))) if not goes_on]
            for player in ended:
                players.remove(player)
                yield player.trial

    def shrink(self, failed: Trial) -> Trial:
        """Returns a trial with the same first difference, from which no single step can be removed."""
        def reproduced(scripts: list[list[Json]]) -> list[Trial]:
            trials = self.run(Trial(failed.name, script) for script in scripts if script)
            return [t for t in trials if t.failed() and t.differences[0].path == failed.differences[0].path]

        while True:
            script = failed.script[:failed.executed]
            shorter = reproduced([script[:i] + script[i + 1:] for i in range(len(script))])
            if not shorter:
                return failed
            needed = [step for step in script if all(any(step is kept for kept in t.script) for t in shorter)]
            failed = min(shorter + (reproduced([needed]) if len(shorter) > 1 else []), key=lambda t: t.executed)
