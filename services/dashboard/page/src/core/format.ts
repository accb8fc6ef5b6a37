// Control characters except tab and newline, and invisible characters that change the direction of text.
const HIDDEN = /[^\P{Cc}\t\n]|[\p{Bidi_Control}\u2028\u2029]/gu;

/** Returns users' text with control and bidi characters as escapes, as in `\x1b` and `\u202e`. */
export function safe(text: string): string {
  return text.replace(HIDDEN, (character) => {
    const code = character.charCodeAt(0);
    return code < 0x100 ? `\\x${code.toString(16).padStart(2, '0')}` : `\\u${code.toString(16).padStart(4, '0')}`;
  });
}

/** The administrator is `admin` on the bus and `kubus-admin` in a kubeconfig. People always read the second name. */
export const shownName = (author: string) => author.replace(/^admin(?=$|'s )/, 'kubus-admin');

/** Removes the sequences that only set colours, in the escaped forms of `safe` and of the server. */
export function withoutColours(escaped: string): string {
  return escaped.replace(/\\(?:x|u00)1b\[[\d;]{0,32}m/g, '');
}

/** Returns `45 s`, `12 min`, `3 h` or `5 d`. */
export function formatDuration(ms: number): string {
  const seconds = Math.max(Math.floor(ms / 1000), 0);
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86_400)} d`;
}

export function toMs(time: string | number): number {
  return typeof time === 'number' ? time : Date.parse(time);
}

const DAY = new Intl.DateTimeFormat('en', { month: 'short', day: 'numeric' });
const NUMBER = new Intl.NumberFormat('en');

/** Returns `Nov 23`, in the browser's time zone. */
export function formatDay(time: string | number): string {
  return Number.isNaN(toMs(time)) ? '' : DAY.format(toMs(time));
}

/** Returns `16:12:50` in the browser's time zone, after the day if that differs from the day of `now`. */
export function formatTime(time: string | number, now?: number): string {
  const date = new Date(toMs(time));
  const clock = date.toTimeString().slice(0, 8);
  const sameDay = now === undefined || new Date(now).toDateString() === date.toDateString();
  return sameDay ? clock : `${formatDay(time)}, ${clock}`;
}

export function formatNumber(value: number): string {
  return NUMBER.format(value);
}

/** Returns `1 Pod` or `20,000 Pods`. */
export function count(value: number, one: string, many = `${one}s`): string {
  return `${formatNumber(value)} ${value === 1 ? one : many}`;
}

/** Returns a field's value on one line. */
export function formatValue(value: unknown): string {
  if (value === undefined) return '(none)';
  return safe(typeof value === 'string' && value !== '' ? value : JSON.stringify(value)).replaceAll('\n', '\\n');
}

/** Returns a field's path without the prefixes that all workloads share. */
export function shortPath(path: string): string {
  return path.replace(/^(spec\.jobTemplate\.)?(spec\.template\.)?(spec|metadata)\./, '');
}

/** Ends a text with a period, unless it ends a sentence already. */
export function sentence(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`;
}

/** Returns a message of the server with a capital letter and a full stop, and escaped. */
export function asSentence(text: string): string {
  return safe(sentence(text.charAt(0).toUpperCase() + text.slice(1)));
}
