// The list of an object's versions, without markup.
import { shortPath } from '../../core/format';
import type { HistoryEvent } from '../../core/types';

/** Joins adjacent routine versions. Every other version is alone in its group. */
export function foldRoutine(versions: HistoryEvent[]): HistoryEvent[][] {
  const groups: HistoryEvent[][] = [];
  for (const version of versions) {
    const last = groups[groups.length - 1];
    if (version.routine && last?.[0]?.routine) last.push(version);
    else groups.push([version]);
  }
  return groups;
}

/** Returns `image` for `spec.template.spec.containers[name=web].image`, and `PORT` for `…env[name=PORT].value`. */
function fieldName(path: string): string {
  if (path.startsWith('status')) return 'the status';
  const short = shortPath(path).replace(/^(initC|c)ontainers\[[^\]]*\]\./, '');
  return /^(?:env\[name=|data[.[])([^\]]+)/.exec(short)?.[1] ?? /^[^.[]*/.exec(short)?.[0] ?? short;
}

/** Returns what follows the author's name: "changed image and replicas". */
export function deedOf(version: HistoryEvent): string {
  if (version.type === 'added') return 'created it';
  if (version.type === 'deleted') return 'deleted it';
  if (version.changed.includes('metadata.deletionTimestamp')) return 'started its deletion';
  const names = [...new Set(version.changed.filter((path) => path !== '…').map(fieldName))];
  if (names.length === 0) return 'wrote it without changing a value';
  if (names.length > 3) return `changed ${names.slice(0, 2).join(', ')} and ${names.length - 2} more`;
  return `changed ${names.slice(0, -1).join(', ')}${names.length > 1 ? ' and ' : ''}${names[names.length - 1]}`;
}
