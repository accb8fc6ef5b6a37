// Moves the slider's handles: by dragging, by steps and by playing.

import { getEvents, getHistory, toApiError } from '../core/api';
import { markBusy } from '../core/busy';
import { extent, readExtent, serverNow } from '../core/live';
import { changeBeside, readEvent, type TimedRevision } from '../core/markers';
import { atHandle, currentAt, goTo, revisionOf } from '../core/moment';
import { hrefOf, navigate, pushEntry, route, setParams } from '../core/router';
import { Serial } from '../core/serial';
import { session } from '../core/session';
import { currentSpan, setSpan } from '../core/span';
import { Store } from '../core/store';
import type { Range } from '../core/types';

export type HandleName = 'at' | 'from';

export const SPEEDS = [0.25, 0.5, 1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600];
const PLAY_TICK_MS = 50;
const DEFAULT_REPLAY_MS = 40_000;
const REMARK_MS = 6000;

/** Where the user has put a handle. Its revision may be older than that, or not be known yet. */
export const cursor = new Store<{ handle: HandleName; time: number } | undefined>(undefined);
export const playing = new Store(false);
/** The speed that the user chose, or 0. */
export const chosenSpeed = new Store(0);
/** What the last step found, or why it failed. */
export const remark = new Store('');

let remarkTimer: number | undefined;
let playTimer: number | undefined;
let ownMove = false;
/** Counts the actions that overrule steps which are waiting or being read. */
let interruptions = 0;

function showRemark(text: string): void {
  clearTimeout(remarkTimer);
  remark.set(text);
  remarkTimer = setTimeout(() => remark.set(''), REMARK_MS);
}

const seeker: Serial = new Serial(
  async () => {
    const asked = cursor.get();
    if (!asked) return;
    try {
      const { revision } = await getHistory<Range>('', { at: new Date(asked.time).toISOString() });
      if (cursor.get()?.handle !== asked.handle) return;
      ownMove = true;
      setParams({ [asked.handle]: revision });
      ownMove = false;
    } catch (error) {
      if (toApiError(error).code === 410) {
        // Compaction has moved the start of the history: the handle goes to the new one.
        await readExtent(session.get().mode === 'file').catch(() => {});
        const held = cursor.get();
        if (held && asked.time <= extent.get().oldestTime) return seek(held.handle, held.time);
      }
      release();
      showRemark(toApiError(error).message);
    }
  },
  (pending) => markBusy(seeker, pending),
);

function pause(): void {
  clearInterval(playTimer);
  playing.set(false);
}

function interrupt(): void {
  interruptions++;
  steps.length = 0;
}

function release(): void {
  pause();
  remark.set('');
  cursor.set(undefined);
}

/** Ends playing when something else moves the slider, such as a link or the browser's Back. */
export function startTravel(): () => void {
  let last = route.get().params;
  const leave = route.subscribe(() => {
    const now = route.get().params;
    if (!ownMove && (now.at !== last.at || now.from !== last.from)) release();
    last = now;
  });
  addEventListener('popstate', interrupt);
  return () => {
    removeEventListener('popstate', interrupt);
    leave();
    release();
  };
}

/** Starts a drag or a click: one entry of the browser's history for all of its moves. */
export function grab(handle: HandleName): void {
  interrupt();
  pause();
  if (handle === 'from' && route.get().path[0] !== 'diff') navigate(hrefOf(['diff']));
  else pushEntry();
}

export function seek(handle: HandleName, time: number): void {
  remark.set('');
  // The history's first time has microseconds, and a time before it may be compacted.
  cursor.set({ handle, time: Math.max(time, extent.get().oldestTime + 1) });
  seeker.now();
}

/** Puts a handle on a revision. Without one, `at` goes live. */
export function place(handle: HandleName, revision?: number): void {
  release();
  setParams({ [handle]: revision });
}

export function goLive(): void {
  interrupt();
  moveToEnd();
}

function moveToEnd(): void {
  release();
  const { start, end, following } = currentSpan();
  goTo(undefined);
  if (!following) setSpan(serverNow() - (end - start), serverNow() + 1);
}

/** Moves a narrowed range so that it contains a time. */
function reveal(time: number): void {
  const { start, end, following } = currentSpan();
  if (time >= start && (time <= end || following)) return;
  setSpan(time - (end - start) / 2, time + (end - start) / 2);
}

export function timeOfSlider(): number {
  const held = cursor.get();
  if (held?.handle === 'at') return held.time;
  return currentAt() === undefined ? serverNow() : (atHandle.point.get()?.time ?? serverNow());
}

/** Narrows or widens the range around the slider. */
export function zoom(factor: number): void {
  const span = currentSpan();
  const time = timeOfSlider();
  const middle = time < span.start || (time > span.end && !span.following) ? (span.start + span.end) / 2 : time;
  const half = ((span.end - span.start) * factor) / 2;
  setSpan(middle - half, middle + half);
}

/** Asks the server for the neighbour of a revision, because revisions jump at a restore. */
async function neighbour(from: number | undefined, by: 1 | -1, people: boolean): Promise<TimedRevision | undefined> {
  const { oldest, newest } = extent.get();
  if (by > 0 ? from === undefined || from >= newest : (from ?? newest) <= oldest + 1) return undefined;
  if (people) return changeBeside(from, by, route.get().params.ns);
  const range =
    by > 0 ? { since: from, until: newest, limit: 1 } : { until: Math.min(from ?? newest, newest + 1) - 1, last: 1 };
  return (await getEvents({ ...range, changes: false }))[0];
}

const MAX_WAITING_STEPS = 4;
const steps: { handle: HandleName; by: 1 | -1; people: boolean }[] = [];

async function takeStep({ handle, by, people }: (typeof steps)[number]): Promise<void> {
  const before = interruptions;
  const event = await neighbour(revisionOf(route.get().params[handle]), by, people);
  if (before !== interruptions) return;
  if (event) {
    place(handle, event.revision);
    reveal(Date.parse(event.time));
    void readEvent(event.revision).then(
      (read) => route.get().params[handle] === String(event.revision) && showRemark(read?.sentence ?? ''),
    );
  } else if (by < 0) showRemark(people ? 'No earlier change by a person' : 'The history starts here');
  else if (handle === 'at') moveToEnd();
}

const stepper: Serial = new Serial(
  async () => {
    for (let next = steps.shift(); next; next = steps.shift()) {
      await takeStep(next).catch((error) => showRemark(toApiError(error).message));
    }
  },
  (pending) => markBusy(stepper, pending),
);

/** Moves a handle to the next or the previous revision, or with `people`, change by a person. */
export function step(by: 1 | -1, people: boolean, handle: HandleName = 'at'): void {
  pause();
  if (handle === 'at' && by < 0 && currentAt() === undefined) pushEntry();
  if (steps.length < MAX_WAITING_STEPS) steps.push({ handle, by, people });
  stepper.now();
}

/** Returns the chosen speed, or one that plays a range of this length in about half a minute. */
export function speedFor(chosen: number, length: number): number {
  return chosen || (SPEEDS.find((speed) => speed >= Math.max(length / DEFAULT_REPLAY_MS, 1)) ?? 3600);
}

/** Plays from the slider, or from the range's start if it is live, up to the present. */
export function togglePlay(): void {
  if (playing.get()) {
    pause();
    return;
  }
  interrupt();
  const span = currentSpan();
  let time = currentAt() === undefined ? span.start : timeOfSlider();
  let last = performance.now();
  pushEntry();
  playing.set(true);
  playTimer = setInterval(() => {
    const now = performance.now();
    if (!document.hidden) time += (now - last) * speedFor(chosenSpeed.get(), span.end - span.start);
    last = now;
    if (document.hidden) return;
    if (time >= serverNow()) return goLive();
    seek('at', time);
    reveal(time);
  }, PLAY_TICK_MS);
}

/** Shows or removes the second handle. It starts just before the latest change by a person. */
export async function toggleCompare(): Promise<void> {
  release();
  const { params, path } = route.get();
  if (params.from) {
    if (path[0] === 'diff') navigate(hrefOf([], { from: undefined }));
    else setParams({ from: undefined });
    return;
  }
  const at = currentAt();
  const before = interruptions;
  const change = await changeBeside(at && at + 1, -1, params.ns).catch(() => undefined);
  if (before !== interruptions) return;
  const from = Math.max(change ? change.revision - 1 : 0, extent.get().oldest, 1);
  navigate(hrefOf(['diff'], { from }));
}
