import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BOX_HEIGHT } from '../workload/layout';
import { layOutCalls } from './layout';

/** "ab" is a call from a to b. */
const layOut = (calls: string) => layOutCalls(calls.split(' ').map(([from = '', to = '']) => ({ from, to })));

test('callers are left of their destinations, in any order of the calls', () => {
  const { boxes } = layOut('ab ac bc cd');
  assert.deepEqual(layOut('cd bc ac ab').boxes, boxes);
  assert.deepEqual(
    boxes.sort((a, b) => a.left - b.left).map(({ id }) => id),
    ['a', 'b', 'c', 'd'],
  );
});

test('every graph of three workloads has all its lines, and boxes that do not overlap', () => {
  const possible = 'aa ab ac ba bb bc ca cb cc'.split(' ');
  for (let chosen = 1; chosen < 2 ** possible.length; chosen++) {
    const calls = possible.filter((_, bit) => chosen & (1 << bit));
    const { boxes, lines, size } = layOut(calls.join(' '));
    assert.equal(lines.length, calls.filter(([from, to]) => from !== to).length);
    const leftOf = (name: string) => boxes.find(({ id }) => id === name)?.left ?? 0;
    for (const { joint, backward } of lines)
      assert.equal(Math.sign(leftOf(joint.to) - leftOf(joint.from)), backward ? -1 : 1);
    for (const { left, top } of boxes) {
      assert.equal(boxes.filter((box) => box.left === left && Math.abs(box.top - top) < BOX_HEIGHT).length, 1);
      assert.equal(top + BOX_HEIGHT <= size.height, true);
    }
  }
});
