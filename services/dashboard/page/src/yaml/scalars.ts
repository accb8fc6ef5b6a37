// The meaning of unquoted YAML scalars, as kubectl reads them: YAML 1.1 without dates and base 60.

export type Scalar = string | number | bigint | boolean | null;
export type Value = Scalar | Value[] | Mapping;
export interface Mapping {
  [key: string]: Value;
}

const NULL = /^(|~|null|Null|NULL)$/;
const TRUE = /^(y|Y|yes|Yes|YES|true|True|TRUE|on|On|ON)$/;
const FALSE = /^(n|N|no|No|NO|false|False|FALSE|off|Off|OFF)$/;
const INTEGER = /^([-+]?)(0[xX][0-9a-fA-F]+|0[bB][01]+|0[oO]?[0-7]+|0|[1-9][0-9]*)$/;
const FLOAT = /^[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?$/;
const NOT_FINITE = /^([-+]?\.(inf|Inf|INF)|\.(nan|NaN|NAN))$/;

/** Returns a bigint for an integer that a number can't hold exactly, and NaN for `.inf` and `.nan`. */
export function plainValue(text: string): Scalar {
  if (NULL.test(text)) return null;
  if (TRUE.test(text)) return true;
  if (FALSE.test(text)) return false;
  if (NOT_FINITE.test(text)) return Number.NaN;
  if (!/^[-+.0-9]/.test(text)) return text;
  const digits = text.replace(/_/g, '');
  const integer = INTEGER.exec(digits);
  if (integer) {
    const size = BigInt((integer[2] ?? '').replace(/^0(?=[0-7])/, '0o'));
    const exact = integer[1] === '-' ? -size : size;
    if (Number.isSafeInteger(Number(exact))) return Number(exact);
    if (BigInt.asIntN(64, exact) === exact || BigInt.asUintN(64, exact) === exact) return exact;
  }
  return FLOAT.test(digits) && Number.isFinite(Number(digits)) ? Number(digits) : text;
}

export function isMapping(value: unknown): value is Mapping {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Returns the member at a path of keys, if there is one. Inherited members such as `constructor` don't count. */
export function memberAt(value: unknown, ...keys: string[]): Value | undefined {
  let found = value;
  for (const key of keys) found = isMapping(found) ? Object.getOwnPropertyDescriptor(found, key)?.value : undefined;
  return found as Value | undefined;
}

/** Returns the string at a path of keys, or "". */
export function textAt(value: unknown, ...keys: string[]): string {
  const found = memberAt(value, ...keys);
  return typeof found === 'string' ? found : '';
}

/** Like JSON.stringify, which refuses a bigint. */
export function toJson(value: Value): string {
  if (Array.isArray(value)) return `[${value.map(toJson).join(',')}]`;
  if (!isMapping(value)) return typeof value === 'bigint' ? String(value) : JSON.stringify(value);
  const members = Object.entries(value).map(([key, member]) => `${JSON.stringify(key)}:${toJson(member)}`);
  return `{${members.join(',')}}`;
}

export function listAt(value: unknown, ...keys: string[]): unknown[] {
  const found = memberAt(value, ...keys);
  return Array.isArray(found) ? found : [];
}
