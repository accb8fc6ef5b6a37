// The changes and problems that a workload's, route's or node's graph, charts and logs mark.
import { getHistory } from '../../core/api';
import { causeLabel, describeChange } from '../../core/causes';
import { safe, shownName } from '../../core/format';
import { findKind, isRoute, refOf } from '../../core/kinds';
import { isAuthored } from '../../core/markers';
import { keyOf, type Subject } from '../../core/overview';
import { reasonWords } from '../../core/problem';
import { isProblem, useRead } from '../../core/query';
import type { Release } from '../../core/releases';
import { useParam } from '../../core/router';
import { spanParams } from '../../core/span';
import type { Diagnosis, HistoryEvent } from '../../core/types';
import { describeMarker, msOf, type Timeline } from '../timeline_model';
import type { Box, Graph } from './types';

export interface Mark {
  type: 'change' | 'problem' | 'resolved';
  revision: number;
  /** In ms. */
  time: number;
  /** The end of a problem that is over. */
  end?: number;
  text: string;
}

function marksIn({ rows, markers }: Timeline, subject: Omit<Subject, 'kind'>): Mark[] {
  const key = keyOf(subject);
  const row = rows.find((one) => keyOf(one) === key);
  const problems = row?.spans.filter(({ health }) => health === 'problem') ?? [];
  // A node has a row only if it had a problem.
  const own = row?.markers ?? markers.filter(({ object }) => keyOf(object) === key);
  // Any change in a route's namespace can affect its requests, also one of a backend's database.
  const changes = isRoute(refOf(subject).resource) ? markers : own;
  const marks = changes.map(
    (one): Mark => ({ type: 'change', revision: one.revision, time: msOf(one), text: safe(describeMarker(one)) }),
  );
  for (const { from, to, reason = '' } of problems) {
    marks.push({
      type: 'problem',
      revision: from.revision,
      time: msOf(from),
      end: to && msOf(to),
      text: `Problem: ${reasonWords(reason)}`,
    });
    if (to && !problems.some((next) => next.from.revision === to.revision))
      marks.push({ type: 'resolved', revision: to.revision, time: msOf(to), text: 'The problem ended' });
  }
  return marks.sort((a, b) => a.revision - b.revision);
}

/** Returns the marks in the slider's range, oldest first. */
export function useMarks(subject: Omit<Subject, 'kind'>, { cause }: Partial<Diagnosis> = {}): Mark[] {
  const { namespace, name } = subject;
  const [range] = useParam('range');
  const read = async (_: unknown, signal: AbortSignal) =>
    marksIn(
      await getHistory('/timeline', { namespace, search: name.slice(0, 80), programs: true, ...spanParams() }, signal),
      subject,
    );
  const concerns = (event: HistoryEvent) => event.namespace === namespace && (isAuthored(event) || isProblem(event));
  const options = { timeless: true, keep: true, background: true, detail: true, pauseMs: 1000, concerns };
  const marks = useRead(`${keyOf(subject)} ${range}`, read, options).data ?? [];
  if (!cause || marks.some(({ revision }) => revision === cause.revision)) return marks;
  const foreign: Mark = { type: 'change', revision: cause.revision, time: msOf(cause), text: describeChange(cause) };
  return [...marks, foreign].sort((a, b) => a.revision - b.revision);
}

/** Keeps one mark of each release: that of its last own change, which precedes a guard's revert. */
export function foldMarks(marks: Mark[], releases: Release[]): Mark[] {
  return releases.reduce((all, { revision, revisions, changes, author, outcomeText }) => {
    const own = all.filter((mark) => mark.type === 'change' && revisions.includes(mark.revision));
    const last = Math.max(...changes.map((change) => change.revision));
    const kept = own.find((mark) => mark.revision >= last) ?? own.at(-1);
    const text = safe(`Release ${revision} by ${shownName(author)}: ${outcomeText}`);
    return all
      .filter((mark) => mark === kept || !own.includes(mark))
      .map((mark) => (mark === kept ? { ...mark, text } : mark));
  }, marks);
}

/** Returns the graph with a mark on the object whose change is the cause. It gets a box if it has none. */
export function withCause(graph: Graph, diagnosis?: Diagnosis): Graph {
  if (!diagnosis?.cause) return graph;
  const { object } = diagnosis.cause;
  const cause = { label: causeLabel(diagnosis), text: describeChange(diagnosis.cause) };
  const own = graph.boxes.find((box) => JSON.stringify(refOf(box)) === JSON.stringify(refOf(object)));
  if (own) return { ...graph, boxes: graph.boxes.map((box) => (box === own ? { ...box, cause } : box)) };
  const { group = '', plural: resource = '' } = findKind(object) ?? {};
  const elsewhere = object.namespace && object.namespace !== graph.subject.namespace;
  const state = elsewhere ? `${object.kind} in ${object.namespace}` : object.kind;
  const box: Box = { ...object, group, resource, id: 'cause', role: 'input', health: 'unknown', state, cause };
  const from = graph.boxes.find(({ role }) => role === 'workload')?.id ?? '';
  return { ...graph, boxes: [...graph.boxes, box], edges: [...graph.edges, { from, to: box.id }] };
}
