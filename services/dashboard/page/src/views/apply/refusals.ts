// Turns the API's refusals and warnings into remarks about the lines of a manifest.
import { sentence } from '../../core/format';
import { PHRASE } from '../../core/phrases';
import type { Manifest, Remark } from '../../yaml/manifests';
import { FieldFinder } from '../../yaml/paths';
import { memberAt, textAt } from '../../yaml/scalars';

/** A field that another field manager owns, with another value. */
export interface Conflict {
  line: number;
  path: string;
  manager: string;
}

export interface Objections {
  errors: Remark[];
  conflicts: Conflict[];
}

const STRICT = new RegExp(String.raw`(unknown field "|${PHRASE.duplicateField})((?:[^"\\]|\\.)*)"`, 'g');
const LEADING_PATH = /^(\.?[a-z]\w*(?:\.[^\s.[:]+|\[[^\]]*\])*): (.*)$/s;
const NOT_A_STRING = /expected a string, got (true|false|-?[\d.]+)$/;

/** The line shows where the field is, so its last name is enough: `containerPort`, `limits[cpu]`. */
export function lastName(path: string): string {
  return /[^.[\]]+(\[[^\]]*\])*$/.exec(path)?.[0] ?? path;
}

/** Omits what the line itself shows: the way to the field, and its value. */
function fieldProblem(manifest: Manifest, path: string, problem: string): string {
  const written = new FieldFinder(manifest.value).find(path).rest === '';
  const name = written ? lastName(path) : path;
  const rule = written && /^Invalid value: (?:"(?:[^"\\]|\\.)*"|[^:"]*): (must .*)/s.exec(problem)?.[1];
  const ofMapping = written && /^Invalid value: \{.*\}: (.*)/s.exec(problem)?.[1];
  if (problem === 'Required value') return `${name} is required.`;
  return sentence(rule ? `${name} ${rule}` : `${name}: ${ofMapping || problem}`);
}

/** Places a message that may start with the path of a field, as warnings and wrong types do. */
export function remarkOf(manifest: Manifest, message: string): Remark {
  const [, path, problem = ''] = LEADING_PATH.exec(message) ?? [];
  if (!path) return { line: manifest.line, message: sentence(message) };
  const remedy = NOT_A_STRING.test(problem) ? '; put the value in quotes' : '';
  return { line: manifest.lineOf(path), message: fieldProblem(manifest, path, problem + remedy) };
}

function remarksOfMessage(manifest: Manifest, code: number, message: string): Remark[] {
  const strict = Array.from(message.matchAll(STRICT), ([, problem, path = '']) => ({
    line: manifest.lineOf(path),
    message: `${problem === PHRASE.duplicateField ? 'Duplicate' : 'Unknown'} field "${lastName(path)}".`,
  }));
  if (strict.length > 0) return strict;
  if (code === 404 && message.startsWith('namespaces ')) {
    const remedy = 'add a Namespace to the manifest, or choose another one';
    return [{ line: manifest.lineOf('metadata.namespace'), message: `${message}: ${remedy}.` }];
  }
  const pinned = ['resourceVersion', 'uid'].find((key) => textAt(manifest.value, 'metadata', key));
  if (pinned && (code === 409 || /\b(resourceVersion|uid)\b/i.test(message))) {
    const remedy = 'To apply it anyway, remove metadata.uid and metadata.resourceVersion.';
    return [{ line: manifest.lineOf(`metadata.${pinned}`), message: `${sentence(message)} ${remedy}` }];
  }
  return [remarkOf(manifest, message)];
}

/** `status` is the body of the API's answer. Returns at least one error or conflict. */
export function objectionsOf(manifest: Manifest, code: number, status: unknown): Objections {
  const out: Objections = { errors: [], conflicts: [] };
  const causes = memberAt(status, 'details', 'causes');
  for (const cause of Array.isArray(causes) ? causes : []) {
    const [path, message] = [textAt(cause, 'field'), textAt(cause, 'message')];
    if (path === '') continue;
    const line = manifest.lineOf(path);
    if (textAt(cause, 'reason') === 'FieldManagerConflict')
      out.conflicts.push({ line, path: path.replace(/^\./, ''), manager: /"(.*?)"/.exec(message)?.[1] ?? message });
    else out.errors.push({ line, message: fieldProblem(manifest, path, message) });
  }
  if (out.errors.length + out.conflicts.length === 0)
    out.errors = remarksOfMessage(manifest, code, textAt(status, 'message') || `The server answered with ${code}`);
  return out;
}

/** Returns the texts of a `Warning` header, in which the browser has joined all of them. */
export function warningsIn(header: string): string[] {
  return Array.from(header.matchAll(/299 \S+ "((?:[^"\\]|\\.)*)"/g), ([, text = '']) => text.replace(/\\(.)/g, '$1'));
}
