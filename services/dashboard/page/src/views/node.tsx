import { useRef } from 'react';
import { count, formatNumber, safe } from '../core/format';
import { paramsOf, refOf } from '../core/kinds';
import { isProblem, useQuery, useRead } from '../core/query';
import { useParam } from '../core/router';
import type { HistoryEvent, Ref } from '../core/types';
import { listAt } from '../core/writes';
import { HealthMark } from '../parts/health';
import { Loaded, Note } from '../parts/states';
import { type Mapping, memberAt, textAt } from '../yaml/scalars';
import { ObjectView, Problem } from './object';
import { Heading } from './object/heading';
import { isAbout, readState } from './object/reads';
import { Absent } from './workload';
import { type Amounts, MEASURES, UsageCharts } from './workload/charts';
import { useMarks } from './workload/marks';
import { Panel } from './workload/panel';
import { RecentChanges } from './workload/past';
import { PodTable } from './workload/pod_list';
import { parseQuantity } from './workload/quantity';
import type { Graph, Pod } from './workload/types';
import './node.css';

/** The limit of the route. */
const MAX_PODS = 500;

function amountsOf(node: Mapping, list: 'capacity' | 'allocatable'): Amounts & { pods: number } {
  const amount = (name: string) => parseQuantity(textAt(node, 'status', list, name)) ?? 0;
  return { cpuMilli: 1000 * amount('cpu'), memoryBytes: amount('memory'), pods: amount('pods') };
}

/** What the Pods request, of what the node can give them. */
function Requested({ node, pods }: { node: Mapping; pods: Pod[] }) {
  const room = amountsOf(node, 'allocatable');
  const active = pods.filter(({ ended }) => !ended);
  const meters = [
    ...MEASURES.map(({ title, field, format }) => ({
      title,
      format,
      all: room[field],
      taken: active.reduce((sum, pod) => sum + (pod[field] ?? 0), 0),
    })),
    { title: 'Pods', format: formatNumber, all: room.pods, taken: active.length },
  ];
  return (
    <Panel title="Requested">
      <div className="card-body stack">
        {meters.map(({ title, format, all, taken }) => (
          <div key={title}>
            <p className="row number">
              <span className="grow muted">{title}</span>
              <span>
                {format(taken)} <span className="faint">of {format(all)}</span>
              </span>
            </p>
            <div className={`workload-meter ${taken > 0.9 * all ? 'tight' : ''}`}>
              <div style={{ width: `${all && Math.min((100 * taken) / all, 100)}%` }} />
            </div>
          </div>
        ))}
      </div>
    </Panel>
  );
}

function Machine({ node }: { node: Mapping }) {
  const info = (name: string) => textAt(node, 'status', 'nodeInfo', name);
  const facts = {
    Conditions: listAt(node, 'status', 'conditions')
      .filter(({ status }) => status === 'True')
      .map(({ type }) => type)
      .join(', '),
    Taints: listAt(node, 'spec', 'taints')
      .map(({ key, value, effect }) => `${key}${value ? `=${value}` : ''}:${effect}`)
      .join(', '),
    Addresses: listAt(node, 'status', 'addresses')
      .map(({ address }) => address)
      .join(', '),
    System: info('osImage'),
    Kernel: info('kernelVersion'),
    Runtime: info('containerRuntimeVersion'),
    Kubelet: info('kubeletVersion'),
  };
  return (
    <Panel title="Machine">
      <dl className="card-body node-facts">
        {Object.entries(facts).map(
          ([name, text]) =>
            text && (
              <div key={name}>
                <dt className="muted">{name}</dt>
                <dd>{safe(text)}</dd>
              </div>
            ),
        )}
      </dl>
    </Panel>
  );
}

function Body({ graph, node }: { graph: Graph; node?: Mapping }) {
  const { pods, pruned } = graph;
  const object = refOf(graph.subject);
  const marks = useMarks(graph.subject);
  const cut = pods && pods.total > pods.items.length;
  const unknown = pruned?.includes('pods')
    ? 'The history no longer has Pods for this moment.'
    : "You don't have permission to list the Pods of all namespaces.";
  return (
    <>
      {graph.boxes[0]?.health === 'problem' && <Problem object={object} />}
      <UsageCharts object={object} marks={marks} capacity={node && amountsOf(node, 'capacity')} />
      <div className="workload-panels">
        <Panel title="Pods" aside={pods && <span className="faint">{count(pods.total, 'Pod')}</span>}>
          <div className="card-body stack">
            {pods?.total ? (
              <PodTable pods={pods.items} />
            ) : (
              <p className="muted">{pods ? 'This node has no Pods.' : unknown}</p>
            )}
            {cut && <Note>These are the first {MAX_PODS} in this order.</Note>}
          </div>
        </Panel>
        <div className="stack">
          {node && pods && !cut && <Requested node={node} pods={pods.items} />}
          {node && <Machine node={node} />}
          <RecentChanges graph={graph} />
        </div>
      </div>
    </>
  );
}

export function NodeView({ object }: { object: Ref }) {
  const [sort] = useParam('sort');
  const last = useRef<Graph>();
  const concerns = (event: HistoryEvent) =>
    isAbout(object)(event) ||
    isProblem(event) ||
    event.node === object.name ||
    Boolean(last.current?.pods?.items.some(({ uid }) => uid === event.uid));
  const query = useQuery<Graph>('/graph', { ...paramsOf(object), sort, limit: MAX_PODS }, { concerns, keep: true });
  last.current = query.data;
  const node = useRead(object.name, async (at, signal) => (await readState(object, at, signal))?.items ?? [], {
    concerns: isAbout(object),
  }).data?.[0];
  // A cluster of an earlier release has no graph of a node.
  if (query.error?.code === 400 && !sort) return <ObjectView object={object} />;
  const box = query.data?.boxes[0];
  const badge = box && box.health !== 'missing' && (
    <span className={`badge ${box.health}`}>
      <HealthMark health={box.health} label={box.state} />
    </span>
  );
  return (
    <div className="page workload">
      <Heading
        object={object}
        view="node"
        badge={badge}
        created={node?.metadata.creationTimestamp}
        cordoned={memberAt(node, 'spec', 'unschedulable') === true}
      />
      <Loaded query={query}>
        {(graph) => (graph.absent ? <Absent graph={graph} /> : <Body graph={graph} node={node} />)}
      </Loaded>
    </div>
  );
}
