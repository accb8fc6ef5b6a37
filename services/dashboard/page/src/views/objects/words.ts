/** Returns "NetworkPolicies" for NetworkPolicy: the plural's spelling with the kind's capitals. */
export function pluralOf({ kind, plural }: { kind: string; plural: string }): string {
  let same = 0;
  while (same < kind.length && kind[same]?.toLowerCase() === plural[same]) same++;
  return kind.slice(0, same) + plural.slice(same);
}

/** Returns what a cell of the column Status says about its object, unless all is well or the word is unknown. */
export function troubleOf(status: string): 'problem' | 'progressing' | undefined {
  if (/Err|BackOff|Fail|Invalid|NotReady|Evicted|OOM|Lost/.test(status)) return 'problem';
  return /^(Pending|ContainerCreating|PodInitializing|Init:|Terminating)/.test(status) ? 'progressing' : undefined;
}

const SECONDS = { s: 1, m: 60, h: 3600, d: 86_400, y: 365 * 86_400 };
type Unit = keyof typeof SECONDS;
/** An age below the limit is written in these units. */
const FORMS: [limit: number, large: Unit, small?: Unit][] = [
  [2 * SECONDS.m, 's'],
  [10 * SECONDS.m, 'm', 's'],
  [3 * SECONDS.h, 'm'],
  [8 * SECONDS.h, 'h', 'm'],
  [2 * SECONDS.d, 'h'],
  [8 * SECONDS.d, 'd', 'h'],
  [2 * SECONDS.y, 'd'],
  [8 * SECONDS.y, 'y', 'd'],
];

/** Returns an age as the server's tables write it, so a live table can advance it without a request. */
export function tableAge(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  const [, large, small] = FORMS.find(([limit]) => seconds < limit) ?? [0, 'y' as Unit];
  const rest = small ? Math.floor((seconds % SECONDS[large]) / SECONDS[small]) : 0;
  return `${Math.floor(seconds / SECONDS[large])}${large}${rest ? `${rest}${small}` : ''}`;
}
