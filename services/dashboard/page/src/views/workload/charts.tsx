// Charts over the slider's range, with the moment, changes and problems.
import { type PointerEvent, useRef, useState } from 'react';
import { getHistory } from '../../core/api';
import { asSentence, formatTime, safe, toMs } from '../../core/format';
import { paramsOf } from '../../core/kinds';
import { goTo, useClock, useMoment, useNow } from '../../core/moment';
import { useRead } from '../../core/query';
import { useParam } from '../../core/router';
import { clamp, fractionOf, type Span, ticksOf } from '../../core/scale';
import { useSpan } from '../../core/span';
import type { HistoryEvent, Ref } from '../../core/types';
import { HealthMark } from '../../parts/health';
import { Note } from '../../parts/states';
import { grab, seek } from '../../shell/travel';
import type { Mark } from './marks';
import { Panel } from './panel';
import { formatCpu, formatMemory } from './quantity';
import { runsOf, type Sample, type Series, sampleAt } from './series';
import './charts.css';

export const MINUTE = 60_000;
/** Nodes keep their figures this long. */
const KEPT_MS = 1440 * MINUTE;
/** A step's sample is requested this long after the step. */
const SAMPLE_DELAY_MS = 5000;
const MAX_TICKS = 5;

export interface Measure<Field extends string> {
  title: string;
  field: Field;
  /** The lowest top of the chart, so that noise stays flat. */
  least: number;
  format(value: number): string;
  /** A second, dashed line. */
  also?: { title: string; field: Field };
}

export const MEASURES = [
  { title: 'CPU', field: 'cpuMilli', least: 10, format: (milli: number) => formatCpu(milli / 1000) },
  { title: 'Memory', field: 'memoryBytes', least: 2 ** 20, format: formatMemory },
] as const;

const percentOf = (span: Span, time: number) => `${100 * clamp(fractionOf(span, time), 0, 1)}%`;

function Marks({ marks, span }: { marks: Mark[]; span: Span }) {
  const endOf = ({ type, time, end }: Mark) => (type === 'problem' ? (end ?? Infinity) : time);
  const visible = marks.filter(
    (mark) => mark.type !== 'resolved' && endOf(mark) >= span.start && (span.following || mark.time <= span.end),
  );
  const draw = (mark: Mark) => {
    const label = `${mark.text} at ${formatTime(mark.time)}`;
    return (
      <div
        key={mark.revision}
        className={`chart-mark ${mark.type}`}
        style={{ left: percentOf(span, mark.time), right: `calc(100% - ${percentOf(span, endOf(mark))})` }}
      >
        <button type="button" aria-label={label} title={label} onClick={() => goTo(mark.revision)}>
          {mark.type === 'problem' ? <HealthMark health="problem" /> : <i />}
        </button>
      </div>
    );
  };
  return <>{visible.map(draw)}</>;
}

interface ChartProps<Field extends string> {
  measure: Measure<Field>;
  series: Series<Field>;
  /** The caption for a time without a sample. */
  gap: string;
  span: Span;
  marks: Mark[];
  /** What a node has in total. It is the top of the chart. */
  capacity?: number;
  /** The time under the pointer, in any chart of the panel. */
  pointed?: number;
  onPoint(time?: number): void;
}

export function Chart<F extends string>({
  measure,
  series,
  gap,
  span,
  marks,
  capacity,
  pointed,
  onPoint,
}: ChartProps<F>) {
  const { title, field, least, format, also } = measure;
  const now = useNow();
  const { live } = useMoment();
  const peakOf = (of: F) => Math.max(0, ...series.points.map((point) => point[of]));
  const peak = peakOf(field);
  const top = capacity ? Math.max(peak, capacity) : Math.max(peak * 1.2, also ? peakOf(also.field) * 1.2 : 0, least);
  const x = (point?: Sample<F>) => (1000 * fractionOf(span, toMs(point?.time ?? 0))).toFixed(1);
  const y = (value: number) => (99 - (99 * value) / top).toFixed(1);
  // `h0` gives a single sample a dot.
  const line = (run: Sample<F>[], of = field) => `M${run.map((point) => `${x(point)} ${y(point[of])}`).join('L')}h0`;
  // A label at an edge would be cut.
  const ticks = ticksOf(span, MAX_TICKS).filter(({ time }) => Math.abs(fractionOf(span, time) - 0.5) < 0.46);
  const runs = runsOf(series);
  // The time since the last read is no gap. Live, an answer can also be newer than the clock's last tick.
  const unread = clamp(now - toMs(series.until ?? now), live ? -Infinity : 0, series.stepSeconds * 1000);
  const sample = sampleAt(series, pointed ?? now - unread);
  const timeOf = ({ clientX, currentTarget }: PointerEvent) => {
    const { left, width } = currentTarget.getBoundingClientRect();
    return span.start + ((clientX - left) / width) * (span.end - span.start);
  };
  const choose = (event: PointerEvent) => {
    if (event.button !== 0) return;
    grab('at');
    seek('at', timeOf(event));
  };
  return (
    <figure className="chart" aria-label={title}>
      <figcaption className="row number">
        <span className="muted">{title}</span>
        {sample && <strong>{format(sample[field])}</strong>}
        {sample && capacity ? <span className="faint">of {format(capacity)}</span> : null}
        {sample && also && <span className="muted chart-also">{`${also.title} ${format(sample[also.field])}`}</span>}
        <span className="faint grow clip">
          {sample ? `at ${formatTime(sample.time).slice(0, series.stepSeconds < 60 ? 8 : 5)}` : gap}
        </span>
        {runs.length > 0 && <span className="faint">peak {format(peak)}</span>}
      </figcaption>
      <div className="chart-plot">
        <Marks marks={marks} span={span} />
        <svg
          viewBox="0 0 1000 100"
          preserveAspectRatio="none"
          aria-hidden="true"
          onPointerMove={(event) => onPoint(timeOf(event))}
          onPointerLeave={() => onPoint()}
          onPointerUp={choose}
        >
          <path className="chart-area" d={runs.map((run) => `${line(run)}V100H${x(run[0])}z`).join('')} />
          {also && <path className="chart-also" d={runs.map((run) => line(run, also.field)).join('')} />}
          <path d={runs.map((run) => line(run)).join('')} />
          {sample && <path className="chart-dot" d={line([sample])} />}
        </svg>
        {!live && <div className="chart-later" style={{ left: percentOf(span, now) }} />}
        {ticks.map(({ time, label }) => (
          <time key={time} style={{ left: percentOf(span, time) }}>
            {label}
          </time>
        ))}
      </div>
    </figure>
  );
}

/** Returns the end of the newest sampled step, and keeps it until the moment passes it. A hidden tab's clock stands still. */
function useSampledStep(stepMs: number): number {
  const stepOf = (time: number) => stepMs * Math.floor((time - SAMPLE_DELAY_MS) / stepMs);
  const [newest, shown] = [stepOf(useClock()), stepOf(useNow())];
  const kept = useRef(newest);
  if (shown > kept.current) kept.current = newest;
  return kept.current;
}

/** Asks the nodes once for each range, and again when the moment is later than their answer: live, once in `stepMs`. */
export function useSeries<F extends string>(
  path: string,
  object: Ref,
  stepMs: number,
  concerns = (_: HistoryEvent) => false,
) {
  const [range] = useParam('range');
  const whole = useSpan();
  const span = { ...whole, start: Math.max(whole.start, whole.end - KEPT_MS) };
  const step = useSampledStep(stepMs);
  const read = (_: unknown, signal: AbortSignal) => {
    const since = new Date(span.start - stepMs).toISOString();
    const until = span.following ? undefined : new Date(span.end).toISOString();
    return getHistory<Series<F>>(path, { ...paramsOf(object), since, until }, signal);
  };
  const options = { timeless: true, keep: true, background: true, detail: true, pauseMs: SAMPLE_DELAY_MS, concerns };
  return { ...useRead(`${range} ${span.following && step}`, read, options), span };
}

export const LEGEND = (
  <span className="workload-counts chart-legend">
    <span>
      <i /> Change
    </span>
    <HealthMark health="problem" label />
  </span>
);

export function Warnings({ notes = [] }: { notes?: string[] }) {
  return (
    <>
      {notes.map((note) => (
        <Note key={note} icon="warning">
          {safe(note)}
        </Note>
      ))}
    </>
  );
}

export type Amounts = Record<(typeof MEASURES)[number]['field'], number>;

export function UsageCharts({ object, marks, capacity }: { object: Ref; marks: Mark[]; capacity?: Amounts }) {
  const { data, error, span } = useSeries<keyof Amounts>('/usage', object, MINUTE);
  const [pointed, onPoint] = useState<number>();
  const series = data ?? { points: [], stepSeconds: 60 };
  const failure = error?.code === 403 ? "You don't have permission to see usage." : error && asSentence(error.message);
  const absence = !data && failure;
  return (
    <Panel title="Usage" aside={!absence && LEGEND}>
      {absence ? (
        <p className="card-body muted">{absence}</p>
      ) : (
        <div className="card-body charts">
          {MEASURES.map((measure) => (
            <Chart
              key={measure.title}
              gap="not measured at this moment"
              capacity={capacity?.[measure.field]}
              {...{ measure, series, span, marks, pointed, onPoint }}
            />
          ))}
          {data?.points.length === 0 && <Note>This range has no measurement. Nodes measure once a minute.</Note>}
          <Warnings notes={data?.notes} />
        </div>
      )}
    </Panel>
  );
}
