import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { encodeMessage, type Input, objects } from '../src/codec.js';
import { KubusError } from '../src/errors.js';
import { Feed, type FollowOptions, type Source } from '../src/feed.js';
import type { Event, Operation, Outcome } from '../src/generated/wire.js';

/** Has the history of one lane, and answers with one event on a page. */
class FakeStore implements Source {
  readonly listeners = new Set<() => void>();
  readonly subscribers = new Map<string, (data: Uint8Array) => void>();
  readonly events: Input<Event>[] = [];
  revision = 1;
  compacted = 0;
  pages = 0;

  write(revision: number, more: Input<Event> = {}): Uint8Array {
    const event = {
      revision,
      resource: 'configmaps',
      name: 'a',
      previousResource: this.events.at(-1)?.revision,
      ...more,
    };
    this.events.push(event);
    this.revision = revision;
    return encodeMessage('Event', event);
  }

  send(data: Uint8Array, subject = 'event._.configmaps.>'): void {
    this.subscribers.get(subject)?.(data);
  }

  subscribe(subject: string, take: (data: Uint8Array) => void): () => void {
    this.subscribers.set(subject, take);
    return () => this.subscribers.delete(subject);
  }

  async request({ verb, after = 0 }: Input<Operation>): Promise<Outcome> {
    const outcome: Input<Outcome> = { revision: this.revision, head: this.events.at(-1)?.revision ?? 0 };
    const next = this.events.find(({ revision = 0 }) => revision > after);
    if (verb === 'List')
      outcome.items = [{ bytes: objects.encode('ConfigMap', { metadata: { resourceVersion: '1' } }) }];
    else if (after < this.compacted) throw new KubusError('Expired', 'compacted');
    else if (next) outcome.events = [{ bytes: encodeMessage('Event', next) }];
    this.pages += outcome.events ? 1 : 0;
    return outcome as Outcome;
  }

  /** Follows until it has as many events as `wanted`. */
  async expect(options: FollowOptions, wanted: string): Promise<Feed> {
    const feed = new Feed(this, 'configmaps', { ...options, signal: AbortSignal.timeout(20_000) });
    const got: string[] = [];
    for await (const event of feed) {
      if (got.push(`${event.type}:${event.revision}`) === wanted.split(' ').length) break;
    }
    assert.equal(got.join(' '), wanted);
    assert.equal(this.subscribers.size + this.listeners.size, 0);
    return feed;
  }
}

function folder(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'kubus-'));
  t.after(() => rmSync(path, { recursive: true }));
  return path;
}

test('fills gaps and skips duplicates', async () => {
  const s = new FakeStore();
  const onStart = () => {
    const [first, , last] = [s.write(2), s.write(4), s.write(7)];
    for (const event of [first, first, last]) s.send(event);
  };
  await s.expect({ existing: false, onStart }, 'Added:2 Added:4 Added:7');
});

test('a head reveals a lost last event', async () => {
  const s = new FakeStore();
  const onStart = () => {
    s.write(2);
    s.send(encodeMessage('Head', { revision: 2 }), 'head.resource._.configmaps');
  };
  await s.expect({ existing: false, onStart }, 'Added:2');
});

test('skips unknown types and keeps unknown kinds', async () => {
  const s = new FakeStore();
  s.write(2, { type: 'Unknown' });
  s.write(3, { resource: 'widgets', object: Uint8Array.of(1) });
  await s.expect({ after: 1 }, 'Added:3');
});

test('a restore resets and lists', async () => {
  const s = new FakeStore();
  const onStart = () => {
    s.compacted = 2_000_001;
    s.send(s.write(2_000_001));
  };
  await s.expect({ after: 1, synced: true, onStart }, 'Reset:1 Listed:1 Synced:2000001');
});

test('a slow reader gets what exceeds the queue from the history', async () => {
  const s = new FakeStore();
  const revisions = Array.from({ length: 1050 }, (_, i) => i + 2);
  const onStart = () => {
    for (const revision of revisions) s.send(s.write(revision));
  };
  await s.expect({ existing: false, onStart }, revisions.map((r) => `Added:${r}`).join(' '));
  assert.equal(s.pages, 50);
});

test('the position file repeats what was not handled', async (t) => {
  const s = new FakeStore();
  const options = { position: join(folder(t), 'state', 'cm'), synced: true };
  await s.expect(options, 'Listed:1');
  const onStart = () => {
    for (const revision of [2, 3]) s.send(s.write(revision));
  };
  await s.expect({ ...options, onStart }, 'Reset:0 Listed:1 Synced:1 Added:2 Added:3');
  (await s.expect(options, 'Added:3')).save();
  s.write(4);
  await s.expect(options, 'Added:4');
});

test('the position file may have a string, but no other lane', async (t) => {
  const [s, position] = [new FakeStore(), join(folder(t), 'position')];
  for (const revision of [7, 8]) s.write(revision);
  writeFileSync(position, '{"revision":"7"}');
  await s.expect({ position }, 'Added:8');
  for (const text of ['{"revision":7,"lane":"nodes.//"}', '{}', '7 x']) {
    writeFileSync(position, text);
    await assert.rejects(s.expect({ position }, 'Added:8'), (error: Error) => error.message.startsWith(position));
  }
});
