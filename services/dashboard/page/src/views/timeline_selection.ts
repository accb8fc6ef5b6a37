// What is selected in the timeline, and what it is connected with.
import { useMemo, useRef } from 'react';
import { getHistory, toApiError } from '../core/api';
import { paramsOf, refOf } from '../core/kinds';
import { useMoment } from '../core/moment';
import { type Query, useQuery, useRead } from '../core/query';
import { setParams, useRoute } from '../core/router';
import { currentSpan } from '../core/span';
import type { Change, Diagnosis, HistoryEvent } from '../core/types';
import { type Trace, useTrace } from './event_detail';
import { effectsByRow, keyOf, type Marker, msOf, type Row, type Span, spanKey, type Timeline } from './timeline_model';

export interface Incident {
  row: Row;
  span: Span;
}

/** What the chart emphasizes. */
export interface Highlight {
  /** The revision and time of the selected change, or of the selected problem's cause. */
  origin?: { revision: number; time: number; namespace: string };
  /** The revisions of a selected group of markers. */
  range?: [number, number];
  incidents: Incident[];
  effects: Map<string, number[]>;
}

/** For a change, the causes of this many later problems are read. */
const MAX_DIAGNOSES = 24;
const PARALLEL_DIAGNOSES = 3;
const NOTHING = { marker: undefined, problem: undefined, row: undefined };

export function clearSelection(): void {
  setParams(NOTHING);
}

export function selectChange(revision: number): void {
  setParams({ ...NOTHING, marker: revision });
}

export function selectMarker({ first, revision, count }: Marker, row?: Row): void {
  if (count > 1 && first) setParams({ ...NOTHING, marker: `${first.revision}-${revision}`, row: row && keyOf(row) });
  else selectChange(revision);
}

export function selectIncident({ row, span }: Incident): void {
  setParams({ ...NOTHING, problem: spanKey(row, span) });
}

function incidentsOf(rows: Row[]): Incident[] {
  return rows.flatMap((row) => row.spans.filter((span) => span.health === 'problem').map((span) => ({ row, span })));
}

/** Returns the problems whose diagnosis names a change as its cause or as what made the cause take effect. */
function useCaused(revision: number | undefined, rows: Row[]): { incidents: Incident[]; partial: boolean } {
  const blamed = useRef(new Map<string, (number | undefined)[]>()).current;
  const marked = ({ row }: Incident) => Number(row.markers.some((marker) => marker.revision === revision));
  const later = incidentsOf(rows)
    .filter(({ span }) => revision && span.from.revision > revision)
    .sort((a, b) => marked(b) - marked(a) || a.span.from.revision - b.span.from.revision);
  const candidates = later.slice(0, MAX_DIAGNOSES);
  const keys = candidates.map(({ row, span }) => spanKey(row, span));
  const read = async (_: unknown, signal: AbortSignal) => {
    const left = candidates.filter(({ row, span }) => !blamed.has(spanKey(row, span)));
    const work = async () => {
      for (let next = left.shift(); next; next = left.shift()) {
        const params = { ...paramsOf(refOf(next.row)), at: next.span.from.revision, output: false, wayBack: false };
        const found = await getHistory<Diagnosis>('/diagnosis', params, signal).catch((error) => {
          if (toApiError(error).temporary) throw error;
          return undefined;
        });
        blamed.set(spanKey(next.row, next.span), [found?.cause?.revision, found?.trigger?.revision]);
      }
    };
    await Promise.all(Array.from({ length: PARALLEL_DIAGNOSES }, work));
    return true;
  };
  const { error } = useRead(keys.length > 0 ? keys.join() : null, read, { timeless: true, concerns: () => false });
  const incidents = candidates.filter(({ row, span }) => blamed.get(spanKey(row, span))?.includes(revision));
  return { incidents, partial: later.length > candidates.length || Boolean(error) };
}

function originOf(
  cause: Change | undefined,
  event: HistoryEvent | undefined,
  markers: Marker[] = [],
): Highlight['origin'] {
  if (event)
    return {
      revision: event.revision,
      time: msOf(event),
      namespace: event.namespace,
    };
  if (!cause) return undefined;
  const { revision, object } = cause;
  // A diagnosis has only whole seconds.
  const time = msOf(markers.find((marker) => marker.revision === revision) ?? cause);
  return {
    revision,
    time,
    namespace: object.namespace,
  };
}

export interface Selection {
  change?: number;
  range?: [number, number];
  /** The row of `range`, if it has one. */
  row?: Row;
  incident?: Incident;
  trace: Query<Trace>;
  diagnosis: Query<Diagnosis>;
  /** The revision that `diagnosis` is of. Not set: the present. */
  diagnosedAt?: number;
  /** Not all later problems were checked for `change`. */
  partial: boolean;
  highlight?: Highlight;
}

export function useSelected(timeline: Timeline | undefined): Selection {
  const { marker = '', problem = '', row: rowKey } = useRoute().params;
  const { live } = useMoment();
  const rows = timeline?.rows;
  const [first, last] = marker.split('-').map(Number);
  const range: Selection['range'] = first && last ? [first, last] : undefined;
  const change = !range && first ? first : undefined;
  const [problemKey, start] = problem.split(/@(?=\d+$)/);
  const covers = ({ from, to }: Span) => from.revision <= Number(start) && Number(start) < (to?.revision ?? Infinity);
  const own = incidentsOf(rows?.filter((row) => keyOf(row) === problemKey) ?? []);
  // A range that starts inside a problem cuts its span.
  const incident =
    own.find(({ span }) => covers(span)) ??
    own.find(
      ({ span }) => span.from.revision <= (timeline?.since.revision ?? 0) + 1 && Number(start) < span.from.revision,
    );
  const open = live && incident && !incident.span.to && currentSpan().following && incident.row.health === 'problem';
  const diagnosedAt = open ? undefined : Number(start);
  const diagnosis = useQuery<Diagnosis>(
    incident ? '/diagnosis' : null,
    incident && { ...paramsOf(refOf(incident.row)), at: diagnosedAt, wayBack: !incident.span.to },
    {
      timeless: true,
      concerns: (event) => !diagnosedAt && (!incident?.row.namespace || event.namespace === incident.row.namespace),
    },
  );
  const trace = useTrace(change);
  const caused = useCaused(change, rows ?? []);
  const items = trace.data?.items;
  const effects = useMemo(
    () => effectsByRow(items?.filter((item) => change && item.revision >= change) ?? [], rows ?? []),
    [items, change, rows],
  );
  const origin = originOf(
    incident && diagnosis.data?.cause,
    items?.find((item) => item.revision === change),
    timeline?.markers,
  );
  const incidents = incident ? [incident] : caused.incidents;
  const highlight = change || range || incident ? { origin, range, incidents, effects } : undefined;
  const row = rows?.find((one) => keyOf(one) === rowKey);
  return { change, range, row, incident, trace, diagnosis, diagnosedAt, partial: caused.partial, highlight };
}
