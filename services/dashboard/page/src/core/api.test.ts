import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getHistory } from './api';

/** Returns the queries that a server gets which refuses these parameters. */
async function asked(refused: string[]): Promise<string[]> {
  const queries: string[] = [];
  globalThis.fetch = async (url) => {
    const query = new URL(String(url), 'http://page').searchParams;
    queries.push(String(query));
    return new Response('{}', { status: refused.some((name) => query.has(name)) ? 400 : 200 });
  };
  await getHistory('/overview', { partial: true, programs: true });
  return queries;
}

test('an earlier release is asked again without the parameters that it lacks', async () => {
  assert.deepEqual(await asked([]), ['partial=true&programs=true']);
  assert.deepEqual(await asked(['partial']), ['partial=true&programs=true', 'programs=true']);
  assert.deepEqual(await asked(['partial', 'programs']), ['partial=true&programs=true', 'programs=true', '']);
});
