import { safe } from '../../core/format';
import { resolveResource } from '../../core/kinds';
import { type Health, HealthMark } from '../../parts/health';
import { ObjectLink } from '../../parts/link';
import { BOX_WIDTH, layOutCalls } from './layout';

/** An item of /calls. Workloads are written as `deployment/web`. */
export interface Call {
  namespace: string;
  caller: string;
  destination: { type: string; text: string; namespace: string; name: string; workloads: string[] };
  state: keyof typeof STATES;
  calls: number;
  failures: number;
  failureText?: string;
  meanMicroseconds?: number;
}

export const STATES = {
  failing: { health: 'problem', word: 'Failing', box: 'Calls to it fail' },
  slow: { health: 'progressing', word: 'Slow', box: 'Answers slowly' },
  ok: { health: 'healthy', word: 'OK', box: 'Answers' },
} as const;

/** An end of a call is `shop/deployment/web`, or a text without a slash if it is no object. */
export const callerOf = (call: Call) => `${call.namespace}/${call.caller}`;

function targetsOf({ destination: { type, text, namespace, name, workloads } }: Call): string[] {
  if (type !== 'service') return [text];
  return (workloads.length > 0 ? workloads : [`service/${name}`]).map((one) => `${namespace}/${one}`);
}

/** Names the namespace unless it is `home`. */
export function CallEnd({ id, home }: { id: string; home: string }) {
  const [namespace, kind, name] = id.split('/');
  if (!kind || !name) return <>{safe(id)}</>;
  return (
    <ObjectLink object={{ resource: resolveResource(kind), namespace, name }} withNamespace={namespace !== home} bare />
  );
}

function boxState(worst?: Call): { health: Health; box: string } {
  if (!worst) return { health: 'unknown', box: 'Caller' };
  return worst.state === 'ok' && worst.calls === 0 ? { health: 'unknown', box: 'No answer seen' } : STATES[worst.state];
}

/** `calls` must have the worst first: a line or box of several calls shows the first one's state. */
export function CallMap({ calls, home }: { calls: Call[]; home: string }) {
  const joints = calls
    .flatMap((call) => targetsOf(call).map((to) => ({ from: callerOf(call), to, call })))
    .filter((one, _, all) => one === all.find(({ from, to }) => from === one.from && to === one.to));
  const { boxes, lines, size } = layOutCalls(joints);
  return (
    <div className="workload-graph wide calls-map" style={size}>
      <svg {...size} aria-hidden="true">
        <marker id="calls-arrow" orient="auto-start-reverse" markerUnits="userSpaceOnUse" overflow="visible">
          <path d="M0 0l-8 -4v8z" />
        </marker>
        {lines.map(({ joint: { from, to, call }, path, backward }) => (
          <path
            key={`${from} ${to}`}
            d={path}
            className={call.state}
            {...{ [backward ? 'markerStart' : 'markerEnd']: 'url(#calls-arrow)' }}
          />
        ))}
      </svg>
      <ul aria-label="Map">
        {boxes.map(({ id, left, top }) => {
          const worst = joints.find(({ to }) => to === id)?.call;
          const { health, box } = boxState(worst);
          return (
            <li key={id} title={safe(id)} className={`workload-box ${health}`} style={{ left, top, width: BOX_WIDTH }}>
              <HealthMark health={health} />
              <strong className="clip">
                <CallEnd id={id} home={home} />
              </strong>
              <span className="clip workload-box-state">{box}</span>
            </li>
          );
        })}
      </ul>
    </div>
  );
}
