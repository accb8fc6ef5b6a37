// What the page shows of an object.
import { isMapping, type Mapping, memberAt, textAt } from '../../yaml/scalars';

const without = (mapping: Mapping, keys: string[]): Mapping =>
  Object.fromEntries(Object.entries(mapping).filter(([key]) => !keys.includes(key)));

export function withoutMetadata(object: Mapping, ...keys: string[]): Mapping {
  const metadata = memberAt(object, 'metadata');
  return isMapping(metadata) ? { ...object, metadata: without(metadata, keys) } : object;
}

/** Without the fields that change with every write. */
export const comparable = (object: Mapping) =>
  withoutMetadata(object, 'managedFields', 'resourceVersion', 'generation');

export const withoutStatus = (object: Mapping) => without(object, ['status']);

/** The history keeps the content of this kind out of its events, and the page reads it only on request. */
export const isSecret = ({ resource }: { resource: string }) => resource === 'secrets';

/** Returns the keys of a Secret with their values as text, or undefined for a value that isn't UTF-8. */
export function decodedValues(secret: Mapping): [key: string, text: string | undefined][] {
  const data = memberAt(secret, 'data');
  return Object.keys(isMapping(data) ? data : {}).map((key) => {
    try {
      const bytes = Uint8Array.from(atob(textAt(data, key)), (byte) => byte.charCodeAt(0));
      return [key, new TextDecoder('utf-8', { fatal: true }).decode(bytes)];
    } catch {
      return [key, undefined];
    }
  });
}
