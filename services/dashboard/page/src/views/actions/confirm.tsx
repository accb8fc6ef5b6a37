// The course of an action with one write: a dry run, its preview, and the write on request.
import { type ReactNode, useState } from 'react';
import { type ApiError, toApiError } from '../../core/api';
import { safe } from '../../core/format';
import { findKind } from '../../core/kinds';
import { useRead } from '../../core/query';
import type { Ref } from '../../core/types';
import { questionOf, send, type Write } from '../../core/writes';
import { Dialog } from '../../parts/dialog';
import { Rehearsal } from '../../parts/rehearsal';
import { Loading, Note, Notice } from '../../parts/states';
import type { Mapping } from '../../yaml/scalars';
import { warningsIn } from '../apply/refusals';
import { isAbout, readState } from '../object/reads';

export interface ActionProps {
  object: Ref;
  onClose(): void;
}

export interface Proposal {
  /** Not set: there is nothing to do. */
  write?: Write;
  effect: ReactNode;
  warnings?: (string | false | undefined)[];
}

export const titleOf = (verb: string, object: Ref) =>
  safe(`${verb} ${findKind(object)?.kind} ${object.name}${object.namespace && ` in ${object.namespace}`}`);

/** `written`: the request wasn't a dry run. */
export function Refused({ error, written }: { error: ApiError; written?: boolean }) {
  const unanswered = written && (error.code === 0 || error.code >= 502);
  return (
    <Notice>
      {safe(error.message)}
      {unanswered && '\nThe change may have been made. Check before you repeat it.'}
    </Notice>
  );
}

export function Warnings({ texts }: { texts: Proposal['warnings'] }) {
  return <>{[...new Set(texts)].map((text) => text && <Notice key={text}>{safe(text)}</Notice>)}</>;
}

/** Runs a write, and calls `onDone` if it succeeds. */
export function useWrite(onDone: () => void) {
  const [state, setState] = useState<{ running?: boolean; error?: ApiError }>({});
  const run = (write: () => Promise<unknown>) => {
    setState({ running: true });
    write().then(onDone, (error) => setState({ error: toApiError(error) }));
  };
  return { ...state, run };
}

interface ChoiceProps {
  verb: string;
  danger?: boolean;
  running?: boolean;
  /** Not set while the action is impossible. */
  onConfirm?: () => void;
  onClose(): void;
}

/** The footer of an action's dialog. */
export function Choice({ verb, danger, running, onConfirm, onClose }: ChoiceProps) {
  return (
    <>
      <button type="button" className="button" data-autofocus disabled={running} onClick={onClose}>
        Cancel
      </button>
      <button
        type="button"
        className={danger ? 'button primary danger' : 'button primary'}
        disabled={running || !onConfirm}
        onClick={onConfirm}
      >
        {verb}
      </button>
    </>
  );
}

interface ConfirmProps extends ActionProps {
  verb: string;
  danger?: boolean;
  /** What the user has entered. `propose` is called again when it or the object changes. */
  input?: string;
  /** The user has yet to agree. */
  locked?: boolean;
  propose(current: Mapping, signal: AbortSignal): Proposal | Promise<Proposal>;
  /** Fields above the preview. */
  children?: ReactNode;
}

export function Confirm({ object, verb, danger, input = '', locked, propose, onClose, children }: ConfirmProps) {
  const { running, error, run } = useWrite(onClose);
  const check = async (_: unknown, signal: AbortSignal) => {
    const current = (await readState(object, undefined, signal))?.items[0];
    if (!current) throw new Error(`${object.name} no longer exists.`);
    const { write, effect, warnings = [] } = await propose(current, signal);
    const tried = write && (await send(write, { dryRun: true, signal }));
    return { input, write, effect, warnings: [...warnings, ...warningsIn(tried?.warning ?? '')] };
  };
  const preview = useRead(input, check, {
    keep: true,
    pauseMs: 500,
    concerns: (event) => !running && isAbout(object)(event),
  });
  const write = preview.data?.input === input && !preview.error ? preview.data.write : undefined;
  const onConfirm = write && !locked && !running ? () => run(() => send(write)) : undefined;
  return (
    <Dialog
      title={titleOf(verb, object)}
      onClose={() => running || onClose()}
      footer={<Choice {...{ verb, danger, running, onConfirm, onClose }} />}
    >
      <form
        className="stack"
        noValidate
        onSubmit={(event) => {
          event.preventDefault();
          onConfirm?.();
        }}
      >
        {children}
        {preview.loading && <Loading what="the preview" />}
        {preview.data?.effect}
        <Warnings texts={preview.data?.warnings} />
        {error ? <Refused error={error} written /> : preview.error && <Refused error={preview.error} />}
        {write && !error && <Rehearsal question={questionOf(object, write)} />}
        {write && !error && <Note>This is a preview: the cluster has accepted a dry run in your name.</Note>}
      </form>
    </Dialog>
  );
}
