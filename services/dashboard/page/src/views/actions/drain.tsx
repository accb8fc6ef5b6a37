import { useEffect, useState } from 'react';
import { count, safe } from '../../core/format';
import { useRead } from '../../core/query';
import { Dialog } from '../../parts/dialog';
import { Rehearsal } from '../../parts/rehearsal';
import { Loading, Note, Notice } from '../../parts/states';
import { type ActionProps, Choice, Refused, titleOf, useWrite } from './confirm';
import { type DrainPlan, drain, type Eviction, planDrain } from './draining';

/** In the order of the list. */
const BADGES: Record<Eviction['state'], [word: string, tone: string]> = {
  refused: ['Refused', 'problem'],
  blocked: ['Must wait', 'progressing'],
  planned: ['Evict', 'accent'],
  stopping: ['Stopping', 'progressing'],
  gone: ['Gone', 'healthy'],
  stays: ['Stays', ''],
};

/** What the dialog does, once the user has agreed to the losses. */
const DRAIN_OPTIONS = { ignoreDaemonsets: true, force: true, deleteEmptydirData: true };

function Evictions({ evictions }: { evictions: Eviction[] }) {
  const rank = ({ state, loss }: Eviction) => 2 * Object.keys(BADGES).indexOf(state) + Number(!loss);
  if (evictions.length === 0) return null;
  return (
    <ul className="undo-steps with-badges" aria-label="Pods">
      {[...evictions]
        .sort((a, b) => rank(a) - rank(b))
        .map(({ pod, uid, state, loss, reason }) => (
          <li key={uid}>
            <span className={`badge ${BADGES[state][1]}`}>{BADGES[state][0]}</span>
            <div>
              <strong>{safe(pod.name)}</strong> <span className="muted">in {safe(pod.namespace)}</span>
              <p className="muted">
                {loss} {safe(reason ?? '')}
              </p>
            </div>
          </li>
        ))}
    </ul>
  );
}

export function Drain({ object, onClose }: ActionProps) {
  const [stop] = useState(() => new AbortController());
  useEffect(() => () => stop.abort(), [stop]);
  const preview = useRead('', (_, signal) => planDrain(object, signal), { concerns: () => false });
  const plan = preview.data;
  const [agreed, setAgreed] = useState<DrainPlan>();
  const [progress, setProgress] = useState<Eviction[]>();
  const [ended, setEnded] = useState(false);
  const { running, error, run } = useWrite(() => setEnded(true));
  const evictions = progress ?? plan?.evictions ?? [];
  const left = evictions.filter(({ state }) => state !== 'stays' && state !== 'gone');
  const losses = evictions.filter(({ loss }) => loss).length;
  const refused = evictions.some(({ state }) => state === 'refused');
  const possible = plan && !refused && (losses === 0 || agreed === plan);
  const onConfirm = possible ? () => run(() => drain(object, plan, setProgress, stop.signal)) : undefined;
  const footer = running ? (
    <button type="button" className="button" onClick={onClose}>
      {ended ? 'Done' : 'Stop'}
    </button>
  ) : (
    <Choice verb="Drain" danger onConfirm={onConfirm} onClose={onClose} />
  );
  return (
    <Dialog title={titleOf('Drain', object)} sticky={running && !ended} onClose={onClose} footer={footer}>
      <div className="stack">
        {preview.loading && <Loading what="the preview" />}
        {error ? <Refused error={error} written /> : preview.error && <Refused error={preview.error} />}
        {plan && !running && (
          <p>
            This cordons the node and evicts <strong>{count(left.length, 'Pod')}</strong>, within the disruption
            budgets.
          </p>
        )}
        {refused && <Notice>The node can't be drained, because an eviction is refused.</Notice>}
        {running && !ended && <p role="status">Waiting for {count(left.length, 'Pod')} to leave…</p>}
        {ended && !refused && <Notice done>The node is drained. It stays cordoned.</Notice>}
        {losses > 0 && !running && (
          <label className="apply-force">
            <input
              type="checkbox"
              checked={agreed === plan}
              onChange={(event) => setAgreed(event.target.checked ? plan : undefined)}
            />
            Also evict {count(losses, 'Pod')} without a controller or with local data
          </label>
        )}
        {plan && !refused && !running && <Rehearsal question={{ drain: object.name, ...DRAIN_OPTIONS }} />}
        <Evictions evictions={evictions} />
        {plan && !ended && (
          <Note>The drain runs while this dialog is open. If you stop it, the node stays cordoned.</Note>
        )}
      </div>
    </Dialog>
  );
}
