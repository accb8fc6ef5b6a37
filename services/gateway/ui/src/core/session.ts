import { Store, useStore } from './store';

export interface Session {
  mode: 'gateway' | 'local' | 'file';
  /** Of the cluster or the file. */
  name: string;
  /** The default namespace, or empty. */
  namespace: string;
}

export const session = new Store<Session>({ mode: 'gateway', name: '', namespace: '' });

export function useSession(): Session {
  return useStore(session);
}
