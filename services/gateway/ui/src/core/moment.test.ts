import assert from 'node:assert/strict';
import { test } from 'node:test';
import { revisionOf } from './moment';

test('the revisions of a restored cluster are revisions, inexact numbers and times are not', () => {
  assert.equal(revisionOf('1798329194790001'), 1798329194790001);
  for (const text of ['9007199254740993', '0', '5m', '']) assert.equal(revisionOf(text), undefined);
});
