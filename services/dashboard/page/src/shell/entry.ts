// From the page's address to the first view: the session's mode, the token, and what all views need.

import {
  type ApiError,
  callSession,
  getHistory,
  getJson,
  postJson,
  rejectedToken,
  toApiError,
  token,
} from '../core/api';
import { discover } from '../core/kinds';
import { extent, readExtent } from '../core/live';
import { route, setParams } from '../core/router';
import { type Session, session, usesCookies } from '../core/session';
import { Store } from '../core/store';
import type { State } from '../core/types';
import { finishLogin, keepToken, readIssuers } from './login';
import { readSaved, save } from './saved';

export type Stage =
  { name: 'starting' | 'ready' } | { name: 'login'; failure?: string } | { name: 'failed'; error: ApiError };

/** The namespaces for the picker. `everywhere`: the user may read across namespaces. */
export interface NamespaceAccess {
  namespaces: string[];
  everywhere: boolean;
}

const ENDED = 'Your login has expired or was revoked. Log in again.';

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

/** The name under which the browser keeps the page's secret. */
const slot = () => (usesCookies() ? 'key' : 'token');

/** Opens the dashboard with a secret. Returns the error if that fails. */
async function enter(secret: string): Promise<ApiError | undefined> {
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
  if (!session.get().sharedOrigin) save(slot(), secret);
  stage.set({ name: 'ready' });
  if (mode !== 'file') void readUser();
  return undefined;
}

/** Opens the dashboard with a pasted token. Returns the error if that fails. */
export async function enterWithToken(text: string): Promise<ApiError | undefined> {
  try {
    return await enter(usesCookies() ? await keepToken(text) : text);
  } catch (error) {
    return toApiError(error);
  }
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

async function showLogin(failure?: string): Promise<void> {
  if (usesCookies()) await readIssuers();
  stage.set({ name: 'login', failure });
}

/** Earlier releases kept the token itself in the storage. */
async function moveSavedToken(): Promise<void> {
  const old = readSaved('token');
  if (!usesCookies() || !old) return;
  save('key', await keepToken(old));
  save('token', '');
}

export async function begin(): Promise<void> {
  pendingCode = takeCode() ?? pendingCode;
  try {
    const served = await getJson<Session>('/ui/session');
    const plain = served.mode === 'gateway' && location.protocol !== 'https:';
    session.set({ ...served, sharedOrigin: served.sharedOrigin || plain });
    await redeemCode();
    await moveSavedToken();
  } catch (error) {
    return stage.set({ name: 'failed', error: toApiError(error) });
  }
  let fresh: string | undefined;
  try {
    fresh = usesCookies() ? await finishLogin() : undefined;
  } catch (error) {
    return showLogin(`The login has failed: ${toApiError(error).message}`);
  }
  if (fresh) save('key', fresh);
  const secret = session.get().sharedOrigin ? '' : readSaved(slot());
  if (!secret) return showLogin();
  const error = await enter(secret);
  if (error?.code === 401) await showLogin(fresh ? `The cluster refuses this login. ${error.message}` : ENDED);
  else if (error) stage.set({ name: 'failed', error });
}

/** Loads the page again, so nothing that the user has read stays in memory. Without their key, cookies are useless. */
export async function logOut(): Promise<void> {
  const key = token.get();
  save(slot(), '');
  if (usesCookies()) await callSession('end', key).catch(() => {});
  location.reload();
}

export function startEntry(): void {
  void begin();
  addEventListener('hashchange', () => location.hash.includes('code=') && location.reload());
  // A login or a logout in one tab applies to all.
  addEventListener('storage', (event) => {
    if (event.key === `kubus.${slot()}` && (event.newValue ?? '') !== token.get()) location.reload();
  });
  rejectedToken.subscribe(() => {
    if (rejectedToken.get() === token.get() && stage.get().name === 'ready') void showLogin(ENDED);
  });
}
