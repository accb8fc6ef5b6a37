import { useMemo } from 'react';
import { safe, shownName } from '../core/format';
import { findKind, isRoute, paramsOf } from '../core/kinds';
import { goTo, revisionOf, useMoment } from '../core/moment';
import { useQuery, useRead } from '../core/query';
import { useParam } from '../core/router';
import type { Diagnosis, Ref } from '../core/types';
import { ExplanationOf, hasStandby } from '../parts/explanation';
import { ObjectLink } from '../parts/link';
import { Empty, Failure, Loaded, Note } from '../parts/states';
import { Tabs } from '../parts/tabs';
import { Time } from '../parts/text';
import { UndoButton } from '../parts/undo';
import { type Line, linesOf, yamlOf } from '../yaml/lines';
import { memberAt } from '../yaml/scalars';
import { Blame } from './object/blame';
import { Between, Change } from './object/change';
import { CopyButton } from './object/copy';
import { Heading } from './object/heading';
import { type Absent, type Existing, isAbout, keyOf, readObject, type Stored } from './object/reads';
import { SecretValues } from './object/secret';
import { isSecret, withoutMetadata } from './object/shown';
import { Versions } from './object/versions';
import { AppLinks } from './workload/app_links';
import { RouteCharts } from './workload/requests';
import './object.css';

function Header({ object, stored, absent }: { object: Ref; stored?: Stored; absent?: Absent }) {
  const { creationTimestamp, deletionTimestamp, ownerReferences = [] } = stored?.metadata ?? {};
  // An owner may be a cluster's object, such as a node.
  const owners = ownerReferences.map((o) => ({ ...o, namespace: findKind(o)?.namespaced ? object.namespace : '' }));
  const badge = deletionTimestamp ? (
    <span className="badge progressing">Being deleted</span>
  ) : (
    absent?.deletion && <span className="badge">Deleted</span>
  );
  return (
    <Heading
      object={object}
      view="object"
      badge={badge}
      created={creationTimestamp}
      cordoned={memberAt(stored, 'spec', 'unschedulable') === true}
    >
      {owners.map((owner) => (
        <span key={owner.uid}>
          Belongs to <ObjectLink object={owner} view="object" />
        </span>
      ))}
      {stored && isRoute(object.resource) && <AppLinks routes={[object]} />}
    </Heading>
  );
}

export function Problem({ object }: { object: Ref }) {
  const concerns = ({ namespace }: { namespace: string }) => namespace === object.namespace || namespace === '';
  const { data } = useQuery<Diagnosis>('/diagnosis', paramsOf(object), { concerns, ages: hasStandby });
  if (data?.state !== 'problem') return data?.standbys ? <Note>{safe(data.standbys.join(' '))}</Note> : null;
  return (
    <section className="card card-body object-problem" aria-label="Problem">
      <ExplanationOf diagnosis={data} bare />
    </section>
  );
}

function Absence({ deletion, creation }: Absent) {
  const { live } = useMoment();
  if (!deletion && !creation) {
    return (
      <Empty icon="search" title="There is no such object">
        It doesn't exist{live ? '' : ' at this moment'}, and the history has no change of it.
      </Empty>
    );
  }
  return (
    <Empty icon="clock" title={deletion ? 'This object was deleted' : "This object doesn't exist yet"}>
      {deletion && (
        <p>
          {safe(shownName(deletion.author))} deleted it at <Time time={deletion.time} />.
        </p>
      )}
      {creation && (
        <p>
          {safe(shownName(creation.author))} creates it {deletion && 'again '}at <Time time={creation.time} />.
        </p>
      )}
      <div className="toolbar object-choices">
        {deletion && (
          <button type="button" className="button" onClick={() => goTo(deletion.revision - 1)}>
            Go to its last state
          </button>
        )}
        {creation && (
          <button type="button" className="button" onClick={() => goTo(creation.revision)}>
            Go to its creation
          </button>
        )}
        {deletion?.byPerson && !creation && <UndoButton revision={deletion.revision} />}
      </div>
    </Empty>
  );
}

function Yaml({ object, found, lines }: { object: Ref; found: Existing; lines: Line[] }) {
  const { at } = useMoment();
  const version = found.object.metadata.resourceVersion;
  return (
    <>
      {isSecret(object) && <SecretValues key={`${at} ${version}`} object={object} at={found.revision} />}
      {found.notes.map((note) => (
        <div key={note} className="object-bar">
          <Note>{safe(note)}</Note>
        </div>
      ))}
      <Blame found={found} lines={lines} />
    </>
  );
}

function ObjectPage({ object }: { object: Ref }) {
  const { from } = useMoment();
  const [asked, setTab] = useParam('tab');
  const change = revisionOf(useParam('change')[0]);
  const options = { concerns: isAbout(object), leases: true };
  const query = useRead(keyOf(object), (at, signal) => readObject(object, at, signal), options);
  const stored = query.data?.object;
  const lines = useMemo(() => (stored ? linesOf(withoutMetadata(stored, 'managedFields')) : []), [stored]);
  const tabs = [{ id: 'yaml', title: 'YAML' }];
  if (change) tabs.push({ id: 'change', title: `Change ${change}` });
  if (from) tabs.push({ id: 'between', title: 'Between the handles' });
  const tab = (tabs.find(({ id }) => id === asked) ?? tabs[tabs.length - 1])?.id ?? 'yaml';
  const refused = query.error && [400, 403].includes(query.error.code) ? query.error : undefined;
  return (
    <div className="page">
      <Header object={object} stored={stored} absent={query.data?.object ? undefined : query.data} />
      {stored && <Problem object={object} />}
      {stored && isRoute(object.resource) && <RouteCharts route={object} />}
      {refused ? (
        <Failure error={refused} />
      ) : (
        <div className="object-columns">
          <section className="card" aria-label="Content">
            <header className="object-tabs">
              {tabs.length > 1 ? <Tabs label="Content" tabs={tabs} value={tab} onChange={setTab} /> : <h2>YAML</h2>}
              {tab === 'yaml' && stored && <CopyButton label="Copy YAML" text={() => yamlOf(lines)} />}
            </header>
            {tab === 'change' && change && <Change object={object} revision={change} />}
            {tab === 'between' && from && <Between object={object} from={from} />}
            {tab === 'yaml' && (
              <Loaded query={query} what="the object">
                {(found) =>
                  found.object ? <Yaml object={object} found={found} lines={lines} /> : <Absence {...found} />
                }
              </Loaded>
            )}
          </section>
          <Versions object={object} selected={tab === 'change' ? change : undefined} />
        </div>
      )}
    </div>
  );
}

export function ObjectView({ object }: { object: Ref }) {
  return <ObjectPage key={keyOf(object)} object={object} />;
}
