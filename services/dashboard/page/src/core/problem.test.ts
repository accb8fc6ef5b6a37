import assert from 'node:assert/strict';
import { test } from 'node:test';
import { outagesFirst, reasonWords } from './problem';

test('reasons are plain words', () => {
  const words = ['OutOfMemory', 'ConfigMissing', 'Rolling out'].map(reasonWords);
  assert.deepEqual(words, ['Out of memory', 'Configuration missing', 'Rolling out']);
});

test('an outage comes before newer problems', () => {
  const [stuck, full, down] = ['Pods crash. Old Pods still serve', 'It is full', 'Pods crash. None serves'];
  const sorted = outagesFirst([stuck, full, down].map((impact) => ({ impact }))).map(({ impact }) => impact);
  assert.deepEqual(sorted, [down, stuck, full]);
});
