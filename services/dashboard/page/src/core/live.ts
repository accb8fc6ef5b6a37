import { useEffect, useRef } from 'react';
import { ApiError, getHistory, isEvent, linesOf, request, toApiError } from './api';
import { Store } from './store';
import type { Frame, HistoryEvent, Range } from './types';

export interface Listener {
  /** New events in order, each once, also while the page shows the past. */
  events(events: HistoryEvent[]): void;
  /** Events were skipped (compaction, a restore, a long absence): read again. */
  gap(): void;
  /** The connection is back after a cut. */
  resumed?(): void;
  /** The stream has sent a bookmark, as it does at least every five seconds. */
  bookmark?(): void;
}

/** The extent of the history. */
export interface Extent {
  oldest: number;
  oldestTime: number;
  newest: number;
}

/** Further behind than this, reading the state again is faster than replaying the events. */
const MAX_REPLAY = 20_000;
/** The server sends a bookmark every five seconds. */
const SILENCE_MS = 15_000;

export const connection = new Store<'connecting' | 'live' | 'cut'>('connecting');
export const extent = new Store<Extent>({ oldest: 0, oldestTime: 0, newest: 0 });
const listeners = new Set<Listener>();
let clockOffset = 0;
let frozenTime: number | undefined;
/** When the stream last sent something, by the server's clock. */
let heardAt: number | undefined;

/** Returns the time of the slider's right end, in ms: the server's clock, or the time of the export or of a cut. */
export function serverNow(): number {
  return frozenTime ?? Date.now() + clockOffset;
}

/** Reads the extent of the history and the server's clock. `frozen`: the history doesn't grow. */
export async function readExtent(frozen: boolean, signal?: AbortSignal): Promise<Range> {
  const range = await getHistory<Range>('', {}, signal);
  clockOffset = Date.parse(range.now) - Date.now();
  frozenTime = frozen ? Date.parse(range.now) : undefined;
  const newest = extent.get().newest || range.newest;
  extent.set({ oldest: range.oldest, oldestTime: Date.parse(range.oldestTime ?? range.now), newest });
  return range;
}

export function subscribe(listener: Listener): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** Passes the stream's events to a component, in batches. The callbacks may change at each render. */
export function useLiveEvents(events: Listener['events'], gap?: Listener['gap']): void {
  const latest = useRef({ events, gap });
  latest.current = { events, gap };
  useEffect(
    () => subscribe({ events: (batch) => latest.current.events(batch), gap: () => latest.current.gap?.() }),
    [],
  );
}

function deliver(lines: string[]): void {
  heardAt = serverNow();
  const frames: Frame[] = lines.filter(Boolean).map((line) => JSON.parse(line));
  const events = frames.filter(isEvent);
  if (events.length > 0) for (const listener of [...listeners]) listener.events(events);
  if (frames.some((frame) => frame.type === 'bookmark')) for (const listener of [...listeners]) listener.bookmark?.();
  const newest = frames.reduce((max, frame) => Math.max(max, frame.type === 'error' ? 0 : frame.revision), 0);
  if (newest > extent.get().newest) extent.set({ ...extent.get(), newest });
  for (const frame of frames) {
    if (!isEvent(frame) && frame.status) throw new ApiError(frame.status.code, frame.status.message);
  }
}

/** Follows one response to its end. `skip`: continue at the newest revision instead of the last one received. */
async function followOnce(skip: boolean, stop: AbortController): Promise<void> {
  let watchdog = setTimeout(() => stop.abort(), SILENCE_MS);
  try {
    const { newest } = await readExtent(false, stop.signal);
    if (skip || newest - extent.get().newest > MAX_REPLAY) {
      extent.set({ ...extent.get(), newest });
      for (const listener of [...listeners]) listener.gap();
    }
    const params = { follow: true, since: extent.get().newest };
    const response = await request('/history/v1/events', params, { signal: stop.signal });
    if (connection.get() === 'cut') for (const listener of [...listeners]) listener.resumed?.();
    connection.set('live');
    for await (const lines of linesOf(response)) {
      clearTimeout(watchdog);
      watchdog = setTimeout(() => stop.abort(), SILENCE_MS);
      deliver(lines);
    }
  } finally {
    clearTimeout(watchdog);
  }
}

/** Follows the events after the revision in `extent`, and reconnects, until `signal` aborts. */
export async function follow(signal: AbortSignal): Promise<void> {
  let failures = 0;
  let skip = false;
  while (!signal.aborted) {
    const stop = new AbortController();
    const abort = () => stop.abort();
    signal.addEventListener('abort', abort);
    const began = Date.now();
    const error: ApiError | undefined = await followOnce(skip, stop).then(() => undefined, toApiError);
    signal.removeEventListener('abort', abort);
    abort();
    if (signal.aborted) return;
    skip = error?.code === 410;
    failures = Date.now() - began > 5000 ? 0 : failures + 1;
    // The gateway breaks a stream off when its token expires, and the next request renews that.
    const heard = serverNow() - (heardAt ?? 0) < SILENCE_MS / 2;
    if (error && !skip && !(failures === 0 && heard)) {
      frozenTime = heardAt;
      connection.set('cut');
    }
    await new Promise((resolve) => setTimeout(resolve, Math.min(failures * 400, 3000)));
  }
}

/**
 * Keeps the page's one stream open, from the revision in `extent`, until the returned function is called.
 * A hidden tab closes it, because all tabs share the browser's six connections to a server.
 */
export function startLive(): () => void {
  let running: AbortController | undefined;
  const update = () => {
    running?.abort();
    if (document.hidden) return;
    running = new AbortController();
    void follow(running.signal);
  };
  document.addEventListener('visibilitychange', update);
  update();
  return () => {
    document.removeEventListener('visibilitychange', update);
    running?.abort();
  };
}

/** Whether a revision is before the exact history, so that the slider can't go there. */
export function isOld(revision: number | undefined): boolean {
  return revision !== undefined && revision < extent.get().oldest;
}
