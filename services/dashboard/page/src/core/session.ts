import { Store, useStore } from './store';

export interface Session {
  mode: 'gateway' | 'local' | 'file';
  /** Of the cluster or the file. */
  name: string;
  /** The default namespace, or empty. */
  namespace: string;
  /** Set behind a proxy, where Pods' pages can read this origin's storage. */
  sharedOrigin?: boolean;
}

export const session = new Store<Session>({ mode: 'gateway', name: '', namespace: '' });

export function useSession(): Session {
  return useStore(session);
}
