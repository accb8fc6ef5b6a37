import { useState } from 'react';
import { count, safe, shownName } from '../../core/format';
import { useMoment } from '../../core/moment';
import { useRead } from '../../core/query';
import { setParams } from '../../core/router';
import type { HistoryEvent, Ref } from '../../core/types';
import { HealthMark } from '../../parts/health';
import { Icon } from '../../parts/icon';
import { sentenceOf } from '../../parts/sentence';
import { Loaded, Note } from '../../parts/states';
import { Time } from '../../parts/text';
import { foldRoutine, isCrash, withoutName } from './history';
import { isAbout, keyOf, readVersions } from './reads';

const PAGE = 100;

export function VersionSummary({ version }: { version: HistoryEvent }) {
  const text = withoutName(sentenceOf(version), safe(version.name));
  const person =
    version.byPerson && text.startsWith(safe(shownName(version.author))) ? safe(shownName(version.author)) : '';
  return (
    <span className="object-deed">
      <strong>{person}</strong>
      {text.slice(person.length)}
    </span>
  );
}

function Version({ version, selected }: { version: HistoryEvent; selected?: number }) {
  return (
    <button
      type="button"
      className={version.byPerson ? 'object-version person' : 'object-version'}
      aria-current={version.revision === selected}
      onClick={() => setParams({ change: version.revision, tab: 'change' }, { push: true })}
    >
      <Time time={version.time} />
      {isCrash(version) && <HealthMark health="problem" />}
      <VersionSummary version={version} />
    </button>
  );
}

/** Shows the newest version, and the others on request. */
function Group({ versions, selected }: { versions: HistoryEvent[]; selected?: number }) {
  const [opened, setOpened] = useState<boolean>();
  const older = versions.slice(1);
  const open = opened ?? older.some(({ revision }) => revision === selected);
  const show = (version: HistoryEvent) => <Version key={version.revision} version={version} selected={selected} />;
  return (
    <li>
      {versions.slice(0, 1).map(show)}
      {older.length > 0 && (
        <button type="button" className="object-fold" aria-expanded={open} onClick={() => setOpened(!open)}>
          <Icon name={open ? 'down' : 'right'} size={12} />
          {count(older.length, 'earlier routine update')}
        </button>
      )}
      {open && older.map(show)}
    </li>
  );
}

/** The changes of an object up to the moment, newest first. */
export function Versions({ object, selected }: { object: Ref; selected?: number }) {
  const [wanted, setWanted] = useState(PAGE);
  const { live } = useMoment();
  const options = { concerns: isAbout(object), leases: true, keep: true };
  const query = useRead(
    `${keyOf(object)} ${wanted}`,
    (at, signal) => readVersions(object, at, wanted, signal),
    options,
  );
  return (
    <section className="card object-versions" aria-label="Versions">
      <header>
        <h2>Versions</h2>
        {!live && <span className="faint">up to this moment</span>}
      </header>
      <Loaded query={query} what="versions">
        {({ items, more }) => (
          <ol>
            {foldRoutine(items).map((versions) => (
              <Group key={versions[versions.length - 1]?.revision} versions={versions} selected={selected} />
            ))}
            <li className="object-versions-end">
              {more ? (
                <button type="button" className="link" onClick={() => setWanted(wanted * 3)}>
                  Show older versions
                </button>
              ) : items.length === 0 ? (
                <Note>The history has no change of it{live ? '' : ' up to this moment'}.</Note>
              ) : (
                items[items.length - 1]?.type !== 'added' && <Note>Older versions are no longer in the history.</Note>
              )}
              {new Set(items.map(({ uid }) => uid)).size > 1 && (
                <Note>It was deleted and created again. Versions before a deletion belong to an earlier object.</Note>
              )}
            </li>
          </ol>
        )}
      </Loaded>
    </section>
  );
}
