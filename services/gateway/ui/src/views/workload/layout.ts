// Places a graph's boxes in columns. A box is level with the first box that it is joined to, so most edges are straight.
import type { Box, Edge, Role } from './types';

const COLUMNS: Role[][] = [['gateway'], ['route'], ['service'], ['workload'], ['set'], ['pod'], ['node', 'volume']];
export const BOX_HEIGHT = 48;
const ROW = BOX_HEIGHT + 8;
const HEADING = 24;
const INDENT = 20;
const MIN_WIDTH = 128;
const MAX_WIDTH = 216;

export interface Placed {
  box: Box;
  x: number;
  y: number;
  width: number;
}

export interface Column {
  title: string;
  x: number;
  y: number;
  boxes: Placed[];
}

export interface Layout {
  columns: Column[];
  lines: { edge: Edge; path: string }[];
  height: number;
  /** False: the columns don't fit side by side. */
  fits: boolean;
}

export function plural(kind: string): string {
  if (kind === 'PersistentVolumeClaim') return 'Claims';
  return kind.endsWith('s') ? `${kind}es` : `${kind}s`;
}

function titleOf(boxes: Box[]): string {
  if (boxes[0]?.role === 'workload') return boxes[0].kind;
  return [...new Set(boxes.map((box) => plural(box.kind)))].join(', ');
}

function pathOf(from: Placed, to: Placed): string {
  const end = to.y + BOX_HEIGHT / 2;
  if (to.box.role === 'input') return `M${from.x + INDENT / 2} ${from.y + BOX_HEIGHT}V${end - 6}q0 6 6 6H${to.x}`;
  const x = from.x + from.width;
  const start = from.y + BOX_HEIGHT / 2;
  const middle = (x + to.x) / 2;
  return `M${x} ${start}C${middle} ${start} ${middle} ${end} ${to.x} ${end}`;
}

export function layOut(boxes: Box[], edges: Edge[], available: number): Layout {
  const groups = COLUMNS.map((roles) => boxes.filter((box) => roles.includes(box.role))).filter((all) => all.length);
  const gaps = Math.max(groups.length - 1, 0);
  const width = Math.floor(Math.min((available - gaps * 32) / groups.length, MAX_WIDTH));
  const step = width + Math.floor(Math.min((available - width * groups.length) / Math.max(gaps, 1), 96));
  const placed = new Map<string, Placed>();
  const columns: Column[] = groups.map((group, index) => ({
    title: titleOf(group),
    x: index * step,
    y: 0,
    boxes: group.map((box, row) => ({ box, x: index * step, y: HEADING + row * ROW, width })),
  }));
  for (const one of columns.flatMap((column) => column.boxes)) placed.set(one.box.id, one);
  for (const column of columns) {
    let free = HEADING;
    for (const one of column.boxes.filter(({ box }) => ['set', 'node', 'volume'].includes(box.role))) {
      const pods = edges
        .flatMap(({ from, to }) => (from === one.box.id ? [to] : to === one.box.id ? [from] : []))
        .flatMap((id) => (placed.get(id)?.box.role === 'pod' ? [placed.get(id)?.y ?? 0] : []));
      one.y = Math.max(free, pods.length > 0 ? Math.min(...pods) : 0);
      free = one.y + ROW;
    }
  }
  const x = (columns.find((column) => column.boxes[0]?.box.role === 'workload')?.x ?? 0) + INDENT;
  const inputs = boxes
    .filter((box) => box.role === 'input')
    .map((box, row) => ({ box, x, y: 2 * HEADING + (row + 1) * ROW + 4, width: width - INDENT }));
  for (const one of inputs) placed.set(one.box.id, one);
  if (inputs.length > 0) columns.push({ title: 'Uses', x, y: HEADING + ROW + 6, boxes: inputs });
  const lines = edges.flatMap((edge) => {
    const [from, to] = [placed.get(edge.from), placed.get(edge.to)];
    return from && to ? [{ edge, path: pathOf(from, to) }] : [];
  });
  const height = Math.max(0, ...[...placed.values()].map((one) => one.y + BOX_HEIGHT));
  return { columns, lines, height, fits: width >= MIN_WIDTH };
}
