import { useCallback, useLayoutEffect, useRef, useState } from 'react';
import { flushSync } from 'react-dom';
import { type ApiError, getHistory, type Params, queryString, toApiError } from './api';
import { markBusy, markLagging, markReading, undrawn } from './busy';
import { extent, subscribe } from './live';
import { currentAt } from './moment';
import { route } from './router';
import { Serial } from './serial';
import type { HistoryEvent } from './types';

export interface Query<T> {
  /** The last answer. It stays while the next one is read. */
  data?: T;
  /** The revision that `data` was requested at. Not set for a live answer. */
  at?: number;
  error?: ApiError;
  /** There is neither an answer nor an error yet. */
  loading: boolean;
  reload(): void;
}

export interface QueryOptions<T = unknown> {
  /** Whether a live event can change the answer. Default: every event. Never called for Leases. */
  concerns?: (event: HistoryEvent) => boolean;
  /** The answer doesn't depend on the slider, and follows live events in the past too. */
  timeless?: boolean;
  /** Keep the last answer drawn when the key changes, as for a filter. */
  keep?: boolean;
  /** Also pass renewals of Leases to `concerns`. */
  leases?: boolean;
  /** The least time between two reads for live events. */
  pauseMs?: number;
  /** The view doesn't count as busy during this read. */
  background?: boolean;
  /** The read waits until the view is drawn and the slider rests, so that it delays neither. */
  detail?: boolean;
  /** Whether a live answer states an age, so that it must be read again without an event. */
  ages?: (data: T) => boolean;
}

type Read<T> = (at: number | undefined, signal: AbortSignal) => Promise<T>;
type Answer<T> = { key?: string; data?: T; at?: number; error?: ApiError };
type Request<T> = { key: string; read: Read<T>; options: QueryOptions<T> };

const MAX_RETRIES = 3;
const AGING_MS = 5000;
const DETAIL_REST_MS = 50;
/** Details follow a slider that keeps moving at this interval. */
const DETAIL_MAX_WAIT_MS = 600;
/** After a 400 or 403, events start no read for this long, unless they change permissions. */
const REFUSAL_PAUSE_MS = 10_000;

export function isLease(event: HistoryEvent): boolean {
  return event.resource === 'leases' && event.group === 'coordination.k8s.io';
}

export function isProblem(event: { group: string; resource: string }): boolean {
  return event.group === 'kubus.io' && (event.resource === 'problems' || event.resource === 'clusterproblems');
}

/** Reads when the slider moves, and when an event concerns the request. */
class Reading<T> {
  private readonly stop = new AbortController();
  private readonly serial: Serial;
  private readonly leave: (() => void)[];
  private at: number | undefined;
  private failures = 0;
  private refusedUntil = 0;
  /** How many reads were requested for a new moment or key, and for live events. */
  private moves = 0;
  private changes = 0;
  private lagging = false;
  private waitingSince: number | undefined;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private aging: ReturnType<typeof setTimeout> | undefined;

  constructor(
    private readonly latest: () => Request<T>,
    private readonly show: (change: (last: Answer<T>) => Answer<T>) => void,
  ) {
    const onBusy = (pending: boolean) => markReading(this.serial, pending);
    this.serial = new Serial(() => this.read(), onBusy, latest().options.pauseMs);
    this.at = this.wantedAt();
    this.leave = [
      route.subscribe(() => this.at !== this.wantedAt() && this.now()),
      subscribe({
        events: (events) => this.onEvents(events),
        gap: () => this.now(),
        resumed: () => this.failures > 0 && this.now(),
      }),
    ];
  }

  now(): void {
    this.at = this.wantedAt();
    this.moves++;
    const { background, detail } = this.latest().options;
    if (!background) markBusy(this, true, detail);
    if (detail) this.whenAtRest(false);
    else this.serial.now();
  }

  end(): void {
    for (const leave of this.leave) leave();
    clearTimeout(this.timer);
    clearTimeout(this.aging);
    this.stop.abort();
    this.serial.stop();
    markBusy(this, false);
    markReading(this, false);
    markLagging(this);
  }

  private whenAtRest(rests: boolean): void {
    clearTimeout(this.timer);
    this.waitingSince ??= performance.now();
    if (!rests && performance.now() - this.waitingSince < DETAIL_MAX_WAIT_MS) {
      markReading(this, true);
      this.timer = setTimeout(() => this.whenAtRest(!undrawn.get()), DETAIL_REST_MS);
      return;
    }
    this.waitingSince = undefined;
    this.serial.now();
    markReading(this, false);
  }

  private wantedAt(): number | undefined {
    return this.latest().options.timeless ? undefined : currentAt();
  }

  private lag(revision?: number): void {
    this.lagging = revision !== undefined;
    if (!this.latest().options.background) markLagging(this, revision);
  }

  private onEvents(events: HistoryEvent[]): void {
    const { concerns = () => true, leases } = this.latest().options;
    if (this.at !== undefined || !events.some((event) => (leases || !isLease(event)) && concerns(event))) return;
    if (performance.now() < this.refusedUntil && !events.some(({ group }) => group === 'rbac.authorization.k8s.io'))
      return;
    this.changes++;
    if (!this.lagging) this.lag(extent.get().newest);
    // Waits until the stream has counted these events, so that the read is known to include them.
    queueMicrotask(() => this.serial.soon());
  }

  private async read(): Promise<void> {
    const { key, read, options } = this.latest();
    const { at, moves, changes } = this;
    const { newest } = extent.get();
    let change: (last: Answer<T>) => Answer<T>;
    let stale = false;
    this.refusedUntil = 0;
    try {
      const data = await read(at, this.stop.signal);
      this.failures = 0;
      clearTimeout(this.aging);
      if (at === undefined && options.ages?.(data)) this.aging = setTimeout(() => this.serial.soon(), AGING_MS);
      change = () => ({ key, data, at });
    } catch (thrown) {
      const error = toApiError(thrown);
      stale = error.temporary;
      if (error.code === 400 || error.code === 403) this.refusedUntil = performance.now() + REFUSAL_PAUSE_MS;
      if (error.temporary && ++this.failures <= MAX_RETRIES) setTimeout(() => this.serial.soon(), this.failures * 1000);
      // An answer for another moment must not stay as if it were this one's.
      change = (last) => (error.temporary && last.key === key && last.at === at ? { ...last, error } : { key, error });
    }
    if (this.stop.signal.aborted) return;
    // Draws first: reads that this answer starts keep the view busy without a break.
    flushSync(() => this.show(change));
    if (this.stop.signal.aborted) return;
    if (!stale || at !== undefined) this.lag(changes === this.changes ? undefined : newest);
    if (moves === this.moves) markBusy(this, false);
  }
}

/**
 * Calls `read` for the current moment, and again when `key` or the moment changes or a live event concerns it.
 * One call is in flight at a time. A null key reads nothing.
 */
export function useRead<T>(key: string | null, read: Read<T>, options: QueryOptions<T> = {}): Query<T> {
  const [answer, setAnswer] = useState<Answer<T>>({});
  const latest = useRef<Request<T>>({ key: key ?? '', read, options });
  if (key !== null) latest.current = { key, read, options };
  const reading = useRef<Reading<T>>();
  // With `keep`, a new key waits for the read in flight. Without it, that read is aborted.
  const identity = key !== null && options.keep ? '' : key;
  useLayoutEffect(() => {
    if (identity === null) return;
    const started = new Reading(() => latest.current, setAnswer);
    reading.current = started;
    return () => {
      started.end();
      reading.current = undefined;
    };
  }, [identity]);
  useLayoutEffect(() => {
    if (key !== null) reading.current?.now();
  }, [key]);
  const reload = useCallback(() => reading.current?.now(), []);
  const { data, at, error }: Answer<T> = key !== null && (answer.key === key || options.keep) ? answer : {};
  return { data, at, error, loading: key !== null && data === undefined && !error, reload };
}

/** Reads a route below /history/v1 at the current moment, which is sent as `at` unless `as` names another parameter. */
export function useQuery<T>(
  path: string | null,
  params: Params = {},
  options: QueryOptions<T> & { as?: 'at' | 'until' | 'to' } = {},
): Query<T> {
  const read: Read<T> = (at, signal) => getHistory(path ?? '', { [options.as ?? 'at']: at, ...params }, signal);
  return useRead(path === null ? null : path + queryString(params), read, options);
}
