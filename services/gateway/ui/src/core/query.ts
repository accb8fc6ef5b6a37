import { useCallback, useLayoutEffect, useRef, useState } from 'react';
import { type ApiError, getHistory, type Params, queryString, toApiError } from './api';
import { markBusy } from './busy';
import { subscribe } from './live';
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

export interface QueryOptions {
  /** Whether a live event can change the answer. Default: every event. Never called for Leases. */
  concerns?: (event: HistoryEvent) => boolean;
  /** The answer doesn't depend on the slider, and follows live events in the past too. */
  timeless?: boolean;
  /** Keep the last answer drawn when the key changes, as for a filter. */
  keep?: boolean;
  /** Also pass renewals of Leases to `concerns`. */
  leases?: boolean;
}

type Read<T> = (at: number | undefined, signal: AbortSignal) => Promise<T>;
type Answer<T> = { key?: string; data?: T; at?: number; error?: ApiError };
type Request<T> = { key: string; read: Read<T>; options: QueryOptions };

const MAX_RETRIES = 3;

export function isLease(event: HistoryEvent): boolean {
  return event.resource === 'leases' && event.group === 'coordination.k8s.io';
}

/** Reads now, when the slider moves, and when an event concerns the request. */
function startReading<T>(latest: () => Request<T>, show: (change: (last: Answer<T>) => Answer<T>) => void) {
  const stop = new AbortController();
  const wantedAt = () => (latest().options.timeless ? undefined : currentAt());
  let failures = 0;
  const job = async () => {
    const { key, read } = latest();
    const at = wantedAt();
    try {
      const data = await read(at, stop.signal);
      failures = 0;
      if (!stop.signal.aborted) show(() => ({ key, data, at }));
    } catch (thrown) {
      if (stop.signal.aborted) return;
      const error = toApiError(thrown);
      if (error.temporary && ++failures <= MAX_RETRIES) setTimeout(() => serial.soon(), failures * 1000);
      // An answer for another moment must not stay as if it were this one's.
      show((last) => (error.temporary && last.key === key && last.at === at ? { ...last, error } : { key, error }));
    }
  };
  const serial: Serial = new Serial(job, (pending) => markBusy(stop, pending));
  let at = wantedAt();
  const leaveRoute = route.subscribe(() => {
    if (at === wantedAt()) return;
    at = wantedAt();
    serial.now();
  });
  const leaveStream = subscribe({
    events(events) {
      const { concerns = () => true, leases } = latest().options;
      if (at === undefined && events.some((event) => (leases || !isLease(event)) && concerns(event))) serial.soon();
    },
    gap: () => serial.now(),
    resumed: () => failures > 0 && serial.now(),
  });
  const end = () => {
    leaveRoute();
    leaveStream();
    stop.abort();
    serial.stop();
  };
  return { serial, end };
}

/**
 * Calls `read` for the current moment, and again when `key` or the moment changes or a live event concerns it.
 * One call is in flight at a time. A null key reads nothing.
 */
export function useRead<T>(key: string | null, read: Read<T>, options: QueryOptions = {}): Query<T> {
  const [answer, setAnswer] = useState<Answer<T>>({});
  const latest = useRef<Request<T>>({ key: key ?? '', read, options });
  if (key !== null) latest.current = { key, read, options };
  const serial = useRef<Serial>();
  // With `keep`, a new key waits for the read in flight. Without it, that read is aborted.
  const identity = key !== null && options.keep ? '' : key;
  useLayoutEffect(() => {
    if (identity === null) return;
    const reading = startReading(() => latest.current, setAnswer);
    serial.current = reading.serial;
    return reading.end;
  }, [identity]);
  useLayoutEffect(() => {
    if (key !== null) serial.current?.now();
  }, [key]);
  const reload = useCallback(() => serial.current?.now(), []);
  const { data, at, error }: Answer<T> = key !== null && (answer.key === key || options.keep) ? answer : {};
  return { data, at, error, loading: key !== null && data === undefined && !error, reload };
}

/** Reads a route below /history/v1 at the current moment, which is sent as `at` unless `as` names another parameter. */
export function useQuery<T>(
  path: string | null,
  params: Params = {},
  options: QueryOptions & { as?: 'at' | 'until' | 'to' } = {},
): Query<T> {
  const read: Read<T> = (at, signal) => getHistory(path ?? '', { [options.as ?? 'at']: at, ...params }, signal);
  return useRead(path === null ? null : path + queryString(params), read, options);
}
