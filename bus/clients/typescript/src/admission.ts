import { decodeMessage, encodeMessage } from './codec.js';
import { messageOf } from './errors.js';
import { type AnyObject, decodeObject, findKind } from './kinds.js';

/** A step of a JSON patch (RFC 6902). */
export interface PatchOperation {
  op: 'add' | 'remove' | 'replace' | 'move' | 'copy' | 'test';
  path: string;
  from?: string;
  value?: unknown;
}

/** A write that waits for a decision. */
export interface AdmissionRequest<T = AnyObject> {
  /** "CREATE", "UPDATE" or "DELETE". */
  operation: string;
  group: string;
  resource: string;
  namespace: string;
  name: string;
  subresource: string;
  actor: string;
  user: string;
  groups: string[];
  dryRun: boolean;
  /** Absent for deletes, and for kinds that the library lacks. Secrets have only metadata. */
  object?: T;
  /** Like `object`, but absent for creates. */
  oldObject?: T;
}

export interface AdmissionResponse {
  allowed: boolean;
  /** The reason of a refusal, for the user. */
  message?: string;
  patch?: PatchOperation[];
  warnings?: string[];
}

/** Decides about a write. If it throws, the write is refused with the error's message. */
export type AdmissionHandler<T = AnyObject> = (
  request: AdmissionRequest<T>,
) => AdmissionResponse | Promise<AdmissionResponse>;

/** Returns the answer to a message, or undefined if the message is malformed. */
export async function decide(data: Uint8Array, handler: AdmissionHandler): Promise<Uint8Array | undefined> {
  const request = decodeMessage('AdmissionRequest', data);
  if (!request) return undefined;
  const { id, operation = '', group = '', resource = '', namespace = '', name = '', subresource = '' } = request;
  const { actor = '', user = '', groups = [], dryRun } = request;
  try {
    const kind = findKind(`${resource}.${group}`);
    const [object, oldObject] = [decodeObject(kind, request.object), decodeObject(kind, request.oldObject)];
    const question = {
      operation,
      group,
      resource,
      namespace,
      name,
      subresource,
      actor,
      user,
      groups,
      dryRun,
      object,
      oldObject,
    };
    const { allowed, message, warnings, patch } = await handler(question);
    return encodeMessage('AdmissionResponse', {
      id,
      allowed,
      message,
      warnings,
      patch: patch?.length ? Buffer.from(JSON.stringify(patch)) : undefined,
    });
  } catch (error) {
    return encodeMessage('AdmissionResponse', { id, allowed: false, message: messageOf(error) });
  }
}
