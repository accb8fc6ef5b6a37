import { type KeyboardEvent, memo, type PointerEvent, type RefObject, useEffect, useRef, useState } from 'react';
import { formatTime } from '../core/format';
import { extent, serverNow } from '../core/live';
import { atHandle, fromHandle, useMoment } from '../core/moment';
import { clamp, fractionOf, type Span, ticksOf, zoomed } from '../core/scale';
import { useSession } from '../core/session';
import { currentSpan, setSpan, useSpan } from '../core/span';
import { useStore } from '../core/store';
import { useWidth } from '../parts/virtual_list';
import { type Marks, markAt, spaced, useMarks } from './marks';
import { cursor, goLive, grab, type HandleName, place, seek, step, togglePlay } from './travel';

const LABEL_PIXELS = 70;
const DRAG_PIXELS = 3;

const percent = (fraction: number) => `${clamp(fraction, 0, 1) * 100}%`;

/** Returns the time at which a handle is drawn. Not set: `at` is live, or there is no `from`. */
export function useHandleTime(handle: HandleName): number | undefined {
  const held = useStore(cursor);
  const point = useStore((handle === 'at' ? atHandle : fromHandle).point);
  const revision = useMoment()[handle];
  if (held?.handle === handle) return held.time;
  return revision === undefined ? undefined : point?.time;
}

const Scale = memo(({ span, marks, width }: { span: Span; marks: Marks; width: number }) => {
  const at = (time: string) => fractionOf(span, Date.parse(time));
  return (
    <div aria-hidden="true">
      {ticksOf(span, width / LABEL_PIXELS)
        .filter(({ time }) => Math.abs(fractionOf(span, time) - 0.5) * width < width / 2 - 12)
        .map(({ time, label }) => (
          <time key={time} className="track-tick" style={{ left: percent(fractionOf(span, time)) }}>
            {label}
          </time>
        ))}
      {marks.trouble.map(({ from, to }) => {
        const [left, right] = [at(from.time), to ? at(to.time) : 1];
        if (right < 0 || (left > 1 && !span.following)) return null;
        const style = { left: percent(left), right: percent(1 - right) };
        return <i key={from.revision} className="track-trouble" style={style} />;
      })}
      {spaced(marks.markers, span, width).map((marker) => (
        <i key={marker.revision} className="track-marker" style={{ left: percent(at(marker.time)) }} />
      ))}
    </div>
  );
});

function onHandleKey(event: KeyboardEvent, handle: HandleName, time: number): void {
  const span = currentSpan();
  const move = (by: 1 | -1) => {
    if (!event.shiftKey) return step(by, false, handle);
    const next = time + (by * (span.end - span.start)) / 50;
    return handle === 'at' && next >= serverNow() ? goLive() : seek(handle, next);
  };
  const actions: Record<string, () => void> = {
    ArrowLeft: () => move(-1),
    ArrowDown: () => move(-1),
    ArrowRight: () => move(1),
    ArrowUp: () => move(1),
    PageDown: () => step(-1, true, handle),
    PageUp: () => step(1, true, handle),
    Home: () => seek(handle, span.start),
    End: () => (handle === 'at' ? goLive() : place(handle, extent.get().newest)),
    ' ': togglePlay,
  };
  const action = actions[event.key];
  if (!action || event.altKey || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  action();
}

function Thumb({ handle, time, span }: { handle: HandleName; time: number | undefined; span: Span }) {
  const { oldest, newest } = useStore(extent);
  const revision = useMoment()[handle];
  const end = useSession().mode === 'file' ? 'End of the export' : 'Live';
  const fraction = time === undefined ? 1 : fractionOf(span, time);
  const outside = fraction < 0 || (!span.following && (fraction > 1 || time === undefined));
  return (
    <div
      className={`track-slider ${handle}`}
      role="slider"
      tabIndex={0}
      aria-label={handle === 'at' ? 'Time' : 'Compare from'}
      aria-valuemin={Math.max(oldest, 1)}
      aria-valuemax={newest}
      aria-valuenow={revision ?? newest}
      aria-valuetext={time === undefined ? end : `${formatTime(time, serverNow())}, revision ${revision ?? newest}`}
      onKeyDown={(event) => onHandleKey(event, handle, time ?? serverNow())}
    >
      <div
        className={outside ? 'track-thumb outside' : 'track-thumb'}
        style={{ left: percent(fraction) }}
        data-handle={handle}
      />
    </div>
  );
}

/** The wheel zooms around the pointer, and pans sideways. React's own listener couldn't stop the page's zoom. */
function useWheel(ref: RefObject<HTMLElement>): void {
  useEffect(() => {
    const element = ref.current;
    if (!element) return;
    const turn = (event: WheelEvent) => {
      event.preventDefault();
      const span = currentSpan();
      const { left, width } = element.getBoundingClientRect();
      const perPixel = (span.end - span.start) / width;
      if (Math.abs(event.deltaX) > Math.abs(event.deltaY)) {
        setSpan(span.start + event.deltaX * perPixel, span.end + event.deltaX * perPixel);
      } else {
        const anchor = span.start + (event.clientX - left) * perPixel;
        setSpan(...zoomed(span, anchor, Math.exp(clamp(event.deltaY, -120, 120) / 240)));
      }
    };
    element.addEventListener('wheel', turn, { passive: false });
    return () => element.removeEventListener('wheel', turn);
  }, [ref]);
}

/** Returns the track's pointer handlers, and the place of a pointer that only hovers. */
function usePointer(span: Span, marks: Marks, width: number) {
  const drag = useRef<{ handle: HandleName; x: number; moved: boolean }>();
  const [hover, setHover] = useState<number>();
  const xOf = (event: PointerEvent) => event.clientX - event.currentTarget.getBoundingClientRect().left;
  const moveTo = (handle: HandleName, x: number) => {
    if (handle === 'at' && span.following && x >= width - 2) place('at');
    else seek(handle, span.start + clamp(x / width, 0, 1) * (span.end - span.start));
  };
  const onPointerDown = (event: PointerEvent<HTMLElement>) => {
    if (event.button !== 0) return;
    const held = (event.target as HTMLElement).dataset.handle as HandleName | undefined;
    const [handle, x] = [held ?? 'at', xOf(event)];
    drag.current = { handle, x, moved: false };
    event.currentTarget.setPointerCapture(event.pointerId);
    event.currentTarget.querySelector<HTMLElement>(`.track-slider.${handle}`)?.focus();
    event.preventDefault();
    setHover(undefined);
    grab(handle);
    if (held) return;
    const mark = markAt(marks, span, width, x);
    if (mark) place(handle, mark.revision);
    else moveTo(handle, x);
  };
  const onPointerMove = (event: PointerEvent) => {
    const x = xOf(event);
    if (!drag.current) return setHover(clamp(x, 0, width));
    drag.current.moved ||= Math.abs(x - drag.current.x) >= DRAG_PIXELS;
    if (drag.current.moved) moveTo(drag.current.handle, x);
  };
  const onLostPointerCapture = () => {
    drag.current = undefined;
  };
  const onPointerLeave = () => setHover(undefined);
  return { hover, handlers: { onPointerDown, onPointerMove, onLostPointerCapture, onPointerLeave } };
}

function Hint({ span, marks, width, x }: { span: Span; marks: Marks; width: number; x: number }) {
  const mark = markAt(marks, span, width, x);
  const time = mark?.time ?? span.start + (x / width) * (span.end - span.start);
  const left = percent(fractionOf(span, time));
  return (
    <>
      <i className="track-guide" style={{ left }} />
      <div className="track-hint" style={{ left, transform: `translateX(-${left})` }}>
        <time>{formatTime(time, serverNow())}</time>
        {mark?.text}
      </div>
    </>
  );
}

/** The slider: time labels, problems, people's changes and the handles. */
export function Track() {
  const ref = useRef<HTMLDivElement>(null);
  const width = useWidth(ref);
  const span = useSpan();
  const marks = useMarks();
  const [at, from] = [useHandleTime('at'), useHandleTime('from')];
  const { hover, handlers } = usePointer(span, marks, width);
  useWheel(ref);
  const end = at === undefined ? 1 : fractionOf(span, at);
  const start = from === undefined ? end : fractionOf(span, from);
  const between = { left: percent(Math.min(start, end)), right: percent(1 - Math.max(start, end)) };
  return (
    <div ref={ref} className="track" {...handlers}>
      <i className="track-rail" />
      <Scale span={span} marks={marks} width={width} />
      <i className="track-future" style={{ left: percent(Math.max(start, end)) }} />
      {from !== undefined && <i className="track-between" style={between} />}
      {hover !== undefined && <Hint span={span} marks={marks} width={width} x={hover} />}
      {from !== undefined && <Thumb handle="from" time={from} span={span} />}
      <Thumb handle="at" time={at} span={span} />
    </div>
  );
}
