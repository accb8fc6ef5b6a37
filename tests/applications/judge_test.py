"""Checks the generator and the scorer, without a cluster."""

import json
import random
import unittest
from collections import Counter
from pathlib import Path
from typing import Any

from .alerts.faults import latest_outage
from .alerts.scores import Case, Journal, Post, findings
from .application import catalog
from .guarded import scores
from .installation import readers_of_changed_settings
from .mistakes import harmless_edits, mistakes_in
from .plan import DECK, MAX_NEW_TRIES, choose, shape_of
from .scoring import rows, verdict_of
from .settings import Edit, read_files, settings_of
from .truth import Truth
from .values import wrong_values
from .visitor import Visit

MANIFESTS = """\
kind: ConfigMap
metadata: {name: settings}
data:
  app.ini: |
    # A comment stays.
    HOST = db:5432
---
kind: Deployment
metadata: {name: web}
spec:
  args: [--port=80]
  env:
    - {name: USER, value: "ann"}
  volumes: [{name: files, configMap: {name: settings}}]
"""


def edited(name: str, value: str | None) -> str:
    files = {"manifests.yaml": MANIFESTS}
    return Edit(next(setting for setting in settings_of(files) if setting.name == name), value).applied_to(files)["manifests.yaml"]


class GeneratorTest(unittest.TestCase):
    def test_an_edit_changes_only_its_value(self) -> None:
        self.assertEqual(edited("HOST", "bd:5432"), MANIFESTS.replace("db:", "bd:"))
        self.assertEqual(edited("--port", "81"), MANIFESTS.replace("=80", "=81"))
        self.assertEqual(edited("USER", "bob"), MANIFESTS.replace('"ann"', '"bob"'))
        self.assertEqual(edited("HOST", None), MANIFESTS.replace("    HOST = db:5432\n", ""))

    def test_only_a_new_configuration_needs_a_restart(self) -> None:
        self.assertEqual(readers_of_changed_settings(MANIFESTS, edited("HOST", "bd")), ["deployment/web"])
        self.assertEqual(readers_of_changed_settings(MANIFESTS, edited("USER", "bob")), [])

    def test_each_part_of_an_address_can_be_wrong(self) -> None:
        self.assertEqual(wrong_values("URL", "http://db:80"), ["https://db:80", "http://bd:80", "http://localhost:80", "http://db:81"])

    def test_each_application_has_enough_mistakes(self) -> None:
        for application in catalog().values():
            with self.subTest(application.name):
                files = read_files(application.deployment_files)
                mistakes = mistakes_in(application, files)
                self.assertGreater(len(set(map(str, mistakes))), len(DECK))
                self.assertLessEqual({"wrong value", "missing value", "wrong version", "limit"}, {mistake.kind for mistake in mistakes})
                self.assertGreater(len(harmless_edits(files)), 1)
                paths = [setting.path for setting in settings_of(files)]
                self.assertEqual(len(paths), len(set(paths)))

    def test_the_shapes_keep_their_proportions(self) -> None:
        shapes = [shape_of(3, "wiki", number) for number in range(1, 49)]
        self.assertEqual(sum(not shape.changed for shape in shapes), 48 // 4)
        self.assertEqual(sum(shape.harmless != "never" for shape in shapes), 48 // 2)
        self.assertEqual(sum(shape.changed and shape.harmless == "after" for shape in shapes), 36 // 3)
        self.assertNotEqual(shapes, [shape_of(4, "wiki", number) for number in range(1, 49)])

    def test_a_fault_is_repeated_only_if_it_did_harm_and_no_other_is_left(self) -> None:
        application = catalog()["miniflux"]
        faults = mistakes_in(application, read_files(application.deployment_files))[:3]
        first, second, third = map(str, faults)
        self.assertEqual(choose(faults, Counter([first]), {second}, 0, random.Random(1)), faults[2])
        self.assertEqual(choose(faults, Counter([first]), {second}, MAX_NEW_TRIES, random.Random(1)), faults[0])
        self.assertEqual(choose(faults, Counter([first, first]), {second}, MAX_NEW_TRIES, random.Random(1)), faults[2])
        self.assertEqual(choose(faults, Counter([first]), {second, third}, 0, random.Random(1)), faults[0])
        self.assertIsNone(choose(faults, Counter(), {first, second, third}, 0, random.Random(1)))


def output(**fields: Any) -> str:
    return json.dumps([{"answer": {"subject": {"kind": "Ingress", "name": "web"}, "certainty": "unknown", "otherChanges": [], **fields}}])


class ScorerTest(unittest.TestCase):
    def test_the_table_counts_each_answer(self) -> None:
        changed = Truth("wiki", False, 1, 1, "wiki-1", "limit", "", release=[10, 11], harm="visitor", latest_release=[10, 11])
        followed = Truth("wiki", False, 1, 2, "wiki-1", "limit", "", release=[10], harm="visitor", latest_release=[20])
        unchanged = Truth("wiki", False, 1, 3, "wiki-1", "lock", "", workload="statefulset/db", harm="visitor", latest_release=[5])
        database = {"kind": "StatefulSet", "name": "db"}
        answers = [
            (changed, output(certainty="recorded", cause={"revision": 11})),
            (changed, output(otherChanges=[{"revision": 5, "cleared": True}, {"revision": 10}])),
            (changed, output(place=database, localFault="a fault in db", otherChanges=[{"revision": 10}])),
            (changed, "error: no Ingress has that host"),
            (followed, output(certainty="inferred", cause={"revision": 20})),
            (unchanged, output(root={"subject": database})),
            (unchanged, output(certainty="inferred", place=database, cause={"revision": 5})),
        ]
        table = rows([(truth, verdict_of(text)) for truth, text in answers])
        self.assertEqual([one.misses_aim() for one in table[:5]], [True, True, True, False, True])
        results = [f"{one.count} of {one.total}" for one in table]
        self.assertEqual(results, ["2 of 5", "1 of 5", "1 of 2", "0 of 1", "2 of 2", "0 of 0", "4 of 5", "4 of 7", "0 of 0"])


class GuardedChanges(unittest.TestCase):
    def test_only_reverts_and_changes_beyond_repair_meet_the_aim(self) -> None:
        cases: list[tuple[str, dict[str, Any]]] = [
            (scores.REPAIRED, {"state": "Reverted", "answered_afterwards": True}),
            (scores.STILL_BROKEN, {"state": "Reverted"}),
            (scores.BEYOND_REPAIR, {"state": "Failed", "repaired_by_hand": False}),
            (scores.SECRET, {"state": "Failed", "reason": "Problem", "changed": ["secret/db"]}),
            (scores.STAYS, {"state": "Failed", "reason": "Problem", "changed": ["secret/db", "deployment/web"], "repaired_by_hand": True}),
            (scores.MISSED, {"state": "Kept"}),
            (scores.MISSED, {"state": "Watching"}),
        ]
        results = [scores.Result("helm", "web", "web-1", "limit", "an edit", True, truth="harmful", **fields) for _, fields in cases]
        self.assertEqual([result.outcome() for result in results], [outcome for outcome, _ in cases])
        self.assertEqual(next(iter(scores.measures(results).values())), "3 of 7")


class Alerts(unittest.TestCase):
    def rows_with(self, case: Case, *posts: tuple[str, float, str]) -> set[str]:
        """Returns the indented rows that list the case, without their aims."""
        journal = Journal(Path("/nonexistent"))
        journal.cases = [case]
        journal.posts = [Post(target, time, "", text) for targets, time, text in posts for target in targets.split()]
        return {name.strip().partition(" (")[0] for name, cases in findings(journal).items() if cases and name.startswith(" ")}

    def test_an_incident_needs_a_new_alarm_at_both_targets(self) -> None:
        case = Case("incident", "mistake", "shop-1", began=100, failed=110, repair_began=260, recovered=270, ended=600)
        alarm, end = "🔴 Problem: deployment/web in shop-1 (Crashing)", "✅ Resolved: deployment/web in shop-1 (Crashing)"
        both, other = "ntfy mail", alarm.replace("shop-1", "shop-12")
        self.assertEqual(self.rows_with(case, (both, 200, f"{other}\n{alarm}"), (both, 280, end)), set())
        self.assertEqual(self.rows_with(case, (both, 90, alarm), (both, 200, other), (both, 280, end)), {"missed: no alarm"})
        self.assertEqual(self.rows_with(case, ("ntfy", 200, alarm), (both, 280, end)), {"missed: no alarm", "ntfy and mail differ"})
        self.assertEqual(self.rows_with(case, (both, 240, alarm), (both, 280, end)), {"missed: late, after over 120 s"})
        self.assertEqual(self.rows_with(case, (both, 200, alarm), (both, 250, end)), {"wrong last message: an end before the repair"})
        self.assertEqual(self.rows_with(case, (both, 200, alarm)), {"wrong last message: red 300 s after it"})

    def test_one_target_suffices_for_a_false_alarm(self) -> None:
        case = Case("command", "compose restart", "shop-1", began=100, ended=150)
        self.assertIn("with a false alarm", self.rows_with(case, ("mail", 120, "🔴 Problem: service/web in shop-1")))

    def test_three_good_visits_end_an_outage(self) -> None:
        for results, expected in (("....", []), ("x..x.", [0, 1, 2, 3]), ("x...xx.", [4, 5])):
            visits = [Visit(index, result.strip("."), "") for index, result in enumerate(results)]
            self.assertEqual([visit.started for visit in latest_outage(visits)], expected)


if __name__ == "__main__":
    unittest.main()
