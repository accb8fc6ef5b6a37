import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromClock, revisionOf } from './moment';

test('the revisions of a restored cluster are revisions, inexact numbers and times are not', () => {
  assert.equal(revisionOf('1798329194790001'), 1798329194790001);
  for (const text of ['9007199254740993', '0', '5m', '']) assert.equal(revisionOf(text), undefined);
});

test('a time of day is the latest such second', () => {
  const now = new Date(2026, 10, 23, 0, 5).getTime();
  assert.equal(fromClock('00:01:02', now), new Date(2026, 10, 23, 0, 1, 2, 999).toISOString());
  assert.equal(fromClock('23:47', now), new Date(2026, 10, 22, 23, 47, 0, 999).toISOString());
  assert.equal(fromClock('25:00', now), '25:00');
});
