// Reads of one object's state and history. None of them returns the values of a Secret.
import { ApiError, bodyOf, getEvents, getHistory, parseExactly, request, toApiError } from '../../core/api';
import { paramsOf, refOf } from '../../core/kinds';
import type { HistoryEvent, KubeObject, Ref, State } from '../../core/types';
import type { Mapping } from '../../yaml/scalars';
import { isSecret } from './shown';

export type Stored = KubeObject & Mapping;

/** An item of /blame. */
export interface Origin {
  path: string;
  revision: number;
  time: string;
  author: string;
  byPerson: boolean;
  /** The webhook, policy or subscriber that set the field during admission. */
  mutatedBy?: string;
}

export interface Existing {
  object: Stored;
  /** At which it was read. */
  revision: number;
  origins: Origin[];
  notes: string[];
}

/** The object doesn't exist at the moment. */
export interface Absent {
  object?: undefined;
  deletion?: HistoryEvent;
  /** After the moment. */
  creation?: HistoryEvent;
}

export const keyOf = (ref: Ref) => `${ref.resource}/${ref.namespace}/${ref.name}`;

export const isAbout = (ref: Ref) => (event: HistoryEvent) =>
  event.name === ref.name && keyOf(refOf(event)) === keyOf(ref);

function unlessMissing(error: unknown): undefined {
  if (error instanceof ApiError && error.code === 404) return undefined;
  throw error;
}

/** Returns undefined if the object doesn't exist at that revision. */
export function readState(ref: Ref, at: number | undefined, signal: AbortSignal): Promise<State<Stored> | undefined> {
  return request('/history/v1/state', { ...paramsOf(ref), at }, { signal })
    .then((response) => bodyOf<State<Stored>>(response, parseExactly))
    .catch(unlessMissing);
}

export interface Versions {
  /** Newest first. */
  items: HistoryEvent[];
  more: boolean;
}

export async function readVersions(ref: Ref, at: number | undefined, wanted: number, signal: AbortSignal) {
  const out: Versions = { items: [], more: true };
  for (let until = at; out.more && out.items.length < wanted;) {
    const params = { ...paramsOf(ref), until, limit: Math.min(wanted - out.items.length, 1000) };
    type Page = { items: HistoryEvent[]; next?: number };
    const page: Page | undefined = await getHistory<Page>('/versions', params, signal).catch(unlessMissing);
    out.items.push(...(page?.items ?? []));
    until = page?.next;
    out.more = until !== undefined;
  }
  return out;
}

async function readAbsence(ref: Ref, at: number | undefined, signal: AbortSignal): Promise<Absent> {
  const next = { ...paramsOf(ref), since: at, limit: 1, changes: false };
  // Events need the permission to watch, which a reader of the object may not have.
  const [{ items }, [creation]] = await Promise.all([
    readVersions(ref, at, 1, signal),
    at === undefined ? [] : getEvents(next, signal).catch(() => []),
  ]);
  return { deletion: items.find(({ type }) => type === 'deleted'), creation };
}

async function readOrigins(ref: Ref, at: number, signal: AbortSignal): Promise<Pick<Existing, 'origins' | 'notes'>> {
  if (isSecret(ref)) return { origins: [], notes: [] };
  try {
    const { items, notes = [] } = await getHistory<State<Origin>>('/blame', { ...paramsOf(ref), at }, signal);
    return { origins: items, notes };
  } catch (error) {
    return { origins: [], notes: [`The authors of the fields are unknown: ${toApiError(error).message}`] };
  }
}

/** Reads the object and the origins of its fields at one revision. */
export async function readObject(ref: Ref, at: number | undefined, signal: AbortSignal): Promise<Existing | Absent> {
  const early = at === undefined ? undefined : readOrigins(ref, at, signal);
  const state = await readState(ref, at, signal);
  const object = state?.items[0];
  if (!state || !object) return readAbsence(ref, at, signal);
  return { object, revision: state.revision, ...(await (early ?? readOrigins(ref, state.revision, signal))) };
}
