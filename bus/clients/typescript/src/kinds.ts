// Names of kinds, and the objects in the store's answers.
import { type Input, objects } from './codec.js';
import { decodeCustom } from './custom.js';
import { KubusError } from './errors.js';
import { kinds, type ObjectMeta, type Resources } from './generated/api.js';
import type { Operation, Outcome } from './generated/wire.js';

/** An object of any kind, as in `kubectl get -o json`. */
export interface AnyObject {
  apiVersion: string;
  kind: string;
  metadata: ObjectMeta;
  [field: string]: unknown;
}

/** A name such as "pods", "pod", "po", "Pod" or "deployments.apps". One that the library lacks is taken as RESOURCE.GROUP. */
export type KindName = keyof Resources | (string & {});

/** The type of a kind's objects. Only the plural names have a type of their own. */
export type ObjectOf<K extends KindName> = K extends keyof Resources ? Resources[K] : AnyObject;

export interface Kind {
  group: string;
  resource: string;
  /** Absent if the kind is custom, or newer than the library. */
  known?: { kind: string; apiVersion: string; namespaced: boolean; table: string };
}

/** Sends an operation to the store. */
export type Call = (operation: Input<Operation>) => Promise<Outcome>;

export interface ListOptions {
  /** Default: all namespaces. */
  namespace?: string;
  /** A selector such as "app=web". */
  labels?: string;
  /** A selector such as "status.phase=Running". */
  fields?: string;
}

const PAGE_SIZE = 500;

export function findKind(name: string): Kind {
  const [first = '', ...rest] = name.split('.');
  for (const [group, resource, kind, apiVersion, namespaced, table, aliases] of kinds) {
    const named = first === resource || first === kind || aliases.includes(first);
    if (named && (rest.length === 0 || rest.join('.') === group))
      return { group, resource, known: { kind, apiVersion, namespaced, table } };
  }
  return { group: rest.join('.'), resource: first };
}

/** Ignores the namespace of kinds that have none, as kubectl does. */
export function namespaceFor({ known }: Kind, namespace = '', fallback = ''): string {
  if (!known) return namespace;
  return known.namespaced ? namespace || fallback : '';
}

export const byName = (name: string) => `metadata.name=${name.replace(/[\\,=]/g, '\\$&')}`;

/** Returns undefined if there is no object, or its kind is built in and newer than the library. */
export function decodeObject({ group, known }: Kind, data?: Uint8Array): AnyObject | undefined {
  if (!data?.length) return undefined;
  if (!known) return decodeCustom(group, data);
  // A definition that is older than the built-in kind keeps the table of custom objects.
  const custom = ['GRPCRoute', 'BackendTLSPolicy'].includes(known.kind) && decodeCustom(group, data);
  if (custom) return custom;
  return {
    apiVersion: known.apiVersion,
    kind: known.kind,
    ...(objects.decode(known.table, data) as { metadata: ObjectMeta }),
  };
}

/** Yields a list page by page. */
export async function* pages(
  call: Call,
  kind: Kind,
  options: ListOptions,
): AsyncGenerator<{ items: AnyObject[]; revision: number }> {
  let continueToken: string | undefined;
  do {
    const page = await call({
      verb: 'List',
      group: kind.group,
      resource: kind.resource,
      namespace: namespaceFor(kind, options.namespace),
      labelSelector: options.labels,
      fieldSelector: options.fields,
      limit: PAGE_SIZE,
      form: kind.known ? 'Objects' : 'Json',
      continueToken,
    });
    if (!kind.known && page.items?.length) {
      throw new KubusError(
        'RequestEntityTooLarge',
        `an object of ${kind.resource} is too large for JSON; update the library`,
      );
    }
    const items = kind.known
      ? (page.items ?? []).flatMap((item) => decodeObject(kind, item.bytes) ?? [])
      : JSON.parse(`[${new TextDecoder().decode(page.text)}]`);
    yield { items, revision: page.revision };
    continueToken = page.continueToken;
  } while (continueToken);
}
