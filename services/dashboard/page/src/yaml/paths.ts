// Finds the fields that the API's paths name. The API writes `containers[name=web].image` in the history,
// `containers[0].image` in errors and `.containers[name="web"].image` in conflicts. Keys may contain any of these
// characters, so the object decides where one ends.
import { isMapping, memberAt, type Value } from './scalars';

/** Identifies a field within one object. "" is the object, and the pointer of a field starts with its parent's. */
export type Pointer = string;

export function childOf(parent: Pointer, step: string | number): Pointer {
  return `${parent}/${String(step).replace(/~/g, '~0').replace(/\//g, '~1')}`;
}

export function parentOf(pointer: Pointer): Pointer {
  return pointer.slice(0, Math.max(0, pointer.lastIndexOf('/')));
}

export interface Found {
  /** The field, or the deepest field on the way to it that exists. */
  pointer: Pointer;
  value: Value;
  /** The part of the path that wasn't found; "" if the field exists. */
  rest: string;
}

/** Returns each way to split the first step off a path, shortest first. */
function* firstSteps(path: string): Generator<[step: string, rest: string]> {
  const bracketed = path.startsWith('[');
  const start = bracketed || path.startsWith('.') ? 1 : 0;
  for (let end = start; end <= path.length; end++) {
    if (bracketed && path[end] !== ']') continue;
    const next = bracketed ? end + 1 : end;
    if (next === path.length || path[next] === '.' || path[next] === '[')
      yield [path.slice(start, end), path.slice(next)];
  }
}

const unquoted = (text: string) => text.replace(/^"(.*)"$/s, '$1');

/** Looks up paths in one object. Lists are indexed on first use, so that many lookups take linear time. */
export class FieldFinder {
  private readonly indexes = new Map<Value[], Map<string, Map<string, number>>>();

  constructor(private readonly root: Value) {}

  find(path: string): Found {
    return this.descend({ pointer: '', value: this.root, rest: path });
  }

  private descend(from: Found): Found {
    let best = from;
    if (from.rest === '' || typeof from.value !== 'object' || from.value === null) return best;
    for (const [text, rest] of firstSteps(from.rest)) {
      const step = Array.isArray(from.value) ? this.indexOf(from.value, text) : text;
      const value = Array.isArray(from.value) ? from.value[step as number] : memberAt(from.value, text);
      if (value === undefined) continue;
      const found = this.descend({ pointer: childOf(from.pointer, step), value, rest });
      if (found.rest === '') return found;
      if (found.rest.length < best.rest.length) best = found;
    }
    return best;
  }

  /** Returns -1 if no item has this name. */
  private indexOf(list: Value[], name: string): number {
    if (/^\d+$/.test(name) && Number(name) < list.length) return Number(name);
    if (!isMapping(list[0])) return this.indexBy(list, []).get(unquoted(name.replace(/^=/, ''))) ?? -1;
    const pairs = name.split(/,(?=\w+=)/).map((pair) => pair.split(/=(.*)/s));
    // A manifest may omit a key that has a default, such as the protocol of a port.
    for (let count = pairs.length; count > 0; count--) {
      const used = pairs.slice(0, count);
      const keys = used.map(([key = '']) => key);
      const index = this.indexBy(list, keys).get(used.map(([, value]) => unquoted(value ?? '')).join('\n'));
      if (index !== undefined) return index;
    }
    return -1;
  }

  private indexBy(list: Value[], keys: string[]): Map<string, number> {
    const ofList = this.indexes.get(list) ?? new Map<string, Map<string, number>>();
    this.indexes.set(list, ofList);
    const known = ofList.get(keys.join());
    if (known) return known;
    const index = new Map<string, number>();
    list.forEach((item, position) => {
      const name = keys.length === 0 ? String(item) : keys.map((key) => memberAt(item, key)).join('\n');
      if (!index.has(name)) index.set(name, position);
    });
    ofList.set(keys.join(), index);
    return index;
  }
}
