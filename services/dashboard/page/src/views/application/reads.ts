import { getHistory, toApiError } from '../../core/api';
import { findKind } from '../../core/kinds';
import type { KubeObject, State } from '../../core/types';

/** The resources of an application's objects. */
export const RESOURCES = [
  'deployments.apps',
  'statefulsets.apps',
  'daemonsets.apps',
  'cronjobs.batch',
  'jobs.batch',
  'services',
  'ingresses.networking.k8s.io',
  'httproutes.gateway.networking.k8s.io',
  'grpcroutes.gateway.networking.k8s.io',
  'persistentvolumeclaims',
];

/** Reads one resource after the other, because a gateway serves few requests of a user at a time. */
export async function readObjects(namespace: string, resources: string[], at: number | undefined, signal: AbortSignal) {
  const objects: KubeObject[] = [];
  /** The kinds that are forbidden, or pruned from the history. */
  const unread: string[] = [];
  for (const kind of resources) {
    // Discovery lacks GRPCRoutes if their older definition was deleted.
    if (kind.startsWith('grpcroutes.') && !findKind({ resource: kind })) continue;
    try {
      let page = await getHistory<State>('/state', { kind, namespace, at }, signal);
      objects.push(...page.items);
      while (page.continue) {
        page = await getHistory<State>('/state', { kind, namespace, continue: page.continue }, signal);
        objects.push(...page.items);
      }
    } catch (error) {
      if (![403, 410].includes(toApiError(error).code)) throw error;
      unread.push(findKind({ resource: kind })?.kind ?? kind);
    }
  }
  return { objects, unread };
}
