import type * as wire from './generated/wire.js';
import { type AnyObject, decodeObject, findKind, type Kind } from './kinds.js';

/** A step of a feed. Texts that don't apply are empty. */
export interface FeedEvent<T = AnyObject> {
  /**
   * A change of an object, or one of the three types that a feed adds:
   * - `Listed`: an object that exists at the feed's start or after a Reset. The revision is its resourceVersion.
   * - `Reset`: the events after this revision are lost, because the history was compacted or the cluster was restored.
   *   Drop all objects that the program keeps.
   * - `Synced`: the list is complete, at this revision. Only with the option `synced`.
   */
  type: 'Added' | 'Modified' | 'Deleted' | 'Listed' | 'Reset' | 'Synced';
  revision: number;
  /** Only changes have a time. */
  time?: Date;
  /** The sender of the write. */
  actor: string;
  /** The person on whose behalf the actor wrote. */
  user: string;
  group: string;
  resource: string;
  namespace: string;
  name: string;
  uid: string;
  /** Paths such as "spec.replicas". */
  changed: string[];
  /** The revisions that led to the write. */
  causes: number[];
  /**
   * The state after the change, or the last one for Deleted. Changes of Secrets have only metadata.
   * Absent in changes of built-in kinds that the library lacks, and if the history no longer has it.
   */
  object?: T;
}

export function marker(type: FeedEvent['type'], revision: number): FeedEvent {
  return {
    type,
    revision,
    actor: '',
    user: '',
    group: '',
    resource: '',
    namespace: '',
    name: '',
    uid: '',
    changed: [],
    causes: [],
  };
}

export function listed({ group, resource }: Kind, object: AnyObject): FeedEvent {
  const { namespace = '', name = '', uid = '', resourceVersion } = object.metadata;
  return { ...marker('Listed', Number(resourceVersion)), group, resource, namespace, name, uid, object };
}

/** Returns undefined for notices and unknown types. */
export function eventOf(event: wire.Event): FeedEvent | undefined {
  const {
    type,
    revision,
    actor = '',
    user = '',
    group = '',
    resource = '',
    namespace = '',
    name = '',
    uid = '',
    changed = [],
  } = event;
  if (type !== 'Added' && type !== 'Modified' && type !== 'Deleted') return undefined;
  const object = decodeObject(findKind(`${resource}.${group}`), event.object ?? event.metadata);
  const [time, causes] = [new Date(event.time / 1e6), event.cause?.revisions ?? []];
  return { type, revision, time, actor, user, group, resource, namespace, name, uid, changed, causes, object };
}
