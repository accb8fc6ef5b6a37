import { useRef } from 'react';
import { count, formatNumber, safe, shownName } from '../core/format';
import { isCustom, kinds, paramsOf, refOf } from '../core/kinds';
import { goTo, useMoment } from '../core/moment';
import { useQuery } from '../core/query';
import { useParam } from '../core/router';
import type { HistoryEvent, Ref } from '../core/types';
import { ExplanationOf, useDiagnosis } from '../parts/explanation';
import { HealthMark } from '../parts/health';
import { Icon } from '../parts/icon';
import { ObjectLink } from '../parts/link';
import { Empty, Loaded, Note } from '../parts/states';
import { Time } from '../parts/text';
import { Heading } from './object/heading';
import { AppLinks } from './workload/app_links';
import { UsageCharts } from './workload/charts';
import { WorkloadGraph } from './workload/graph';
import { plural } from './workload/layout';
import { Logs } from './workload/logs';
import { useMarks, withCause } from './workload/marks';
import { Panel } from './workload/panel';
import { LastOutputs, RecentChanges, RolloutPanel } from './workload/past';
import { PodList } from './workload/pod_list';
import { RequestCharts } from './workload/requests';
import type { Box, Graph, Role } from './workload/types';
import { Usage } from './workload/usage';
import './workload.css';

/** Objects of these kinds can enter a graph whatever their name is. */
const AROUND = ['services', 'ingresses', 'httproutes', 'grpcroutes', 'problems', 'lastoutputs'];

/** The roles `edit` and `view` never grant these, so a note about them would be under every graph. */
const USUALLY_HIDDEN = ['httproutes', 'nodes', 'persistentvolumes'];

/** The workloads that /requests answers for. */
const SERVING = ['pods', 'deployments', 'statefulsets', 'daemonsets', 'replicasets'];

const refsOf = ({ boxes }: Graph, role: Role) =>
  boxes.filter((box) => box.role === role && box.name && box.health !== 'missing').map(refOf);

function wordsOf(hidden: string): string {
  const kind = kinds.get().find((one) => one.plural === hidden)?.kind;
  return hidden === 'pods/log' ? 'the output of containers' : kind ? plural(kind) : hidden;
}

const listOf = (resources: string[]) =>
  resources
    .map(wordsOf)
    .join(', ')
    .replace(/, ([^,]*)$/, ' or $1');

function isConcerned(object: Ref, graph: Graph | undefined, event: HistoryEvent): boolean {
  if (!graph) return event.namespace === object.namespace;
  const drawn = (box: Box) =>
    box.namespace === event.namespace &&
    // The names of parts start with their owner's, and those of EndpointSlices with their Service's.
    (box.role === 'node'
      ? box.name === event.name && event.resource === 'nodes'
      : box.name && event.name.startsWith(box.name));
  if (graph.boxes.some(drawn)) return true;
  const own = event.name.startsWith(object.name.slice(0, 50)) || AROUND.includes(event.resource);
  return own && event.namespace === object.namespace;
}

function Header({ object, graph }: { object: Ref; graph?: Graph }) {
  const box = graph?.boxes.find((one) => one.role === 'workload');
  const badge = box && box.health !== 'missing' && (
    <span className={`badge ${box.health}`}>
      <HealthMark health={box.health} label={box.state} />
    </span>
  );
  return (
    <Heading object={object} view="workload" badge={badge} created={graph?.created}>
      {graph?.partOf && (
        <span>
          Belongs to <ObjectLink object={graph.partOf} />
        </span>
      )}
      {box?.detail && box.health !== 'problem' && <span>{safe(box.detail)}</span>}
      {graph && (
        <AppLinks routes={refsOf(graph, 'route')} services={refsOf(graph, 'service').map(({ name }) => name)} />
      )}
    </Heading>
  );
}

export function Absent({ graph }: { graph: Graph }) {
  const { live } = useMoment();
  const { deleted, created } = graph.absent ?? {};
  const what = `This ${graph.subject.kind}`;
  const title = deleted
    ? `${what} was deleted`
    : created
      ? `${what} didn't exist yet`
      : `${what} ${live ? "doesn't" : "didn't"} exist`;
  return (
    <div className="card workload-absent">
      <Empty icon="clock" title={title}>
        {deleted && (
          <p>
            {safe(shownName(deleted.author))} deleted it at <Time time={deleted.time} />.
          </p>
        )}
        {created && (
          <p>
            {safe(shownName(created.author))} created it {deleted && 'again'} at <Time time={created.time} />.
          </p>
        )}
        {!deleted && !created && <p>The history has no record of it.</p>}
        {deleted && (
          <button type="button" className="button" onClick={() => goTo(deleted.revision - 1)}>
            <Icon name="previous" size={14} />
            Go to its last moment
          </button>
        )}
        {created && (
          <button type="button" className="button" onClick={() => goTo(created.revision)}>
            Go to its creation
            <Icon name="next" size={14} />
          </button>
        )}
      </Empty>
    </div>
  );
}

function PodCounts({ graph: { pods, subject } }: { graph: Graph }) {
  const [, setPage] = useParam('pods');
  if (!pods?.total || subject.kind === 'Pod') return null;
  const words = { problem: 'failing', progressing: 'in progress', healthy: 'ready', stopped: 'finished' };
  return (
    <>
      {(['problem', 'progressing', 'healthy', 'stopped'] as const).map(
        (health) =>
          pods[health] > 0 && (
            <HealthMark key={health} health={health} label={`${formatNumber(pods[health])} ${words[health]}`} />
          ),
      )}
      <button type="button" className="link" onClick={() => setPage(1)}>
        List {count(pods.total, 'Pod')}
      </button>
    </>
  );
}

function GraphPanel({ graph }: { graph: Graph }) {
  const { hidden, pruned = [] } = graph;
  const denied = `You don't have permission to see ${listOf(hidden)}.`;
  const usual = hidden.every((resource) => USUALLY_HIDDEN.includes(resource));
  return (
    <Panel
      title="Graph"
      aside={
        <span className="workload-counts">
          <PodCounts graph={graph} />
          {usual && hidden.length > 0 && (
            <span className="faint" role="img" aria-label={denied} title={denied}>
              <Icon name="lock" size={12} />
            </span>
          )}
        </span>
      }
    >
      <div className="card-body stack">
        <WorkloadGraph graph={graph} />
        {!usual && <Note icon="lock">{denied}</Note>}
        {pruned.length > 0 && <Note icon="clock">The history no longer has {listOf(pruned)} for this moment.</Note>}
      </div>
    </Panel>
  );
}

function Body({ graph }: { graph: Graph }) {
  // A route or Service can have a problem of its own while the workload is well.
  const suspect = ['workload', 'service', 'route'].flatMap((role) =>
    graph.boxes.filter((box) => box.role === role && box.health === 'problem'),
  )[0];
  const diagnosis = useDiagnosis(suspect && refOf(suspect));
  // The status of another controller's route can be bad without a diagnosis.
  const troubled = suspect?.role === 'route' && diagnosis.data?.state === 'healthy' ? undefined : suspect;
  const marks = useMarks(graph.partOf ?? graph.subject, diagnosis.data);
  const custom = isCustom(refOf(graph.subject).resource);
  const failing = graph.boxes.filter((box) => box.role === 'set' && box.health === 'problem').map((box) => box.name);
  const rollout = graph.rollout && <RolloutPanel rollout={graph.rollout} failing={failing} />;
  return (
    <>
      {troubled && (
        <div className={rollout ? 'workload-panels workload-trouble' : undefined}>
          <section className="card card-body object-problem" aria-label="Problem">
            <Loaded query={diagnosis} what="the explanation">
              {(data) => <ExplanationOf diagnosis={data} bare={troubled.role === 'workload'} />}
            </Loaded>
          </section>
          {rollout}
        </div>
      )}
      <GraphPanel graph={withCause(graph, diagnosis.data)} />
      {!custom && SERVING.includes(graph.subject.resource) && (
        <RequestCharts object={refOf(graph.subject)} marks={marks} routed={refsOf(graph, 'route').length > 0} />
      )}
      {!custom && <UsageCharts object={refOf(graph.subject)} marks={marks} />}
      {custom ? (
        <RecentChanges graph={graph} />
      ) : (
        <div className="workload-panels">
          <div className="stack">
            <LastOutputs graph={graph} explained={troubled?.role === 'workload'} />
            <Logs graph={graph} marks={marks} />
            {rollout && !troubled && <RecentChanges graph={graph} />}
          </div>
          <div className="stack">
            {!troubled && rollout}
            <Usage graph={graph} />
            {(!rollout || troubled) && <RecentChanges graph={graph} />}
          </div>
        </div>
      )}
    </>
  );
}

export function WorkloadView({ object }: { object: Ref }) {
  const last = useRef<Graph>();
  const concerns = (event: HistoryEvent) => isConcerned(object, last.current, event);
  const query = useQuery<Graph>('/graph', paramsOf(object), { concerns });
  last.current = query.data;
  const [page] = useParam('pods');
  return (
    <div className="page workload">
      <Header object={object} graph={query.data} />
      <Loaded query={query}>{(graph) => (graph.absent ? <Absent graph={graph} /> : <Body graph={graph} />)}</Loaded>
      {page && <PodList object={object} concerns={concerns} />}
    </div>
  );
}
