// Groups the objects of a namespace into applications, by the rule that /releases has too.
import type { Condition, Member, Overview, Problem } from '../../core/overview';
import type { ApplicationName } from '../../core/releases';
import type { KubeObject } from '../../core/types';
import { listAt, memberAt, textAt } from '../../yaml/scalars';

export interface Application extends ApplicationName {
  objects: KubeObject[];
}

export interface Standing {
  health: Condition;
  workloads: Member[];
  problems: Problem[];
}

export const TYPE_WORDS = new Map([
  ['compose', 'Compose project'],
  ['helm', 'Helm release'],
  ['label', 'Application'],
  ['workload', 'Application'],
]);
const WORKLOADS = ['Deployment', 'StatefulSet', 'DaemonSet', 'CronJob'];

export const ofKind = (objects: KubeObject[], ...kinds: string[]) => objects.filter(({ kind }) => kinds.includes(kind));

function applicationOf({ kind, metadata }: KubeObject): ApplicationName | undefined {
  const { namespace = '', labels = {}, annotations = {} } = metadata;
  const candidates = {
    compose: labels['kubus.io/compose-project'],
    helm: annotations['meta.helm.sh/release-name'],
    label: labels['app.kubernetes.io/instance'] || labels['kustomize.toolkit.fluxcd.io/name'],
    workload: WORKLOADS.includes(kind) && metadata.name,
  };
  for (const [type, name] of Object.entries(candidates)) if (name) return { type, namespace, name };
  return undefined;
}

function servicesOf(route: KubeObject): string[] {
  const backends = listAt(route, 'spec', 'rules').flatMap((rule) => [
    ...listAt(rule, 'backendRefs'),
    ...listAt(rule, 'http', 'paths').map((path) => memberAt(path, 'backend', 'service')),
  ]);
  return [...backends, memberAt(route, 'spec', 'defaultBackend', 'service')].map((one) => textAt(one, 'name'));
}

/** Whether an object belongs to the application of `member`, whatever its labels are. */
function isAttached(object: KubeObject, member: KubeObject): boolean {
  const { name, ownerReferences = [] } = object.metadata;
  const template = memberAt(memberAt(member, 'spec', 'jobTemplate') ?? member, 'spec', 'template');
  switch (object.kind) {
    case 'Job':
      return ownerReferences.some(({ uid }) => uid === member.metadata.uid);
    case 'Service': {
      const selector = Object.entries(memberAt(object, 'spec', 'selector') ?? {});
      return (
        selector.length > 0 && selector.every(([key, value]) => memberAt(template, 'metadata', 'labels', key) === value)
      );
    }
    case 'PersistentVolumeClaim':
      return (
        listAt(template, 'spec', 'volumes').some((one) => textAt(one, 'persistentVolumeClaim', 'claimName') === name) ||
        listAt(member, 'spec', 'volumeClaimTemplates').some(
          (one) => name.replace(/\d+$/, '') === `${textAt(one, 'metadata', 'name')}-${member.metadata.name}-`,
        )
      );
    default:
      return member.kind === 'Service' && servicesOf(object).includes(member.metadata.name);
  }
}

/** Returns the application with its objects. A Service, route or claim can belong to several applications. */
export function gather(name: ApplicationName, all: KubeObject[]): Application {
  const objects = all.filter((object) => {
    const own = applicationOf(object);
    return own?.type === name.type && own.name === name.name;
  });
  for (const kind of ['Job', 'PersistentVolumeClaim', 'Service', 'Ingress', 'HTTPRoute', 'GRPCRoute']) {
    const others = ofKind(all, kind).filter((object) => !objects.includes(object));
    objects.push(...others.filter((object) => objects.some((member) => isAttached(object, member))));
  }
  return { ...name, objects };
}

/** Returns the applications that have a workload among the objects of one namespace. */
export function applicationsOf(all: KubeObject[]): Application[] {
  const names = ofKind(all, ...WORKLOADS).flatMap((object) => applicationOf(object) ?? []);
  return [...new Map(names.map((one) => [`${one.type}/${one.name}`, one])).values()].map((one) => gather(one, all));
}

export function standingOf({ namespace, objects }: Application, overview: Overview): Standing {
  const has = (one: Problem['subject']) =>
    one.namespace === namespace && ofKind(objects, one.kind).some(({ metadata }) => metadata.name === one.name);
  const workloads = overview.groups.flatMap((group) => group.workloads.filter(has));
  const problems = overview.problems.filter(({ subject }) => has(subject));
  if (problems.length > 0) return { health: 'problem', workloads, problems };
  const worstFirst: Condition[] = ['problem', 'progressing', 'healthy'];
  const health = worstFirst.find((one) => workloads.some((workload) => workload.health === one)) ?? 'stopped';
  return { health, workloads, problems };
}

/** Returns the time of a claim's last verified backup. A copied manifest can have the time of another claim. */
export function lastBackupOf({ metadata }: KubeObject): string | undefined {
  const time = metadata.annotations?.['kubus.io/backup-saved-at'] ?? '';
  return Date.parse(time) >= Date.parse(metadata.creationTimestamp ?? '') ? time : undefined;
}
