import { useMemo } from 'react';
import { extent, serverNow } from './live';
import { useClock } from './moment';
import { route, setParams, useParam } from './router';
import { formatSpan, parseSpan, type Span } from './scale';
import { useSelection } from './store';

export type { Span };

/** Returns the range of time that the slider covers. */
export function currentSpan(): Span {
  return parseSpan(route.get().params.range ?? '', extent.get().oldestTime, serverNow());
}

/** Like currentSpan. A span that follows the present changes once a second: key reads by `useParam('range')`. */
export function useSpan(): Span {
  const [range] = useParam('range');
  const oldest = useSelection(extent, (now) => now.oldestTime);
  const clock = useClock();
  return useMemo(() => parseSpan(range, oldest, Math.max(clock, serverNow())), [range, oldest, clock]);
}

export function setSpan(start: number, end: number): void {
  setParams({ range: formatSpan(start, end, extent.get().oldestTime, serverNow()) });
}

/** Returns `since` and `until` of /timeline for the current span. */
export function spanParams(): { since?: string; until?: string } {
  if (!route.get().params.range) return {};
  const { start, end, following } = currentSpan();
  return { since: new Date(start).toISOString(), until: following ? undefined : new Date(end).toISOString() };
}
