import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connection, extent, follow, subscribe } from './live';

const added = (revision: number) => `${JSON.stringify({ type: 'added', revision })}\n`;

/** Follows from revision 10. Each of `streams` is the newest revision and the answer to one connection. */
async function play(streams: [number, Response][]) {
  const log: string[] = [];
  const stop = new AbortController();
  const now = new Date().toISOString();
  globalThis.fetch = async (url) => {
    const since = new URL(String(url), 'http://page').searchParams.get('since');
    if (streams.length === 0) stop.abort();
    if (!since) return new Response(JSON.stringify({ oldest: 0, newest: streams[0]?.[0] ?? 0, now }));
    if (!stop.signal.aborted) log.push(`since ${since}`);
    return streams.shift()?.[1] ?? Promise.reject(new Error('closed'));
  };
  extent.set({ oldest: 0, oldestTime: 0, newest: 10 });
  connection.set('connecting');
  const leave = subscribe({
    events: (events) => log.push(...events.map((event) => String(event.revision))),
    gap: () => log.push('gap'),
    resumed: () => log.push('resumed'),
  });
  await follow(stop.signal);
  leave();
  return log;
}

test('a stream that is cut in a line continues after the last whole frame', async () => {
  const log = await play([
    [12, new Response(added(11) + added(12).slice(0, 9))],
    [12, new Response('{}', { status: 503 })],
    [13, new Response(added(12) + added(13))],
  ]);
  assert.deepEqual(log, ['since 10', '11', 'since 11', 'since 11', 'resumed', '12', '13']);
});

test('after a 410 readers start again from the newest revision, also an older one', async () => {
  const log = await play([
    [7, new Response('{}', { status: 410 })],
    [7, new Response(added(8))],
  ]);
  assert.deepEqual(log, ['since 10', 'gap', 'since 7', '8']);
});

test('a long absence is not replayed', async () => {
  assert.deepEqual(await play([[900_000, new Response(added(900_001))]]), ['gap', 'since 900000', '900001']);
});
