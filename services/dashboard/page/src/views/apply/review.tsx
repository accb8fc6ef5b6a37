// The result of a check: errors by line, conflicts, and what each object would become.
import { useState } from 'react';
import { count, safe } from '../../core/format';
import { useRead } from '../../core/query';
import { Icon } from '../../parts/icon';
import { Rehearsal } from '../../parts/rehearsal';
import { Empty, Loaded, Note } from '../../parts/states';
import { CodeDifference } from '../object/code';
import { isSecret } from '../object/shown';
import { applyChecked, type Checked, checkAgain, sender } from './draft';
import type { Marked } from './editor';
import { compareSecret, questionOfSteps, type Step } from './plan';
import { lastName } from './refusals';

const MAX_REMARKS = 100;
const MAX_OPEN_DIFFERENCES = 10;

export function marksOf({ errors, steps }: Checked): Marked[] {
  const conflicts = steps.flatMap((step) => step.conflicts);
  const warnings = [
    ...conflicts.map(({ line, path, manager }) => ({
      line,
      message: `${lastName(path)} has another value in the cluster, set by the field manager "${manager}".`,
    })),
    ...steps.flatMap((step) => step.warnings),
  ];
  const all = [...errors, ...steps.flatMap((step) => step.errors)].sort((a, b) => a.line - b.line);
  return [
    ...all.map((remark): Marked => ({ ...remark, severity: 'error' })),
    ...warnings.map((remark): Marked => ({ ...remark, severity: 'warning' })),
  ];
}

export function Remarks({ marks, onLine }: { marks: Marked[]; onLine(line: number): void }) {
  if (marks.length === 0) return null;
  return (
    <ul className="apply-remarks" aria-label="Errors and warnings">
      {marks.slice(0, MAX_REMARKS).map(({ line, message, severity }, index) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: remarks can be equal
        <li key={index}>
          <button type="button" onClick={() => onLine(line)}>
            <span className={severity === 'error' ? 'badge problem' : 'badge progressing'}>
              {severity === 'error' ? 'Error' : 'Warning'} · line {line}
            </span>{' '}
            <span>{safe(message)}</span>
          </button>
        </li>
      ))}
      {marks.length > MAX_REMARKS && <li className="card-body muted">and {marks.length - MAX_REMARKS} more</li>}
    </ul>
  );
}

export function StepName({ step }: { step: Step }) {
  return (
    <span className="object-link">
      <span className="object-kind">{safe(step.manifest.kind)} </span>
      {safe(step.manifest.name)}
    </span>
  );
}

const ACTIONS = {
  create: ['New', 'healthy'],
  change: ['Changes', 'accent'],
  write: ['Overwrites', 'accent'],
  none: ['Unchanged', ''],
};

function SecretDifference({ step }: { step: Step }) {
  const read = (_: unknown, signal: AbortSignal) => compareSecret(sender(signal), step);
  const query = useRead('', read, { timeless: true, concerns: () => false });
  return (
    <Loaded query={query}>
      {(rows) =>
        rows.length > 0 ? <CodeDifference rows={rows} /> : <p className="apply-step muted">Nothing differs.</p>
      }
    </Loaded>
  );
}

function StepRow({ step, open, onLine }: { step: Step; open: boolean; onLine(line: number): void }) {
  const [opened, setOpened] = useState<boolean>();
  const [word, tone] = step.errors.length > 0 ? ['Refused', 'problem'] : ACTIONS[step.action];
  const secret = step.action === 'write' && step.kind !== undefined && isSecret(step.kind);
  const differs = secret || step.difference.length > 0;
  const shown = differs && (opened ?? (open && !secret));
  return (
    <li>
      <button
        type="button"
        className="apply-step"
        aria-expanded={differs ? shown : undefined}
        onClick={() => (differs ? setOpened(!shown) : onLine(step.manifest.line))}
      >
        <span className="apply-action">
          <span className={`badge ${tone}`}>{word}</span>
        </span>
        <span className="grow">
          <StepName step={step} /> {step.namespace && <span className="faint">in {safe(step.namespace)}</span>}
          {step.action === 'write' && !secret && (
            <span className="faint"> · you may not read it, so it isn't compared</span>
          )}
        </span>
        {secret && !shown && <span className="link">Compare values</span>}
        {differs && <Icon name={shown ? 'down' : 'right'} size={14} />}
      </button>
      <Remarks marks={step.errors.map((remark) => ({ ...remark, severity: 'error' }))} onLine={onLine} />
      {shown && (secret ? <SecretDifference step={step} /> : <CodeDifference rows={step.difference} />)}
    </li>
  );
}

function summaryOf(steps: Step[]): string {
  const number = (...actions: Step['action'][]) => steps.filter(({ action }) => actions.includes(action)).length;
  const [created, changed] = [number('create'), number('change', 'write')];
  if (created + changed === 0) return 'The cluster already matches this manifest.';
  if (created && changed) return `Creates ${count(created, 'object')} and changes ${changed}.`;
  return `${created ? 'Creates' : 'Changes'} ${count(created + changed, 'object')}.`;
}

interface ReviewProps {
  checked: Checked;
  /** The manifest was edited since the check. */
  stale: boolean;
  applying: boolean;
  /** Nothing can be applied at this moment. */
  blocked: boolean;
  onLine(line: number): void;
}

function Decision({ checked, stale, applying, errors }: ReviewProps & { errors: number }) {
  // The consent is for the conflicts of one check.
  const [forced, setForced] = useState<Checked>();
  const conflicts = checked.steps.flatMap((step) => step.conflicts);
  const managers = [...new Set(conflicts.map(({ manager }) => `"${safe(manager)}"`))].join(', ');
  const agreed = conflicts.length === 0 || forced === checked;
  const summary =
    errors > 0
      ? `Fix ${errors > 1 ? `these ${errors} errors` : 'this error'} first. The next check may find more.`
      : summaryOf(checked.steps);
  return (
    <footer className="apply-footer">
      {checked.outdated && (
        <Note icon="warning">
          Nothing was applied: the cluster has changed since the check. This is the new result.
        </Note>
      )}
      {errors === 0 && conflicts.length > 0 && (
        <label className="apply-force">
          <input
            type="checkbox"
            checked={forced === checked}
            onChange={(e) => setForced(e.target.checked ? checked : undefined)}
          />
          <span>
            <strong>Take over {count(conflicts.length, 'field')}</strong> from {managers}.{' '}
            <span className="muted">
              A program that manages a field may set it back. To keep the cluster's value, remove the field from the
              manifest.
            </span>
          </span>
        </label>
      )}
      <div className="row">
        <span className="grow" role="status">
          {applying ? 'Applying…' : stale ? 'Checking…' : summary}
        </span>
        <button
          type="button"
          className="button primary"
          disabled={stale || applying || errors > 0 || !agreed}
          onClick={() => applyChecked(checked)}
        >
          Apply
        </button>
      </div>
    </footer>
  );
}

export function Review(props: ReviewProps) {
  const { checked, stale, blocked, onLine } = props;
  const { steps, failure } = checked;
  const errors = marksOf(checked).filter(({ severity }) => severity === 'error').length;
  const changing = steps.filter(({ difference }) => difference.length > 0);
  const needed = [...new Set(steps.flatMap(({ needs }) => (needs ? `${needs.kind} ${needs.name}` : [])))];
  // Errors come first, then what differs: a chart has many objects that don't.
  const rank = (step: Step) => (step.errors.length > 0 ? 0 : step.action === 'none' ? 2 : 1);
  const ordered = [...steps].sort((a, b) => rank(a) - rank(b));
  // An object's errors are listed below it.
  const general = marksOf({ ...checked, steps: steps.map((step) => ({ ...step, errors: [] })) });
  return (
    <>
      <div className={stale ? 'apply-results stale' : 'apply-results'}>
        <Remarks marks={general} onLine={onLine} />
        {failure && (
          <Empty icon="warning" title="The manifest couldn't be checked">
            <p>{safe(failure)} Nothing was applied.</p>
            <button type="button" className="button" onClick={checkAgain}>
              Check again
            </button>
          </Empty>
        )}
        {!failure && steps.length + errors === 0 && (
          <Empty icon="file" title={blocked ? 'The syntax is valid' : 'The manifest has no objects'} />
        )}
        {errors === 0 && !blocked && steps.some(({ action }) => action !== 'none') && (
          <div className="card-body">
            <Rehearsal key={checked.number} question={questionOfSteps(steps)} />
          </div>
        )}
        <ul className="apply-steps" aria-label="Objects">
          {ordered.map((step) => (
            <StepRow
              key={`${checked.number} ${steps.indexOf(step)}`}
              step={step}
              open={changing.indexOf(step) < MAX_OPEN_DIFFERENCES}
              onLine={onLine}
            />
          ))}
        </ul>
        {needed.length > 0 && (
          <div className="card-body">
            <Note>
              Some objects need {safe(needed.join(', '))}, which this manifest creates first. Quotas and policies can
              still refuse them then.
            </Note>
          </div>
        )}
      </div>
      {!blocked && !failure && steps.length + errors > 0 && <Decision {...props} errors={errors} />}
    </>
  );
}
