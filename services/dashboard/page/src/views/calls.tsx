// Who calls whom, in the minute before the slider's moment.
import './calls.css';
import { getHistory } from '../core/api';
import { asSentence, formatTime, safe, toMs } from '../core/format';
import { useClock, useMoment } from '../core/moment';
import { useRead } from '../core/query';
import { useNamespace } from '../core/router';
import { HealthMark } from '../parts/health';
import { Empty, Loaded, Note } from '../parts/states';
import { Prose } from '../parts/text';
import { type Call, CallEnd, CallMap, callerOf, STATES } from './calls/map';
import { Warnings } from './workload/charts';
import { Panel } from './workload/panel';
import { useFew } from './workload/past';
import { ERRORS, LATENCY, RATE } from './workload/requests';

type Calls = { since: string; until: string; items: Call[]; notes?: string[] };

const REFRESH_MS = 5000;
const MAX_DRAWN = 100;

function CallRow({ call, seconds, home }: { call: Call; seconds: number; home: string }) {
  const { health, word } = STATES[call.state];
  return (
    <tr>
      <td>
        <HealthMark health={health} label={word} />
      </td>
      <td>
        <CallEnd id={callerOf(call)} home={home} /> → {safe(call.destination.text)}
        {call.failureText && <p className="muted">{safe(call.failureText)}</p>}
      </td>
      <td>{RATE.format(call.calls / seconds)}</td>
      <td>{call.calls > 0 ? ERRORS.format((100 * call.failures) / call.calls) : '–'}</td>
      <td>{call.meanMicroseconds === undefined ? '–' : LATENCY.format(call.meanMicroseconds / 1000)}</td>
    </tr>
  );
}

function CallPanel({ answer: { since, until, items }, home }: { answer: Calls; home: string }) {
  const seconds = (toMs(until) - toMs(since)) / 1000;
  const [rows, more] = useFew([...items.entries()], 'more row', MAX_DRAWN);
  // Nearly every workload looks up names, and these lines would hide the others.
  const drawn = items.filter(({ destination, state }) => destination.type !== 'dns' || state !== 'ok');
  if (items.length === 0) return <Empty title="No calls were measured in this minute" />;
  return (
    <Panel title="Who calls whom" aside={<span className="muted">The minute up to {formatTime(until)}</span>}>
      <div className="card-body calls-area">
        {drawn.length > MAX_DRAWN && <Note>The map shows {MAX_DRAWN} of the rows, starting with the worst.</Note>}
        {drawn.length > 0 && <CallMap calls={drawn.slice(0, MAX_DRAWN)} home={home} />}
      </div>
      <table className="calls-table">
        <thead>
          <tr>
            {['State', 'Call', 'Rate', 'Failed', 'Mean time'].map((title) => (
              <th key={title}>{title}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(([key, call]) => (
            <CallRow key={key} call={call} seconds={seconds} home={home} />
          ))}
        </tbody>
      </table>
      {more}
    </Panel>
  );
}

export function CallsView() {
  const namespace = useNamespace();
  // Calls change without events, so the present is read again as the clock advances.
  const tick = Math.floor(useClock() / REFRESH_MS);
  const read = (until: number | undefined, signal: AbortSignal) =>
    getHistory<Calls>('/calls', { namespace, until }, signal);
  const query = useRead(`${namespace} ${useMoment().present && tick}`, read, { keep: true, concerns: () => false });
  const { error, data } = query;
  return (
    <div className="page workload">
      <h1>Calls</h1>
      {error?.code === 403 && !namespace && <Note>Pick a namespace to see its calls.</Note>}
      <Warnings notes={data?.notes} />
      {error?.code === 503 ? (
        <Empty title="There are no measurements of calls">
          <Prose text={asSentence(error.message)} />
        </Empty>
      ) : (
        <Loaded query={query}>{(answer) => <CallPanel answer={answer} home={namespace} />}</Loaded>
      )}
    </div>
  );
}
