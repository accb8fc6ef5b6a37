import { type Group, keyOf, type Member } from '../core/overview';

export type Row = { key: string } & (
  | { type: 'group'; group: Group; open: boolean }
  | { type: 'workload'; workload: Member }
  | { type: 'rest'; group: Group }
);

/** Up to this many workloads fit on a screen, so nothing is folded. */
const FEW = 12;

/** Returns the rows of the list of workloads. Healthy groups are folded unless the user has opened them. */
export function rowsOf(groups: Group[], opened: string[], closed: string[]): Row[] {
  const few = groups.length === 1 || groups.reduce((sum, group) => sum + group.counts.total, 0) <= FEW;
  return groups.flatMap((group): Row[] => {
    const { namespace, counts } = group;
    const unhealthy = counts.problem + counts.progressing > 0;
    const open = opened.includes(namespace) || ((few || unhealthy) && !closed.includes(namespace));
    const head: Row = { key: namespace, type: 'group', group, open };
    if (!open) return [head];
    const members = group.workloads.map((workload): Row => ({ key: keyOf(workload), type: 'workload', workload }));
    return group.folded > 0 ? [head, ...members, { key: `${namespace}/`, type: 'rest', group }] : [head, ...members];
  });
}
