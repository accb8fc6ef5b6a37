import { type Group, keyOf, type Member } from '../core/overview';

export type Row = { key: string } & (
  | { type: 'group'; group: Group; open: boolean }
  | { type: 'workload'; workload: Member }
  | { type: 'rest'; group: Group }
  | { type: 'healthy'; groups: Group[] }
);

/** Up to this many workloads fit on a screen, so nothing is folded. */
const FEW = 12;

/**
 * Returns the rows of the list of workloads. Healthy groups are folded unless the user has opened them.
 * Many folded groups share one row, unless `all`.
 */
export function rowsOf(groups: Group[], opened: string[], closed: string[], all = false): Row[] {
  const few = groups.length === 1 || groups.reduce((sum, group) => sum + group.counts.total, 0) <= FEW;
  const isQuiet = ({ namespace, counts }: Group) =>
    counts.problem + counts.progressing === 0 && !opened.includes(namespace);
  const quiet = groups.filter(isQuiet);
  if (!all && quiet.length > FEW) {
    const listed = groups.filter((group) => !isQuiet(group));
    return [...rowsOf(listed, opened, closed), { key: '/', type: 'healthy', groups: quiet }];
  }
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
