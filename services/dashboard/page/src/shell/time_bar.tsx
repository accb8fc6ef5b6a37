import './time_bar.css';
import { formatDuration, formatTime, safe } from '../core/format';
import { connection, extent } from '../core/live';
import { useClock, useMoment } from '../core/moment';
import { useParam } from '../core/router';
import { useSession } from '../core/session';
import { setSpan, useSpan } from '../core/span';
import { useSelection, useStore } from '../core/store';
import { Icon, type IconName } from '../parts/icon';
import { Track, useHandleTime } from './track';
import {
  chosenSpeed,
  goLive,
  playing,
  remark,
  SPEEDS,
  speedFor,
  step,
  timeOfSlider,
  toggleCompare,
  togglePlay,
  zoom,
} from './travel';

const RANGES = [10, 60, 300, 900, 3600, 21_600, 86_400].map((seconds) => seconds * 1000);

export function IconButton(props: { icon: IconName; label: string; keys?: string; disabled?: boolean; run(): void }) {
  const { icon, label, keys, disabled, run } = props;
  const title = keys ? `${label} (${keys})` : label;
  return (
    <button
      type="button"
      className="button quiet square"
      aria-label={label}
      title={title}
      disabled={disabled}
      onClick={run}
    >
      <Icon name={icon} />
    </button>
  );
}

function Transport() {
  const isPlaying = useStore(playing);
  const { start, end } = useSpan();
  const speed = speedFor(useStore(chosenSpeed), end - start);
  const { live } = useMoment();
  return (
    <div className="time-transport">
      <IconButton icon="previous" label="Previous change" keys="[" run={() => step(-1, true)} />
      <IconButton icon={isPlaying ? 'pause' : 'play'} label={isPlaying ? 'Pause' : 'Play'} keys="P" run={togglePlay} />
      <IconButton icon="next" label="Next change" keys="]" disabled={live} run={() => step(1, true)} />
      <select
        className="time-select time-speed"
        aria-label="Speed"
        title="Speed of playing"
        value={speed}
        onChange={(event) => chosenSpeed.set(Number(event.target.value))}
      >
        {SPEEDS.map((value) => (
          <option key={value} value={value}>
            {value}×
          </option>
        ))}
      </select>
    </div>
  );
}

function Readout() {
  const clock = useClock();
  const time = useHandleTime('at');
  const { at } = useMoment();
  const revision = useSelection(extent, (now) => at ?? now.newest);
  // After a restore, revisions have 16 digits.
  const digits = String(revision);
  const file = useSession().mode === 'file';
  const distance = time === undefined ? '' : `${formatDuration(clock - time)} ${file ? 'earlier' : 'ago'} · `;
  return (
    <div className="time-readout">
      <time>{at !== undefined && time === undefined ? '–' : formatTime(time ?? clock, Date.now())}</time>
      <span className="number" title={`Revision ${revision}`}>
        {distance}
        {distance ? 'rev.' : 'revision'} {digits.length > 9 ? `…${digits.slice(-6)}` : digits}
      </span>
    </div>
  );
}

function Zoom() {
  const [range, setRange] = useParam('range');
  const { start, end } = useSpan();
  const history = useClock() - useSelection(extent, (now) => now.oldestTime);
  const length = Math.round(end - start);
  const lengths = new Set([...RANGES.filter((value) => value < history), ...(range ? [length] : [])]);
  const choose = (value: number) => {
    if (value) setSpan(timeOfSlider() - value / 2, timeOfSlider() + value / 2);
    else setRange(undefined);
  };
  return (
    <div className="time-zoom">
      <IconButton icon="zoomOut" label="Widen the range" keys="-" disabled={!range} run={() => zoom(3)} />
      <select
        className="time-select"
        aria-label="Range"
        title="The time that the slider covers"
        value={range ? length : 0}
        onChange={(event) => choose(Number(event.target.value))}
      >
        {[...lengths]
          .sort((a, b) => a - b)
          .map((value) => (
            <option key={value} value={value}>
              {formatDuration(value)}
            </option>
          ))}
        <option value={0}>All time</option>
      </select>
      <IconButton icon="zoomIn" label="Narrow the range" keys="+" run={() => zoom(1 / 3)} />
    </div>
  );
}

function LiveState() {
  const { live } = useMoment();
  const state = useStore(connection);
  const file = useSession().mode === 'file';
  const word = file ? 'End of export' : { connecting: 'Connecting', live: 'Live', cut: 'Reconnecting' }[state];
  return (
    <div className="time-end">
      <span role="status" aria-label="Connection" className={live ? `time-live ${file ? '' : state}` : 'sr-only'}>
        {word}
      </span>
      {!live && (
        <button type="button" className="button primary" title="L" onClick={goLive}>
          {file ? 'To the end' : 'Back to live'}
          <Icon name="arrow" size={14} />
        </button>
      )}
    </div>
  );
}

function Remark() {
  const text = useStore(remark);
  return (
    <div className="time-remark" aria-live="polite">
      {text && <span className="clip">{safe(text)}</span>}
    </div>
  );
}

export function TimeBar() {
  const { live, from } = useMoment();
  return (
    <section className={live ? 'time-bar' : 'time-bar past'} aria-label="Time machine">
      <Readout />
      <Transport />
      <Track />
      <Zoom />
      <button
        type="button"
        className="button quiet time-compare"
        aria-label="Compare"
        aria-pressed={from !== undefined}
        title="Compare two moments (C)"
        onClick={toggleCompare}
      >
        <Icon name="compare" />
        <span>Compare</span>
      </button>
      <LiveState />
      <Remark />
    </section>
  );
}
