// From the page's address to the first view: the session's mode, the token, and what all views need.

import { type ApiError, getHistory, getJson, postJson, rejectedToken, toApiError, token } from '../core/api';
import { discover } from '../core/kinds';
import { extent, readExtent } from '../core/live';
import { route, setParams } from '../core/router';
import { type Session, session } from '../core/session';
import { Store } from '../core/store';
import type { State } from '../core/types';
import { readSaved, save } from './saved';

export type Stage =
  { name: 'starting' | 'ready' } | { name: 'login'; expired?: boolean } | { name: 'failed'; error: ApiError };

/** The namespaces for the picker. `everywhere`: the user may read across namespaces. */
export interface NamespaceAccess {
  namespaces: string[];
  everywhere: boolean;
}

export const stage = new Store<Stage>({ name: 'starting' });
export const reach = new Store<NamespaceAccess>({ namespaces: [], everywhere: true });
export const user = new Store<{ username: string; groups?: string[] } | undefined>(undefined);

export async function readReach(): Promise<void> {
  const listed = await getHistory<State>('/state', { kind: 'namespaces', limit: 5000 }).catch(() => undefined);
  const namespaces = listed?.items.map((item) => item.metadata.name) ?? [];
  if (namespaces.length > 0) reach.set({ namespaces, everywhere: true });
  else
    await getHistory<NamespaceAccess>('/overview', { limit: 1, partial: true }).then(reach.set.bind(reach), () => {});
}

async function readUser(): Promise<void> {
  const review = { apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' };
  type Answer = { status: { userInfo: { username: string } } };
  const answer = await postJson<Answer>('/apis/authentication.k8s.io/v1/selfsubjectreviews', review).catch(() => {});
  user.set(answer ? answer.status.userInfo : undefined);
}

/** Opens the dashboard with a token. Returns the error if that fails. */
export async function enter(secret: string): Promise<ApiError | undefined> {
  const { mode, namespace } = session.get();
  token.set(secret);
  rejectedToken.set(undefined);
  extent.set({ oldest: 0, oldestTime: 0, newest: 0 });
  try {
    await Promise.all([readExtent(mode === 'file'), discover(), readReach()]);
  } catch (error) {
    return toApiError(error);
  }
  const { namespaces, everywhere } = reach.get();
  if (!everywhere && !route.get().params.ns) {
    setParams({ ns: namespaces.includes(namespace) ? namespace : (namespaces[0] ?? namespace) });
  }
  if (!session.get().sharedOrigin) save('token', secret);
  stage.set({ name: 'ready' });
  if (mode !== 'file') void readUser();
  return undefined;
}

/** Removes the one-time code of `kubus ui` from the address, and returns it. */
function takeCode(): string | null {
  const code = new URLSearchParams(location.hash.slice(1)).get('code');
  if (code) history.replaceState(null, '', location.pathname + location.search);
  return code;
}

/** Kept until the server has answered it, for "Try again". */
let pendingCode: string | null = null;

async function redeemCode(): Promise<void> {
  if (!pendingCode || session.get().mode === 'gateway') return;
  try {
    save('token', (await postJson<{ token: string }>('/ui/session', { code: pendingCode })).token);
  } catch (error) {
    // After a used code, the secret from its first use may still work.
    if (toApiError(error).code !== 401) throw error;
  }
  pendingCode = null;
}

export async function begin(): Promise<void> {
  pendingCode = takeCode() ?? pendingCode;
  try {
    session.set(await getJson<Session>('/ui/session'));
    await redeemCode();
  } catch (error) {
    return stage.set({ name: 'failed', error: toApiError(error) });
  }
  const secret = readSaved('token');
  if (!secret) return stage.set({ name: 'login' });
  const error = await enter(secret);
  if (error) stage.set(error.code === 401 ? { name: 'login', expired: true } : { name: 'failed', error });
}

/** Loads the page again, so nothing that the user has read stays in memory. */
export function logOut(): void {
  save('token', '');
  location.reload();
}

export function startEntry(): void {
  void begin();
  addEventListener('hashchange', () => location.hash.includes('code=') && location.reload());
  // A login or a logout in one tab applies to all.
  addEventListener('storage', (event) => {
    if (event.key === 'kubus.token' && (event.newValue ?? '') !== token.get()) location.reload();
  });
  rejectedToken.subscribe(() => {
    if (rejectedToken.get() === token.get() && stage.get().name === 'ready') {
      stage.set({ name: 'login', expired: true });
    }
  });
}
