import './frame.css';
import { useEffect, useMemo } from 'react';
import { startLive } from '../core/live';
import { atHandle, fromHandle, startClock } from '../core/moment';
import { route, useParam } from '../core/router';
import { useSelection } from '../core/store';
import { Link } from '../parts/link';
import { UndoDialog } from '../parts/undo';
import { Boundary, View } from './view';

export function Frame() {
  const key = useSelection(route, (now) => JSON.stringify(now.path));
  const view = useMemo(() => <View path={JSON.parse(key)} />, [key]);
  const [undo, setUndo] = useParam('undo');
  useEffect(startClock, []);
  useEffect(startLive, []);
  useEffect(() => atHandle.start(), []);
  useEffect(() => fromHandle.start(), []);
  return (
    <div className="frame">
      <nav className="row">
        {['timeline', 'events', 'objects', 'apply'].map((name) => (
          <Link key={name} to={[name]}>
            {name}
          </Link>
        ))}
      </nav>
      <main>
        <Boundary key={key}>{view}</Boundary>
      </main>
      {undo && <UndoDialog revision={Number(undo)} onClose={() => setUndo(undefined)} />}
    </div>
  );
}
