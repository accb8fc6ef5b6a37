import { useMemo } from 'react';
import { type ApiError, getHistory, toApiError } from './api';
import { markBusy } from './busy';
import { extent, readExtent, serverNow, subscribe } from './live';
import { route, setParams } from './router';
import { Serial } from './serial';
import { session, useSession } from './session';
import { Store, useSelection, useStore } from './store';
import type { Range } from './types';

/** A revision with its time in ms. */
export interface Point {
  revision: number;
  time: number;
}

export interface Moment {
  /** The revision that views show. Not set at the slider's right end. */
  at?: number;
  /** The revision of the second handle. */
  from?: number;
  /** The slider is at its right end. */
  live: boolean;
  /** Logs, usage and writes are possible: the slider is at its right end, and this is no file. */
  present: boolean;
}

const MAX_KNOWN_TIMES = 2000;
const MAX_RETRIES = 5;
const knownTimes = new Map<number, number>();

/** A restored cluster continues at the time in microseconds, which has 16 digits. */
export function revisionOf(text: string | undefined): number | undefined {
  return text && /^[1-9]\d*$/.test(text) && Number.isSafeInteger(Number(text)) ? Number(text) : undefined;
}

/** Orders the two handles. */
export function rangeOf(from: number, at: number | undefined): [number, number | undefined] {
  return at !== undefined && at < from ? [at, from] : [from, at];
}

/** Returns the end of the latest second that the page prints as `23:47:25`. Other points are returned unchanged. */
export function fromClock(point: string, now: number): string {
  const match = /^([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d))?$/.exec(point);
  if (!match) return point;
  const date = new Date(now);
  date.setHours(Number(match[1]), Number(match[2]), Number(match[3] ?? 0), 0);
  if (date.getTime() > now) date.setDate(date.getDate() - 1);
  return new Date(Math.min(date.getTime() + 999, now)).toISOString();
}

/** Returns the revision at a point (a revision, a time or an age), with the time of that revision. */
async function resolvePoint(point: string): Promise<Point> {
  const revision = revisionOf(point) ?? (await getHistory<Range>('', { at: fromClock(point, serverNow()) })).revision;
  let time = knownTimes.get(revision);
  if (time === undefined) {
    time = Date.parse((await getHistory<Range>('', { at: revision })).time);
    if (knownTimes.size >= MAX_KNOWN_TIMES) knownTimes.clear();
    knownTimes.set(revision, time);
  }
  return { revision, time };
}

/** A handle of the slider. It follows a parameter of the URL, and replaces a time there by its revision. */
export class Handle {
  /** Keeps its last value while the next one is read. */
  readonly point = new Store<Point | undefined>(undefined);
  readonly error = new Store<ApiError | undefined>(undefined);
  private text: string | undefined;
  private failures = 0;
  private readonly serial = new Serial(
    () => this.resolve(),
    (pending) => markBusy(this, pending),
  );

  constructor(readonly parameter: 'at' | 'from') {}

  /** Follows the URL until the returned function is called. */
  start(): () => void {
    const update = () => {
      const text = route.get().params[this.parameter];
      if (text === this.text) return;
      this.text = text;
      this.failures = 0;
      this.serial.now();
    };
    const retry = () => this.error.get() && this.serial.now();
    this.text = route.get().params[this.parameter];
    this.serial.now();
    const leaveRoute = route.subscribe(update);
    const leaveStream = subscribe({ events() {}, gap: retry, resumed: retry });
    return () => {
      leaveRoute();
      leaveStream();
    };
  }

  private async resolve(): Promise<void> {
    const text = this.text;
    try {
      const point = text ? await resolvePoint(text) : undefined;
      this.point.set(point);
      this.error.set(undefined);
      if (point && text === this.text) setParams({ [this.parameter]: point.revision });
    } catch (thrown) {
      if (text !== this.text) return;
      const error = toApiError(thrown);
      this.point.set(undefined);
      this.error.set(error);
      if (error.temporary && ++this.failures <= MAX_RETRIES) setTimeout(() => this.serial.now(), this.failures * 1000);
    }
  }
}

export const atHandle = new Handle('at');
export const fromHandle = new Handle('from');

/** Returns the revision that views must show, or undefined for the newest. */
export function currentAt(): number | undefined {
  return revisionOf(route.get().params.at);
}

/** Moves the slider to a revision or a time; undefined is live. Adds an entry to the browser's history. */
export function goTo(point: number | string | undefined): void {
  setParams({ at: point }, { push: true });
}

/** Asks the server first, because compaction moves the start of the history. */
export async function goToOldest(): Promise<void> {
  await readExtent(session.get().mode === 'file').catch(() => {});
  goTo(extent.get().oldest + 1);
}

export function useMoment(): Moment {
  const at = useSelection(route, (now) => revisionOf(now.params.at));
  const from = useSelection(route, (now) => revisionOf(now.params.from));
  const file = useSession().mode === 'file';
  return useMemo(() => ({ at, from, live: at === undefined, present: at === undefined && !file }), [at, from, file]);
}

const second = new Store(0);

/** Ticks the clock of live ages until the returned function is called. */
export function startClock(): () => void {
  second.set(serverNow());
  const timer = setInterval(() => document.hidden || second.set(serverNow()), 1000);
  return () => clearInterval(timer);
}

/** Returns the time of the slider's right end in ms. It advances once a second. */
export function useClock(): number {
  return useStore(second) || serverNow();
}

/** Returns the time of the moment in ms. Live, it advances once a second. */
export function useNow(): number {
  const clock = useClock();
  const point = useStore(atHandle.point);
  return useMoment().live || !point ? clock : point.time;
}
