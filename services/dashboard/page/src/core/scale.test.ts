import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatSpan, fractionOf, MIN_SPAN_MS, parseSpan, ticksOf, zoomed } from './scale';

const NOW = Date.UTC(2026, 10, 23, 5);
const OLDEST = NOW - 86_400_000;

test('a range that is missing or invalid is the entire history', () => {
  for (const text of ['', 'soon', '-5', '1-2-3', '9'.repeat(30)]) {
    assert.deepEqual(parseSpan(text, OLDEST, NOW), { start: OLDEST, end: NOW, following: true }, text);
  }
});

test('a span is never empty, and stays in the history', () => {
  for (const text of ['0', '5-5', `${NOW}-${OLDEST}`, `${NOW + 5}-${NOW + 9000}`, `1-${NOW * 2}`]) {
    const { start, end } = parseSpan(text, OLDEST, NOW);
    assert.ok(start >= OLDEST && end <= NOW && end - start >= MIN_SPAN_MS, text);
  }
  assert.equal(parseSpan('', NOW, NOW).start, NOW - MIN_SPAN_MS);
});

test('a span that reaches the present follows it', () => {
  const text = formatSpan(NOW - 30_000, NOW + 30_000, OLDEST, NOW);
  assert.deepEqual(parseSpan(text, OLDEST, NOW + 5000), { start: NOW - 55_000, end: NOW + 5000, following: true });
  assert.equal(formatSpan(OLDEST - 1, NOW, OLDEST, NOW), '');
});

test('zooming reaches five seconds of a day and keeps the anchor in its place', () => {
  const anchor = OLDEST + 21_600_000;
  let span = parseSpan('', OLDEST, NOW);
  for (let i = 0; i < 9; i++) span = parseSpan(formatSpan(...zoomed(span, anchor, 1 / 3), OLDEST, NOW), OLDEST, NOW);
  assert.ok(span.end - span.start < 5000);
  assert.ok(Math.abs(fractionOf(span, anchor) - 0.25) < 0.001);
});

test('ticks are few, different and inside the span', () => {
  for (let length = 2000; length < 1e11; length *= 3) {
    const ticks = ticksOf({ start: NOW - length, end: NOW, following: true }, 8);
    assert.ok(ticks.length >= 2 && ticks.length <= 9, `${ticks.length} ticks in ${length} ms`);
    assert.ok(ticks.every(({ time }) => time >= NOW - length && time <= NOW));
    assert.notEqual(ticks[0]?.label, ticks[1]?.label);
  }
});
