// The difference between two texts by lines, in bounded time.
import { diffArrays } from 'diff';
import { type Line, textOf } from './lines';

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

/** Keeps the changes, three lines around them and the lines of the fields that contain them. Empty without changes. */
export function foldEqualLines(lines: ChangedLine[]): DifferenceRow[] {
  if (lines.every(({ change }) => change === 'same')) return [];
  const shown = lines.map(() => false);
  let open: number[] = [];
  lines.forEach(({ change, line }, i) => {
    open = open.filter((outer) => line.pointer.startsWith(`${lines[outer]?.line.pointer}/`));
    if (change !== 'same') {
      shown.fill(true, Math.max(0, i - CONTEXT), i + CONTEXT + 1);
      for (const outer of open) shown[outer] = true;
    } else if (line.key !== '' && line.value === '') {
      open.push(i);
    }
  });
  const out: DifferenceRow[] = [];
  lines.forEach((line, i) => {
    const last = out[out.length - 1];
    if (shown[i] || (shown[i + 1] && (i === 0 || shown[i - 1]))) out.push(line);
    else if (last?.change === 'folded') last.count++;
    else out.push({ change: 'folded', count: 1 });
  });
  return out;
}
