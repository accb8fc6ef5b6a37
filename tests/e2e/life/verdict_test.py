#!/usr/bin/env python3
"""The cases of verdict.py. They need no machines."""
import sys
import unittest
from collections.abc import Callable

sys.dont_write_bytecode = True
from verdict import Census, Duty, Knock, Line, Outage, Pod, Visit, alert_faults, breaches, is_calm, longest_outage, missing_proofs  # noqa: E402

WEB, DATABASE, NEW_WEB = Pod("m1", "web", "a"), Pod("m2", "database", "b"), Pod("m3", "web", "c")


def phase(serving: str, *running: Pod, stopped: str = "", entrances: str = "m1 m2 m3") -> Census:
    return Census(0, frozenset(serving.split()), frozenset(entrances.split()), frozenset(running), frozenset(stopped.split()))


HEALTHY = phase("m1 m2 m3", WEB, DATABASE)


def outage(*phases: Census, fails: Callable[[int], bool] = lambda second: second >= 100) -> Outage:
    """A healthy phase precedes the others. Each lasts 100 seconds, with a visit in each second."""
    censuses = [one._replace(time=100 * index + second) for index, one in enumerate([HEALTHY, *phases]) for second in range(100)]
    return longest_outage(frozenset({"web", "database"}), censuses, [Visit(second, "503" if fails(second) else "") for second in range(len(censuses))])


class Outages(unittest.TestCase):
    def test_failures_count_while_all_parts_run(self) -> None:
        self.assertEqual(outage(HEALTHY, fails=lambda _: False).seconds, 0)
        self.assertEqual(outage(HEALTHY, fails=lambda second: 100 <= second < 131), Outage(31, 130, Duty.RUNNING, "503"))
        self.assertEqual(outage(phase("m1 m2", WEB, DATABASE)).seconds, 100)

    def test_only_answers_in_a_row_end_an_outage(self) -> None:
        self.assertGreater(outage(HEALTHY, fails=lambda second: second >= 100 and second % 3 == 0).seconds, 90)
        self.assertEqual(outage(HEALTHY, fails=lambda second: second >= 100 and second % 50 < 20).seconds, 20)

    def test_a_machine_out_of_service_is_an_excuse(self) -> None:
        self.assertEqual(outage(phase("m1 m3", WEB)).seconds, 0)
        self.assertEqual(outage(phase("m1 m3", WEB, DATABASE)).seconds, 0)
        self.assertEqual(outage(phase("m1 m2", WEB, DATABASE, entrances="m3")).seconds, 0)

    def test_an_excuse_interrupts_the_count_without_resetting_it(self) -> None:
        self.assertEqual(outage(HEALTHY, phase("m1", WEB), HEALTHY).seconds, 200)

    def test_a_pod_that_does_not_start_after_a_boot_is_no_excuse(self) -> None:
        self.assertEqual(outage(phase(""), phase("m1 m2", WEB)), Outage(70, 299, Duty.OVERDUE, "503"))

    def test_a_pod_that_vanishes_is_no_excuse(self) -> None:
        self.assertEqual(outage(phase("m1 m2 m3", DATABASE)).seconds, 70)

    def test_a_part_that_the_administrator_stops_is_an_excuse_until_it_runs(self) -> None:
        self.assertEqual(outage(phase("m1 m2", WEB, stopped="database"), phase("m1 m2", WEB)).seconds, 0)
        self.assertEqual(outage(phase("m1 m2", WEB, DATABASE, stopped="database")).seconds, 100)

    def test_a_replaced_pod_is_no_longer_due(self) -> None:
        without_successor = phase("m1 m2", DATABASE)
        moved_at_shutdown = [phase("m2 m3", WEB, NEW_WEB, DATABASE), phase("m2 m3", NEW_WEB, DATABASE)]
        self.assertEqual(outage(*moved_at_shutdown, without_successor, fails=lambda second: second >= 300).seconds, 0)
        rolled_out = [phase("m1 m2 m3", WEB, NEW_WEB, DATABASE), phase("m1 m2 m3", NEW_WEB, DATABASE)]
        self.assertEqual(outage(*rolled_out, without_successor, fails=lambda second: second >= 300).seconds, 0)

    def test_calm_needs_recent_answers(self) -> None:
        answers = [Visit(second, "") for second in range(1, 11)]
        self.assertTrue(is_calm(answers, 0))
        self.assertFalse(is_calm(answers, 1))
        self.assertFalse(is_calm(answers[1:], 0))
        self.assertFalse(is_calm([*answers, Visit(11, "503")], 0))


class Knocks(unittest.TestCase):
    refused, admitted = Knock(5, "intruder", "m1", "blog", False, 0), Knock(5, "friend", "m2", "blog", True, 9)

    def test_an_earlier_success_is_a_breach(self) -> None:
        self.assertFalse(breaches([self.refused, self.admitted]))
        self.assertTrue(breaches([self.refused._replace(successes=1)]))

    def test_silence_proves_nothing(self) -> None:
        both = [self.refused, self.admitted]
        self.assertEqual(missing_proofs(both, 4, ["m1"], ["blog"], True), [])
        self.assertEqual(missing_proofs(both, 4, ["m1", "m2"], ["blog"], True), ["the intruder on m2 doesn't try blog"])
        self.assertEqual(len(missing_proofs(both, 5, ["m1"], ["blog"], True)), 2)
        self.assertEqual(missing_proofs([self.refused, self.admitted._replace(connected=False)], 4, ["m1"], ["blog"], True), ["the friend doesn't reach blog"])


class Alerts(unittest.TestCase):
    problem, resolved = "🔴 Problem: `deployment/web` in `shop`", "✅ Resolved: `deployment/web` in `shop`"

    def faults(self, *lines: Line, down: range = range(100, 200), silent: range = range(0)) -> int:
        visits = [Visit(second, "503" if second in down else "") for second in range(300)]
        return len(alert_faults("shop", visits, lines, [second for second in range(0, 300, 10) if second not in silent], 300))

    def test_only_a_long_outage_of_a_site_that_has_answered_needs_a_report(self) -> None:
        self.assertEqual([self.faults(down=down) for down in (range(100, 200), range(100, 200, 2), range(100, 160), range(200))], [1, 1, 0, 0])

    def test_the_message_must_be_about_the_site_and_in_time(self) -> None:
        self.assertFalse(self.faults(Line(130, self.problem)))
        self.assertFalse(self.faults(Line(130, "🔴 Problem: `node/m2`")))
        self.assertFalse(self.faults(Line(50, self.problem)))
        self.assertTrue(self.faults(Line(50, self.problem), Line(60, self.resolved)))
        self.assertTrue(self.faults(Line(130, self.problem.replace("shop", "street"))))
        self.assertTrue(self.faults(Line(250, self.problem)))

    def test_the_heartbeat_must_be_missed_during_the_outage(self) -> None:
        self.assertEqual([self.faults(silent=silent) for silent in (range(100, 150), range(100, 120), range(10, 90), range(300))], [0, 1, 1, 1])

    def test_a_deleted_site_has_no_outage(self) -> None:
        self.assertFalse(alert_faults("shop", [Visit(second, "404" if second > 10 else "", 20 < second < 100) for second in range(200)], [], [], 300))

    def test_resolved_must_wait_for_the_end(self) -> None:
        self.assertEqual([self.faults(Line(130, self.problem), Line(second, self.resolved)) for second in (150, 210)], [1, 0])


if __name__ == "__main__":
    unittest.main()
