import './timeline.css';
import { useState } from 'react';
import { count, formatNumber, safe } from '../core/format';
import { extent, serverNow } from '../core/live';
import { useClock } from '../core/moment';
import { useQuery } from '../core/query';
import { route, setParams, useNamespace, useParam, useRoute } from '../core/router';
import { Icon, type IconName } from '../parts/icon';
import { Empty, Loaded, Note } from '../parts/states';
import { Chart, type Move } from './timeline_chart';
import { isInvolved } from './timeline_lines';
import { linesOf, movePeriod, type Period, type Timeline } from './timeline_model';
import { TimelinePane } from './timeline_pane';
import { type Highlight, useSelected } from './timeline_selection';

const FIRST_ROWS = 100;
const MAX_ROWS = 1000;
const PRESETS = [
  ['5 min', 300_000],
  ['1 h', 3_600_000],
  ['6 h', 21_600_000],
] as const;

function wholeHistory(): Period {
  const start = extent.get().oldestTime;
  return { start, end: Math.max(serverNow(), start + 1000) };
}

/** Returns the period of the URL's `start` and `end`. Without `end`, it grows with the history. */
function periodOf(params: Record<string, string>): Period {
  const whole = wholeHistory();
  const start = Math.max(Date.parse(params.start ?? '') || 0, whole.start);
  const end = Math.min(Date.parse(params.end ?? '') || Infinity, whole.end);
  return start < end ? { start, end } : whole;
}

function showPeriod({ start, end }: Period): void {
  const whole = wholeHistory();
  const text = (ms: number) => new Date(ms).toISOString();
  const growing = end >= whole.end - (end - start) / 1000 - 20;
  setParams({ start: start <= whole.start ? undefined : text(start), end: growing ? undefined : text(end) });
}

const move: Move = (change) => {
  const { params } = route.get();
  // Zooming without a pointer keeps the present in view.
  showPeriod(movePeriod(periodOf(params), wholeHistory(), { anchor: params.end ? 0.5 : 1, ...change }));
};

function Tool({
  icon,
  label,
  disabled,
  onClick,
}: {
  icon: IconName;
  label: string;
  disabled?: boolean;
  onClick(): void;
}) {
  return (
    <button
      type="button"
      className="button square"
      aria-label={label}
      title={label}
      aria-disabled={disabled}
      onClick={onClick}
    >
      <Icon name={icon} size={14} />
    </button>
  );
}

function Toolbar() {
  const { start, end } = useRoute().params;
  const [search, setSearch] = useParam('search');
  const whole = wholeHistory();
  const last = (length: number) => showPeriod({ start: serverNow() - length, end: serverNow() });
  return (
    <div className="toolbar">
      <h1 className="grow timeline-title">Timeline</h1>
      <input
        className="input"
        type="search"
        aria-label="Search workloads"
        placeholder="Search workloads"
        maxLength={80}
        value={search}
        onChange={(event) => setSearch(event.target.value)}
      />
      <div className="timeline-tools">
        {PRESETS.filter(([, length]) => length < whole.end - whole.start).map(([label, length]) => (
          <button key={label} type="button" className="button" title={`The last ${label}`} onClick={() => last(length)}>
            {label}
          </button>
        ))}
        <button type="button" className="button" title="The entire history" onClick={() => showPeriod(wholeHistory())}>
          All
        </button>
      </div>
      <div className="timeline-tools">
        <Tool icon="left" label="Earlier" disabled={!start} onClick={() => move({ shift: -0.5 })} />
        <Tool icon="minus" label="Zoom out" disabled={!start && !end} onClick={() => move({ scale: 2 })} />
        <Tool icon="plus" label="Zoom in" onClick={() => move({ scale: 0.5 })} />
        <Tool icon="right" label="Later" disabled={!end} onClick={() => move({ shift: 0.5 })} />
      </div>
    </div>
  );
}

function Legend() {
  return (
    <footer className="timeline-legend">
      <span>
        <i className="timeline-life" />
        Healthy
      </span>
      <span>
        <i className="timeline-problem" />
        Problem
      </span>
      <span>
        <i className="event-avatar" />
        Change by a person
      </span>
      <span className="grow clip timeline-hint">Click a change or a problem · drag to pan · Ctrl + wheel to zoom</span>
    </footer>
  );
}

function Bands({ timeline, highlight, onMore }: { timeline: Timeline; highlight?: Highlight; onMore?: () => void }) {
  const { params } = useRoute();
  const { rows, total, hidden, notes = [] } = timeline;
  useClock();
  const open = params.open?.split(',') ?? [];
  const fold = (group: string) =>
    setParams({ open: (open.includes(group) ? open.filter((name) => name !== group) : [...open, group]).join() });
  const lines = linesOf(
    rows,
    (group) => open.includes(group),
    (row) => Boolean(params.search || (highlight && !highlight.range && isInvolved(row, highlight))),
  );
  return (
    <>
      <Chart
        lines={lines}
        markers={timeline.markers}
        period={periodOf(params)}
        highlight={highlight}
        onMove={move}
        onFold={fold}
      >
        <div className="timeline-remarks">
          {rows.length === 0 && (
            <Empty icon="clock" title={params.search ? 'No workload matches' : 'No workloads in this time'}>
              {params.search
                ? 'The search looks for a part of a name.'
                : 'Each workload gets a band that shows its health over time.'}
            </Empty>
          )}
          {total > rows.length && (
            <Note>
              {formatNumber(rows.length)} of {count(total, 'row')}, those with problems and changes first.{' '}
              {onMore ? (
                <button type="button" className="link" onClick={onMore}>
                  Show more
                </button>
              ) : (
                'Search or choose a namespace for the others.'
              )}
            </Note>
          )}
          {hidden.length > 0 && (
            <Note icon="lock">Left out, because you may not list them: {safe(hidden.join(', '))}.</Note>
          )}
          {notes.map((note) => (
            <Note key={note}>{safe(note)}</Note>
          ))}
        </div>
      </Chart>
      <Legend />
    </>
  );
}

export function TimelineView() {
  const { params } = useRoute();
  const namespace = useNamespace();
  const [limit, setLimit] = useState(FIRST_ROWS);
  const { start, end } = periodOf(params);
  const whole = wholeHistory();
  const since = start > whole.start ? params.start : undefined;
  const until = end < whole.end - 1 && params.end ? params.end : undefined;
  const query = useQuery<Timeline>(
    '/timeline',
    { since, until, namespace, search: params.search?.trim(), limit },
    {
      timeless: true,
      keep: true,
      concerns: (event) =>
        !until &&
        (!namespace || !event.namespace || event.namespace === namespace) &&
        (event.byPerson ||
          ['apps', 'batch', 'kubus.io'].includes(event.group) ||
          (event.resource === 'nodes' && !event.routine)),
    },
  );
  const selection = useSelected(query.data);
  const more = limit < MAX_ROWS ? () => setLimit(Math.min(limit * 3, MAX_ROWS)) : undefined;
  return (
    <div className="page fill">
      <Toolbar />
      <div className="event-split">
        <div className="card timeline-chart">
          <Loaded query={query} what="the timeline">
            {(timeline) => <Bands timeline={timeline} highlight={selection.highlight} onMore={more} />}
          </Loaded>
        </div>
        <TimelinePane selection={selection} onZoom={showPeriod} />
      </div>
    </div>
  );
}
