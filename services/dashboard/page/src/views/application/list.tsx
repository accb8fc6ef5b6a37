// The overview's links to the pages of applications.
import { safe } from '../../core/format';
import { refOf } from '../../core/kinds';
import { isAuthored } from '../../core/markers';
import type { Group, Overview } from '../../core/overview';
import { useRead } from '../../core/query';
import { applicationPath } from '../../core/releases';
import { HealthMark } from '../../parts/health';
import { Link } from '../../parts/link';
import { Note } from '../../parts/states';
import { Panel } from '../workload/panel';
import { useFew } from '../workload/past';
import { type Application, applicationsOf, standingOf, TYPE_WORDS } from './model';
import { RESOURCES, readObjects } from './reads';

/** Each namespace takes a few requests. */
const MAX_NAMESPACES = 12;
const LISTED = 8;

/** Returns the resources that decide which applications a namespace has, and which of them have a problem. */
function resourcesOf({ namespace, workloads }: Group, { problems }: Overview): string[] {
  const subjects = problems.map(({ subject }) => subject).filter((one) => one.namespace === namespace);
  const needed = [...workloads, ...subjects].map((one) => refOf(one).resource);
  return RESOURCES.filter((one) => needed.includes(one) || (one === 'services' && subjects.length > 0));
}

export function Applications({ overview }: { overview: Overview }) {
  const known = overview.groups.length <= MAX_NAMESPACES && overview.groups.every(({ folded }) => folded === 0);
  const wanted = (known ? overview.groups : []).map((one) => [one.namespace, resourcesOf(one, overview)] as const);
  const read = async (at: number | undefined, signal: AbortSignal) => {
    const found: Application[] = [];
    for (const [namespace, resources] of wanted)
      found.push(...applicationsOf((await readObjects(namespace, resources, at, signal)).objects));
    return found;
  };
  const options = { keep: true, background: true, detail: true, pauseMs: 2000, concerns: isAuthored };
  const { data = [], error } = useRead(JSON.stringify([wanted, overview.counts.workloads.total]), read, options);
  const all = data.map((one) => ({ ...one, ...standingOf(one, overview) })).filter((one) => one.workloads.length > 0);
  const rank = ({ health, type }: (typeof all)[number]) =>
    2 * Number(health !== 'problem') + Number(type === 'workload');
  const [listed, more] = useFew(
    all.sort((a, b) => rank(a) - rank(b)),
    'more application',
    LISTED,
  );
  if (!known && overview.groups.length > 1) return <Note>Pick a namespace to see its applications.</Note>;
  if (error) return <Note icon="warning">The applications couldn't be read: {safe(error.message)}</Note>;
  if (all.length === 0) return null;
  return (
    <Panel title="Applications">
      <div className="application-tiles">
        {listed.map((one) => (
          <Link key={applicationPath(one).join('/')} to={applicationPath(one)}>
            <HealthMark health={one.health} />
            <strong className="clip">{safe(one.name)}</strong>
            <span className="clip faint">
              {one.type === 'workload' ? one.workloads[0]?.kind : TYPE_WORDS.get(one.type)}
              {overview.groups.length > 1 && one.namespace !== one.name && ` in ${safe(one.namespace)}`}
            </span>
          </Link>
        ))}
      </div>
      {more}
    </Panel>
  );
}
