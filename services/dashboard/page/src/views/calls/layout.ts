// Places callers to the left of their destinations. A line that crosses a column gets a lane between its boxes.
import { BOX_HEIGHT } from '../workload/layout';

type Joint = { from: string; to: string };
/** A box, or without an id a lane. `before` has the slots in the previous column that lead to it. */
type Slot = { id?: string; column: number; y: number; before: Slot[] };

export const BOX_WIDTH = 168;
const GAP = 88;
const SPACE = 24;
const leftOf = (slot: Slot) => slot.column * (BOX_WIDTH + GAP);

/** Returns the column of each box: the length of the longest chain of calls to it, without the calls that close a cycle. */
function columnsOf(joints: Joint[]): Map<string, number> {
  const columns = new Map<string, number>();
  const visit = (id: string): number => {
    if (!columns.has(id)) {
      columns.set(id, -1);
      columns.set(id, Math.max(0, ...joints.filter(({ to }) => to === id).map(({ from }) => visit(from) + 1)));
    }
    return columns.get(id) ?? 0;
  };
  for (const { to } of joints) visit(to);
  return columns;
}

/** Sets each slot level with its callers, or else as close below as there is room. Returns the height. */
function stack(slots: Slot[]): number {
  const level = ({ before }: Slot) => before.reduce((sum, { y }) => sum + y / before.length, 0);
  let free = 0;
  for (const slot of slots.sort((a, b) => level(a) - level(b))) {
    const half = slot.id ? BOX_HEIGHT / 2 : 0;
    slot.y = Math.max(free + half, level(slot));
    free = slot.y + half + SPACE;
  }
  return free - SPACE / 2;
}

/** Returns a path from left to right. `shift` moves it down. */
function pathThrough(slots: Slot[], shift: number): string {
  const curves = slots.slice(1).map((slot, index) => {
    const [x, start, end] = [leftOf(slot), (slots[index]?.y ?? 0) + shift, slot.y + shift];
    return `${index ? 'L' : 'M'}${x - GAP} ${start}C${x - GAP / 2} ${start} ${x - GAP / 2} ${end} ${x - 8} ${end}H${x}`;
  });
  return curves.join('');
}

/** The places don't depend on the order of the joints, so boxes stay where they are when a call begins to fail. */
export function layOutCalls<T extends Joint>(given: T[]) {
  const joints = [...given].sort((a, b) => a.from.localeCompare(b.from) || a.to.localeCompare(b.to));
  const boxes = [...columnsOf(joints)].map(([id, column]) => ({ id, column, y: 0, before: [] }));
  const slots: Slot[] = [...boxes];
  const routes = joints.flatMap((joint) => {
    const ends = slots.filter(({ id }) => id === joint.from || id === joint.to);
    const [left, right] = ends.sort((a, b) => a.column - b.column);
    if (!left || !right) return []; // a workload that calls itself
    const route = [left];
    for (let column = left.column + 1; column < right.column; column++)
      route.push({ column, y: 0, before: route.slice(-1) });
    slots.push(...route.slice(1));
    right.before.push(...route.slice(-1));
    return [{ joint, route: [...route, right], backward: left.id === joint.to }];
  });
  const length = Math.max(...boxes.map(({ column }) => column)) + 1;
  const heights = Array.from({ length }, (_, index) => stack(slots.filter(({ column }) => column === index)));
  return {
    boxes: boxes.map((box) => ({ id: box.id, left: leftOf(box), top: box.y - BOX_HEIGHT / 2 })),
    lines: routes.map(({ joint, route, backward }) => ({
      joint,
      backward,
      path: pathThrough(route, backward ? 12 : 0),
    })),
    size: { width: length * (BOX_WIDTH + GAP) - GAP, height: Math.max(...heights) },
  };
}
