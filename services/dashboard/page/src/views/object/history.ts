// The list of an object's versions, without markup.

import { PHRASE } from '../../core/phrases';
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

/** Returns the sentence of a version without the object's name, which the page shows already. */
export function withoutName(sentence: string, name: string): string {
  const slash = sentence.indexOf(`/${name}`);
  if (slash < 0) return sentence;
  const before = sentence.slice(0, sentence.lastIndexOf(' ', slash) + 1);
  const after = sentence.slice(slash + 1 + name.length);
  if (before === '') return `It${after}`;
  return before.endsWith(` ${PHRASE.changed} `) && after.startsWith(': ')
    ? before + after.slice(2)
    : `${before}it${after}`;
}
