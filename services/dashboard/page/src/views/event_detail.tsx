import './event_detail.css';
import { type ReactNode, useEffect, useRef, useState } from 'react';
import { count, formatDuration, safe, shownName, toMs } from '../core/format';
import { isOld } from '../core/live';
import { goTo, useMoment } from '../core/moment';
import { PHRASE } from '../core/phrases';
import { isProblem, type Query, useQuery } from '../core/query';
import { useParam } from '../core/router';
import type { HistoryEvent } from '../core/types';
import { FieldChanges } from '../parts/changes';
import { HealthMark } from '../parts/health';
import { Icon } from '../parts/icon';
import { ObjectLink } from '../parts/link';
import { Sentence } from '../parts/sentence';
import { Loaded, Note } from '../parts/states';
import { Time } from '../parts/text';
import { UndoButton } from '../parts/undo';

export interface Trace {
  items: HistoryEvent[];
}

const SHOWN_RELATIVES = 8;
const MAX_FIELDS = 200;
/** Intermediate resources, hidden by default. */
const PLUMBING = ['events', 'endpoints', 'endpointslices', 'controllerrevisions', 'lastoutputs', 'leases'];

/** Reads the recorded causes and effects of a revision, and follows new effects. */
export function useTrace(revision: number | undefined): Query<Trace> {
  const known = useRef<Set<number>>();
  const query = useQuery<Trace>(
    revision ? '/causes' : null,
    { revision, changes: true },
    {
      timeless: true,
      concerns: (event) =>
        Boolean(event.cause?.revisions.some((cause) => known.current?.has(cause) ?? cause >= (revision ?? 0))),
    },
  );
  useEffect(() => {
    known.current = query.data && new Set(query.data.items.map((item) => item.revision));
  }, [query.data]);
  return query;
}

/** The start of an author's name: one letter would confuse ann and alex. */
export function Avatar({ name, program }: { name: string; program?: boolean }) {
  return (
    <span className={program ? 'event-avatar program' : 'event-avatar'} aria-hidden="true">
      {safe([...(program ? name.replace(/^.*[:/ ]/, '') : shownName(name))].slice(0, 2).join('') || '?')}
    </span>
  );
}

/** Marks people's changes and problems. */
export function EventMark({ event }: { event: HistoryEvent }) {
  if (event.byPerson) return <Avatar name={event.author} />;
  if (!isProblem(event)) return <span className="event-dot" />;
  return (
    <span className="event-health">
      <HealthMark health={event.type === 'deleted' ? 'healthy' : 'problem'} />
    </span>
  );
}

/** Takes the focus when a key has chosen the subject, and gives it back at the end. */
function useFocus(subject: unknown) {
  const ref = useRef<HTMLElement>(null);
  const opener = useRef<HTMLElement>();
  const isLost = () => document.activeElement === document.body;
  // biome-ignore lint/correctness/useExhaustiveDependencies: runs for each new subject
  useEffect(() => {
    const active = document.activeElement;
    const outside = active instanceof HTMLButtonElement && !ref.current?.contains(active);
    if (outside) opener.current = active;
    if (outside ? active.matches(':focus-visible') : opener.current && isLost()) ref.current?.focus();
  }, [subject]);
  // biome-ignore lint/correctness/useExhaustiveDependencies: runs once, at the end
  useEffect(() => () => void (isLost() && opener.current?.focus({ preventScroll: true })), []);
  return ref;
}

interface PaneProps {
  title: string;
  /** Changes with the selection. */
  subject?: string;
  onClose(): void;
  children: ReactNode;
}

/** The pane beside a view. Escape closes it. */
export function Pane({ title, subject, onClose, children }: PaneProps) {
  const [undo] = useParam('undo');
  const ref = useFocus(subject);
  useEffect(() => {
    const onKey = (event: KeyboardEvent) => event.key === 'Escape' && !undo && onClose();
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, [onClose, undo]);
  return (
    <aside ref={ref} tabIndex={-1} className="card event-pane" aria-label={title}>
      <header>
        <h2 className="grow clip">{title}</h2>
        <button type="button" className="button quiet square" aria-label="Close" onClick={onClose}>
          <Icon name="close" />
        </button>
      </header>
      <div className="event-pane-body">{children}</div>
    </aside>
  );
}

interface ChainProps {
  events: HistoryEvent[];
  /** Times are relative to this one. */
  origin?: string;
  onSelect(revision: number): void;
}

/** Events below each other. Those after the slider's moment are dimmed. */
export function Chain({ events, origin, onSelect }: ChainProps) {
  const { at = Infinity } = useMoment();
  const offset = (time: string) => {
    const ms = toMs(time) - toMs(origin ?? time);
    return `${ms < 0 ? '−' : '+'}${Math.abs(ms) < 10_000 ? `${(Math.abs(ms) / 1000).toFixed(1)} s` : formatDuration(Math.abs(ms))}`;
  };
  return (
    <ol className="event-chain">
      {events.map((event) => (
        <li key={event.revision} className={event.revision > at ? 'later' : undefined}>
          <button type="button" onClick={() => onSelect(event.revision)}>
            <EventMark event={event} />
            <span className="grow">
              <Sentence event={event} />
            </span>
            <span className="faint number">{origin ? offset(event.time) : <Time time={event.time} />}</span>
          </button>
        </li>
      ))}
    </ol>
  );
}

const OUTCOMES = [PHRASE.crashed, PHRASE.isReady, PHRASE.fitsNowhere, PHRASE.outOfMemory];

function Relatives({ title, events, ...rest }: ChainProps & { title: string }) {
  const [all, setAll] = useState(false);
  const significant = events.filter(
    (event) =>
      !PLUMBING.includes(event.resource) &&
      (!event.routine || OUTCOMES.some((words) => event.sentence?.includes(` ${words}`))),
  );
  const shown = all ? events : (significant.length > 0 ? significant : events).slice(0, SHOWN_RELATIVES);
  if (events.length === 0) return null;
  return (
    <section aria-label={title}>
      <h3>{title}</h3>
      <Chain events={shown} {...rest} />
      {shown.length < events.length && (
        <button type="button" className="link" onClick={() => setAll(true)}>
          Show all {count(events.length, 'event')}
        </button>
      )}
    </section>
  );
}

function Difference({ event }: { event: HistoryEvent }) {
  if (event.type !== 'modified') return null;
  const changes = event.changes?.filter((change) => !change.path.endsWith('/last-applied-configuration]'));
  return (
    <section aria-label="Difference">
      <h3>Difference</h3>
      {changes && <FieldChanges changes={changes} max={MAX_FIELDS} />}
      {!changes && <pre className="muted">{safe(event.changed.join('\n'))}</pre>}
      {!changes && (
        <Note icon="lock">
          {event.resource === 'secrets'
            ? 'Events have no values of Secrets.'
            : 'The old values are no longer in the history.'}
        </Note>
      )}
    </section>
  );
}

interface DetailProps {
  revision: number;
  trace: Query<Trace>;
  onSelect(revision: number): void;
  /** Further sections, before the causes and effects. */
  children?: ReactNode;
}

/** One event: its difference, its causes and effects, and the undo of a person's change. */
export function EventDetail({ revision, trace, onSelect, children }: DetailProps) {
  const draw = ({ items }: Trace) => {
    const event = items.find((item) => item.revision === revision);
    if (!event) return null;
    const relatives = { origin: event.time, onSelect };
    return (
      <>
        <section>
          <p className="event-headline">
            <Sentence event={event} brief />
          </p>
          <p className="muted">
            <ObjectLink object={event} withNamespace params={event.type === 'deleted' ? { at: revision - 1 } : {}} /> ·{' '}
            <Time time={event.time} /> · revision {revision}
          </p>
          {event.byPerson && event.source && (
            <p className="faint" title={safe(event.source)}>
              from {safe(event.source.replace(/ Mozilla\/5\.0 .*/s, ' in a browser'))}
            </p>
          )}
          <div className="toolbar">
            {(event.byPerson || event.user) && <UndoButton revision={revision} />}
            <button type="button" className="button" disabled={isOld(revision)} onClick={() => goTo(revision)}>
              <Icon name="clock" size={14} />
              Go to this moment
            </button>
          </div>
        </section>
        <Difference event={event} />
        {children}
        <Relatives
          key={`causes ${revision}`}
          title="Caused by"
          events={items.filter((item) => item.revision < revision)}
          {...relatives}
        />
        <Relatives
          key={`effects ${revision}`}
          title="What followed"
          events={items.filter((item) => item.revision > revision)}
          {...relatives}
        />
        {isOld(revision) && <Note icon="clock">What components wrote in response is no longer kept.</Note>}
        {!isOld(revision) && items.at(-1) === event && <Note>No component wrote anything in direct response.</Note>}
      </>
    );
  };
  return (
    <Loaded query={trace} what="the event">
      {draw}
    </Loaded>
  );
}
