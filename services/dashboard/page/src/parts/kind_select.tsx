import { safe } from '../core/format';
import { useKinds } from '../core/kinds';
import { useParam } from '../core/router';

/** Chooses the URL's parameter `kind` among the kinds that have a history. */
export function KindSelect() {
  const [kind, setKind] = useParam('kind');
  const kinds = useKinds()
    .filter((one) => one.verbs.includes('watch'))
    .sort((a, b) => a.kind.localeCompare(b.kind));
  const ambiguous = (name: string) => kinds.filter((one) => one.kind === name).length > 1;
  return (
    <select className="input" aria-label="Kind" value={kind} onChange={(event) => setKind(event.target.value)}>
      <option value="">All kinds</option>
      {kinds.map((one) => (
        <option key={one.resource} value={one.resource}>
          {safe(one.group && ambiguous(one.kind) ? `${one.kind} (${one.group})` : one.kind)}
        </option>
      ))}
    </select>
  );
}
