import { getHistory } from '../core/api';
import { safe } from '../core/format';
import { useRead } from '../core/query';
import { useNamespace, useParam } from '../core/router';
import { fractionOf, type Span } from '../core/scale';
import { spanParams } from '../core/span';

interface TimedRevision {
  revision: number;
  time: string;
}

export interface Marker extends TimedRevision {
  author: string;
  type: 'added' | 'modified' | 'deleted';
  object: { kind: string; name: string };
  count: number;
}

export interface Trouble {
  from: TimedRevision;
  to?: TimedRevision;
}

/** What the slider's track shows. */
export interface Marks {
  markers: Marker[];
  trouble: Trouble[];
}

const NONE: Marks = { markers: [], trouble: [] };
const VERBS = { added: 'created', modified: 'changed', deleted: 'deleted' };
const SNAP_PIXELS = 5;

export function useMarks(): Marks {
  const namespace = useNamespace();
  const [range] = useParam('range');
  const query = useRead(
    `${namespace}/${range}`,
    (_, signal) => getHistory<Marks>('/timeline', { rows: false, namespace, ...spanParams() }, signal),
    { timeless: true, keep: true, background: true, pauseMs: 1000, concerns: (event) => event.resource !== 'events' },
  );
  return query.data ?? NONE;
}

/** Returns the marker or the short problem that is within a few pixels of `x`, with words for it. */
export function markAt(marks: Marks, span: Span, width: number, x: number) {
  const pixelOf = (point: TimedRevision) => fractionOf(span, Date.parse(point.time)) * width;
  const candidates = [
    ...marks.markers.map((marker) => {
      const more = marker.count > 1 ? `, after ${marker.count - 1} more` : '';
      const { author, type, object } = marker;
      return { point: marker, text: safe(`${author} ${VERBS[type]} ${object.kind} ${object.name}${more}`) };
    }),
    ...marks.trouble.map(({ from }) => ({ point: from, text: 'A problem began' })),
  ];
  let best: { revision: number; time: number; text: string } | undefined;
  let distance = SNAP_PIXELS;
  for (const { point, text } of candidates) {
    if (Math.abs(pixelOf(point) - x) > distance) continue;
    distance = Math.abs(pixelOf(point) - x);
    best = { revision: point.revision, time: Date.parse(point.time), text };
  }
  return best;
}
