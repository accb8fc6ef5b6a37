// Converts between FlatBuffers and plain values, driven by the generated layouts.
//
// A layout lists a table's fields as ID:NAME:TYPE[:DEFAULT]. A field with a default is never absent. A type that begins with `*` is a
// list; one with `%` is a map, stored as a list of tables with a key and a value.
import { Builder } from 'flatbuffers';
import { KubusError } from './errors.js';
import * as api from './generated/api.js';
import * as wire from './generated/wire.js';

/** A value to write: all of its fields are optional. */
export type Input<T> = T extends Uint8Array
  ? T
  : T extends (infer Item)[]
    ? Input<Item>[]
    : T extends object
      ? { [K in keyof T]?: Input<T[K]> }
      : T;

type Table = Record<string, unknown>;
type Field = { id: number; name: string; type: string; fallback?: number };
/** A value for a table or vector: a scalar, or the offset of what is already written. */
type Item = { id: number; type: string; value: number };

const WIDTHS: Record<string, number> = {
  bool: 1,
  u8: 1,
  u16: 2,
  i64: 8,
  u64: 8,
  f64: 8,
  time: 8,
  microtime: 8,
  decimal: 8,
};
const RANGES: Record<string, [number, number]> = {
  u8: [0, 2 ** 8],
  u16: [0, 2 ** 16],
  u32: [0, 2 ** 32],
  u64: [0, 2 ** 64],
  i32: [-(2 ** 31), 2 ** 31],
  i64: [-(2 ** 63), 2 ** 63],
};
const INT_OR_STRING = '0:number:i32 1:text:string';

class Codec {
  private readonly parsed = new Map<string, Field[]>();

  constructor(
    private readonly layouts: Record<string, string>,
    readonly enums: Record<string, readonly string[]>,
    readonly base64: boolean,
  ) {}

  /** Skips fields that the layout lacks. */
  decode(table: string, data: Uint8Array): unknown {
    return new Reader(this, Buffer.from(data.buffer, data.byteOffset, data.length)).value(table, 0);
  }

  /** Throws BadRequest with the path of a field that is unknown or has a wrong type. */
  encode(table: string, value: unknown): Uint8Array {
    const writer = new Writer(this);
    writer.builder.finish(writer.prepare(table, value, table).value);
    return writer.builder.asUint8Array();
  }

  /** `table` is the name of a layout, or a layout. */
  fields(table: string): Field[] {
    let fields = this.parsed.get(table);
    if (!fields) {
      fields = (this.layouts[table] ?? table)
        .split(' ')
        .filter(Boolean)
        .map((text) => {
          const [id, name = '', type = '', fallback] = text.split(':');
          return { id: Number(id), name, type, fallback: fallback === undefined ? undefined : Number(fallback) };
        });
      this.parsed.set(table, fields);
    }
    return fields;
  }

  width(type: string): number {
    return type in this.enums ? 1 : (WIDTHS[type] ?? 4);
  }
}

const entryOf = (map: string) => `0:key:string:0 1:value:${map.slice(1)}`;

class Reader {
  constructor(
    private readonly codec: Codec,
    private readonly data: Buffer,
  ) {}

  value(type: string, at: number): unknown {
    const { data } = this;
    if (type[0] === '*') return this.list(type.slice(1), at);
    if (type[0] === '%') {
      const entries = this.list(entryOf(type), at) as Table[];
      return Object.fromEntries(
        entries.map((e) => [e.key, e.value ?? (type[1] === '*' ? [] : this.absent(type.slice(1), 0))]),
      );
    }
    switch (type) {
      case 'bool':
        return data.readUInt8(at) !== 0;
      case 'u8':
      case 'u16':
      case 'u32':
        return data.readUIntLE(at, this.codec.width(type));
      case 'i32':
        return data.readInt32LE(at);
      case 'i64':
        return Number(data.readBigInt64LE(at));
      case 'u64':
        return Number(data.readBigUInt64LE(at));
      case 'f64':
        return data.readDoubleLE(at);
      case 'decimal':
        return String(data.readBigUInt64LE(at));
      case 'time':
        return `${isoSeconds(Number(data.readBigInt64LE(at)))}Z`;
      case 'microtime': {
        const time = data.readBigInt64LE(at);
        const micros = ((time % 1_000_000n) + 1_000_000n) % 1_000_000n;
        return `${isoSeconds(Number((time - micros) / 1_000_000n))}.${String(micros).padStart(6, '0')}Z`;
      }
      case 'string':
        return this.bytes(at).toString();
      case 'json':
        return JSON.parse(this.bytes(at).toString());
      case 'bytes':
        return this.codec.base64 ? this.bytes(at).toString('base64') : this.bytes(at);
      case 'intorstring': {
        const { text, number } = this.table(INT_OR_STRING, at);
        return text ?? number ?? 0;
      }
    }
    const names = this.codec.enums[type];
    return names ? (names[data.readUInt8(at)] ?? 'Unknown') : this.table(type, at);
  }

  /** Without `pointer`, returns what an absent table has. */
  private table(type: string, pointer?: number): Table {
    const { data } = this;
    const start = pointer === undefined ? 0 : pointer + data.readUInt32LE(pointer);
    const vtable = start - data.readInt32LE(start);
    const size = pointer === undefined ? 0 : data.readUInt16LE(vtable);
    const out: Table = {};
    for (const field of this.codec.fields(type)) {
      const slot = 4 + 2 * field.id;
      const offset = slot < size ? data.readUInt16LE(vtable + slot) : 0;
      if (offset) out[field.name] = this.value(field.type, start + offset);
      else if (field.fallback !== undefined) out[field.name] = this.absent(field.type, field.fallback);
    }
    return out;
  }

  private absent(type: string, fallback: number): unknown {
    if (type === 'bool') return fallback !== 0;
    if (type in RANGES || type === 'f64') return fallback;
    if (type in this.codec.enums) return this.codec.enums[type]?.[fallback];
    return /^[A-Z]/.test(type) ? this.table(type) : '';
  }

  private vector(pointer: number, width: number): [start: number, length: number] {
    const at = pointer + this.data.readUInt32LE(pointer);
    const length = this.data.readUInt32LE(at);
    if (at + 4 + length * width > this.data.length) throw new RangeError('a vector ends beyond its message');
    return [at + 4, length];
  }

  private bytes(pointer: number): Buffer {
    const [start, length] = this.vector(pointer, 1);
    return this.data.subarray(start, start + length);
  }

  private list(type: string, pointer: number): unknown[] {
    const width = this.codec.width(type);
    const [start, length] = this.vector(pointer, width);
    return Array.from({ length }, (_, i) => this.value(type, start + i * width));
  }
}

const isoSeconds = (seconds: number) => new Date(seconds * 1000).toISOString().slice(0, -5);

const isTable = (value: unknown): value is Table =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

function check(ok: boolean, path: string, expected: string): asserts ok {
  if (!ok) throw new KubusError('BadRequest', `${path} must be ${expected}`);
}

class Writer {
  readonly builder = new Builder(512);

  constructor(private readonly codec: Codec) {}

  /** Writes what has to precede the table or vector that contains the value. */
  prepare(type: string, value: unknown, path: string, id = 0): Item {
    const names = this.codec.enums[type];
    if (names) return { id, type: 'u8', value: names.indexOf(String(value)) };
    if (type in WIDTHS || type in RANGES) return { id, type, value: scalar(type, value, path) };
    return { id, type: 'offset', value: this.indirect(type, value, path) };
  }

  private indirect(type: string, value: unknown, path: string): number {
    if (type[0] === '*') {
      check(Array.isArray(value), path, 'an array');
      const items = value.map((item, i) => this.prepare(type.slice(1), item, `${path}[${i}]`));
      return this.vector(items, this.codec.width(type.slice(1)));
    }
    if (type[0] === '%') {
      check(isTable(value), path, 'an object');
      const keys = Object.keys(value).filter((key) => value[key] !== undefined);
      keys.sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
      const entries = keys.map((key) =>
        this.table([this.prepare('string', key, path), this.prepare(type.slice(1), value[key], `${path}.${key}`, 1)]),
      );
      return this.vector(
        entries.map((value) => ({ id: 0, type: 'offset', value })),
        4,
      );
    }
    if (type === 'json') return this.builder.createString(JSON.stringify(value));
    if (type === 'intorstring') {
      return this.table([
        typeof value === 'string' ? this.prepare('string', value, path, 1) : this.prepare('i32', value, path),
      ]);
    }
    if (type === 'bytes' && value instanceof Uint8Array) return this.builder.createByteVector(value);
    if (type === 'bytes' || type === 'string') {
      check(typeof value === 'string', path, 'a string');
      if (type === 'string') return this.builder.createString(value);
      check(value.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(value), path, 'base64');
      return this.builder.createByteVector(Buffer.from(value, 'base64'));
    }
    check(isTable(value), path, 'an object');
    const items: Item[] = [];
    for (const [name, member] of Object.entries(value)) {
      const field = this.codec.fields(type).find((f) => f.name === name);
      if (member === undefined || member === null) continue;
      if (field) items.push(this.prepare(field.type, member, `${path}.${name}`, field.id));
      else if (!['apiVersion', 'kind', 'managedFields'].includes(name))
        throw new KubusError('BadRequest', `unknown field ${path}.${name}`);
    }
    return this.table(items);
  }

  private table(items: Item[]): number {
    this.builder.startObject(Math.max(-1, ...items.map((item) => item.id)) + 1);
    for (const item of items) {
      this.prepend(item);
      this.builder.slot(item.id);
    }
    return this.builder.endObject();
  }

  private vector(items: Item[], width: number): number {
    this.builder.startVector(width, items.length, width);
    for (const item of items.reverse()) this.prepend(item);
    return this.builder.endVector();
  }

  private prepend({ type, value }: Item): void {
    const width = this.codec.width(type);
    if (type === 'offset') this.builder.addOffset(value);
    else if (type === 'f64') this.builder.addFloat64(value);
    else if (width === 8) this.builder.addInt64(BigInt(value));
    else if (width === 4) this.builder.addInt32(value);
    else if (width === 2) this.builder.addInt16(value);
    else this.builder.addInt8(value);
  }
}

function scalar(type: string, value: unknown, path: string): number {
  if (type === 'bool') {
    check(typeof value === 'boolean', path, 'true or false');
    return Number(value);
  }
  if (type === 'time' || type === 'microtime') {
    const [, whole = '', fraction = '', zone = ''] = /^(.{10}T.{8})(?:\.(\d+))?(Z|[+-].{5})$/.exec(String(value)) ?? [];
    const seconds = Date.parse(whole + zone) / 1000;
    check(!Number.isNaN(seconds), path, 'a time such as 2026-01-31T12:00:00Z');
    return type === 'time' ? seconds : seconds * 1e6 + Number(fraction.padEnd(6, '0').slice(0, 6));
  }
  if (type === 'decimal') return scalar('u64', Number(value), path);
  check(typeof value === 'number', path, 'a number');
  const range = RANGES[type];
  check(
    !range || (Number.isInteger(value) && value >= range[0] && value < range[1]),
    path,
    `an integer of type ${type}`,
  );
  return value;
}

export const objects = new Codec(api.layouts, {}, true);

const messages = new Codec(wire.layouts, wire.enums, false);

export interface Messages {
  Request: wire.Request;
  Replies: wire.Replies;
  Event: wire.Event;
  Head: wire.Head;
  AdmissionRequest: wire.AdmissionRequest;
  AdmissionResponse: wire.AdmissionResponse;
  RequestFigures: wire.RequestFigures;
  CallFigures: wire.CallFigures;
}

export function encodeMessage<K extends keyof Messages>(type: K, message: Input<Messages[K]>): Uint8Array {
  return messages.encode(type, message);
}

/** Returns undefined if the message is malformed. */
export function decodeMessage<K extends keyof Messages>(type: K, data: Uint8Array): Messages[K] | undefined {
  try {
    return messages.decode(type, data) as Messages[K];
  } catch {
    return undefined;
  }
}
