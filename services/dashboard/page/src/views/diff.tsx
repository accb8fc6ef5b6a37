import './diff.css';
import { useState } from 'react';
import { getHistory, readPage } from '../core/api';
import { count, formatDuration, formatNumber, safe } from '../core/format';
import { resourceOf } from '../core/kinds';
import { extent } from '../core/live';
import { fromHandle, rangeOf, useMoment, useNow } from '../core/moment';
import { isProblem, useRead } from '../core/query';
import { hrefOf, navigate, setParams, useNamespace, useParam } from '../core/router';
import { useStore } from '../core/store';
import type { FieldChange, HistoryEvent } from '../core/types';
import { FieldChanges } from '../parts/changes';
import { Icon } from '../parts/icon';
import { KindSelect } from '../parts/kind_select';
import { ObjectLink } from '../parts/link';
import { Empty, Loaded, Note } from '../parts/states';
import { Time } from '../parts/text';
import { Chain } from './event_detail';

interface Item {
  change: 'added' | 'modified' | 'deleted';
  group: string;
  resource: string;
  kind: string;
  namespace: string;
  name: string;
  fields?: FieldChange[];
}

interface Difference {
  from: number;
  to: number;
  total: number;
  items: Item[];
  notes?: string[];
}

const WORDS = { added: 'Created', modified: 'Changed', deleted: 'Deleted' };
const TONES = { added: 'healthy', modified: 'accent', deleted: '' };
/** Kinds that components write in response to other objects. */
const DERIVED = [
  'pods',
  'replicasets',
  'controllerrevisions',
  'endpoints',
  'endpointslices',
  'lastoutputs',
  'problems',
  'clusterproblems',
];
const BOOKKEEPING = /^status\b|\/(last-applied-configuration|revision|template\.generation)\]$/;
const SHOWN_OBJECTS = 30;
const SHOWN_FIELDS = 8;

const isSignificant = (field: FieldChange) => !BOOKKEEPING.test(field.path);

function isConsequence(item: Item): boolean {
  return DERIVED.includes(item.resource) || (item.change === 'modified' && !item.fields?.some(isSignificant));
}

interface ListProps {
  items: Item[];
  from: number;
  withNamespace?: boolean;
}

function ObjectChange({ item, from, withNamespace }: Omit<ListProps, 'items'> & { item: Item }) {
  const [all, setAll] = useState(false);
  const fields = item.fields ?? [];
  const telling = fields.filter(isSignificant);
  const shown = all ? fields : (telling.length > 0 ? telling : fields).slice(0, SHOWN_FIELDS);
  return (
    <li className="diff-object">
      <span className={`badge ${TONES[item.change]}`}>{WORDS[item.change]}</span>
      <div className="grow">
        <ObjectLink
          object={item}
          withNamespace={withNamespace}
          params={item.change === 'deleted' ? { at: from, from: undefined } : {}}
        />
        {shown.length > 0 && <FieldChanges changes={shown} />}
        {shown.length < fields.length && (
          <button type="button" className="link" onClick={() => setAll(true)}>
            {count(fields.length - shown.length, 'more field')}
          </button>
        )}
      </div>
    </li>
  );
}

function ObjectChanges({ items, ...rest }: ListProps) {
  const [limit, setLimit] = useState(SHOWN_OBJECTS);
  return (
    <ul>
      {items.slice(0, limit).map((item) => (
        <ObjectChange key={`${item.group}/${item.resource}/${item.namespace}/${item.name}`} item={item} {...rest} />
      ))}
      {items.length > limit && (
        <li className="diff-object">
          <button type="button" className="link" onClick={() => setLimit(limit * 4)}>
            Show more of {count(items.length, 'object')}
          </button>
        </li>
      )}
    </ul>
  );
}

/** Returns `3 Pods, 1 ReplicaSet`. */
function tally(items: Item[]): string {
  const counts = new Map<string, number>();
  for (const { kind } of items) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  const plural = (kind: string) =>
    kind.endsWith('ss') ? `${kind}es` : kind.endsWith('s') ? kind : `${kind.replace(/([^aeiou])y$/, '$1ie')}s`;
  return safe(
    [...counts]
      .sort((a, b) => b[1] - a[1])
      .map(([kind, number]) => count(number, kind, plural(kind)))
      .join(', '),
  );
}

function Group({ title, items, unfolded, ...rest }: ListProps & { title: string; unfolded: boolean }) {
  const [open, setOpen] = useState(false);
  const consequences = unfolded ? [] : items.filter(isConsequence);
  return (
    <section className="card" aria-label={title}>
      <header>
        <h2>{title}</h2>
        <span className="faint">{count(items.length, 'object')}</span>
      </header>
      <ObjectChanges items={unfolded ? items : items.filter((item) => !isConsequence(item))} {...rest} />
      {consequences.length > 0 && (
        <button type="button" className="diff-fold" aria-expanded={open} onClick={() => setOpen(!open)}>
          <Icon name={open ? 'down' : 'right'} size={14} />
          <span className="clip">Pods, status and other consequences: {tally(consequences)}</span>
        </button>
      )}
      {open && <ObjectChanges items={consequences} {...rest} />}
    </section>
  );
}

/** The problems that are open at only one of the two moments. */
function Problems({ items, from }: ListProps) {
  const began = items.filter((item) => isProblem(item) && item.change === 'added');
  const ended = items.filter((item) => isProblem(item) && item.change === 'deleted');
  const all = [...began, ...ended];
  if (all.length === 0) return null;
  const parts = [
    began.length > 0 && count(began.length, 'new problem'),
    ended.length > 0 && count(ended.length, 'resolved problem'),
  ];
  return (
    <section className="card" aria-label="Problems">
      <header>
        <h2>{parts.filter(Boolean).join(', ')}</h2>
        {all.length > SHOWN_OBJECTS && <span className="faint">the first {SHOWN_OBJECTS}</span>}
      </header>
      <ul>
        {all.slice(0, SHOWN_OBJECTS).map((item) => (
          <li key={`${item.namespace}/${item.name}`} className="diff-object">
            {item.change === 'added' ? (
              <span className="badge problem">Began</span>
            ) : (
              <span className="badge healthy">Resolved</span>
            )}
            <ObjectLink
              object={item}
              bare
              withNamespace
              params={{ from: undefined, ...(item.change === 'deleted' && { at: from }) }}
            />
          </li>
        ))}
      </ul>
    </section>
  );
}

function Groups({ difference }: { difference: Difference }) {
  const [kind] = useParam('kind');
  const search = useParam('search')[0].trim().toLowerCase();
  const groups = new Map<string, Item[]>();
  for (const item of difference.items) {
    if (!`${item.namespace} ${item.kind} ${item.name}`.toLowerCase().includes(search)) continue;
    if (!groups.get(item.namespace)?.push(item)) groups.set(item.namespace, [item]);
  }
  const unfolded = Boolean(kind || search);
  const isQuiet = (items: Item[]) => !unfolded && items.every(isConsequence);
  const sorted = [...groups].filter(([, own]) => !isQuiet(own)).sort((a, b) => a[0].localeCompare(b[0]));
  const quiet = [...groups.values()].filter(isQuiet).flat();
  const { total, items, notes = [], from } = difference;
  return (
    <>
      {total > items.length && (
        <Note>
          These are the first {formatNumber(items.length)} of {count(total, 'object')}. Choose a namespace or a kind to
          see the others.
        </Note>
      )}
      {notes.map((note) => (
        <Note key={note}>{safe(note)}</Note>
      ))}
      {groups.size === 0 && (
        <div className="card">
          <Empty icon="compare" title={total > 0 ? 'No changed object matches' : 'Nothing differs'}>
            Events and Leases are compared only if you choose their kind.
          </Empty>
        </div>
      )}
      {!unfolded && <Problems items={items} from={from} />}
      {sorted.map(([namespace, own]) => (
        <Group key={namespace} title={safe(namespace) || 'Cluster'} items={own} from={from} unfolded={unfolded} />
      ))}
      {quiet.length > 0 && (
        <Group
          title={sorted.length > 0 ? 'Elsewhere' : 'Only consequences'}
          items={quiet}
          from={from}
          unfolded={false}
          withNamespace
        />
      )}
    </>
  );
}

function People({ from }: { from: number }) {
  const namespace = useNamespace();
  const read = (at: number | undefined, signal: AbortSignal) => {
    const [since, until] = rangeOf(from, at);
    return readPage({ namespace, people: true, since, until, last: 20 }, signal);
  };
  const query = useRead(`${from} ${namespace}`, read, { keep: true, concerns: (event) => event.byPerson });
  const open = (event: number) => navigate(hrefOf(['events'], { event, people: 1 }));
  return (
    <section className="card diff-people" aria-label="Changes by people">
      <header>
        <h2>Changes by people in between</h2>
      </header>
      <div className="card-body">
        <Loaded query={query}>
          {({ events, older }) => (
            <>
              <Chain events={[...events].reverse()} onSelect={open} />
              {older && <Note>Only the newest part of this time is listed. Events has the rest.</Note>}
              {!older && events.length === 0 && <p className="muted">Nobody changed anything.</p>}
            </>
          )}
        </Loaded>
      </div>
    </section>
  );
}

function Span({ from }: { from: number }) {
  const { at, present } = useMoment();
  const first = useStore(fromHandle.point)?.time;
  const now = useNow();
  if (first === undefined) return null;
  const [start, end] = rangeOf(from, at)[0] === from ? [first, now] : [now, first];
  return (
    <span className="muted">
      from <Time time={start} /> to {present ? 'now' : <Time time={end} />} · {formatDuration(end - start)}
    </span>
  );
}

function Comparison({ from }: { from: number }) {
  const namespace = useNamespace();
  const [kind] = useParam('kind');
  const [search, setSearch] = useParam('search');
  const read = (at: number | undefined, signal: AbortSignal) => {
    const [first, to] = rangeOf(from, at);
    return getHistory<Difference>('/diff', { from: first, to, namespace, kind, limit: 3000 }, signal);
  };
  const concerns = (event: HistoryEvent) =>
    (!namespace || !event.namespace || event.namespace === namespace) &&
    (!kind || kind === resourceOf(event.group, event.resource));
  const query = useRead(JSON.stringify([from, namespace, kind]), read, { keep: true, concerns, pauseMs: 1000 });
  return (
    <div className="page">
      <div className="toolbar">
        <h1>Difference</h1>
        <span className="grow diff-span">
          <Span from={from} />
        </span>
        <input
          className="input"
          type="search"
          aria-label="Search objects"
          placeholder="Search objects"
          value={search}
          onChange={(event) => setSearch(event.target.value)}
        />
        <KindSelect />
      </div>
      <div className="diff-columns">
        <div className="stack">
          <Loaded query={query} what="the difference">
            {(difference) => <Groups difference={difference} />}
          </Loaded>
        </div>
        <People from={from} />
      </div>
    </div>
  );
}

function Choice() {
  const now = useNow();
  const { oldest, oldestTime } = extent.get();
  const error = useStore(fromHandle.error);
  const minutes = [1, 10, 60].filter((length) => now - length * 60_000 > oldestTime);
  return (
    <div className="page">
      <h1>Difference</h1>
      {error && <Note icon="warning">The first moment couldn't be read: {safe(error.message)}</Note>}
      <div className="card">
        <Empty icon="compare" title="Compare two moments">
          <p>Choose the first moment. It becomes a second handle on the slider, and you can drag both.</p>
          <div className="toolbar diff-choices">
            {minutes.map((length) => (
              <button
                key={length}
                type="button"
                className="button"
                onClick={() => setParams({ from: new Date(now - length * 60_000).toISOString() })}
              >
                {count(length, 'minute')} earlier
              </button>
            ))}
            <button type="button" className="button" onClick={() => setParams({ from: oldest + 1 })}>
              The start of the history
            </button>
          </div>
        </Empty>
      </div>
    </div>
  );
}

export function DiffView() {
  const { from } = useMoment();
  return from === undefined ? <Choice /> : <Comparison from={from} />;
}
