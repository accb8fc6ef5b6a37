import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Serial } from './serial';

function heldJobs() {
  const ends: (() => void)[] = [];
  const state = { busy: false };
  const serial = new Serial(
    () => new Promise((resolve) => ends.push(resolve)),
    (busy) => Object.assign(state, { busy }),
  );
  const finish = async () => {
    ends.at(-1)?.();
    await new Promise((resolve) => setTimeout(resolve));
  };
  return { serial, ends, state, finish };
}

test('requests during a run become one further run', async () => {
  const { serial, ends, state, finish } = heldJobs();
  for (let i = 0; i < 100; i++) serial.now();
  assert.equal(ends.length, 1);
  await finish();
  assert.deepEqual([ends.length, state.busy], [2, true]);
  await finish();
  assert.deepEqual([ends.length, state.busy], [2, false]);
});

test('nothing runs after stop', async () => {
  const { serial, ends, state, finish } = heldJobs();
  serial.now();
  serial.now();
  serial.stop();
  await finish();
  assert.deepEqual([ends.length, state.busy], [1, false]);
});
