// An object as lines of YAML, each with the field that it shows. The text reads back as the same object.
import { childOf, FieldFinder, type Pointer, parentOf } from './paths';
import { isMapping, plainValue, type Scalar, type Value } from './scalars';

/** The text of a line is `indent + key + value`. */
export interface Line {
  /** Spaces, and the dashes of list items. */
  indent: string;
  /** With its colon and the space behind it. */
  key: string;
  value: string;
  pointer: Pointer;
}

export const textOf = (line: Line) => line.indent + line.key + line.value;

const INVISIBLE = /[\p{C}\p{Zl}\p{Zp}]/gu;
const PLAIN = /^(?:[\p{L}\p{N}_/$(]|-{1,2}[\p{L}\p{N}]|\.[\p{L}/])[^\p{C}\p{Zl}\p{Zp}]*$/u;
// Other readers of YAML take the last two for a date and a number in base 60.
const AMBIGUOUS = /: |:$| #|\s$|^\d{4}-\d\d?-\d\d?|^[\d_.]+(:[\d_.]+)+$/;

function escaped(character: string): string {
  const code = (character.codePointAt(0) ?? 0).toString(16);
  return code.length > 4 ? `\\U${code.padStart(8, '0')}` : `\\u${code.padStart(4, '0')}`;
}

function scalarText(value: Scalar): string {
  if (typeof value !== 'string') return String(value);
  if (PLAIN.test(value) && !AMBIGUOUS.test(value) && plainValue(value) === value) return value;
  return JSON.stringify(value).replace(INVISIBLE, escaped);
}

/** Returns the header of a literal block for a text of several lines, or "" if the text needs quotes. */
function blockHeader(text: string): string {
  if (!text.includes('\n') || /^\s|\n\s*\n$|\n[ \t]+$/.test(text)) return '';
  if (text.replace(/[\n\t]/g, '').search(INVISIBLE) >= 0) return '';
  return text.endsWith('\n') ? '|' : '|-';
}

/** `indent` and `key` start the first line of the value. */
function addValue(out: Line[], value: Value, pointer: Pointer, indent: string, key: string): void {
  const blank = ' '.repeat(indent.length);
  const add = (text: string) => out.push({ indent, key: key && text ? `${key} ` : key, value: text, pointer });
  const inner = key ? `${blank}  ` : blank;
  if (Array.isArray(value)) {
    if (key || value.length === 0) add(value.length === 0 ? '[]' : '');
    value.forEach((item, i) => {
      addValue(out, item, childOf(pointer, i), `${key || i > 0 ? blank : indent}- `, '');
    });
  } else if (isMapping(value)) {
    const members = Object.entries(value);
    if (key || members.length === 0) add(members.length === 0 ? '{}' : '');
    members.forEach(([name, member], i) => {
      addValue(out, member, childOf(pointer, name), key || i > 0 ? inner : indent, `${scalarText(name)}:`);
    });
  } else if (typeof value === 'string' && blockHeader(value)) {
    add(blockHeader(value));
    for (const text of value.replace(/\n$/, '').split('\n')) out.push({ indent: inner, key: '', value: text, pointer });
  } else {
    add(scalarText(value));
  }
}

export function linesOf(value: Value): Line[] {
  const out: Line[] = [];
  addValue(out, value, '', '', '');
  return out;
}

export const yamlOf = (lines: Line[]) => lines.map((line) => `${textOf(line)}\n`).join('');

/**
 * Returns for each line the origin of its field, from the items of /blame.
 * A line that only opens a mapping or a list gets the oldest origin within it.
 */
export function originsOf<Origin extends { path: string; revision: number }>(
  value: Value,
  lines: Line[],
  origins: Origin[],
): (Origin | undefined)[] {
  const finder = new FieldFinder(value);
  const byField = new Map<Pointer, Origin>();
  for (const origin of origins) {
    const found = finder.find(origin.path);
    if (found.rest !== '') continue;
    for (let pointer = found.pointer; pointer !== ''; pointer = parentOf(pointer)) {
      if ((byField.get(pointer)?.revision ?? Infinity) <= origin.revision) break;
      byField.set(pointer, origin);
    }
  }
  return lines.map((line) => byField.get(line.pointer));
}
