import { type KeyboardEvent, useState } from 'react';
import { getHistory } from '../core/api';
import { safe } from '../core/format';
import { type Kind, refOf, useKinds, viewOf } from '../core/kinds';
import type { Member, Overview } from '../core/overview';
import { useQuery, useRead } from '../core/query';
import { hrefOf, navigate, pathOf, useNamespace } from '../core/router';
import { Dialog } from '../parts/dialog';
import { HealthMark } from '../parts/health';
import { Icon } from '../parts/icon';
import { Link } from '../parts/link';
import { Failure } from '../parts/states';
import { reach } from './entry';
import { closeOverlay } from './keys';

interface Match {
  path: string[];
  name: string;
  detail: string;
  health?: Member['health'];
}

/** The overview doesn't have these kinds, so each costs a request. */
const SEARCHED = {
  pods: 'Pod',
  configmaps: 'ConfigMap',
  secrets: 'Secret',
  services: 'Service',
  'ingresses.networking.k8s.io': 'Ingress',
};
const MAX_OF_KIND = 6;
const SEARCH_PAUSE_MS = 250;

async function findOthers(
  search: string,
  namespace: string,
  at: number | undefined,
  signal: AbortSignal,
): Promise<Match[]> {
  await new Promise((resolve) => setTimeout(resolve, SEARCH_PAUSE_MS));
  type Table = { rows: { namespace: string; name: string }[] };
  const found = Object.entries(SEARCHED).map(async ([resource, kind]) => {
    const params = { kind: resource, search, namespace, at, limit: 50, count: false };
    const { rows } = await getHistory<Table>('/table', params, signal).catch((error): Table => {
      if (error.code !== 403 && error.code !== 404) throw error;
      return { rows: [] };
    });
    // The server also matches other cells. Many Pods must leave room for the other kinds.
    return rows
      .filter(({ name }) => name.toLowerCase().includes(search))
      .slice(0, MAX_OF_KIND)
      .map((row) => ({
        path: pathOf(viewOf(resource), { ...row, resource }),
        name: row.name,
        detail: `${kind} in ${row.namespace}`,
      }));
  });
  return (await Promise.all(found)).flat();
}

function matchesOf(text: string, found: Overview | undefined, others: Match[], kinds: Kind[]): Match[] {
  if (!text) return [];
  const members = found ? [...found.groups.flatMap((group) => group.workloads), ...found.nodes.items] : [];
  // The answer may still be that of the previous text.
  const current = members.filter((member) => member.name.toLowerCase().includes(text));
  const objects = current.map((member): Match => {
    const ref = refOf(member);
    const detail = member.namespace ? `${member.kind} in ${member.namespace}` : member.kind;
    const path = pathOf(viewOf(ref.resource), ref);
    return { path, name: member.name, detail, health: member.health };
  });
  const lists = kinds
    .filter((kind) => kind.verbs.includes('list') && (kind.plural.includes(text) || kind.shortNames.includes(text)))
    .map((kind) => ({ path: ['objects', kind.resource], name: kind.kind, detail: 'All of this kind' }));
  // A Pod without an owner is also a workload.
  const named = others.filter(({ path }) => !objects.some((one) => one.path.join() === path.join()));
  return [...objects.slice(0, 10), ...named, ...lists.slice(0, 4)];
}

/** Finds workloads, nodes and objects of the SEARCHED kinds by a part of their name, at the current moment, and kinds. */
export function SearchDialog() {
  const [typed, setTyped] = useState('');
  const [chosen, setChosen] = useState(0);
  const search = typed.trim().toLowerCase();
  const picked = useNamespace();
  const params = { search, namespace: reach.get().everywhere ? '' : picked, limit: 10, partial: true };
  const query = useQuery<Overview>(search ? '/overview' : null, params, { keep: true, concerns: () => false });
  const others = useRead(
    search ? `${params.namespace}/${search}` : null,
    (at, signal) => findOthers(search, params.namespace, at, signal),
    { concerns: () => false },
  );
  const error = query.error ?? others.error;
  const matches = matchesOf(search, query.data, others.data ?? [], useKinds());
  const press = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const match = matches[chosen];
    if (!match || (!step && event.key !== 'Enter')) return;
    event.preventDefault();
    if (step) return setChosen((chosen + step + matches.length) % matches.length);
    closeOverlay();
    navigate(hrefOf(match.path));
  };
  return (
    <Dialog title="Search" onClose={closeOverlay}>
      <input
        className="input search-input"
        aria-label="Name"
        placeholder="The name of an object or a kind"
        data-autofocus
        value={typed}
        onKeyDown={press}
        onChange={(event) => {
          setTyped(event.target.value);
          setChosen(0);
        }}
      />
      <ul className="search-matches" aria-label="Matches">
        {matches.map(({ path, name, detail, health }, index) => (
          <li key={path.join('/')}>
            <Link to={path} className="row" aria-current={index === chosen} onClick={closeOverlay}>
              {health ? <HealthMark health={health} /> : <Icon name="cube" size={12} />}
              <span className="clip grow">{safe(name)}</span>
              <span className="clip faint">{safe(detail)}</span>
            </Link>
          </li>
        ))}
      </ul>
      {error && <Failure error={error} />}
      {query.data && others.data && matches.length === 0 && (
        <p className="muted">
          No workload, node, Pod, ConfigMap, Secret, Service, Ingress or kind has this in its name. For other objects,
          search for their kind.
        </p>
      )}
    </Dialog>
  );
}
