import './frame.css';
import { type ReactNode, useEffect, useLayoutEffect, useMemo, useRef } from 'react';
import { busy, laggingAt, reading, undrawn } from '../core/busy';
import { formatTime, safe } from '../core/format';
import { discover, resolveResource } from '../core/kinds';
import { connection, extent, startLive, subscribe } from '../core/live';
import { atHandle, fromHandle, revisionOf, startClock, useClock, useMoment } from '../core/moment';
import { route, setParams, setPath, useNamespace, useParam } from '../core/router';
import { Serial } from '../core/serial';
import { session } from '../core/session';
import { useSelection, useStore } from '../core/store';
import { Icon } from '../parts/icon';
import { Failure, Loading } from '../parts/states';
import { UndoDialog } from '../parts/undo';
import { readReach } from './entry';
import { AccountDialog, Header, VIEWS } from './header';
import { KeysDialog, overlay, useKeys } from './keys';
import { SearchDialog } from './search';
import { TimeBar } from './time_bar';
import { startTravel } from './travel';
import { Boundary, View } from './view';

/** Reads the kinds and the namespaces again when they change. */
function followDefinitions(): () => void {
  const kinds = new Serial(() => discover().catch(() => {}), undefined, 1000);
  const namespaces = new Serial(readReach, undefined, 1000);
  return subscribe({
    events(events) {
      if (events.some((event) => /^(customkinds|apiservices)$/.test(event.resource))) kinds.soon();
      if (events.some((event) => event.resource === 'namespaces')) namespaces.soon();
    },
    gap() {
      kinds.soon();
      namespaces.soon();
    },
  });
}

/** Replaces names such as `deploy` in the URL. The server accepts them, but live events have the full name. */
function spellOutKinds(): void {
  const { path, params } = route.get();
  const [view = '', name, ...rest] = path;
  if (name && view !== 'application' && resolveResource(name) !== name) setPath([view, resolveResource(name), ...rest]);
  else if (params.kind) setParams({ kind: resolveResource(params.kind) });
}

function startServices(): () => void {
  spellOutKinds();
  const stops = [route.subscribe(spellOutKinds), startClock(), atHandle.start(), fromHandle.start(), startTravel()];
  if (session.get().mode !== 'file') stops.push(startLive(), followDefinitions());
  return () => {
    for (const stop of stops) stop();
  };
}

/** Marks which revision the view shows. */
function Main({ children }: { children: ReactNode }) {
  const { at } = useMoment();
  const pending = useStore(busy);
  useStore(undrawn);
  const current = Math.min(useStore(extent).newest, useStore(laggingAt));
  const ref = useRef<HTMLElement>(null);
  // Runs after the views' effects, in which they start to read.
  useLayoutEffect(() => {
    ref.current?.setAttribute('aria-busy', String(pending || busy.get()));
    if (!undrawn.get()) ref.current?.setAttribute('data-revision', String(at ?? current));
  });
  useLayoutEffect(() => {
    const show = () => ref.current?.setAttribute('data-reading', String(reading.get()));
    show();
    return reading.subscribe(show);
  }, []);
  return <main ref={ref}>{children}</main>;
}

/** Draws its children unless the URL's moment is still being looked up, or can't be read. */
function AtMoment({ children }: { children: JSX.Element }) {
  const unresolved = useSelection(route, ({ params }) => Boolean(params.at) && !revisionOf(params.at));
  const error = useStore(atHandle.error);
  if (error && (unresolved || !error.temporary)) return <Failure error={error} />;
  return unresolved ? <Loading /> : children;
}

function CutNotice() {
  const clock = useClock();
  if (useStore(connection) !== 'cut') return null;
  return (
    <p className="frame-notice" role="alert">
      <Icon name="warning" size={14} />
      The connection is cut. The page stopped at {formatTime(clock, Date.now())}, and catches up when the server
      answers.
    </p>
  );
}

function Overlays() {
  const open = useStore(overlay);
  const [undo] = useParam('undo');
  const revision = revisionOf(undo);
  return (
    <>
      {open === 'keys' && <KeysDialog />}
      {open === 'search' && <SearchDialog />}
      {open === 'account' && <AccountDialog />}
      {revision && (
        <UndoDialog
          key={revision}
          revision={revision}
          onClose={() => setParams({ undo: undefined, restart: undefined })}
        />
      )}
    </>
  );
}

export function Frame() {
  const key = useSelection(route, (now) => JSON.stringify(now.path));
  const path: string[] = useMemo(() => JSON.parse(key), [key]);
  const namespace = useNamespace();
  useLayoutEffect(startServices, []);
  useKeys();
  useEffect(() => {
    const title = path[3] ?? path[1] ?? VIEWS[path[0] ?? ''];
    document.title = safe([title, session.get().name, 'Kubus'].filter(Boolean).join(' · '));
    document.querySelector('main')?.scrollTo(0, 0);
  }, [path]);
  return (
    <div className="frame">
      <Boundary>
        <Header />
      </Boundary>
      <Boundary>
        <TimeBar />
      </Boundary>
      <CutNotice />
      <Main>
        <AtMoment>
          <Boundary key={`${namespace} ${path[0] === 'objects' ? 'objects' : key}`}>
            <View path={path} />
          </Boundary>
        </AtMoment>
      </Main>
      <Boundary>
        <Overlays />
      </Boundary>
    </div>
  );
}
