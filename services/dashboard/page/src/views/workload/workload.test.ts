import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BOX_HEIGHT, layOut } from './layout';
import { LogBuffer, MAX_CHARACTERS, MAX_LINE_LENGTH, MAX_LINES } from './log_buffer';
import { formatCpu, formatMemory, parseQuantity } from './quantity';
import { runsOf, type Series, sampleAt } from './series';
import type { Box, Role } from './types';

const T = '2026-11-23T10:00:05';
const bytes = (text: string) => new TextEncoder().encode(text);
const texts = (buffer: LogBuffer) => buffer.lines.map((line) => line.text);

test('a log stays text, wherever its pieces end', () => {
  const buffer = new LogBuffer();
  for (const byte of bytes(`${T}Z \x1b[31mgrün\x1b[0m\r\n${T}Z \x1b[2J\x00\u202e<b>\n`))
    buffer.add(Uint8Array.of(byte));
  buffer.add(Uint8Array.of(0xff, 0xfe));
  buffer.finish();
  assert.deepEqual(texts(buffer), ['grün', '\\x1b[2J\\x00\\u202e<b>', '\ufffd\ufffd']);
});

test('a log is bounded in lines, in the length of a line and in total', () => {
  const buffer = new LogBuffer();
  for (let i = 0; i < 100; i++) buffer.add(bytes('x'.repeat(100_000)));
  buffer.add(bytes('\n'));
  assert.equal(buffer.lines[0]?.text.length, MAX_LINE_LENGTH);
  assert.equal(buffer.lines[0]?.cut, 10_000_000 - MAX_LINE_LENGTH);
  buffer.add(bytes(`${'y'.repeat(1999)}\n`.repeat(1500)));
  assert.ok(texts(buffer).join('').length <= MAX_CHARACTERS);
  buffer.add(bytes(`${'a\n'.repeat(MAX_LINES)}last\n`));
  assert.equal(buffer.lines.length, MAX_LINES);
  assert.equal(texts(buffer).pop(), 'last');
});

test('a resumed log neither repeats nor loses a line', () => {
  const all = [`${T}.1Z a`, `${T}.25Z b`, `${T}.25Z b`, `${T}.25Z c`, `${T}.3Z d`, `${T}.29Z late`]
    .join('\n')
    .concat('\n');
  for (let cut = 0; cut < all.length; cut++) {
    const buffer = new LogBuffer();
    buffer.add(bytes(all.slice(0, cut)));
    assert.equal(buffer.resume(), buffer.lines.length > 0 ? `${T}Z` : undefined);
    buffer.add(bytes(all));
    assert.deepEqual(texts(buffer), ['a', 'b', 'b', 'c', 'd', 'late'], `cut at ${cut}`);
  }
});

test('boxes stay inside the graph and off each other', () => {
  const roles: Role[] = [
    'route',
    'service',
    'workload',
    'input',
    'input',
    'set',
    'set',
    'pod',
    'pod',
    'pod',
    'node',
    'volume',
  ];
  const boxes = roles.map((role, index) => ({ id: String(index), role, kind: role }) as Box);
  const edges = ['0 1', '1 2', '2 3', '2 5', '2 6', '5 7', '5 8', '6 9', '9 10', '9 11'].map((pair) => {
    const [from = '', to = ''] = pair.split(' ');
    return { from, to };
  });
  const layout = layOut(boxes, edges, 1100);
  const all = layout.columns.flatMap((column) => column.boxes);
  assert.equal(all.length, boxes.length);
  assert.equal(layout.lines.length, edges.length);
  for (const a of all) {
    assert.ok(a.x + a.width <= 1100 && a.y + BOX_HEIGHT <= layout.height);
    const touched = all.filter((b) => a.x < b.x + b.width && b.x < a.x + a.width && Math.abs(a.y - b.y) < BOX_HEIGHT);
    assert.deepEqual(touched, [a]);
  }
  const y = (id: string) => all.find((one) => one.box.id === id)?.y;
  assert.equal(y('6'), y('9'), 'a set is level with its first Pod');
  assert.ok(layout.fits && !layOut(boxes, edges, 360).fits);
});

test('quantities are read in every unit', () => {
  assert.deepEqual(['250m', '2', '64Mi', '1G', '1e3', '1E', 'much', ''].map(parseQuantity), [
    0.25,
    2,
    2 ** 26,
    1e9,
    1000,
    1e18,
    undefined,
    undefined,
  ]);
  assert.equal(formatCpu(parseQuantity('1500000n') ?? 0), '1.5m');
  assert.equal(formatMemory(parseQuantity('1536Mi') ?? 0), '1.5 GiB');
});

test('a minute without a measurement is a gap, and no value comes from the future', () => {
  const points = [1, 2, 5].map((minute) => ({
    time: new Date(minute * 60_000).toISOString(),
    cpuMilli: minute,
    memoryBytes: 0,
  }));
  const series: Series<'cpuMilli'> = { points, stepSeconds: 60 };
  assert.deepEqual(
    runsOf(series).map(({ length }) => length),
    [2, 1],
  );
  assert.deepEqual(
    [0.9, 2.9, 4.9, 5].map((minute) => sampleAt(series, minute * 60_000)?.cpuMilli),
    [undefined, 2, undefined, 5],
  );
});
