// A kind's objects with the columns of `kubus get`. Only the rows near the screen are read and drawn.

import { memo, type UIEvent, useEffect, useRef, useState } from 'react';
import { getHistory, type Params, queryString } from '../../core/api';
import { count, formatNumber, safe, toMs } from '../../core/format';
import { type Kind, refOf } from '../../core/kinds';
import { useClock, useMoment } from '../../core/moment';
import { type Query, useRead } from '../../core/query';
import { hrefOf, navigate, pathOf, setParams, useNamespace, useParam } from '../../core/router';
import type { HistoryEvent } from '../../core/types';
import { HealthMark } from '../../parts/health';
import { Link } from '../../parts/link';
import { SortHead } from '../../parts/sort';
import { Empty, Loaded } from '../../parts/states';
import { pluralOf, tableAge, troubleOf } from './words';

interface Row {
  namespace: string;
  name: string;
  created?: string;
  cells: unknown[];
}

/** The answer of /table, and the offset that it was read with. */
interface Rows {
  offset: number;
  columns: { name: string; priority: number }[];
  rows: Row[];
  total?: number;
}

const ROW_HEIGHT = 30;
/** The window of rows moves in steps of this many. */
const STEP = 10;
const REST_MS = 300;

/**
 * Returns the number of all rows. In the past the server must read all objects to count them, so that waits until
 * the slider rests.
 */
function useTotal(params: Params, { data: rows, at }: Query<Rows>, concerns: (event: HistoryEvent) => boolean) {
  const key = queryString({ ...params, at });
  const [rested, setRested] = useState('');
  useEffect(() => {
    const timer = setTimeout(() => setRested(key), REST_MS);
    return () => clearTimeout(timer);
  }, [key]);
  const needed = rested === key && rows !== undefined && rows.total === undefined;
  const read = (_: unknown, signal: AbortSignal) => getHistory<Rows>('/table', { ...params, at, limit: 1 }, signal);
  const options = { timeless: true, concerns: (event: HistoryEvent) => at === undefined && concerns(event) };
  const counted = useRead(needed ? key : null, read, options).data?.total;
  const total = rows?.total ?? counted;
  const [last, setLast] = useState(0);
  if (total !== undefined && total !== last) setLast(total);
  const seen = rows ? rows.offset + rows.rows.length : 0;
  return { exact: total !== undefined, total: total ?? Math.max(last, seen), seen };
}

function LiveAge({ created }: { created: string }) {
  return <>{tableAge(useClock() - toMs(created))}</>;
}

function cellText(cell: unknown): string {
  if (cell === null || cell === undefined) return '';
  return safe((typeof cell === 'object' ? JSON.stringify(cell) : String(cell)).slice(0, 500));
}

function toneOf(column: string, text: string): string | undefined {
  if (column === 'Status' && troubleOf(text)) return `objects-${troubleOf(text)}`;
  return text === '<none>' ? 'faint' : undefined;
}

interface BodyProps {
  kind: Kind;
  table: Rows;
  total: number;
  live: boolean;
  wide: boolean;
  withNamespace: boolean;
}

const Table = memo(({ kind, table, total, live, wide, withNamespace }: BodyProps) => {
  const all = table.columns.map((column, index) => ({ ...column, index }));
  const columns = all.filter(({ priority }) => wide || priority === 0);
  const link = columns.find(({ name }) => name === 'Name') ?? columns[0];
  const status = columns.find(({ name }) => name === 'Status');
  const below = Math.max(0, total - table.offset - table.rows.length);
  return (
    <div style={{ paddingTop: table.offset * ROW_HEIGHT, paddingBottom: below * ROW_HEIGHT }}>
      <table className={status && 'objects-marked'} aria-label={safe(pluralOf(kind))} aria-rowcount={total + 1}>
        <thead>
          <tr>
            {withNamespace && (
              <SortHead by="Namespace" className="objects-namespace">
                Namespace
              </SortHead>
            )}
            {columns.map(({ name, index }) => (
              <SortHead key={index} by={name} className={index === link?.index ? 'objects-name' : undefined}>
                {safe(name)}
              </SortHead>
            ))}
          </tr>
        </thead>
        <tbody>
          {table.rows.map((row, i) => {
            const to = pathOf(kind.resource === 'nodes' ? 'node' : 'object', {
              resource: kind.resource,
              namespace: row.namespace,
              name: row.name,
            });
            // As the key, it lets another moment reuse the elements.
            const position = table.offset + i + 2;
            const trouble = status && troubleOf(cellText(row.cells[status.index]));
            const open = () => getSelection()?.isCollapsed !== false && navigate(hrefOf(to));
            return (
              <tr key={position} aria-rowindex={position} onClick={open}>
                {withNamespace && <td className="muted objects-namespace">{safe(row.namespace)}</td>}
                {columns.map((column) => {
                  const text = cellText(row.cells[column.index]);
                  const ticks = live && column.name === 'Age' && row.created;
                  return (
                    <td
                      key={column.index}
                      className={column === link ? 'objects-name' : toneOf(column.name, text)}
                      data-namespace={column === link && withNamespace ? safe(row.namespace) : undefined}
                      title={text.length > 40 ? text : undefined}
                    >
                      {column === link && trouble && <HealthMark health={trouble} />}
                      {column === link ? <Link to={to}>{text}</Link> : ticks ? <LiveAge created={ticks} /> : text}
                    </td>
                  );
                })}
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
});

function useRows(kind: Kind, namespace: string, filter: string, sort: string, first: number) {
  // Words with an equals sign select labels.
  const words = filter.split(/\s+/);
  const search = words.filter((word) => !word.includes('=')).join(' ');
  const params = { kind: kind.resource, namespace, search, labelSelector: words.filter((w) => w.includes('=')).join() };
  const offset = Math.max(0, first - STEP);
  const limit = Math.ceil(innerHeight / ROW_HEIGHT) + 3 * STEP;
  // Two groups serve the same Events.
  const concerns = (event: HistoryEvent) =>
    (refOf(event).resource === kind.resource || event.kind === kind.kind) &&
    (!namespace || event.namespace === namespace);
  const read = async (at: number | undefined, signal: AbortSignal): Promise<Rows> => {
    const table = await getHistory<Rows>(
      '/table',
      { ...params, at, sort, offset: offset || undefined, limit, count: false },
      signal,
    );
    return { ...table, offset: Math.min(offset, table.total ?? offset) };
  };
  const ages = ({ columns }: Rows) => columns.some(({ name }) => name === 'Copy Age');
  const query = useRead(queryString({ ...params, sort, offset }), read, { concerns, ages, keep: true, leases: true });
  return { query, ...useTotal(params, query, concerns) };
}

function Filter() {
  const [filter, setFilter] = useParam('q');
  return (
    <input
      className="input objects-filter"
      type="search"
      aria-label="Filter"
      placeholder="Filter by any text, or label=value"
      maxLength={200}
      value={filter}
      onChange={(event) => setFilter(event.target.value)}
    />
  );
}

export function KindTable({ kind }: { kind: Kind }) {
  const picked = useNamespace();
  const namespace = kind.namespaced ? picked : '';
  const [filter] = useParam('q');
  const [sort] = useParam('sort');
  const [wide] = useParam('wide');
  const [first, setFirst] = useState(0);
  const { present } = useMoment();
  const { query, total, exact, seen } = useRows(kind, namespace, filter, sort, first);
  const pane = useRef<HTMLDivElement>(null);
  // biome-ignore lint/correctness/useExhaustiveDependencies: another selection starts at its first row
  useEffect(() => {
    pane.current?.scrollTo({ top: 0 });
  }, [filter, namespace, sort]);
  const plural = safe(pluralOf(kind));
  const scrolled = ({ currentTarget }: UIEvent) =>
    setFirst(Math.floor(currentTarget.scrollTop / ROW_HEIGHT / STEP) * STEP);
  const where = `${namespace && ` in namespace ${safe(namespace)}`}${query.at === undefined ? '' : ' at this moment'}`;
  return (
    <div className="stack grow">
      <div className="toolbar">
        <Link className="objects-back muted" to={['objects']}>
          Objects ›
        </Link>
        <h1>{plural}</h1>
        <span className="muted number grow" role="status">
          {query.data &&
            (exact
              ? count(total, filter ? 'match' : 'object', filter ? 'matches' : 'objects')
              : `more than ${formatNumber(seen - 1)}`)}
        </span>
        {query.data?.columns.some(({ priority }) => priority > 0) && (
          <button
            type="button"
            className="button quiet"
            aria-pressed={Boolean(wide)}
            onClick={() => setParams({ wide: wide ? '' : 1 })}
          >
            All columns
          </button>
        )}
        <Filter />
      </div>
      <div ref={pane} className="card objects-table" onScroll={scrolled}>
        <Loaded query={query} what={plural}>
          {(table) =>
            total === 0 ? (
              <Empty icon="search" title={`No ${plural}${filter && ' match the filter'}${where}`} />
            ) : (
              <Table
                {...{ kind, table, total }}
                live={present && query.at === undefined}
                wide={Boolean(wide)}
                withNamespace={kind.namespaced && !namespace}
              />
            )
          }
        </Loaded>
        {query.error?.code === 403 && kind.namespaced && !namespace && (
          <p className="objects-hint muted">Pick a namespace: you may be allowed to list them there.</p>
        )}
      </div>
    </div>
  );
}
