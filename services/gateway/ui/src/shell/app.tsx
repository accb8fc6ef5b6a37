import { useEffect, useState } from 'react';
import { getJson } from '../core/api';
import { discover } from '../core/kinds';
import { readExtent } from '../core/live';
import { type Session, session } from '../core/session';
import { Loading } from '../parts/states';
import { Frame } from './frame';

export function App() {
  const [ready, setReady] = useState(false);
  useEffect(() => {
    void getJson<Session>('/ui/session').then(async (found) => {
      session.set(found);
      await Promise.all([readExtent(found.mode === 'file'), discover()]);
      setReady(true);
    });
  }, []);
  return ready ? <Frame /> : <Loading />;
}
