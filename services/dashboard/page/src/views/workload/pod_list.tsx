import { formatNumber, safe } from '../../core/format';
import { paramsOf } from '../../core/kinds';
import { useQuery } from '../../core/query';
import { useParam } from '../../core/router';
import type { HistoryEvent, Ref } from '../../core/types';
import { Dialog } from '../../parts/dialog';
import { HealthMark } from '../../parts/health';
import { ObjectLink } from '../../parts/link';
import { Loaded } from '../../parts/states';
import { Age } from '../../parts/text';
import type { Graph, Pod } from './types';

const PAGE = 100;

function PodRow({ pod, namespace }: { pod: Pod; namespace: string }) {
  return (
    <tr>
      <td className="clip">
        <ObjectLink object={{ resource: 'pods', namespace, name: pod.name }} bare />
      </td>
      <td className="clip">
        <HealthMark health={pod.health} label={pod.state} />
      </td>
      <td>{pod.containers.reduce((total, one) => total + one.restarts, 0)}</td>
      <td className="clip">{safe(pod.node) || '–'}</td>
      <td>
        <Age time={pod.created} />
      </td>
    </tr>
  );
}

/** All Pods of a workload, the worst first. The URL's `pods` is the number of the page. */
export function PodList({ object, concerns }: { object: Ref; concerns(event: HistoryEvent): boolean }) {
  const [text, setPage] = useParam('pods');
  const page = Math.max(Number.parseInt(text, 10) || 1, 1);
  const offset = (page - 1) * PAGE;
  const params = { ...paramsOf(object), limit: PAGE, offset: offset || undefined };
  const query = useQuery<Graph>('/graph', params, { concerns, keep: true });
  const { total = 0, items = [] } = query.data?.pods ?? {};
  const footer = (
    <>
      <span className="grow muted">
        {items.length > 0 ? `${formatNumber(offset + 1)}–${formatNumber(offset + items.length)}` : 'None'} of{' '}
        {formatNumber(total)}
      </span>
      <button type="button" className="button" disabled={page === 1} onClick={() => setPage(page - 1)}>
        Previous
      </button>
      <button type="button" className="button" disabled={offset + PAGE >= total} onClick={() => setPage(page + 1)}>
        Next
      </button>
    </>
  );
  return (
    <Dialog title={`Pods of ${safe(object.name)}`} wide footer={footer} onClose={() => setPage(undefined)}>
      <Loaded query={query}>
        {() => (
          <table className="workload-pods">
            <thead>
              <tr>
                {['Name', 'State', 'Restarts', 'Node', 'Age'].map((title) => (
                  <th key={title}>{title}</th>
                ))}
              </tr>
            </thead>
            <tbody>
              {items.map((pod) => (
                <PodRow key={pod.uid} pod={pod} namespace={object.namespace} />
              ))}
            </tbody>
          </table>
        )}
      </Loaded>
    </Dialog>
  );
}
