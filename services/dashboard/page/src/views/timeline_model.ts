// The answer of /timeline, and the grouping of its bands.
import { describe, type Marker, type TimedRevision as Point } from '../core/markers';
import { keyOf, type Subject } from '../core/overview';
import type { HistoryEvent } from '../core/types';

export type { Marker, Point, Subject };
export { keyOf };

export interface Span {
  health: 'problem' | 'progressing';
  reason?: string;
  impact?: string;
  from: Point;
  to?: Point;
  count: number;
}

export interface Row extends Subject {
  health: 'problem' | 'progressing' | 'healthy' | 'stopped' | 'deleted';
  lives: { from?: Point; to?: Point }[];
  spans: Span[];
  /** When it was scaled to zero, suspended, cordoned or finished. */
  stops?: Omit<Span, 'health'>[];
  markers: Marker[];
}

export interface Timeline {
  since: Point;
  until: Point;
  remembered?: Point;
  markers: Marker[];
  rows: Row[];
  total: number;
  hidden: string[];
  notes?: string[];
}

export type Line =
  | { type: 'group'; key: string; name: string; rows: Row[] }
  | { type: 'row'; key: string; row: Row }
  | { type: 'fold'; key: string; name: string; rows: Row[]; open: boolean };

/** With up to this many rows, nothing is folded. */
const UNFOLDED_ROWS = 16;

/** Whether the span is a release that a guard reverted before a Problem opened. It starts at that release's change. */
export function isReverted(span: Span): boolean {
  return span.reason === 'ReleaseReverted';
}

export function spanKey(row: Row, span: Span): string {
  return `${keyOf(row)}@${span.from.revision}`;
}

export function msOf(point: Point): number {
  return Date.parse(point.time);
}

export function describeMarker(marker: Marker): string {
  return marker.count > 1 ? `${marker.count} changes, the last: ${describe(marker)}` : describe(marker);
}

/** Returns a row's health at a revision; without one, at the end of the range. */
export function healthAt(row: Row, at: number | undefined): Row['health'] | 'unborn' {
  if (at === undefined) return row.health;
  const covers = ({ from, to }: { from?: Point; to?: Point }) =>
    (from?.revision ?? 0) <= at && at < (to?.revision ?? Infinity);
  if (!row.lives.some(covers)) return (row.lives[0]?.from?.revision ?? 0) > at ? 'unborn' : 'deleted';
  const open = row.spans.filter(covers);
  if (open.length === 0) return row.stops?.some(covers) ? 'stopped' : 'healthy';
  return open.some((span) => span.health === 'problem') ? 'problem' : 'progressing';
}

function isQuiet(row: Row): boolean {
  const untouched = row.markers.every((marker) => marker.type === 'added');
  return (
    untouched &&
    (row.health === 'healthy' || (row.health === 'stopped' && ['jobs', 'pods'].includes(row.resource))) &&
    row.spans.every((span) => span.health !== 'problem')
  );
}

/** Groups rows by namespace, in the order of their first rows, and folds the quiet ones unless `isOpen`. */
export function linesOf(rows: Row[], isOpen: (group: string) => boolean, isPinned: (row: Row) => boolean): Line[] {
  const groups = new Map<string, Row[]>();
  for (const row of rows) {
    const name = row.namespace || 'Nodes';
    if (!groups.get(name)?.push(row)) groups.set(name, [row]);
  }
  const line = (row: Row): Line => ({ type: 'row', key: keyOf(row), row });
  return [...groups].flatMap(([name, all]): Line[] => {
    const quiet = new Set(rows.length > UNFOLDED_ROWS ? all.filter((row) => isQuiet(row) && !isPinned(row)) : []);
    const head: Line = { type: 'group', key: `group ${name}`, name, rows: all };
    if (quiet.size < 2) return [head, ...all.map(line)];
    const open = isOpen(name);
    const fold: Line = { type: 'fold', key: `fold ${name}`, name, rows: [...quiet], open };
    return [head, ...all.filter((row) => !quiet.has(row)).map(line), fold, ...(open ? fold.rows.map(line) : [])];
  });
}

/** Merges markers, which are in order, that would be drawn less than `gap` pixels apart. */
export function mergeMarkers(markers: Marker[], x: (ms: number) => number, gap: number): Marker[] {
  const merged: Marker[] = [];
  let start = -Infinity;
  for (const marker of markers) {
    const last = merged.at(-1);
    const left = x(msOf(marker));
    if (last && left - start < gap) {
      merged[merged.length - 1] = {
        ...marker,
        count: last.count + marker.count,
        first: last.first ?? { revision: last.revision, time: last.time },
      };
    } else {
      merged.push(marker);
      start = left;
    }
  }
  return merged;
}

/** Returns how many pixels between `left` and `right` are further than `radius` from all `centres`, which are in order. */
export function uncovered(left: number, right: number, centres: number[], radius: number): number {
  let free = 0;
  let from = left;
  for (const centre of centres) {
    free += Math.max(Math.min(centre - radius, right) - from, 0);
    from = Math.max(from, centre + radius);
  }
  return free + Math.max(right - from, 0);
}

/** Returns the key of the row that an event is about. Controllers name what they create after its owner. */
function rowKeyOf(event: HistoryEvent, rows: Map<string, Row[]>): string | undefined {
  const named = (name: string) => rows.get(`${event.namespace}/${name}`);
  const own = named(event.name)?.find((row) => keyOf(row) === keyOf(event));
  if (own || !['pods', 'replicasets', 'jobs'].includes(event.resource)) return own && keyOf(own);
  for (let end = event.name.lastIndexOf('-'); end > 0; end = event.name.lastIndexOf('-', end - 1)) {
    const owner = named(event.name.slice(0, end))?.[0];
    if (owner) return keyOf(owner);
  }
  return undefined;
}

/** Returns the times of events for each row's key. */
export function effectsByRow(events: HistoryEvent[], rows: Row[]): Map<string, number[]> {
  const named = new Map<string, Row[]>();
  for (const row of rows) {
    const name = `${row.namespace}/${row.name}`;
    if (!named.get(name)?.push(row)) named.set(name, [row]);
  }
  const effects = new Map<string, number[]>();
  for (const event of events) {
    const key = rowKeyOf(event, named);
    const time = Date.parse(event.time);
    if (key && !effects.get(key)?.push(time)) effects.set(key, [time]);
  }
  return effects;
}
