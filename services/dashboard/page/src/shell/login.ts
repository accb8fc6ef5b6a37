// Logs in and out at the gateway. services/gateway/sessions/README.md describes its routes and the session's key.

import { callSession, getJson } from '../core/api';
import { Store } from '../core/store';

/** The issuers of the cluster's providers. */
export const issuers = new Store<string[]>([]);

const PENDING = 'kubus.login';

function newKey(): string {
  return Array.from(crypto.getRandomValues(new Uint8Array(32)), (byte) => byte.toString(16).padStart(2, '0')).join('');
}

export async function readIssuers(): Promise<void> {
  type Answer = { providers: { issuer: string }[] };
  const answer = await getJson<Answer>('/.well-known/kubus-login').catch(() => undefined);
  issuers.set(answer?.providers.map(({ issuer }) => issuer) ?? []);
}

/** Has the gateway put a token into the cookies, and returns their key. */
export async function keepToken(token: string): Promise<string> {
  const key = newKey();
  await callSession('token', key, { token });
  return key;
}

/** Leaves for the provider's page. The tab remembers the view to which it returns. */
export async function startLogin(issuer: string): Promise<void> {
  const key = newKey();
  const { url } = await callSession<{ url: string }>('start', key, { issuer, origin: location.origin });
  sessionStorage.setItem(PENDING, JSON.stringify({ key, view: location.pathname + location.search }));
  location.assign(url);
}

/** If the provider has sent the browser back, removes its code from the address and returns the session's key. */
export async function finishLogin(): Promise<string | undefined> {
  if (location.pathname !== '/ui/callback') return undefined;
  const answer = Object.fromEntries(new URLSearchParams(location.search));
  const { key, view }: { key?: string; view?: string } = JSON.parse(sessionStorage.getItem(PENDING) ?? '{}');
  sessionStorage.removeItem(PENDING);
  history.replaceState(null, '', view ?? '/ui/');
  dispatchEvent(new PopStateEvent('popstate'));
  if (!key) return undefined;
  await callSession('finish', key, answer);
  return key;
}
