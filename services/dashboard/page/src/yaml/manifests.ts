// Reads the objects of a manifest as kubectl does, and keeps the line of each field.
import {
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  parseDocument,
  type Scalar,
  type YAMLMap,
} from 'yaml';
import { childOf, FieldFinder, type Pointer, parentOf } from './paths';
import { isMapping, type Mapping, memberAt, plainValue, textAt, type Value } from './scalars';

/** Lines count from 1. */
export interface Remark {
  line: number;
  message: string;
}

export interface Manifest {
  value: Mapping;
  apiVersion: string;
  kind: string;
  name: string;
  /** As written; "" if it isn't. */
  namespace: string;
  line: number;
  /** Returns the line of the field that one of the API's paths names, or of the nearest field around it. */
  lineOf(path: string): number;
}

const MAX_ALIASED_NODES = 200_000;
const MAX_DEPTH = 200;
const MAX_REPARSED_BYTES = 500_000;
const CUT_SHORT = /^Missing closing .quote|must be sufficiently indented/;

class Refusal extends Error {
  constructor(
    readonly line: number,
    message: string,
  ) {
    super(message);
  }
}

/** Converts the nodes of one document. The library reads all scalars as text, and `plainValue` gives their meaning. */
class Converter {
  readonly lines = new Map<Pointer, number>();
  private readonly anchors = new Map<string, Value>();
  private readonly sizes = new Map<string, number>();
  private nodes = 0;
  private aliased = 0;

  constructor(
    private readonly lineAt: (offset: number) => number,
    private readonly errors: Remark[],
  ) {}

  convert(node: unknown, pointer: Pointer, depth = 0): Value {
    if (node === null || node === undefined) return null;
    const line = this.lineOf(node);
    if (depth > MAX_DEPTH) throw new Refusal(line, `The document has more than ${MAX_DEPTH} levels.`);
    if (!this.lines.has(pointer)) this.lines.set(pointer, line);
    if (isAlias(node)) return this.alias(node.source, line);
    const first = this.nodes++;
    let value: Value = null;
    if (isMap(node)) value = this.mapping(node, pointer, depth + 1);
    else if (isSeq(node)) value = node.items.map((item, i) => this.convert(item, childOf(pointer, i), depth + 1));
    else if (isScalar(node)) value = this.scalar(node);
    const { anchor } = node as Scalar;
    if (anchor) {
      this.anchors.set(anchor, value);
      this.sizes.set(anchor, this.nodes - first);
    }
    return value;
  }

  private lineOf(node: unknown): number {
    return this.lineAt((node as Node | null)?.range?.[0] ?? 0);
  }

  private alias(name: string, line: number): Value {
    const size = this.sizes.get(name);
    if (size === undefined) throw new Refusal(line, `No anchor &${name} ends before this alias.`);
    this.nodes += size;
    this.aliased += size;
    if (this.aliased > MAX_ALIASED_NODES) throw new Refusal(line, 'The aliases make this document too large.');
    return this.anchors.get(name) ?? null;
  }

  private scalar(node: Scalar): Value {
    const text = String(node.value ?? '');
    const tag = node.tag?.replace('tag:yaml.org,2002:', '');
    if (tag === 'binary') return this.binary(text, this.lineOf(node));
    if (tag ? !['int', 'float', 'bool', 'null'].includes(tag) : node.type !== 'PLAIN') return text;
    const value = plainValue(text);
    if (Number.isNaN(value)) throw new Refusal(this.lineOf(node), `${text} is not a valid number; put it in quotes.`);
    return value;
  }

  private binary(text: string, line: number): string {
    try {
      return new TextDecoder().decode(Uint8Array.from(atob(text), (byte) => byte.charCodeAt(0)));
    } catch {
      throw new Refusal(line, 'A !!binary value must be base64.');
    }
  }

  private mapping(node: YAMLMap, pointer: Pointer, depth: number): Mapping {
    const members = new Map<string, Value>();
    const written = new Map<string, number>();
    for (const pair of node.items) {
      const line = this.lineOf(pair.key);
      const key = this.convert(pair.key, pointer, depth);
      if (typeof key === 'object') throw new Refusal(line, keyProblem(key));
      if (key === '<<' && (pair.key as Scalar).type === 'PLAIN') {
        // As for kubectl, the first of the merged mappings wins, also against the keys above the merge.
        for (const source of [this.convert(pair.value, childOf(pointer, key), depth)].flat().reverse()) {
          if (!isMapping(source)) throw new Refusal(line, 'Only mappings can be merged with <<.');
          for (const [name, value] of Object.entries(source)) members.set(name, value);
        }
        continue;
      }
      const name = String(key);
      const earlier = written.get(name);
      if (earlier) this.errors.push({ line, message: `Duplicate field "${name}": line ${earlier} sets it too.` });
      written.set(name, line);
      this.lines.set(childOf(pointer, name), line);
      members.set(name, this.convert(pair.value, childOf(pointer, name), depth));
    }
    return Object.fromEntries(members);
  }
}

function keyProblem(key: Value): string {
  if (key === null) return 'A key is missing or null.';
  return 'A key must be a single value. If this is a template such as {{ … }}, render it first.';
}

/** Returns where documents start: at `---`, and between JSON objects that follow each other. */
function documentStarts(text: string): number[] {
  const separator = /^\s*\{/.test(text) ? /^---(?=\s|$)|(?<=\}[ \t]*\r?\n\s*)^\{/gm : /^---(?=\s|$)/gm;
  return [0, ...Array.from(text.matchAll(separator), (match) => match.index ?? 0)];
}

/** Adds an object, or the items of a list. Items of a PodList and the like may omit their kind. */
function addObjects(value: Value, at: Pointer, lines: Map<Pointer, number>, out: Parsed, list?: Mapping): void {
  const lineAt = (pointer: Pointer): number => lines.get(pointer) ?? (pointer ? lineAt(parentOf(pointer)) : 1);
  const line = lineAt(at);
  if (!isMapping(value)) {
    out.errors.push({ line, message: 'Expected an object with apiVersion, kind and metadata.' });
    return;
  }
  const items = memberAt(value, 'items');
  if (textAt(value, 'kind').endsWith('List') && (Array.isArray(items) || items === null)) {
    for (const [i, item] of (items ?? []).entries()) addObjects(item, childOf(`${at}/items`, i), lines, out, value);
    return;
  }
  const apiVersion = textAt(value, 'apiVersion') || textAt(list, 'apiVersion');
  const kind = textAt(value, 'kind') || textAt(list, 'kind').replace(/List$/, '');
  const name = textAt(value, 'metadata', 'name');
  const finder = new FieldFinder(value);
  const lineOf = (path: string) => lineAt(at + finder.find(path).pointer);
  const missing = Object.entries({ apiVersion, kind, 'metadata.name': name }).filter(([, text]) => text === '');
  for (const [path] of missing) {
    const problem = finder.find(path).rest === '' ? 'must be a string that is not empty' : 'is missing';
    const generated = path === 'metadata.name' && textAt(value, 'metadata', 'generateName');
    const remedy = generated ? ': generateName works only with `kubus create`' : '';
    out.errors.push({ line: lineOf(path), message: `${path} ${problem}${remedy}.` });
  }
  if (missing.length > 0) return;
  const namespace = textAt(value, 'metadata', 'namespace');
  out.manifests.push({ value: { ...value, apiVersion, kind }, apiVersion, kind, name, namespace, line, lineOf });
}

export interface Parsed {
  manifests: Manifest[];
  errors: Remark[];
}

function parse(text: string) {
  const lineCounter = new LineCounter();
  const options = { schema: 'failsafe', resolveKnownTags: false, uniqueKeys: false, prettyErrors: false, lineCounter };
  const { contents, errors } = parseDocument(text, options);
  const lastOffset = Math.max(0, text.trimEnd().length - 1);
  const lineAt = (offset: number) => lineCounter.linePos(Math.min(offset, lastOffset)).line;
  // Later errors mostly follow from the first one.
  const error = errors.find(({ message }) => !message.startsWith('Comments must be separated'));
  return { contents, lineAt, error, cut: errors.find(({ message }) => CUT_SHORT.test(message)) };
}

/**
 * YAML demands that the further lines of a value in quotes or brackets are indented, and kubectl doesn't.
 * Indents them, which changes neither the value nor a line's number. Returns the first error if that doesn't help.
 */
function parseLeniently(text: string): ReturnType<typeof parse> {
  const first = parse(text);
  let [last, source] = [first, text];
  for (let tries = Math.min(100, MAX_REPARSED_BYTES / text.length); last.cut && tries >= 1; tries--) {
    const next = source.lastIndexOf('\n', last.cut.pos[0] + (last.cut.code === 'MISSING_CHAR' ? 1 : 0)) + 1;
    source = source.slice(0, next) + ' '.repeat(MAX_DEPTH) + source.slice(next);
    last = parse(source);
  }
  return last.error ? first : last;
}

function addDocument(text: string, firstLine: number, out: Parsed): void {
  const { contents, error, lineAt: lineInDocument } = parseLeniently(text);
  const lineAt = (offset: number) => firstLine - 1 + lineInDocument(offset);
  if (error) throw new Refusal(lineAt(error.pos[0]), `Invalid YAML: ${error.message}.`);
  const converter = new Converter(lineAt, out.errors);
  const value = converter.convert(contents, '');
  if (value !== null) addObjects(value, '', converter.lines, out);
}

/** Parses YAML or JSON with any number of documents. An error in one document doesn't hide the others. */
export function parseManifests(text: string): Parsed {
  const out: Parsed = { manifests: [], errors: [] };
  const starts = documentStarts(text);
  let line = 1;
  starts.forEach((start, i) => {
    const part = text.slice(start, starts[i + 1]);
    try {
      // Directives such as %YAML belong to the next document, and change nothing for kubectl.
      if (!part.startsWith('%')) addDocument(part, line, out);
    } catch (error) {
      const refusal = error instanceof Refusal ? error : new Refusal(line, `Invalid YAML: ${error}.`);
      out.errors.push({ line: refusal.line, message: refusal.message });
    }
    line += part.split('\n').length - 1;
  });
  return out;
}
