import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Group, Member } from '../core/overview';
import { rowsOf } from './overview_rows';

function group(namespace: string, total: number, problem: number): Group {
  const counts = { total, problem, progressing: 0, healthy: total - problem, stopped: 0 };
  const workloads = [{ namespace, name: 'web' } as Member];
  return { namespace, counts, pods: { ready: 0, desired: 0 }, workloads, folded: total - 1 };
}

const types = (...args: Parameters<typeof rowsOf>) => rowsOf(...args).map((row) => row.type);

test('healthy groups are folded unless all workloads fit on a screen', () => {
  assert.deepEqual(types([group('a', 50, 1), group('b', 50, 0)], [], []), ['group', 'workload', 'rest', 'group']);
  assert.deepEqual(types([group('a', 1, 0), group('b', 1, 0)], [], []), ['group', 'workload', 'group', 'workload']);
});

test("the user's choice replaces the default", () => {
  const groups = [group('a', 50, 1), group('b', 1, 0)];
  assert.deepEqual(types(groups, ['b'], ['a']), ['group', 'group', 'workload']);
});

test('many healthy groups share a row', () => {
  const groups = [group('a', 1, 1), ...Array.from({ length: 20 }, (_, index) => group(`team-${index}`, 1, 0))];
  assert.deepEqual(types(groups, [], []), ['group', 'workload', 'healthy']);
  assert.equal(types(groups, [], [], true).length, 22);
});
