// The rate, errors and latency of the requests that passed an Ingress or a Gateway.
import { useState } from 'react';
import { asSentence, formatNumber, toMs } from '../../core/format';
import { isProblem } from '../../core/query';
import type { Release } from '../../core/releases';
import { useSpan } from '../../core/span';
import type { HistoryEvent, Ref } from '../../core/types';
import { Chart, LEGEND, type Measure, MINUTE, useSeries, Warnings } from './charts';
import { foldMarks, type Mark, useMarks } from './marks';
import { Panel } from './panel';
import { type RequestField, ratesOf, responsesOf } from './series';

/** The server has finer steps for a range within this time before the present. */
const RECENT_MS = 15 * MINUTE;
const FINE_STEP_MS = 10_000;

const rounded = (value: number) => formatNumber(value < 10 ? Number(value.toPrecision(2)) : Math.round(value));

export const RATE: Measure<'rate'> = { title: 'Rate', field: 'rate', least: 1, format: (rate) => `${rounded(rate)}/s` };
export const ERRORS: Measure<RequestField> = {
  title: 'Errors (5xx)',
  field: 'serverErrors',
  least: 5,
  format: (percent) => `${rounded(percent)} %`,
  also: { title: '4xx', field: 'clientErrors' },
};
export const LATENCY: Measure<RequestField> = {
  title: 'Latency (p95)',
  field: 'p95Ms',
  least: 10,
  format: (ms) => (ms < 1000 ? `${rounded(ms)} ms` : `${rounded(ms / 1000)} s`),
  also: { title: 'median', field: 'medianMs' },
};

/** Draws no charts for a range without requests. `routed`: requests are expected, so a failure to read them is shown. */
export function RequestCharts({
  object,
  marks,
  routed,
  title = 'Requests',
}: {
  object: Ref;
  marks: Mark[];
  routed: boolean;
  title?: string;
}) {
  const range = useSpan();
  const stepMs = routed && range.end - range.start <= RECENT_MS ? FINE_STEP_MS : MINUTE;
  // The errors that open a Problem must not wait for the next step.
  const concerns = (event: HistoryEvent) => routed && isProblem(event) && event.namespace === object.namespace;
  const { data, error, span } = useSeries<RequestField>('/requests', object, stepMs, concerns);
  const [pointed, onPoint] = useState<number>();
  const notes = error && ![404, 405].includes(error.code) ? [asSentence(error.message)] : data?.notes;
  const series = data?.points.length ? data : undefined;
  if (!series && !(routed && notes?.length)) return null;
  const end = toMs(series?.until ?? span.end);
  const shared = { span, marks, pointed, onPoint, gap: notes?.length ? 'not measured' : 'no requests' };
  return (
    <Panel title={title} aside={series && LEGEND}>
      <div className="card-body charts of-requests">
        {series && (
          <>
            <Chart measure={RATE} series={ratesOf(series, end)} {...shared} />
            <Chart measure={ERRORS} series={responsesOf(series, end)} {...shared} />
            <Chart measure={LATENCY} series={responsesOf(series, end)} {...shared} />
          </>
        )}
        <Warnings notes={notes} />
      </div>
    </Panel>
  );
}

export function RouteCharts({ route, title, releases = [] }: { route: Ref; title?: string; releases?: Release[] }) {
  // A Ref's resource includes its group.
  return (
    <RequestCharts object={route} marks={foldMarks(useMarks({ ...route, group: '' }), releases)} title={title} routed />
  );
}
