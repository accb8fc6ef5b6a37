// In the overview's recent changes, one row stands for all changes of a release.
import { getHistory } from '../core/api';
import { safe, shownName } from '../core/format';
import type { Marker } from '../core/markers';
import type { Overview } from '../core/overview';
import { useRead } from '../core/query';
import {
  applicationPath,
  changesOutcome,
  foldReleases,
  RELEASES_PAUSE_MS,
  type Release,
  type Releases,
} from '../core/releases';
import type { HistoryEvent } from '../core/types';
import { Link } from '../parts/link';
import { Commit, changedNames, Outcome, UndoRelease } from '../parts/release';
import { Age } from '../parts/text';

/** An overview has this many changes. One release can fill it, so earlier overviews supply more. */
const ROWS = 8;
const MAX_OVERVIEWS = 6;

/** Returns the rows, newest first. If the releases can't be read, as at a gateway of 0.3.0, each change is a row. */
export function useRecentRows({ changes, partial }: Overview, namespace: string): (Marker | Release)[] {
  const read = async (_: unknown, signal: AbortSignal) => {
    const until = changes[0]?.revision;
    const { items } = await getHistory<Releases>('/releases', { namespace, until, limit: ROWS }, signal);
    const all = [...changes];
    for (let pages = 1; pages < MAX_OVERVIEWS && all.length === pages * ROWS; pages++) {
      if (foldReleases(all, items).length >= ROWS) break;
      const earlier = { namespace, at: (all.at(-1)?.revision ?? 0) - 1, programs: true, limit: 1 };
      all.push(...(await getHistory<Overview>('/overview', earlier, signal)).changes);
    }
    return foldReleases(all, items).slice(0, ROWS);
  };
  const concerns = (event: HistoryEvent) => changesOutcome(event) && (!namespace || event.namespace === namespace);
  const key = changes.length > 0 && !partial ? `${namespace} ${changes.map(({ revision }) => revision)}` : null;
  const options = { timeless: true, keep: true, detail: true, pauseMs: RELEASES_PAUSE_MS, concerns };
  const { data, loading } = useRead(key, read, options);
  return data ?? (loading ? [] : changes);
}

export function Avatar({ author }: { author: string }) {
  return (
    <span className="overview-avatar" aria-hidden="true">
      {safe([...shownName(author)][0] ?? '')}
    </span>
  );
}

function verbOf({ tool, changes, applications }: Release): string {
  if (tool === 'undo') return 'undid a release of';
  if (changes.length > 0 && changes.every(({ change }) => change === 'deleted'))
    return applications.length === 1 ? 'deleted objects of' : 'deleted';
  return 'released';
}

export function ReleaseRow({ release, withNamespace }: { release: Release; withNamespace: boolean }) {
  const { applications, author, revision } = release;
  const only = applications.length === 1 ? applications[0] : undefined;
  const namespace = release.changes.find((one) => one.namespace)?.namespace;
  const target = only ? { to: applicationPath(only) } : { to: ['timeline'], params: { marker: revision } };
  return (
    <li className="overview-change">
      <Avatar author={author} />
      <div className="grow">
        <Link {...target} className="overview-sentence">
          <strong>{safe(shownName(author))}</strong> {verbOf(release)}{' '}
          {only ? <strong>{safe(only.name)}</strong> : changedNames(release)}
        </Link>
        <p className="application-facts">
          <Commit release={release} />
          <Outcome release={release} />
        </p>
        <p className="faint">
          <Age time={release.time} ago />
          {withNamespace && namespace && ` · ${safe(namespace)}`}
        </p>
      </div>
      <UndoRelease release={release} />
    </li>
  );
}
