import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Page, Params } from '../core/api';
import type { HistoryEvent } from '../core/types';
import { Feed, type Filter, MAX_EVENTS, matches } from './event_feed';

const ALL: Filter = { namespace: '', kind: '', actor: '', search: '', people: false, routine: false };

function event(revision: number): HistoryEvent {
  const object = { group: 'apps', resource: 'deployments', namespace: 'shop', name: 'web', uid: 'u' };
  const author = { author: 'ann', user: 'ann', actor: 'gateway', byPerson: true };
  return {
    ...object,
    ...author,
    type: 'modified',
    revision,
    time: '',
    routine: false,
    changed: [],
    sentence: 'ann scaled',
  };
}

const range = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, i) => event(first + i));
const shown = (feed: Feed) => feed.state.get().events?.map((one) => one.revision);

async function serve({ until, last }: Params): Promise<Page> {
  const upTo = Number(until ?? 150);
  const after = Math.max(upTo - Number(last), 0);
  return { events: range(after + 1, upTo), after, upTo, older: after > 0 };
}

test('live events and older pages join without a gap or a repetition', async () => {
  const feed = new Feed(serve);
  const loading = feed.load(ALL, undefined);
  feed.receive(range(148, 152));
  await loading;
  await feed.loadOlder();
  assert.deepEqual(
    shown(feed),
    range(1, 152)
      .map((one) => one.revision)
      .reverse(),
  );
  assert.equal(feed.state.get().older, false);
});

test('a pause counts any number of events and keeps a bounded number', async () => {
  const feed = new Feed(serve);
  await feed.load(ALL, undefined);
  feed.hold(true);
  feed.receive(range(151, 20_150));
  feed.flush();
  assert.deepEqual([shown(feed)?.[0], feed.state.get().waiting], [150, 20_000]);
  feed.hold(false);
  assert.deepEqual([shown(feed)?.[0], shown(feed)?.length], [20_150, MAX_EVENTS]);
  assert.equal(feed.state.get().after, 20_150 - MAX_EVENTS);
});

test('the past takes no live events', async () => {
  const feed = new Feed(serve);
  await feed.load(ALL, 3);
  feed.receive(range(151, 152));
  feed.flush();
  assert.deepEqual(shown(feed), [3, 2, 1]);
});

test('each filter selects', () => {
  assert.ok(
    matches(event(1), { ...ALL, namespace: 'shop', kind: 'deployments.apps', actor: 'ann', search: 'SHOP scal' }),
  );
  for (const other of [{ namespace: 'x' }, { kind: 'pods' }, { actor: 'bob' }, { search: 'ann x' }]) {
    assert.ok(!matches(event(1), { ...ALL, ...other }));
  }
  assert.ok(!matches({ ...event(1), routine: true }, ALL));
});
