// The writes behind the page's actions. They are requests of the Kubernetes API, in the user's name.
import { type Mapping, memberAt, textAt, toJson } from '../yaml/scalars';
import { bodyOf, parseExactly, postJson, request } from './api';
import { apiPathOf, findKind, resolveResource } from './kinds';
import type { Diagnosis, Ref } from './types';

export interface Write {
  /** PATCH sends a JSON merge patch. */
  method: 'PATCH' | 'POST' | 'DELETE';
  path: string;
  body: Mapping;
}

export interface WriteOptions {
  dryRun?: boolean;
  /** A UUID. The history records the writes that share it as one command. */
  command?: string;
  signal?: AbortSignal;
}

export interface Written {
  object: Mapping;
  /** The header Warning. */
  warning: string;
}

const FIELD_MANAGER = 'kubus-ui';
export const RESTARTABLE = ['deployments.apps', 'statefulsets.apps', 'daemonsets.apps'];

export const uidOf = (object: Mapping) => textAt(object, 'metadata', 'uid');

/** Returns the list at a path, or an empty one. */
export const listAt = (object: unknown, ...keys: string[]) => [memberAt(object, ...keys) ?? []].flat() as Mapping[];

export const controllerOf = (object: Mapping) =>
  listAt(object, 'metadata', 'ownerReferences').find((owner) => owner.controller);

/** Reads an object as it is now. A Secret comes with its values. */
export async function readCurrent(ref: Ref, signal?: AbortSignal): Promise<Mapping> {
  return bodyOf<Mapping>(await request(apiPathOf(ref), {}, { signal }), parseExactly);
}

/** Throws ApiError if the server refuses the write. */
export async function send(
  { method, path, body }: Write,
  { dryRun, command, signal }: WriteOptions = {},
): Promise<Written> {
  const patches = method === 'PATCH';
  const headers = {
    'Content-Type': patches ? 'application/merge-patch+json' : 'application/json',
    // The answer to a deletion must not bring the values of a Secret into the page.
    Accept: method === 'DELETE' ? 'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1' : 'application/json',
    ...(command && { 'Kubectl-Session': command }),
  };
  const params = {
    dryRun: dryRun ? 'All' : '',
    ...(patches && { fieldManager: FIELD_MANAGER, fieldValidation: 'Strict' }),
  };
  // The options in the body of a deletion replace those of its URL.
  const sent = dryRun && method === 'DELETE' ? { ...body, dryRun: ['All'] } : body;
  const response = await request(path, params, { method, headers, body: toJson(sent), signal });
  return { object: await bodyOf<Mapping>(response, parseExactly), warning: response.headers.get('Warning') ?? '' };
}

/** Returns the question for the rehearsal of a patch or a deletion of this object. */
export function questionOf(ref: Ref, { method, path, body }: Write): Mapping {
  const { apiVersion = '', kind = '' } = findKind(ref) ?? {};
  const subresource = path.slice(apiPathOf(ref).length + 1);
  const write: Mapping =
    method === 'DELETE' ? { verb: 'delete' } : { verb: 'patch', patch: body, fieldManager: FIELD_MANAGER };
  return { operations: [{ apiVersion, kind, namespace: ref.namespace, name: ref.name, subresource, ...write }] };
}

/** Returns a patch of `spec`, which fails if another object has replaced `current`. */
export function specPatch(ref: Ref, current: Mapping, spec: Mapping, subresource = ''): Write {
  return { method: 'PATCH', path: apiPathOf(ref) + subresource, body: { metadata: { uid: uidOf(current) }, spec } };
}

/** Returns the patch of `kubus rollout restart`. */
export function restartOf(ref: Ref, current: Mapping): Write {
  if (memberAt(current, 'spec', 'paused'))
    throw new Error(`The rollouts of ${ref.name} are paused. Resume them first.`);
  const annotations = { 'kubectl.kubernetes.io/restartedAt': new Date().toISOString() };
  return specPatch(ref, current, { template: { metadata: { annotations } } });
}

export function deletionOf(ref: Ref, current: Mapping): Write {
  const body = { propagationPolicy: 'Background', preconditions: { uid: uidOf(current) } };
  return { method: 'DELETE', path: apiPathOf(ref), body };
}

/** Returns the workload that a way back's `then` restarts, or the Pod that it deletes. Other commands have none. */
export function restartTarget(command: string): Ref | undefined {
  const [, verb, kind = '', name = '', namespace = ''] =
    /^kubus (rollout restart|delete) ([a-z.]+)\/(\w[\w.-]*) -n ([\w-]+)$/.exec(command) ?? [];
  const resource = resolveResource(kind);
  return (verb === 'delete' ? ['pods'] : RESTARTABLE).includes(resource) ? { resource, namespace, name } : undefined;
}

/** Returns the command that the page runs after the undo of a way back, if one is needed or heals the Pods sooner. */
export function restartAfterUndo({ wayBack, reason, subject, root, cause }: Diagnosis): string | undefined {
  if (!wayBack.undo) return undefined;
  if (wayBack.then) return restartTarget(wayBack.then) && wayBack.then;
  // A crashing container reads its inputs again at its next start, but waits for up to five minutes.
  const input = cause?.revision === wayBack.undo && ['ConfigMap', 'Secret'].includes(cause.object.kind);
  // A StatefulSet's rollout would wait for the crashing Pod.
  const rolls = subject.apiVersion === 'apps/v1' && ['Deployment', 'DaemonSet'].includes(subject.kind);
  if (reason !== 'Crashing' || root || !input || !rolls) return undefined;
  return `kubus rollout restart ${subject.kind.toLowerCase()}/${subject.name} -n ${subject.namespace}`;
}

/** Returns whether the user has a right on an object. */
export async function isAllowed(ref: Ref, verb: string, subresource?: string, signal?: AbortSignal): Promise<boolean> {
  const { group, plural: resource } = findKind(ref) ?? {};
  const spec = { resourceAttributes: { ...ref, group, resource, subresource, verb } };
  const review = { apiVersion: 'authorization.k8s.io/v1', kind: 'SelfSubjectAccessReview', spec };
  const answer = await postJson('/apis/authorization.k8s.io/v1/selfsubjectaccessreviews', review, signal);
  return memberAt(answer, 'status', 'allowed') === true;
}
