import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatDuration, formatValue, safe } from './format';

test('control and bidi characters are escaped, other text stays', () => {
  assert.equal(safe('a\x1b[2J\r\x85\u202e\u2066b'), 'a\\x1b[2J\\x0d\\x85\\u202e\\u2066b');
  assert.equal(safe('größe\t<b>\n日本 👩‍🚀'), 'größe\t<b>\n日本 👩‍🚀');
});

test('a value is one line, and an empty one is visible', () => {
  assert.deepEqual(['a\nb', '', undefined, null, [1]].map(formatValue), ['a\\nb', '""', '(none)', 'null', '[1]']);
});

test('durations round down and are never negative', () => {
  assert.deepEqual([-5, 59_999, 60_000, 7.2e6, 1.8e8].map(formatDuration), ['0 s', '59 s', '1 min', '2 h', '2 d']);
});
