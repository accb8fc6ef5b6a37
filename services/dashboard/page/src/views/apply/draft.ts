// The manifest and what became of it. It stays in memory while the user visits other views.
import { ApiError, getEvents, parseExactly, request, toApiError, token } from '../../core/api';
import { readVersions } from '../../core/kinds';
import { subscribe } from '../../core/live';
import { Store } from '../../core/store';
import { savedLogin } from '../../shell/saved';
import { parseManifests, type Remark } from '../../yaml/manifests';
import { apply, check, isSamePlan, type Outcome, type Send, type Step } from './plan';

export interface Checked {
  /** Counts the checks. */
  number: number;
  /** The inputs of the check. */
  text: string;
  namespace: string;
  online: boolean;
  /** Of the text, or of documents that are no objects. */
  errors: Remark[];
  steps: Step[];
  /** The check couldn't be finished. */
  failure?: string;
  /** It replaces a check that had another result. */
  outdated?: boolean;
}

export interface Draft {
  text: string;
  checked?: Checked;
  applying?: boolean;
  outcomes?: Outcome[];
  /** The text was applied, and that was undone. */
  undone?: boolean;
}

const SAVED = 'kubus.manifest';
const HAS_SECRET = /kind["']?\s*:\s*["']?Secret\b/;

/** The tab keeps a text over a reload, if it also keeps the login. Secrets are never saved. */
function saveText({ text, outcomes }: Draft): void {
  try {
    sessionStorage.removeItem(SAVED);
    if (text && !outcomes && savedLogin() && !HAS_SECRET.test(text)) sessionStorage.setItem(SAVED, text);
  } catch {
    // The storage is full or forbidden.
  }
}

function savedText(): string {
  try {
    if (!savedLogin()) sessionStorage.removeItem(SAVED);
    return sessionStorage.getItem(SAVED) ?? '';
  } catch {
    return '';
  }
}

export const draft = new Store<Draft>({ text: savedText() });
draft.subscribe(() => saveText(draft.get()));

let owner = savedLogin();
token.subscribe(() => {
  if (token.get() !== owner) draft.set({ text: '' });
  owner = token.get();
});

// The writes of an undo have the undone revision in their request ID.
subscribe({
  events(events) {
    const { text, outcomes = [] } = draft.get();
    const undoes = (id = '') => outcomes.some(({ revision }) => id.startsWith(`undo-${revision}-`));
    if (events.some(({ byPerson, requestId }) => byPerson && undoes(requestId))) draft.set({ text, undone: true });
  },
  gap() {},
});

export function edit(text: string): void {
  if (!draft.get().applying) draft.set({ text, checked: text.trim() ? draft.get().checked : undefined });
}

export function checkAgain(): void {
  draft.set({ text: draft.get().text });
}

export function sender(signal?: AbortSignal): Send {
  return async (method, path, headers, body) => {
    try {
      const response = await request(path, {}, { method, headers, body, signal });
      return {
        code: response.status,
        body: parseExactly(await response.text()),
        warning: response.headers.get('Warning') ?? '',
      };
    } catch (error) {
      if (!(error instanceof ApiError) || error.code === 0) throw error;
      return {
        code: error.code,
        body: { message: error.message, details: error.status?.details ?? null },
        warning: '',
      };
    }
  };
}

let checks = 0;

/** Without `online`, only parses the text. */
export async function checkText(text: string, namespace: string, online: boolean, signal?: AbortSignal) {
  const { manifests, errors } = parseManifests(text);
  const out: Checked = { number: ++checks, text, namespace, online, errors, steps: [] };
  if (!online || manifests.length === 0) return out;
  try {
    out.steps = await check(manifests, { send: sender(signal), kinds: await readVersions(), namespace });
  } catch (error) {
    out.failure = toApiError(error).message;
  }
  return out;
}

async function requestIdAt(revision: number): Promise<string | undefined> {
  const [event] = await getEvents({ since: revision - 1, until: revision, routine: true, changes: false }).catch(
    () => [],
  );
  return event && (event.requestId ?? '');
}

/** Checks again, since the cluster may have changed, and applies only if the result is what the user has seen. */
export async function applyChecked(seen: Checked): Promise<void> {
  const { text, namespace } = seen;
  const user = token.get();
  const finish = (result: Omit<Draft, 'text'>) => token.get() === user && draft.set({ text, ...result });
  draft.set({ text, checked: seen, applying: true });
  const fresh = await checkText(text, namespace, true);
  if (fresh.failure || !isSamePlan(seen.steps, fresh.steps))
    finish({ checked: { ...fresh, outdated: !fresh.failure } });
  else finish({ outcomes: await apply(fresh.steps, sender(), crypto.randomUUID(), requestIdAt) });
}

const MAX_FILE_BYTES = 16 << 20;

async function textOfFile(file: File): Promise<string> {
  if (file.size > MAX_FILE_BYTES) throw new Error(`${file.name} is larger than 16 MiB; use kubus apply.`);
  const bytes = new Uint8Array(await file.arrayBuffer());
  // PowerShell writes UTF-16.
  const encoding = { '255,254': 'utf-16le', '254,255': 'utf-16be' }[bytes.slice(0, 2).join()] ?? 'utf-8';
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes).replaceAll('\r\n', '\n');
  } catch {
    throw new Error(`${file.name} is not a text file.`);
  }
}

/** Appends files to the manifest, each as documents of its own. After an apply they replace it. */
export async function addFiles(files: File[]): Promise<void> {
  const texts = await Promise.all(files.map(textOfFile));
  const kept = draft.get().outcomes ? '' : draft.get().text;
  const named = files.length > 1 || kept.trim() !== '';
  const parts = texts.map((text, i) => (named ? `# ${files[i]?.name.replace(/\s/g, ' ')}\n${text}` : text));
  const ended = [kept, ...parts]
    .filter((part) => part.trim())
    .map((part) => (part.endsWith('\n') ? part : `${part}\n`));
  edit(ended.join('---\n'));
}
