import { getJson, request } from './api';
import { Store, useStore } from './store';
import type { ObjectPage, Ref } from './types';

export interface Kind {
  /** As in URLs and in the parameter `kind`: `deployments.apps`, `pods`. */
  resource: string;
  plural: string;
  group: string;
  version: string;
  apiVersion: string;
  kind: string;
  namespaced: boolean;
  verbs: string[];
  shortNames: string[];
  /** Its definition was deleted: only the history has its objects. */
  gone?: boolean;
}

/** An object as events, diagnoses or URLs name it. */
export interface Named {
  name: string;
  namespace?: string;
  resource?: string;
  group?: string;
  apiVersion?: string;
  kind?: string;
}

interface Listed {
  verbs?: string[];
  shortNames?: string[];
}

interface GroupList {
  /** Aggregated discovery. */
  items?: {
    metadata?: { name?: string };
    versions: {
      version: string;
      resources?: (Listed & { resource: string; responseKind?: { kind: string }; scope: string })[];
    }[];
  }[];
  groups?: { name: string; preferredVersion: { version: string } }[];
}

const AGGREGATED = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json';
const WORKLOADS = [
  'deployments.apps',
  'statefulsets.apps',
  'daemonsets.apps',
  'replicasets.apps',
  'jobs.batch',
  'cronjobs.batch',
  'replicationcontrollers',
  'pods',
];

export const kinds = new Store<Kind[]>([]);

export function resourceOf(group: string | undefined, plural: string): string {
  return group ? `${plural}.${group}` : plural;
}

function kindOf(group: string, version: string, plural: string, kind: string, namespaced: boolean, rest: Listed): Kind {
  const apiVersion = group ? `${group}/${version}` : version;
  const { verbs = [], shortNames = [] } = rest;
  return {
    resource: resourceOf(group, plural),
    plural,
    group,
    version,
    apiVersion,
    kind,
    namespaced,
    verbs,
    shortNames,
  };
}

async function readVersion(group: string, version: string): Promise<Kind[]> {
  type List = { resources: (Listed & { name: string; kind: string; namespaced: boolean })[] };
  const list = await getJson<List>(group ? `/apis/${group}/${version}` : '/api/v1').catch(() => ({ resources: [] }));
  return list.resources
    .filter((item) => !item.name.includes('/'))
    .map((item) => kindOf(group, version, item.name, item.kind, item.namespaced, item));
}

async function readRoot(path: string): Promise<Kind[]> {
  const list: GroupList = await (await request(path, {}, { headers: { Accept: AGGREGATED } })).json();
  if (!list.items) {
    const groups = list.groups ?? [{ name: '', preferredVersion: { version: 'v1' } }];
    return (await Promise.all(groups.map((group) => readVersion(group.name, group.preferredVersion.version)))).flat();
  }
  return list.items.flatMap(({ metadata, versions }) =>
    versions.flatMap(({ version, resources = [] }) =>
      resources.map((r) =>
        kindOf(metadata?.name ?? '', version, r.resource, r.responseKind?.kind ?? '', r.scope === 'Namespaced', r),
      ),
    ),
  );
}

/** Reads every served version of every kind, the preferred one first. */
export async function readVersions(): Promise<Kind[]> {
  return (await Promise.all([readRoot('/api'), readRoot('/apis')])).flat();
}

async function readGoneKinds(): Promise<Kind[]> {
  type Version = { name: string; storage?: boolean };
  type Spec = { group: string; plural: string; kind: string; namespaced?: boolean; versions: Version[] };
  type List = { items: { spec: Spec & Listed }[] };
  const list = await getJson<List>('/apis/kubus.io/v1/customkinds', { fieldSelector: 'spec.served=false' }).catch(
    () => ({ items: [] }),
  );
  return list.items.map(({ spec }) => {
    const version = spec.versions.find(({ storage }) => storage)?.name ?? '';
    const rest = { ...spec, verbs: ['get', 'list', 'watch'] };
    return { ...kindOf(spec.group, version, spec.plural, spec.kind, spec.namespaced ?? false, rest), gone: true };
  });
}

/** Reads the served kinds, each in its preferred version, and those that were served once. */
export async function discover(): Promise<void> {
  const found = new Map<string, Kind>();
  for (const kind of (await Promise.all([readVersions(), readGoneKinds()])).flat()) {
    if (!found.has(kind.resource)) found.set(kind.resource, kind);
  }
  kinds.set([...found.values()]);
}

/** Returns the kinds. They are read before the first view is drawn, and again when a definition changes. */
export function useKinds(): Kind[] {
  return useStore(kinds);
}

export function findKind(object: Omit<Named, 'name'>): Kind | undefined {
  if (object.resource) {
    const resource = object.resource.includes('.') ? object.resource : resourceOf(object.group, object.resource);
    return kinds.get().find((kind) => kind.resource === resource);
  }
  const group = object.group ?? groupOf(object.apiVersion);
  return kinds.get().find((kind) => kind.kind === object.kind && (group === undefined || kind.group === group));
}

/** Returns `deployments.apps` for `deploy`, `Deployment` or `deployments`. An unknown name is returned unchanged. */
export function resolveResource(name: string): string {
  const lower = name.toLowerCase();
  const isNamed = ({ plural, kind, shortNames, group }: Kind) =>
    [plural, kind.toLowerCase(), ...shortNames].some((one) => lower === one || lower === resourceOf(group, one));
  return (findKind({ resource: lower }) ?? kinds.get().find(isNamed))?.resource ?? name;
}

function groupOf(apiVersion: string | undefined): string | undefined {
  return apiVersion?.slice(0, Math.max(apiVersion.indexOf('/'), 0));
}

export function refOf(object: Named): Ref {
  const plural = object.resource ?? object.kind?.toLowerCase() ?? '';
  const unserved = plural.includes('.') ? plural : resourceOf(object.group ?? groupOf(object.apiVersion), plural);
  return { resource: findKind(object)?.resource ?? unserved, namespace: object.namespace ?? '', name: object.name };
}

/** Returns the parameters that name an object in /history/v1. */
export function paramsOf(ref: Ref): { kind: string; namespace: string; name: string } {
  return { kind: ref.resource, namespace: ref.namespace, name: ref.name };
}

/** Whether the resource's group is an operator's. Discovery doesn't say which kinds have a definition. */
export function isCustom(resource: string): boolean {
  return /\..+\./.test(resource) && !/\.(k8s|kubus)\.io$/.test(resource);
}

export function isWorkload(resource: string): boolean {
  return WORKLOADS.includes(resource);
}

export function isRoute(resource: string): boolean {
  return (
    resource === 'ingresses.networking.k8s.io' || /^(http|grpc)routes\.gateway\.networking\.k8s\.io$/.test(resource)
  );
}

export function collectionPath(kind: Kind, namespace: string): string {
  const scope = kind.namespaced ? `/namespaces/${encodeURIComponent(namespace)}` : '';
  return `${kind.group ? '/apis' : '/api'}/${kind.apiVersion}${scope}/${kind.plural}`;
}

/** Returns the path of an object in the Kubernetes API. Throws if it has none. */
export function apiPathOf({ resource, namespace, name }: Ref): string {
  const kind = findKind({ resource });
  if (!kind) throw new Error(`This cluster has no kind ${resource}.`);
  // In a URL, these would address something else.
  if (/^\.{0,2}$/.test(name) || /^\.\.?$/.test(namespace)) throw new Error('A name can\'t be empty, "." or "..".');
  return `${collectionPath(kind, namespace)}/${encodeURIComponent(name)}`;
}

/** Returns the view that a link to an object of this resource opens. */
export function viewOf(resource: string): ObjectPage {
  return resource === 'nodes' ? 'node' : isWorkload(resource) ? 'workload' : 'object';
}
