import { Store, useStore } from './store';

export interface Session {
  mode: 'gateway' | 'local' | 'file';
  /** Of the cluster or the file. */
  name: string;
  /** The default namespace, or empty. */
  namespace: string;
  /** Set behind a proxy where Pods' pages can read this origin's storage, or that lacks TLS. */
  sharedOrigin?: boolean;
}

export const session = new Store<Session>({ mode: 'gateway', name: '', namespace: '' });

/** Whether the login is in cookies. If not, the page has the secret of `kubus ui`, or a token in memory. */
export function usesCookies(): boolean {
  return session.get().mode === 'gateway' && !session.get().sharedOrigin;
}

export function useSession(): Session {
  return useStore(session);
}
