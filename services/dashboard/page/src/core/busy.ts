import { Store } from './store';

/** The pending reads, and whether each is a detail. */
const blocking = new Map<object, boolean>();
const working = new Set<object>();
const lagging = new Map<object, number>();

/** Whether the view waits for its first answer, or for the answer at another moment. */
export const busy = new Store(false);
/** Whether it waits for more than details. */
export const undrawn = new Store(false);
/** The oldest revision that a live read shows while it is being repeated. Infinity if all are current. */
export const laggingAt = new Store(Infinity);

/** Whether any read is in flight or due, also one in the background. */
export const reading = new Store(false);

export function markReading(read: object, pending: boolean): void {
  if (pending) working.add(read);
  else working.delete(read);
  reading.set(working.size > 0);
}

export function markBusy(read: object, pending: boolean, detail = false): void {
  if (pending) blocking.set(read, detail);
  else blocking.delete(read);
  undrawn.set([...blocking.values()].includes(false));
  busy.set(blocking.size > 0);
}

/** `revision`: the read's drawn answer has all changes up to it. Not set: the answer is current. */
export function markLagging(read: object, revision?: number): void {
  if (revision === undefined) lagging.delete(read);
  else lagging.set(read, revision);
  laggingAt.set(Math.min(...lagging.values()));
}
