// The difference between two texts by lines, in bounded time.
import { diffArrays } from 'diff';
import { type Line, textOf } from './lines';
import { type Pointer, parentOf } from './paths';

export interface ChangedLine {
  change: 'same' | 'added' | 'removed';
  line: Line;
}
/** A line, or the number of equal lines that are left out. */
export type DifferenceRow = ChangedLine | { change: 'folded'; count: number };

const MAX_COMPARISONS = 200_000;
const CONTEXT = 3;

/** Returns the positions of the lines that stay: first those in `before`, then those in `after`. */
function commonLines(before: string[], after: string[]): [number[], number[]] {
  // Lines that only one text has can't stay, and they make the search slow.
  const shared = (own: string[], other: Set<string>) =>
    own.flatMap((text, at) => (other.has(text) ? { text, at } : []));
  const left = shared(before, new Set(after));
  const right = shared(after, new Set(before));
  let budget = MAX_COMPARISONS + left.length + right.length;
  const comparator = (a: { text: string }, b: { text: string }) => {
    if (--budget < 0) throw new RangeError('too many differences');
    return a.text === b.text;
  };
  try {
    const parts = diffArrays(left, right, { comparator });
    const removed = new Set(parts.flatMap((part) => (part.removed ? part.value : [])));
    const added = new Set(parts.flatMap((part) => (part.added ? part.value : [])));
    return [
      left.flatMap((line) => (removed.has(line) ? [] : line.at)),
      right.flatMap((line) => (added.has(line) ? [] : line.at)),
    ];
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    // A longer difference that is still correct: a line stays if it has the same position in both.
    const same = before.flatMap((text, at) => (text === after[at] ? at : []));
    return [same, same];
  }
}

export function compareLines(before: Line[], after: Line[]): ChangedLine[] {
  const [inBefore, inAfter] = commonLines(before.map(textOf), after.map(textOf));
  const out: ChangedLine[] = [];
  for (let i = 0; i <= inBefore.length; i++) {
    const gap = (lines: Line[], kept: number[]) => lines.slice((kept[i - 1] ?? -1) + 1, kept[i]);
    for (const line of gap(before, inBefore)) out.push({ change: 'removed', line });
    for (const line of gap(after, inAfter)) out.push({ change: 'added', line });
    const line = after[inAfter[i] ?? after.length];
    if (line) out.push({ change: 'same', line });
  }
  return out;
}

/** Returns the field whose further lines follow this one: that of `spec:`, or the item that `- name: web` starts. */
function openedBy(line: Line): Pointer | undefined {
  if (line.key !== '' && line.indent.endsWith('- ')) return parentOf(line.pointer);
  return line.key !== '' && /^(\|-?)?$/.test(line.value) ? line.pointer : undefined;
}

/** Keeps the changes, three lines around them and the lines of the fields that contain them. Empty without changes. */
export function foldEqualLines(lines: ChangedLine[]): DifferenceRow[] {
  if (lines.every(({ change }) => change === 'same')) return [];
  const near = lines.map(() => false);
  const outer = new Set<number>();
  let open: { at: number; field: Pointer }[] = [];
  lines.forEach(({ change, line }, at) => {
    open = open.filter(({ field }) => `${line.pointer}/`.startsWith(`${field}/`));
    const field = openedBy(line);
    if (change !== 'same') {
      near.fill(true, Math.max(0, at - CONTEXT), at + CONTEXT + 1);
      for (const opener of open) outer.add(opener.at);
    } else if (field !== undefined) {
      open.push({ at, field });
    }
  });
  const out: DifferenceRow[] = [];
  // One fold stands for all omitted lines up to the next change, also for those between its outer fields.
  let fold: { change: 'folded'; count: number } | undefined;
  lines.forEach((line, at) => {
    if (near[at]) fold = undefined;
    if (near[at] || outer.has(at)) out.push(line);
    else if (fold) fold.count++;
    else {
      fold = { change: 'folded', count: 1 };
      out.push(fold);
    }
  });
  return out;
}
