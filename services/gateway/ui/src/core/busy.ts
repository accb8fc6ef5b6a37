import { Store } from './store';

const reads = new Set<object>();

/** Whether a read that the view depends on is requested or in progress. */
export const busy = new Store(false);

export function markBusy(read: object, pending: boolean): void {
  if (pending) reads.add(read);
  else reads.delete(read);
  busy.set(reads.size > 0);
}
