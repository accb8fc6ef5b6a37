/** A range of time in ms. */
export interface Span {
  start: number;
  end: number;
  /** The end is the present, and moves with it. */
  following: boolean;
}

export const MIN_SPAN_MS = 1000;
const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const STEPS = [
  ...[1, 2, 5, 10, 15, 30].map((n) => n * SECOND),
  ...[1, 2, 5, 10, 15, 30].map((n) => n * MINUTE),
  ...[1, 2, 3, 6, 12].map((n) => n * HOUR),
  ...[1, 2, 7, 14, 30, 90].map((n) => n * DAY),
];

export function clamp(value: number, min: number, max: number): number {
  return Math.min(Math.max(value, min), max);
}

/**
 * Returns the span that the URL's `range` names, cut to the history: `START-END`, or a length up to now.
 * Anything else is the entire history.
 */
export function parseSpan(text: string, oldest: number, now: number): Span {
  const first = Math.min(oldest, now - MIN_SPAN_MS);
  const [, a, b] = /^(\d{1,15})(?:-(\d{1,15}))?$/.exec(text) ?? [];
  if (a && b) {
    const end = clamp(Number(b), first + MIN_SPAN_MS, now);
    return { start: clamp(Number(a), first, end - MIN_SPAN_MS), end, following: false };
  }
  return { start: a ? clamp(now - Number(a), first, now - MIN_SPAN_MS) : first, end: now, following: true };
}

/** Returns the `range` for a span, which is moved into the history if it reaches beyond it. */
export function formatSpan(start: number, end: number, oldest: number, now: number): string {
  const length = Math.round(Math.max(end - start, MIN_SPAN_MS));
  if (length >= now - oldest) return '';
  const first = Math.round(Math.max(start, oldest));
  return first + length >= now ? String(length) : `${first}-${first + length}`;
}

/** Returns the span with its length multiplied by `factor`, in which `anchor` keeps its place. */
export function zoomed(span: Span, anchor: number, factor: number): [number, number] {
  const bounded = Math.max(factor, MIN_SPAN_MS / (span.end - span.start));
  return [anchor - (anchor - span.start) * bounded, anchor + (span.end - anchor) * bounded];
}

/** Returns a time's place in a span: 0 at its start, 1 at its end. */
export function fractionOf(span: Span, time: number): number {
  return (time - span.start) / (span.end - span.start);
}

/** Returns up to about `max` round times of the browser's time zone, with labels. */
export function ticksOf(span: Span, max: number): { time: number; label: string }[] {
  const wanted = (span.end - span.start) / Math.max(max, 1);
  const step = STEPS.find((candidate) => candidate >= wanted) ?? Math.ceil(wanted / DAY) * DAY;
  const offset = new Date(span.end).getTimezoneOffset() * MINUTE;
  const ticks = [];
  for (let time = Math.ceil((span.start - offset) / step) * step + offset; time <= span.end; time += step) {
    const date = new Date(time);
    const clock = date.toTimeString().slice(0, step < MINUTE ? 8 : 5);
    const isDay = step >= DAY || clock === '00:00';
    ticks.push({ time, label: isDay ? date.toDateString().slice(4, 10) : clock });
  }
  return ticks;
}
