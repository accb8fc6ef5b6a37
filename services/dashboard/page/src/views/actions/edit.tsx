import { useRef, useState } from 'react';
import { toApiError } from '../../core/api';
import { apiPathOf } from '../../core/kinds';
import { useRead } from '../../core/query';
import type { Ref } from '../../core/types';
import { questionOf, readCurrent, send, uidOf, type WriteOptions } from '../../core/writes';
import { Dialog } from '../../parts/dialog';
import { Rehearsal } from '../../parts/rehearsal';
import { Loaded, Note } from '../../parts/states';
import { compareLines, type DifferenceRow, foldEqualLines } from '../../yaml/difference';
import { linesOf, yamlOf } from '../../yaml/lines';
import { parseManifests, type Remark } from '../../yaml/manifests';
import { type Mapping, memberAt, textAt } from '../../yaml/scalars';
import { Editor, type Marked, showLine } from '../apply/editor';
import { objectionsOf, remarkOf, warningsIn } from '../apply/refusals';
import { Remarks } from '../apply/review';
import { CodeDifference } from '../object/code';
import { comparable, withoutMetadata, withoutStatus } from '../object/shown';
import { type ActionProps, Choice, Refused, titleOf, useWrite } from './confirm';
import { mergePatch, overwritten } from './merge';

const TYPING_PAUSE_MS = 400;
const MAX_ATTEMPTS = 4;
const IDENTITY = ['apiVersion', 'kind', 'metadata.name', 'metadata.namespace'];

interface Checked {
  marks: Marked[];
  rows: DifferenceRow[];
  /** Set if it is valid and changes something. */
  patch?: Mapping;
}

const editable = (object: Mapping) => withoutStatus(withoutMetadata(comparable(object), 'uid', 'creationTimestamp'));

/** Sends the patch unless somebody else has changed one of its fields since `original` was read. */
async function save(ref: Ref, original: Mapping, patch: Mapping, options: WriteOptions = {}) {
  for (let attempt = 1; ; attempt++) {
    const current = await readCurrent(ref, options.signal);
    const lost =
      uidOf(current) === uidOf(original) ? overwritten(patch, original, current).join(', ') : 'the entire object';
    if (lost)
      throw new Error(`Somebody changed ${lost} while you were editing. Copy your text, and open the editor again.`);
    const metadata = {
      ...(patch.metadata as Mapping),
      resourceVersion: textAt(current, 'metadata', 'resourceVersion'),
    };
    try {
      return {
        current,
        ...(await send({ method: 'PATCH', path: apiPathOf(ref), body: { ...patch, metadata } }, options)),
      };
    } catch (error) {
      if (toApiError(error).code !== 409 || attempt === MAX_ATTEMPTS) throw error;
    }
  }
}

async function check(ref: Ref, original: Mapping, text: string, signal: AbortSignal): Promise<Checked> {
  await new Promise((resolve) => setTimeout(resolve, TYPING_PAUSE_MS));
  if (signal.aborted) return { marks: [], rows: [] };
  const refuse = (remarks: Remark[]): Checked => ({
    marks: remarks.map((one) => ({ ...one, severity: 'error' })),
    rows: [],
  });
  const {
    manifests: [manifest, second],
    errors,
  } = parseManifests(text);
  if (errors.length > 0) return refuse(errors);
  if (!manifest || second)
    return refuse([{ line: second?.line ?? 1, message: 'The text must have exactly one object.' }]);
  const patch = mergePatch(editable(original), editable(manifest.value));
  const fixed = IDENTITY.filter((path) => memberAt(patch, ...path.split('.')) !== undefined);
  if (fixed.length > 0)
    return refuse(fixed.map((path) => ({ line: manifest.lineOf(path), message: `${path} can't be changed.` })));
  try {
    const { current, object, warning } = await save(ref, original, patch, { dryRun: true, signal });
    const rows = foldEqualLines(compareLines(linesOf(editable(current)), linesOf(editable(object))));
    const marks = warningsIn(warning).map((one): Marked => ({ ...remarkOf(manifest, one), severity: 'warning' }));
    return { marks, rows, patch: rows.length > 0 ? patch : undefined };
  } catch (thrown) {
    const { code, status } = toApiError(thrown);
    if (code !== 400 && code !== 422) throw thrown;
    return refuse(objectionsOf(manifest, code, status).errors);
  }
}

export function Edit({ object, onClose }: ActionProps) {
  const area = useRef<HTMLTextAreaElement>(null);
  const { running, error, run } = useWrite(onClose);
  const options = { concerns: () => false };
  // A query reads again after a gap in the stream, but the text stays an edit of the first answer.
  const first = useRef<Mapping>();
  const opened = useRead('', async (_, signal) => (first.current ??= await readCurrent(object, signal)), options);
  const original = opened.data ?? {};
  const [text, setText] = useState<string>();
  const preview = useRead(text ?? null, (_, signal) => check(object, original, text ?? '', signal), options);
  const { marks = [], rows = [], patch } = preview.data ?? {};
  const onConfirm = patch && (() => run(() => save(object, original, patch)));
  const status = preview.loading
    ? 'Checking…'
    : text === undefined
      ? 'As you type, a dry run shows here what would change.'
      : 'Nothing would change.';
  return (
    // Once there is an edit, Escape and a click beside the dialog must not discard it.
    <Dialog
      title={titleOf('Edit', object)}
      wide
      sticky={text !== undefined}
      onClose={() => running || onClose()}
      footer={<Choice verb="Save" {...{ running, onConfirm, onClose }} />}
    >
      <Loaded query={opened} what="the object">
        {() => (
          <div className="actions-edit">
            <div className="card apply-pane">
              <Editor
                area={area}
                text={text ?? yamlOf(linesOf(editable(original)))}
                marks={marks}
                readOnly={running}
                onChange={setText}
              />
            </div>
            <section className="card apply-results" aria-label="Preview">
              {error ? <Refused error={error} written /> : preview.error && <Refused error={preview.error} />}
              <Remarks marks={marks} onLine={(line) => showLine(area.current, line)} />
              {rows.length > 0 && <CodeDifference rows={rows} />}
              {patch && (
                <div className="card-body">
                  <Rehearsal question={questionOf(object, { method: 'PATCH', path: apiPathOf(object), body: patch })} />
                </div>
              )}
              {marks.length + rows.length === 0 && !preview.error && (
                <div className="card-body">
                  <Note>{status}</Note>
                </div>
              )}
            </section>
          </div>
        )}
      </Loaded>
    </Dialog>
  );
}
