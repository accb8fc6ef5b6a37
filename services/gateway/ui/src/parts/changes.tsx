import { useState } from 'react';
import { count, formatValue, safe } from '../core/format';
import type { FieldChange } from '../core/types';
import { differingParts, fieldLabel } from './changes_text';

function Values({ before, after }: FieldChange) {
  const [whole, setWhole] = useState(false);
  // Secrets and pruned versions have only paths.
  if (before === undefined && after === undefined) return <span className="faint">(values not shown)</span>;
  const full = [formatValue(before), formatValue(after)];
  const [was, is] = whole ? full : differingParts(before, after);
  const hidden = full.join('').length - `${was}${is}`.length;
  return (
    <>
      {before === undefined ? <span className="faint">(none)</span> : <del title={full[0]?.slice(0, 500)}>{was}</del>}
      <span className="faint"> → </span>
      {after === undefined ? <span className="faint">(none)</span> : <ins title={full[1]?.slice(0, 500)}>{is}</ins>}
      {hidden > 200 && (
        <>
          {' '}
          <button type="button" className="link" onClick={() => setWhole(true)}>
            show all
          </button>
        </>
      )}
    </>
  );
}

/** Fields with their values before → after, one on each line. */
export function FieldChanges({ changes, max = Infinity }: { changes: FieldChange[]; max?: number }) {
  return (
    <ul className="changes">
      {changes.slice(0, max).map((change) => (
        <li key={change.path}>
          <span className="changes-path" title={safe(change.path)}>
            {fieldLabel(change.path)}
          </span>{' '}
          <Values {...change} />
        </li>
      ))}
      {changes.length > max && <li className="faint">and {count(changes.length - max, 'more field')}</li>}
    </ul>
  );
}
