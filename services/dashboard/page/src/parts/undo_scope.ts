// An undo covers the entire command that made a change. This finds out when that is more than one object.
import { getEvents } from '../core/api';
import { extent } from '../core/live';
import { useRead } from '../core/query';
import type { HistoryEvent } from '../core/types';

/** Other changes of a command are sought this many revisions around a change. The plan of an undo finds all. */
const NEARBY = 300;

/** The requests of one command have IDs of the form COMMAND+NUMBER. */
function commandOf({ requestId = '' }: HistoryEvent): string {
  return requestId.replace(/\+[^+]*$/, '');
}

/** Returns whether the command of a change is known to have changed other objects too. */
export function useHasSiblings(event: HistoryEvent | undefined): boolean {
  const isSibling = (other: HistoryEvent) =>
    event !== undefined &&
    other.user === event.user &&
    other.uid !== event.uid &&
    commandOf(other) === commandOf(event);
  // A single request changes several objects only if it deletes a collection.
  const possible = event?.requestId && (event.requestId.includes('+') || event.type === 'deleted');
  const revision = event?.revision ?? 0;
  const read = async (_: unknown, signal: AbortSignal) => {
    const range = {
      since: Math.max(revision - NEARBY, extent.get().oldest),
      until: Math.min(revision + NEARBY, Math.max(extent.get().newest, revision)),
    };
    return (await getEvents({ ...range, people: true, changes: false }, signal)).some(isSibling);
  };
  const options = { timeless: true, background: true, detail: true, concerns: isSibling };
  return useRead(possible ? String(revision) : null, read, options).data ?? false;
}
