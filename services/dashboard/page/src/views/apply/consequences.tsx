// What an apply has written, and what follows from it, live.
import { useState } from 'react';
import { getEvents, getHistory } from '../../core/api';
import { count, safe } from '../../core/format';
import { isWorkload, type Named, refOf } from '../../core/kinds';
import { useRead } from '../../core/query';
import { pathOf } from '../../core/router';
import type { HistoryEvent, State } from '../../core/types';
import { Explanation } from '../../parts/explanation';
import { type Health, HealthMark } from '../../parts/health';
import { Link, ObjectLink } from '../../parts/link';
import { Sentence } from '../../parts/sentence';
import { Loaded, Note } from '../../parts/states';
import { Time } from '../../parts/text';
import { UndoButton } from '../../parts/undo';
import { keyOf } from '../object/reads';
import { checkAgain } from './draft';
import type { Marked } from './editor';
import type { Outcome } from './plan';
import { Remarks, StepName } from './review';

type Workload = Named & { health: Health; state: string; ready: number; desired: number };

const MAX_TRACED = 16;
const MAX_NAMESPACES = 8;
const MAX_EFFECTS = 40;
const MAX_ROWS = 6;
const MAX_EXPLAINED = 3;
const PAUSE_MS = 1000;
const RESULTS = {
  created: ['Created', 'healthy'],
  changed: ['Changed', 'accent'],
  unchanged: ['Unchanged', ''],
  written: ['Applied', 'accent'],
  failed: ['Failed', 'problem'],
  unknown: ['No answer', 'progressing'],
  skipped: ['Not applied', ''],
};

const namedOf = ({ step }: Outcome): Named => ({
  resource: step.kind?.resource,
  namespace: step.namespace,
  name: step.manifest.name,
});

export const failuresOf = (outcomes: Outcome[]): Marked[] =>
  outcomes.flatMap(({ errors }) => errors.map((remark): Marked => ({ ...remark, severity: 'error' })));

/** Returns the effects up to `at`, oldest first. Of a large manifest, it prefers those of the workloads. */
async function traceEffects(written: Outcome[], at: number | undefined, signal: AbortSignal): Promise<HistoryEvent[]> {
  const runs = (outcome: Outcome) => Number(isWorkload(refOf(namedOf(outcome)).resource));
  const found = new Map<number, HistoryEvent>();
  for (const { revision } of [...written].sort((a, b) => runs(b) - runs(a)).slice(0, MAX_TRACED)) {
    const { items } = await getHistory<State<HistoryEvent>>('/causes', { revision, direction: 'effects' }, signal);
    for (const item of items) found.set(item.revision, item);
  }
  return [...found.values()]
    .filter((event) => !event.byPerson && event.kind !== 'Event' && event.revision <= (at ?? Infinity))
    .sort((a, b) => a.revision - b.revision);
}

/** Returns the latest effects, newest first, and the number of the others. */
async function readEffects(written: Outcome[], at: number | undefined, signal: AbortSignal) {
  // Each step of a rollout changes a status. Keeps only the last change of each object.
  const traced = await traceEffects(written, at, signal);
  const latest = new Map(traced.map((event) => [event.type === 'modified' ? event.uid : event.revision, event]));
  const effects = [...latest.values()].sort((a, b) => b.revision - a.revision);
  const shown = effects.slice(0, MAX_EFFECTS);
  const [newest, oldest] = [shown[0], shown[shown.length - 1]];
  if (!newest || !oldest) return { shown, omitted: 0 };
  // The sentences of /events also have the values. That route needs the permission to watch.
  const name = [...new Set(shown.map((event) => event.name))].join();
  const detailed = await getEvents({ since: oldest.revision - 1, until: newest.revision, name }, signal).catch(
    () => [],
  );
  const byRevision = new Map(detailed.map((event) => [event.revision, event]));
  return {
    shown: shown.map((event) => byRevision.get(event.revision) ?? event),
    omitted: effects.length - shown.length,
  };
}

async function readWorkloads(namespaces: string[], at: number | undefined, signal: AbortSignal): Promise<Workload[]> {
  const out: Workload[] = [];
  for (const namespace of namespaces.slice(0, MAX_NAMESPACES)) {
    const params = { namespace, at, part: 'workloads', limit: 200, partial: true };
    const { groups } = await getHistory<{ groups: { workloads: Workload[] }[] }>('/overview', params, signal);
    out.push(...groups.flatMap((group) => group.workloads));
  }
  return out;
}

function Effects({ written, concerns }: { written: Outcome[]; concerns(event: HistoryEvent): boolean }) {
  const key = written.map(({ revision }) => revision).join();
  const query = useRead(key, (at, signal) => readEffects(written, at, signal), { concerns, pauseMs: PAUSE_MS });
  return (
    <section className="apply-effects" aria-label="What followed">
      <h3>What followed</h3>
      <Loaded query={query}>
        {({ shown, omitted }) => (
          <ol>
            {shown.map((event) => (
              <li key={event.revision}>
                <Time time={event.time} />
                <Link to={pathOf('object', refOf(event))} params={{ change: event.revision }}>
                  <Sentence event={event} />
                </Link>
              </li>
            ))}
            {omitted > 0 && <li>and {count(omitted, 'earlier change')}</li>}
            {shown.length === 0 && <li>No other object has changed because of it so far.</li>}
          </ol>
        )}
      </Loaded>
      {written.length > MAX_TRACED && (
        <Note>These are the effects of {MAX_TRACED} of the objects. Events has all.</Note>
      )}
    </section>
  );
}

function OutcomeRow({ outcome, workload, explained }: { outcome: Outcome; workload?: Workload; explained: boolean }) {
  const [word, tone] = RESULTS[outcome.result];
  const exists = outcome.result !== 'failed' && outcome.result !== 'skipped';
  return (
    <li>
      <div className="apply-step">
        <span className="apply-action">
          <span className={`badge ${tone}`}>{word}</span>
        </span>
        <span className="grow">
          {exists ? <ObjectLink object={namedOf(outcome)} /> : <StepName step={outcome.step} />}{' '}
          {outcome.step.namespace && <span className="faint">in {safe(outcome.step.namespace)}</span>}
        </span>
        {workload && (
          <HealthMark health={workload.health} label={`${workload.state} · ${workload.ready}/${workload.desired}`} />
        )}
      </div>
      {workload && explained && (
        <div className="card-body">
          <Explanation object={refOf(workload)} bare />
        </div>
      )}
    </li>
  );
}

function summaryOf(outcomes: Outcome[]): string {
  const written = outcomes.filter(({ revision, result }) => revision || result === 'written').length;
  const stop = outcomes.find(({ errors }) => errors.length > 0);
  if (!stop)
    return written ? `Applied: ${count(written, 'object')} created or changed.` : 'Applied: no object changed.';
  const name = safe(`${stop.step.manifest.kind} ${stop.step.manifest.name}`);
  const skipped = outcomes.filter(({ result }) => result === 'skipped').length;
  const reason = stop.result === 'unknown' ? `${name} got no answer, and may have been applied` : `${name} was refused`;
  const rest = skipped ? `; ${skipped} after it ${skipped > 1 ? "weren't" : "wasn't"} applied` : '';
  return `Stopped: ${reason}. ${count(written, 'object was', 'objects were')} created or changed before it${rest}.`;
}

export function Consequences({ outcomes, onLine }: { outcomes: Outcome[]; onLine(line: number): void }) {
  const written = outcomes.filter(({ revision }) => revision);
  const namespaces = [...new Set(outcomes.map(({ step }) => step.namespace))].filter(Boolean);
  const concerns = ({ namespace }: HistoryEvent) => namespace === '' || namespaces.includes(namespace);
  const { data = [] } = useRead(namespaces.join(), (at, signal) => readWorkloads(namespaces, at, signal), {
    concerns,
    pauseMs: PAUSE_MS,
  });
  const workloads = new Map(data.map((workload) => [keyOf(refOf(workload)), workload]));
  const rows = outcomes.map((outcome) => ({ outcome, workload: workloads.get(keyOf(refOf(namedOf(outcome)))) }));
  const explained = rows.filter(({ workload }) => workload?.health === 'problem').slice(0, MAX_EXPLAINED);
  const rank = ({ outcome, workload }: (typeof rows)[number]) =>
    outcome.errors.length > 0 ? 0 : outcome.result === 'unchanged' ? 3 : workload ? 1 : 2;
  const first = written[0]?.revision;
  rows.sort((a, b) => rank(a) - rank(b));
  // A long list would push the effects off the screen. After a failure, each row matters.
  const [all, setAll] = useState(failuresOf(outcomes).length > 0);
  const shown = all || rows.length <= MAX_ROWS + 1 ? rows : rows.slice(0, MAX_ROWS);
  return (
    <>
      <div className="apply-results">
        <Remarks marks={failuresOf(outcomes)} onLine={onLine} />
        <ul className="apply-steps" aria-label="Objects">
          {shown.map((row) => (
            <OutcomeRow key={keyOf(refOf(namedOf(row.outcome)))} {...row} explained={explained.includes(row)} />
          ))}
          {shown.length < rows.length && (
            <li>
              <button type="button" className="apply-step link" onClick={() => setAll(true)}>
                Show all {rows.length} objects
              </button>
            </li>
          )}
        </ul>
        {first && <Effects written={written} concerns={concerns} />}
      </div>
      <footer className="apply-footer">
        <div className="toolbar">
          <span className="grow apply-summary" role="status">
            {summaryOf(outcomes)}
          </span>
          <button type="button" className="button quiet" onClick={checkAgain}>
            Check again
          </button>
          {first && <UndoButton revision={first} />}
        </div>
      </footer>
    </>
  );
}
