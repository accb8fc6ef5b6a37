import type { ReactNode } from 'react';
import { goTo } from '../../core/moment';
import { useSession } from '../../core/session';

/** A titled card of the view. */
export function Panel({ title, aside, children }: { title: string; aside?: ReactNode; children: ReactNode }) {
  return (
    <section className="card" aria-label={title}>
      <header>
        <h2 className="grow">{title}</h2>
        {aside}
      </header>
      {children}
    </section>
  );
}

/** Stands in for what the history doesn't have. `what` is a subject with its verb: "Logs are". */
export function OnlyLive({ what }: { what: string }) {
  const file = useSession().mode === 'file';
  return (
    <p className="card-body muted">
      {what} {file ? 'not part of an export.' : 'only available live. '}
      {!file && (
        <button type="button" className="link" onClick={() => goTo(undefined)}>
          Go to the present
        </button>
      )}
    </p>
  );
}
