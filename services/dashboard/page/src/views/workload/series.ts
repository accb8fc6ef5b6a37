// The answers of /usage and /requests, and their geometry.
import { toMs } from '../../core/format';

export type Sample<Field extends string> = { time: string | number } & Record<Field, number>;

export interface Series<Field extends string> {
  until?: string;
  stepSeconds: number;
  points: Sample<Field>[];
  notes?: string[];
}

/** Samples that are further apart than this many steps have a gap between them. */
const GAP_STEPS = 1.5;

/** Splits the samples at the gaps. */
export function runsOf<F extends string>({ points, stepSeconds }: Series<F>): Sample<F>[][] {
  const runs: Sample<F>[][] = [];
  let last = -Infinity;
  for (const point of points) {
    if (toMs(point.time) - last > GAP_STEPS * stepSeconds * 1000) runs.push([]);
    runs.at(-1)?.push(point);
    last = toMs(point.time);
  }
  return runs;
}

/** Returns the latest sample up to a time, unless the time is in a gap. */
export function sampleAt<F extends string>({ points, stepSeconds }: Series<F>, time: number): Sample<F> | undefined {
  const last = points.filter((point) => toMs(point.time) <= time).at(-1);
  return last && time - toMs(last.time) <= GAP_STEPS * stepSeconds * 1000 ? last : undefined;
}

export type RequestField = 'requests' | 'clientErrors' | 'serverErrors' | 'medianMs' | 'p95Ms';

/**
 * Returns the errors as percentages, and the latencies. A sample is at the end of its step, or at `end` if that is earlier,
 * so errors never appear before the change that caused them.
 */
export function responsesOf(series: Series<RequestField>, end: number): Series<RequestField> {
  const points = series.points.map((point) => ({
    ...point,
    time: Math.min(toMs(point.time) + series.stepSeconds * 1000, end),
    clientErrors: (100 * point.clientErrors) / point.requests,
    serverErrors: (100 * point.serverErrors) / point.requests,
  }));
  return { ...series, points };
}

/** Returns the requests per second, from the first request to `end`. A step without a point had no requests. */
export function ratesOf(series: Series<RequestField>, end: number): Series<'rate'> {
  const step = series.stepSeconds * 1000;
  const counts = new Map(series.points.map(({ time, requests }) => [toMs(time), requests]));
  const points: Sample<'rate'>[] = [];
  for (let start = toMs(series.points[0]?.time ?? end); start < end; start += step) {
    const rate = (counts.get(start) ?? 0) / series.stepSeconds;
    // An incomplete step has only a part of its requests: it can prove a rise, but not a fall.
    if (start + step <= end || rate > (points.at(-1)?.rate ?? 0))
      points.push({ time: Math.min(start + step, end), rate });
  }
  return { ...series, points };
}
