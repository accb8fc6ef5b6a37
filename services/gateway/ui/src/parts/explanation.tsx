import { safe } from '../core/format';
import { paramsOf } from '../core/kinds';
import { useQuery } from '../core/query';
import type { Diagnosis, Ref } from '../core/types';
import { Loaded } from './states';
import { UndoButton } from './undo';

/** A diagnosis that the caller has read: what is wrong, the cause, and the way back. */
export function ExplanationOf({ diagnosis }: { diagnosis: Diagnosis }) {
  return (
    <div>
      <pre>{safe(diagnosis.text)}</pre>
      {diagnosis.wayBack.undo && <UndoButton revision={diagnosis.wayBack.undo} />}
    </div>
  );
}

/** Reads and shows the diagnosis of an object at the current moment. */
export function Explanation({ object }: { object: Ref }) {
  const query = useQuery<Diagnosis>('/diagnosis', paramsOf(object));
  return <Loaded query={query}>{(diagnosis) => <ExplanationOf diagnosis={diagnosis} />}</Loaded>;
}
