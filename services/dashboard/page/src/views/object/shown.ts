// What the page shows of an object.
import { isMapping, type Mapping, memberAt, textAt } from '../../yaml/scalars';

/** `kubectl apply` repeats the entire manifest in this annotation. */
const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';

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

/** Returns a Secret without its values, which only show whether they differ from those of `other`. */
export function masked(secret: Mapping, other: Mapping): Mapping {
  const { data, metadata } = secret;
  const mask = (key: string) => {
    const before = memberAt(other, 'data', key);
    return before === undefined || before === memberAt(data, key) ? '(hidden)' : '(hidden, changed)';
  };
  const keys = Object.keys(isMapping(data) ? data : {});
  const out: Mapping = { ...secret, data: Object.fromEntries(keys.map((key) => [key, mask(key)])) };
  if (isMapping(metadata) && isMapping(metadata.annotations))
    out.metadata = { ...metadata, annotations: without(metadata.annotations, [LAST_APPLIED]) };
  return out;
}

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
