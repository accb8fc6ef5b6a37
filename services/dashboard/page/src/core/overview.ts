// The answer of /history/v1/overview.

import { resourceOf } from './kinds';
import type { Marker } from './markers';

export interface Subject {
  kind: string;
  group: string;
  resource: string;
  namespace: string;
  name: string;
}

export type Condition = 'problem' | 'progressing' | 'healthy' | 'stopped';
export type Counts = Record<Condition | 'total', number>;

export interface Member extends Subject {
  health: Condition;
  state: string;
  ready?: number;
  desired?: number;
  created?: string;
}

export interface Problem {
  subject: Subject;
  reason: string;
  impact: string;
  since: string;
  revision: number;
}

export interface Group {
  namespace: string;
  counts: Counts;
  pods: { ready: number; desired: number };
  workloads: Member[];
  folded: number;
}

export interface Overview {
  revision: number;
  problems: Problem[];
  counts: { problems: number; workloads: Counts; nodes: Counts; pods: { ready: number; desired: number } };
  /** The latest changes by people and programs, newest first. */
  changes: Marker[];
  /** The store is still reading its history, so `changes` lacks the earlier ones. */
  partial?: boolean;
  groups: Group[];
  nodes: { items: Member[]; folded: number };
  hidden: string[];
  notes?: string[];
}

export function keyOf({ group, resource, namespace, name }: Omit<Subject, 'kind'>): string {
  return `${resourceOf(group, resource)}/${namespace}/${name}`;
}

/** Returns whether an overview is empty because its reader lacks rights. */
export function seesNoWorkloads({ counts, hidden }: Overview): boolean {
  return counts.workloads.total === 0 && hidden.some((resource) => resource.startsWith('deployments'));
}
