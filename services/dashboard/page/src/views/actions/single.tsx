// The actions that need one write, each with the words of its preview.
import { useEffect, useRef, useState } from 'react';
import { getHistory } from '../../core/api';
import { count, safe } from '../../core/format';
import { isWorkload, paramsOf } from '../../core/kinds';
import type { Ref, State } from '../../core/types';
import { controllerOf, deletionOf, listAt, restartOf, specPatch } from '../../core/writes';
import { FieldChanges } from '../../parts/changes';
import { type Mapping, memberAt, textAt } from '../../yaml/scalars';
import type { Graph } from '../workload/types';
import { type ActionProps, Confirm, type Proposal } from './confirm';

/** What goes with an object of these resources. The user confirms their deletion by typing the name. */
const LOSSES: Record<string, string> = {
  namespaces: 'Everything in this namespace is deleted with it, including its claims.',
  'customresourcedefinitions.apiextensions.k8s.io': 'All objects of this kind are deleted with it.',
  persistentvolumeclaims: "Its data can be deleted with it, depending on its volume's reclaim policy.",
  persistentvolumes: 'Its data can be deleted with it, depending on its reclaim policy.',
  'volumestandbys.kubus.io': 'If its source is down, this is the last copy, and no failover can use it afterwards.',
  nodes: 'Its Pods are deleted without regard to disruption budgets. Drain it first.',
};

function ownerWarning(current: Mapping, effect: string): string | undefined {
  const owner = controllerOf(current);
  return owner && `It belongs to ${owner.kind} ${owner.name}, which may ${effect}.`;
}

function claimWarning(current: Mapping, when: 'whenDeleted' | 'whenScaled'): string | false {
  const deletes = textAt(current, 'spec', 'persistentVolumeClaimRetentionPolicy', when) === 'Delete';
  return deletes && 'The claims of these Pods are deleted too.';
}

export function Restart(props: ActionProps) {
  const propose = (current: Mapping): Proposal => {
    const strategy = memberAt(current, 'spec', 'strategy') ?? memberAt(current, 'spec', 'updateStrategy');
    const type = textAt(strategy, 'type');
    const partition = Number(memberAt(strategy, 'rollingUpdate', 'partition'));
    const pods = Number(memberAt(current, 'spec', 'replicas') ?? memberAt(current, 'status', 'desiredNumberScheduled'));
    if (!pods) return { effect: <p>It has no Pods to restart.</p> };
    return {
      write: restartOf(props.object, current),
      effect: (
        <p>
          This starts a rollout of <strong>{count(pods, 'Pod')}</strong>. New Pods read their ConfigMaps and Secrets as
          they are now.
        </p>
      ),
      warnings: [
        type === 'Recreate' && 'Its strategy is Recreate: all Pods stop before the new ones start.',
        type === 'OnDelete' && 'Its strategy is OnDelete: a Pod is replaced only when you delete it.',
        partition > 0 && `Its partition keeps the first ${count(partition, 'Pod')} unchanged.`,
      ],
    };
  };
  return <Confirm {...props} verb="Restart" propose={propose} />;
}

async function autoscalerWarning({ namespace, name }: Ref, current: Mapping, signal: AbortSignal) {
  const params = { kind: 'horizontalpodautoscalers.autoscaling', namespace };
  const all = await getHistory<State>('/state', params, signal).catch(() => undefined);
  const found = all?.items.find(
    ({ spec }) =>
      textAt(spec, 'scaleTargetRef', 'name') === name && textAt(spec, 'scaleTargetRef', 'kind') === current.kind,
  );
  return found && `The autoscaler ${found.metadata.name} also sets this number.`;
}

export function Scale(props: ActionProps) {
  const [typed, setTyped] = useState<string>();
  const [present, setPresent] = useState('');
  const field = useRef<HTMLInputElement>(null);
  // Typing replaces the present number.
  useEffect(() => {
    if (present && typed === undefined) field.current?.select();
  }, [present, typed]);
  const propose = async (current: Mapping, signal: AbortSignal): Promise<Proposal> => {
    const before = Number(memberAt(current, 'spec', 'replicas') ?? 1);
    setPresent(String(before));
    if (typed !== undefined && !/^\d{1,9}$/.test(typed))
      throw new Error('Replicas must be a whole number from 0 to 999,999,999.');
    const after = Number(typed ?? before);
    if (after === before) return { effect: <p className="muted">It has {count(before, 'replica')} now.</p> };
    return {
      write: specPatch(props.object, current, { replicas: after }, '/scale'),
      effect: (
        <div>
          <p>
            This {after > before ? 'adds' : 'removes'} <strong>{count(Math.abs(after - before), 'Pod')}</strong>.
          </p>
          <FieldChanges changes={[{ path: 'spec.replicas', before, after }]} />
        </div>
      ),
      warnings: [
        after === 0 && 'No Pod will be left to serve.',
        after < before && claimWarning(current, 'whenScaled'),
        ownerWarning(current, 'set the number back'),
        await autoscalerWarning(props.object, current, signal),
      ],
    };
  };
  return (
    <Confirm {...props} verb="Scale" input={String(typed)} propose={propose}>
      <label className="row">
        Replicas
        <input
          ref={field}
          className="input actions-number"
          type="number"
          min={0}
          data-autofocus
          value={typed ?? present}
          onChange={(event) => setTyped(event.target.value)}
        />
      </label>
    </Confirm>
  );
}

export function Delete(props: ActionProps) {
  const { object } = props;
  const loss = LOSSES[object.resource];
  const [typed, setTyped] = useState('');
  const propose = async (current: Mapping, signal: AbortSignal): Promise<Proposal> => {
    const pod = object.resource === 'pods';
    const graph =
      isWorkload(object.resource) && !pod
        ? await getHistory<Graph>('/graph', { ...paramsOf(object), limit: 1 }, signal).catch(() => undefined)
        : undefined;
    const pods = graph?.pods?.total;
    const finalizers = listAt(current, 'metadata', 'finalizers').join(', ');
    return {
      write: deletionOf(object, current),
      effect: (
        <p>
          This deletes <strong>{safe(object.name)}</strong> and any objects that it owns
          {pods ? `, including ${count(pods, 'Pod')}` : ''}.
        </p>
      ),
      warnings: [
        loss,
        claimWarning(current, 'whenDeleted'),
        ownerWarning(current, 'replace it') ?? (pod && 'No controller replaces this Pod.'),
        finalizers && `It stays until its finalizers are done: ${finalizers}.`,
      ],
    };
  };
  return (
    <Confirm {...props} verb="Delete" danger locked={Boolean(loss) && typed !== object.name} propose={propose}>
      {loss && (
        <label className="row">
          Type its name to confirm
          <input
            className="input grow"
            data-autofocus
            value={typed}
            onChange={(event) => setTyped(event.target.value)}
          />
        </label>
      )}
    </Confirm>
  );
}

function Scheduling({ cordon, ...props }: ActionProps & { cordon: boolean }) {
  const propose = (current: Mapping): Proposal => ({
    write: specPatch(props.object, current, { unschedulable: cordon || null }),
    effect: (
      <div>
        <p>
          {cordon
            ? 'The node gets no new Pods, except those of DaemonSets. Its Pods keep running.'
            : 'The node gets new Pods again.'}
        </p>
        <FieldChanges
          changes={[
            { path: 'spec.unschedulable', before: memberAt(current, 'spec', 'unschedulable') ?? false, after: cordon },
          ]}
        />
      </div>
    ),
  });
  return <Confirm {...props} verb={cordon ? 'Cordon' : 'Uncordon'} propose={propose} />;
}

export const Cordon = (props: ActionProps) => <Scheduling {...props} cordon />;
export const Uncordon = (props: ActionProps) => <Scheduling {...props} cordon={false} />;
