// What is selected in the timeline, and what it is connected with.
import { useMemo } from 'react';
import { type Causes, MAX_CAUSES, useCauses } from '../core/causes';
import { paramsOf, refOf } from '../core/kinds';
import { extent, isOld } from '../core/live';
import { useMoment } from '../core/moment';
import { type Query, useQuery } from '../core/query';
import { setParams, useRoute } from '../core/router';
import { currentSpan } from '../core/span';
import type { Change, Diagnosis, HistoryEvent } from '../core/types';
import { type Trace, useTrace } from './event_detail';
import {
  effectsByRow,
  isReverted,
  keyOf,
  type Marker,
  msOf,
  type Row,
  type Span,
  spanKey,
  type Timeline,
} from './timeline_model';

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

/** Reads the causes of the newest problems; with a selected change, first of those that it may have led to. */
function useCaused(revision: number | undefined, rows: Row[]) {
  const { live } = useMoment();
  const all = incidentsOf(rows)
    .filter(({ span }) => !isReverted(span))
    .filter(({ span }) => span.from.revision > extent.get().oldest || !span.to)
    .sort((a, b) => b.span.from.revision - a.span.from.revision);
  const marked = ({ row }: Incident) => Number(row.markers.some((marker) => marker.revision === revision));
  const later = all
    .filter(({ span }) => revision && span.from.revision > revision)
    .sort((a, b) => marked(b) - marked(a) || a.span.from.revision - b.span.from.revision);
  const current = live && currentSpan().following;
  const { causes, failed } = useCauses(
    [...new Set([...later, ...all])].map(({ row, span }) => ({
      key: spanKey(row, span),
      subject: row,
      at: current && !span.to ? undefined : span.from.revision,
    })),
  );
  const incidents = later.filter(({ row, span }) => {
    const { cause, trigger } = causes.get(spanKey(row, span)) ?? {};
    return cause?.revision === revision || trigger?.revision === revision;
  });
  return { causes, incidents, partial: later.length > MAX_CAUSES || failed };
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
  /** By the key of a span. */
  causes: Causes;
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
    incident && !isReverted(incident.span) && !isOld(diagnosedAt) ? '/diagnosis' : null,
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
  const { causes, partial } = caused;
  if (incident && diagnosis.data) causes.set(spanKey(incident.row, incident.span), diagnosis.data);
  return { change, range, row, incident, trace, diagnosis, diagnosedAt, partial, causes, highlight };
}
