import { usesCookies } from './session';
import { Store } from './store';
import type { Frame, HistoryEvent, Status } from './types';

export type Params = Record<string, string | number | boolean | undefined | null>;

/** A failed request. `code` is the HTTP status, or 0 if the server wasn't reached. */
export class ApiError extends Error {
  constructor(
    readonly code: number,
    message: string,
    readonly status?: Status,
  ) {
    super(message);
  }

  get temporary(): boolean {
    return this.code === 0 || this.code === 429 || (this.code >= 502 && this.code <= 504);
  }
}

export function toApiError(error: unknown): ApiError {
  return error instanceof ApiError ? error : new ApiError(-1, error instanceof Error ? error.message : String(error));
}

/** The secret of all requests: the key of the session's cookies, or else a bearer token. */
export const token = new Store('');
/** The last token that the server answered with 401. */
export const rejectedToken = new Store<string | undefined>(undefined);

/** Returns `?a=1&b=2` without the parameters that are not set or empty. */
export function queryString(params: Params = {}): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) {
    if (value !== undefined && value !== null && value !== '') query.set(name, String(value));
  }
  const text = query.toString();
  return text && `?${text}`;
}

/** These need no login, and must also work after one has ended. */
const PUBLIC = ['/ui/session', '/.well-known/kubus-login'];

const unreachable = () => new ApiError(0, "The server doesn't answer.");

async function errorOf(response: Response): Promise<ApiError> {
  const status: Status | undefined = await response.json().catch(() => undefined);
  return new ApiError(response.status, status?.message ?? `The server answered ${response.status}.`, status);
}

/** Calls a route below /ui/session/. Its new cookies arrive even if the tab is closed meanwhile. */
export async function callSession<T>(route: string, key: string, body: object = {}): Promise<T> {
  const init = { method: 'POST', headers: { 'Kubus-Session': key }, body: JSON.stringify(body), keepalive: true };
  const response = await fetch(`/ui/session/${route}`, init).catch(() => {
    throw unreachable();
  });
  if (!response.ok) throw await errorOf(response);
  return bodyOf(response);
}

let renewals = 0;
let renewing: Promise<boolean> | undefined;

/** Refreshes the session's token, and returns false if the login has ended. Tabs take turns, as they share the cookies. */
function renew(key: string): Promise<boolean> {
  const refresh = async () => {
    try {
      await navigator.locks.request('kubus.session', () => callSession('refresh', key));
      renewals++;
      return true;
    } catch (error) {
      if (toApiError(error).temporary) throw error;
      return false;
    }
  };
  renewing ??= refresh().finally(() => {
    renewing = undefined;
  });
  return renewing;
}

/** Sends a request to this origin in the user's name, a read twice if it gets no answer. Throws ApiError unless the status is 2xx. */
export async function request(path: string, params?: Params, init: RequestInit = {}): Promise<Response> {
  const headers = new Headers(init.headers);
  const sent = PUBLIC.includes(path) ? '' : token.get();
  const cookies = sent !== '' && usesCookies();
  if (cookies) headers.set('Kubus-Session', sent);
  else if (sent) headers.set('Authorization', `Bearer ${sent}`);
  // Without credentials, a client certificate in the browser can't replace a bearer token's user.
  const options: RequestInit = { ...init, headers, credentials: cookies ? 'same-origin' : 'omit', cache: 'no-store' };
  const send = () => fetch(path + queryString(params), options);
  // Chromium aborts requests when an address of its machine changes, as on a node at each start and end of a Pod.
  const answer = () =>
    (init.method ? send() : send().catch(send)).catch(() => {
      throw unreachable();
    });
  const before = renewals;
  let response = await answer();
  if (response.status === 401 && cookies && renewals !== before) response = await answer();
  if (response.status === 401 && cookies && (await renew(sent))) response = await answer();
  if (response.ok) return response;
  if (response.status === 401 && sent) rejectedToken.set(sent);
  throw await errorOf(response);
}

/** Like JSON.parse, but integers that a number would round become bigints. */
export function parseExactly<T>(text: string): T {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_, value, { source = '' }: { source?: string } = {}) =>
    /^-?\d+$/.test(source) && !Number.isSafeInteger(value) ? BigInt(source) : value,
  );
}

export async function bodyOf<T>(response: Response, parse: (text: string) => T = JSON.parse): Promise<T> {
  const text = await response.text().catch(() => {
    throw unreachable();
  });
  return parse(text);
}

export async function getJson<T>(path: string, params?: Params, signal?: AbortSignal): Promise<T> {
  return bodyOf(await request(path, params, { signal }));
}

export async function postJson<T>(path: string, body: unknown, signal?: AbortSignal): Promise<T> {
  const headers = { 'Content-Type': 'application/json' };
  return bodyOf(await request(path, {}, { method: 'POST', headers, body: JSON.stringify(body), signal }));
}

/** Reads a route below /history/v1, as in `getHistory('/state', { kind: 'pods' })`. */
export function getHistory<T>(route: string, params?: Params, signal?: AbortSignal): Promise<T> {
  return getJson<T>(`/history/v1${route}`, params, signal).catch((error: ApiError) => {
    // `kubus ui` may show a cluster of an earlier release, which refuses these parameters. The newest goes first.
    const unknown = ['partial', 'programs'].find((name) => params?.[name]);
    if (!unknown || error.code !== 400) throw error;
    return getHistory<T>(route, { ...params, [unknown]: undefined }, signal);
  });
}

/** Yields the complete lines of each chunk of a response. An unfinished last line is dropped. */
export async function* linesOf(response: Response): AsyncGenerator<string[]> {
  if (!response.body) return;
  const reader = response.body.getReader();
  const decoder = new TextDecoder();
  let rest = '';
  for (;;) {
    const { done, value } = await reader.read().catch(() => {
      throw unreachable();
    });
    if (done) return;
    const lines = (rest + decoder.decode(value, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    if (lines.length > 0) yield lines;
  }
}

export function isEvent(frame: Frame): frame is HistoryEvent {
  return frame.type === 'added' || frame.type === 'modified' || frame.type === 'deleted';
}

/** An answer of /events with `last`: all matches after `after` and up to `upTo`, oldest first. */
export interface Page {
  events: HistoryEvent[];
  after: number;
  upTo: number;
  older: boolean;
}

/** Reads a finite range of /events. */
export async function readPage(params: Params, signal?: AbortSignal): Promise<Page> {
  const page: Page = { events: [], after: 0, upTo: 0, older: false };
  for await (const lines of linesOf(await request('/history/v1/events', params, { signal }))) {
    for (const line of lines.filter(Boolean)) {
      const frame: Frame & { older?: boolean } = JSON.parse(line);
      if (isEvent(frame)) page.events.push(frame);
      else if (frame.type === 'start') Object.assign(page, { after: frame.revision, older: Boolean(frame.older) });
      else if (frame.type === 'end') return { ...page, upTo: frame.revision };
      else if (frame.status) throw new ApiError(frame.status.code, frame.status.message, frame.status);
    }
  }
  throw unreachable();
}

/** Returns the events of readPage. */
export async function getEvents(params: Params, signal?: AbortSignal): Promise<HistoryEvent[]> {
  return (await readPage(params, signal)).events;
}
