import { count, formatValue, safe, shortPath } from '../core/format';
import type { FieldChange } from '../core/types';

/** Fields with their values before → after, one on each line. */
export function FieldChanges({ changes, max = Infinity }: { changes: FieldChange[]; max?: number }) {
  return (
    <ul className="changes">
      {changes.slice(0, max).map(({ path, before, after }) => (
        <li key={path}>
          <span className="changes-path" title={safe(path)}>
            {safe(shortPath(path))}
          </span>{' '}
          {before === undefined ? <span className="faint">(none)</span> : <del>{formatValue(before)}</del>}
          <span className="faint"> → </span>
          {after === undefined ? <span className="faint">(none)</span> : <ins>{formatValue(after)}</ins>}
        </li>
      ))}
      {changes.length > max && <li className="faint">and {count(changes.length - max, 'more field')}</li>}
    </ul>
  );
}
