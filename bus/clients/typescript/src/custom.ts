// Reads custom objects: typed metadata, and a FlexBuffer with all other fields.
import { objects } from './codec.js';
import type { AnyObject } from './kinds.js';

const LAYOUT = '0:metadata:ObjectMeta:0 1:apiVersion:string:0 2:kind:string:0 3:body:bytes:0';
/** The types of FlexBuffers that JSON has. */
const [NULL, INT, UINT, FLOAT, STRING, MAP, VECTOR, BOOL] = [0, 1, 2, 3, 5, 9, 10, 26];

/** Returns undefined for an object of a built-in kind that is newer than the library. */
export function decodeCustom(group: string, data: Uint8Array): AnyObject | undefined {
  let table: AnyObject;
  try {
    table = objects.decode(LAYOUT, data) as AnyObject;
  } catch {
    return undefined;
  }
  const { apiVersion, kind, metadata, body } = table;
  if (!apiVersion.startsWith(`${group}/`)) return undefined;
  return { apiVersion, kind, metadata, ...readBody(Buffer.from(body as string, 'base64')) };
}

export function readBody(data: Buffer): Record<string, unknown> {
  const unsigned = (at: number, width: number) =>
    width === 8 ? Number(data.readBigUInt64LE(at)) : data.readUIntLE(at, width);
  const follow = (at: number, width: number) => at - unsigned(at, width);

  // `packed` has the value's type, and the width of what the slot points to.
  function value(slot: number, slotWidth: number, packed: number): unknown {
    const type = packed >> 2;
    if (type === NULL) return null;
    if (type === BOOL) return unsigned(slot, slotWidth) !== 0;
    if (type === UINT) return unsigned(slot, slotWidth);
    if (type === INT) return slotWidth === 8 ? Number(data.readBigInt64LE(slot)) : data.readIntLE(slot, slotWidth);
    if (type === FLOAT) return slotWidth === 8 ? data.readDoubleLE(slot) : data.readFloatLE(slot);
    const [at, width] = [follow(slot, slotWidth), 1 << (packed & 3)];
    const size = unsigned(at - width, width);
    if (type === STRING) return data.toString('utf8', at, at + size);
    if (type !== VECTOR && type !== MAP) throw new RangeError(`a custom object has a value of type ${type}`);
    const types = data.subarray(at + size * width, at + size * (width + 1));
    const items = Array.from(types, (item, i) => value(at + i * width, width, item));
    if (type === VECTOR) return items;
    const [keys, keyWidth] = [follow(at - 3 * width, width), unsigned(at - 2 * width, width)];
    return Object.fromEntries(
      items.map((item, i) => {
        const key = follow(keys + i * keyWidth, keyWidth);
        return [data.toString('utf8', key, data.indexOf(0, key)), item];
      }),
    );
  }

  const width = data.readUInt8(data.length - 1);
  return value(data.length - 2 - width, width, data.readUInt8(data.length - 2)) as Record<string, unknown>;
}
