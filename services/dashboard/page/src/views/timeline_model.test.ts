import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HistoryEvent } from '../core/types';
import { effectsByRow, healthAt, linesOf, type Marker, mergeMarkers, type Row, uncovered } from './timeline_model';

const point = (revision: number) => ({ revision, time: new Date(revision * 1000).toISOString() });

function row(name: string, rest: Partial<Row> = {}): Row {
  const subject = { kind: 'Deployment', group: 'apps', resource: 'deployments', namespace: 'shop', name };
  return { ...subject, health: 'healthy', lives: [{}], spans: [], markers: [], ...rest };
}

const broken = row('web', {
  health: 'deleted',
  lives: [{ from: point(10), to: point(50) }],
  spans: [{ health: 'problem', from: point(20), to: point(30), count: 1 }],
});

test('a row has the health of the moment', () => {
  assert.deepEqual(
    [9, 10, 20, 30, 50].map((at) => healthAt(broken, at)),
    ['unborn', 'healthy', 'problem', 'healthy', 'deleted'],
  );
});

test('only quiet rows are folded', () => {
  const rows = [broken, ...Array.from({ length: 30 }, (_, i) => row(`w${i}`))];
  const types = (open: boolean) =>
    linesOf(
      rows,
      () => open,
      (one) => one.name === 'w7',
    ).map((line) => line.type);
  assert.deepEqual(types(false), ['group', 'row', 'row', 'fold']);
  assert.equal(types(true).length, 33);
});

test('close markers merge and keep their range', () => {
  const markers = [1, 2, 3, 40].map(
    (at): Marker => ({ ...point(at), author: 'ann', type: 'modified', object: broken, count: 1 }),
  );
  const merged = mergeMarkers(markers, (ms) => ms / 1000, 10);
  assert.deepEqual(
    merged.map((one) => [one.first?.revision, one.revision, one.count]),
    [
      [1, 3, 3],
      [undefined, 40, 1],
    ],
  );
});

test('a Pod belongs to the workload with the longest matching name', () => {
  const pod = { group: '', resource: 'pods', namespace: 'shop', name: 'web-api-5d9-x', time: point(1).time };
  const effects = effectsByRow([pod as HistoryEvent], [row('web'), row('web-api')]);
  assert.deepEqual([...effects], [['deployments.apps/shop/web-api', [1000]]]);
});

test('markers cover a short problem between them', () => {
  assert.equal(uncovered(100, 128, [], 12), 28);
  assert.equal(uncovered(100, 128, [98], 12), 18);
  assert.equal(uncovered(100, 128, [20, 98, 122, 300], 12), 0);
  assert.equal(uncovered(100, 200, [98, 150], 12), 66);
});
