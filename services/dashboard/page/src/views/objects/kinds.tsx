import { useState } from 'react';
import { safe } from '../../core/format';
import { type Kind, useKinds } from '../../core/kinds';
import { useMoment } from '../../core/moment';
import { Link } from '../../parts/link';
import { pluralOf } from './words';

const COMMON = [
  'pods',
  'deployments.apps',
  'statefulsets.apps',
  'daemonsets.apps',
  'jobs.batch',
  'cronjobs.batch',
  'services',
  'ingresses.networking.k8s.io',
  'configmaps',
  'secrets',
  'persistentvolumeclaims',
  'nodes',
];

/** Returns the common kinds, then the others by API group: first the groups without a domain. */
function byGroup(all: Kind[]): [string, Kind[]][] {
  const common = COMMON.flatMap((resource) => all.filter((kind) => kind.resource === resource));
  const kinds = all.filter((kind) => !common.includes(kind));
  const groups = [...new Set(kinds.map(({ group }) => group))];
  groups.sort((a, b) => Number(a.includes('.')) - Number(b.includes('.')) || a.localeCompare(b));
  const sorted = [...kinds].sort((a, b) => a.kind.localeCompare(b.kind));
  const others = groups.map((group): [string, Kind[]] => [group, sorted.filter((kind) => kind.group === group)]);
  return common.length > 0 ? [['Common', common], ...others] : others;
}

/** The kinds that have a history. Reviews and metrics have none, and can't be watched. */
export function KindList({ selected }: { selected?: string }) {
  const [search, setSearch] = useState('');
  const word = search.trim().toLowerCase();
  const matches = (kind: Kind) => [kind.resource, kind.kind, ...kind.shortNames].join(' ').toLowerCase().includes(word);
  const { live } = useMoment();
  const listed = (kind: Kind) => kind.verbs.includes('watch') && !(kind.gone && live && kind.resource !== selected);
  const groups = byGroup(useKinds().filter((kind) => listed(kind) && matches(kind)));
  return (
    <nav className={selected ? 'objects-kinds beside' : 'objects-kinds'} aria-label="Kinds">
      <input
        className="input"
        type="search"
        aria-label="Find a kind"
        placeholder="Find a kind"
        value={search}
        onChange={(event) => setSearch(event.target.value)}
      />
      <div className="objects-groups">
        {groups.map(([group, kinds]) => (
          <section key={group}>
            <h2 className="clip">{safe(group || 'core')}</h2>
            {kinds.map((kind) => (
              <Link
                key={kind.resource}
                className="clip"
                to={['objects', kind.resource]}
                aria-current={kind.resource === selected ? 'page' : undefined}
              >
                {safe(pluralOf(kind))}
              </Link>
            ))}
          </section>
        ))}
        {groups.length === 0 && <p className="muted">No kind matches.</p>}
      </div>
    </nav>
  );
}
