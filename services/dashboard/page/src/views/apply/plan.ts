// Checks the objects of a manifest with dry runs, and applies them. Both use server-side apply, as `kubus apply` does.

import { ApiError } from '../../core/api';
import { sentence } from '../../core/format';
import { collectionPath, type Kind } from '../../core/kinds';
import { PHRASE } from '../../core/phrases';
import { compareLines, type DifferenceRow, foldEqualLines } from '../../yaml/difference';
import { linesOf } from '../../yaml/lines';
import type { Manifest, Remark } from '../../yaml/manifests';
import { type Mapping, memberAt, textAt, toJson } from '../../yaml/scalars';
import { comparable, isSecret, masked, withoutMetadata, withoutStatus } from '../object/shown';
import { type Conflict, objectionsOf, remarkOf, warningsIn } from './refusals';

export interface Reply {
  code: number;
  body: Mapping;
  warning: string;
}
/** Returns refusals too. Throws only if there is no answer. */
export type Send = (method: string, path: string, headers?: Record<string, string>, body?: string) => Promise<Reply>;

export interface Cluster {
  send: Send;
  kinds: Kind[];
  /** For objects that name none. */
  namespace: string;
}

/** What an apply would do to one object. */
export interface Step {
  manifest: Manifest;
  /** Not set if the cluster doesn't serve it; the step then has an error. */
  kind?: Kind;
  namespace: string;
  /** write: it exists, and its values weren't compared. */
  action: 'create' | 'change' | 'write' | 'none';
  difference: DifferenceRow[];
  /** The object's resourceVersion at the check. */
  version: number;
  errors: Remark[];
  warnings: Remark[];
  conflicts: Conflict[];
  /** Another object of the manifest that must exist before the server can run all its checks. */
  needs?: Manifest;
}

const ABSENT = new RegExp(`not exist|${PHRASE.notFound}|was found`);
const PARALLEL_CHECKS = 4;
// The default of `kubus apply`, so that the two never conflict.
const FIELD_MANAGER = 'kubus';
const WRITE_OPTIONS = `fieldManager=${FIELD_MANAGER}&fieldValidation=Strict&includeObject=None`;
// The answer for a Secret is a table row, which has the revision and none of the values.
const ROW_ONLY = { Accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' };

const succeeded = (reply: Reply) => reply.code < 300;
const versionOf = (reply: Reply) => Number(textAt(reply.body, 'metadata', 'resourceVersion'));
const acceptFor = (kind: Kind): Record<string, string> => (isSecret(kind) ? ROW_ONLY : {});
const isNamespace = (manifest: Manifest) => manifest.apiVersion === 'v1' && manifest.kind === 'Namespace';

const objectPath = (step: Step, kind: Kind) =>
  `${collectionPath(kind, step.namespace)}/${encodeURIComponent(step.manifest.name)}`;

function objectOf(step: Step, namespace: string): Mapping {
  const object = withoutMetadata(step.manifest.value, 'managedFields', 'namespace');
  return namespace ? { ...object, metadata: { ...(object.metadata as Mapping), namespace } } : object;
}

const bodyOf = (step: Step, namespace: string) => toJson(objectOf(step, namespace));

/** Returns the question for the rehearsal of checked steps, in the order of their writes. */
export function questionOfSteps(steps: Step[]): Mapping {
  const operations = inWritingOrder(steps).map((step) => ({
    verb: 'apply',
    object: objectOf(step, step.namespace),
    fieldManager: FIELD_MANAGER,
    force: step.conflicts.length > 0,
  }));
  return { operations };
}

function patch(send: Send, step: Step, kind: Kind, options: string, headers = {}): Promise<Reply> {
  const all = { ...acceptFor(kind), ...headers, 'Content-Type': 'application/apply-patch+yaml' };
  return send('PATCH', `${objectPath(step, kind)}?${WRITE_OPTIONS}${options}`, all, bodyOf(step, step.namespace));
}

function unknownKind({ apiVersion, kind, lineOf }: Manifest, kinds: Kind[]): Remark {
  const similar = kinds.find((other) => other.kind.toLowerCase() === kind.toLowerCase());
  if (!similar) return { line: lineOf('kind'), message: `This cluster has no kind "${kind}" in ${apiVersion}.` };
  if (similar.kind !== kind) return { line: lineOf('kind'), message: `The kind is spelled ${similar.kind}.` };
  return { line: lineOf('apiVersion'), message: `${kind} isn't served in ${apiVersion}; use ${similar.apiVersion}.` };
}

/** Returns the steps with the errors that need no request. */
function stepsOf(manifests: Manifest[], cluster: Cluster): Step[] {
  const lines = new Map<string, number>();
  return manifests.map((manifest) => {
    const kind = cluster.kinds.find((k) => k.apiVersion === manifest.apiVersion && k.kind === manifest.kind);
    const namespace = kind?.namespaced ? manifest.namespace || cluster.namespace : '';
    const errors = kind ? [] : [unknownKind(manifest, cluster.kinds)];
    const refuse = (path: string, message: string) => errors.push({ line: manifest.lineOf(path), message });
    if (kind && !kind.verbs.includes('patch')) refuse('kind', `A ${kind.kind} can't be applied.`);
    // In a URL, these would address something else.
    for (const [key, text] of Object.entries({ name: manifest.name, namespace })) {
      if (/^\.\.?$|[/%]/.test(text)) refuse(`metadata.${key}`, `A ${key} can't be "." or "..", or contain "/" or "%".`);
    }
    if (typeof (memberAt(manifest.value, 'metadata', 'namespace') ?? '') !== 'string')
      refuse('metadata.namespace', 'namespace: expected a string; put the value in quotes.');
    const key = JSON.stringify([kind?.resource ?? manifest.kind, namespace, manifest.name]);
    if (lines.has(key)) refuse('metadata.name', `Line ${lines.get(key)} has the same object; keep one of the two.`);
    else lines.set(key, manifest.line);
    const empty = { difference: [], version: 0, warnings: [], conflicts: [] };
    return { manifest, kind, namespace, action: 'create', errors, ...empty };
  });
}

/** Returns the object of the manifest whose absence is the reason for a refusal. */
function missingObject(reply: Reply, step: Step, steps: Step[]): Manifest | undefined {
  const message = textAt(reply.body, 'message').replace(new RegExp(`^\\S+ "[^"]*"${PHRASE.isForbidden}`), '');
  if (![403, 404].includes(reply.code) || !ABSENT.test(message)) return undefined;
  const words = message.toLowerCase().split(/[\s"/,]+/);
  return steps.find(({ manifest, kind, namespace }) => {
    if (!kind || manifest === step.manifest || (namespace !== '' && namespace !== step.namespace)) return false;
    const names = [kind.kind.toLowerCase(), kind.plural, kind.resource];
    return names.some((name) => words.includes(name)) && words.includes(manifest.name.toLowerCase());
  })?.manifest;
}

/**
 * The server validates nothing in a namespace that doesn't exist yet. A dry run of a creation in another namespace
 * finds invalid fields, and a review finds missing permissions.
 */
async function checkInNewNamespace(send: Send, step: Step, kind: Kind): Promise<Reply | undefined> {
  const json = { 'Content-Type': 'application/json' };
  const { namespace, manifest } = step;
  const resourceAttributes = { verb: 'create', group: kind.group, resource: kind.plural, namespace };
  const review = {
    apiVersion: 'authorization.k8s.io/v1',
    kind: 'SelfSubjectAccessReview',
    spec: { resourceAttributes },
  };
  const rights = await send('POST', '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews', json, toJson(review));
  if (memberAt(rights.body, 'status', 'allowed') === false)
    step.errors.push({ line: manifest.line, message: `You may not create ${kind.plural} in namespace ${namespace}.` });
  const path = `${collectionPath(kind, 'default')}?${WRITE_OPTIONS}&dryRun=All`;
  const reply = await send('POST', path, { ...json, ...acceptFor(kind) }, bodyOf(step, 'default'));
  // These are about the other namespace: its quotas, its objects, or a name that is taken there.
  return [403, 404, 409].includes(reply.code) ? undefined : reply;
}

/** Returns the number of keys of a Secret: the only number in its table row. */
function keysIn({ body }: Reply): number {
  const cells = memberAt([body.rows].flat()[0], 'cells');
  return Number([cells].flat().find((cell) => typeof cell === 'number'));
}

/** Reads the values of an existing Secret to find the keys that would change. The result has none of the values. */
export async function compareSecret(send: Send, step: Step): Promise<DifferenceRow[]> {
  const kind = step.kind as Kind;
  const [current, result] = await Promise.all([
    send('GET', objectPath(step, kind)),
    patch(send, step, kind, '&dryRun=All&force=true', { Accept: 'application/json' }),
  ]);
  const refused = [current, result].find((reply) => !succeeded(reply));
  if (refused) throw new Error(textAt(refused.body, 'message'));
  const lines = ({ body }: Reply) => linesOf(comparable(masked(body, current.body)));
  return foldEqualLines(compareLines(lines(current), lines(result)));
}

async function compare(send: Send, step: Step, kind: Kind, result: Reply): Promise<void> {
  const current = await send('GET', `${objectPath(step, kind)}?includeObject=None`, acceptFor(kind));
  step.action = 'write';
  if (!succeeded(current)) return;
  step.version = versionOf(current);
  if (isSecret(kind)) {
    const [before, after] = [keysIn(current), keysIn(result)];
    const message = `The Secret has ${before} keys and would have ${after}: an apply removes keys that the manifest omits.`;
    if (after < before) step.warnings.push({ line: step.manifest.line, message });
    return;
  }
  const lines = ({ body }: Reply) =>
    linesOf(withoutStatus(withoutMetadata(comparable(body), 'uid', 'creationTimestamp')));
  step.difference = foldEqualLines(compareLines(lines(current), lines(result)));
  step.action = step.difference.length > 0 ? 'change' : 'none';
}

async function checkStep(send: Send, step: Step, steps: Step[]): Promise<void> {
  const { kind, manifest } = step;
  if (!kind || step.errors.length > 0) return;
  let reply: Reply | undefined = await patch(send, step, kind, '&dryRun=All');
  if (reply.code === 409) step.conflicts = objectionsOf(manifest, reply.code, reply.body).conflicts;
  if (step.conflicts.length > 0) reply = await patch(send, step, kind, '&dryRun=All&force=true');
  step.needs = missingObject(reply, step, steps);
  if (step.needs) reply = isNamespace(step.needs) ? await checkInNewNamespace(send, step, kind) : undefined;
  if (!reply) return;
  step.warnings = warningsIn(reply.warning).map((text) => remarkOf(manifest, text));
  if (reply.code === 403 && textAt(reply.body, 'message').includes(`${PHRASE.cannot}patch resource `)) {
    const where = step.namespace && ` in namespace ${step.namespace}`;
    step.errors.push({ line: manifest.line, message: `You may not apply ${kind.plural}${where}.` });
  } else if (!succeeded(reply)) step.errors.push(...objectionsOf(manifest, reply.code, reply.body).errors);
  else if (reply.code !== 201) await compare(send, step, kind, reply);
}

/** Returns a step for each manifest, in their order. Changes nothing. Throws if the server is busy or away. */
export async function check(manifests: Manifest[], cluster: Cluster): Promise<Step[]> {
  const steps = stepsOf(manifests, cluster);
  const waiting = steps.values();
  const send: Send = async (...request) => {
    const reply = await cluster.send(...request);
    const error = new ApiError(reply.code, sentence(textAt(reply.body, 'message')));
    if (error.temporary) throw error;
    return reply;
  };
  const work = async () => {
    for (const step of waiting) await checkStep(send, step, steps);
  };
  await Promise.all(Array.from({ length: PARALLEL_CHECKS }, work));
  return steps;
}

/** Returns whether `fresh` does nothing beyond what the user saw in `seen` and agreed to. */
export function isSamePlan(seen: Step[], fresh: Step[]): boolean {
  // New values are the manifest's, or the server's choices, such as a node port, which differ between dry runs.
  const changes = (step: Step) =>
    step.difference.flatMap((row): unknown =>
      row.change === 'removed' ? row.line : row.change === 'added' ? row.line.pointer : [],
    );
  // Where values aren't compared, only the version shows that the object has changed.
  const content = (step: Step) => (step.action === 'write' ? step.version : changes(step));
  const essence = (steps: Step[]) =>
    JSON.stringify(steps.map((s) => [s.action, s.errors, s.warnings, s.conflicts, content(s)]));
  return essence(seen) === essence(fresh);
}

export interface Outcome {
  step: Step;
  /** written: it may have been unchanged. unknown: the request got no answer. skipped: an earlier one failed. */
  result: 'created' | 'changed' | 'unchanged' | 'written' | 'failed' | 'unknown' | 'skipped';
  /** Of a write that changed something. */
  revision?: number;
  errors: Remark[];
}

/** Returns the request ID of the write at a revision, or undefined if the user can't read it. */
export type RequestIdAt = (revision: number) => Promise<string | undefined>;

async function applyStep(send: Send, step: Step, session: string, requestIdAt: RequestIdAt): Promise<Outcome> {
  const { kind, manifest } = step;
  try {
    const force = step.conflicts.length > 0 ? '&force=true' : '';
    const reply = await patch(send, step, kind as Kind, force, { 'Kubectl-Session': session });
    if (!succeeded(reply)) {
      const { errors, conflicts } = objectionsOf(manifest, reply.code, reply.body);
      for (const { line, path, manager } of conflicts) errors.push({ line, message: `${manager} has set ${path}.` });
      return { step, result: reply.code >= 502 ? 'unknown' : 'failed', errors };
    }
    const revision = versionOf(reply);
    if (reply.code === 201) return { step, result: 'created', revision, errors: [] };
    if (revision === step.version) return { step, result: 'unchanged', errors: [] };
    // A write that changes nothing answers with the revision of the last writer, which Undo must not offer.
    const id = await requestIdAt(revision);
    if (id === undefined ? step.action === 'change' : id.includes(session))
      return { step, result: 'changed', revision, errors: [] };
    return { step, result: id === undefined && step.action === 'write' ? 'written' : 'unchanged', errors: [] };
  } catch (error) {
    return { step, result: 'unknown', errors: [{ line: manifest.line, message: sentence((error as Error).message) }] };
  }
}

function inWritingOrder(steps: Step[]): Step[] {
  // In a new namespace, the check can't tell which Pods and bindings need other objects of the manifest.
  const isDependent = ({ manifest, needs }: Step) =>
    needs && (!isNamespace(needs) || manifest.kind === 'Pod' || manifest.kind === 'RoleBinding');
  const turn = (step: Step) => (isNamespace(step.manifest) ? 0 : isDependent(step) ? 2 : 1);
  return [...steps].sort((a, b) => turn(a) - turn(b));
}

/**
 * Applies checked steps, and stops at the first failure. Takes over the fields of their conflicts.
 * `session` is a new UUID: the history records the writes as one command, which one undo reverts.
 */
export async function apply(steps: Step[], send: Send, session: string, requestIdAt: RequestIdAt): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  let stopped = false;
  for (const step of inWritingOrder(steps)) {
    const outcome: Outcome = stopped
      ? { step, result: 'skipped', errors: [] }
      : await applyStep(send, step, session, requestIdAt);
    stopped ||= outcome.errors.length > 0;
    outcomes.push(outcome);
  }
  return outcomes;
}
