import { useMemo } from 'react';
import { safe, shownName } from '../../core/format';
import { setParams } from '../../core/router';
import { Icon } from '../../parts/icon';
import { Age } from '../../parts/text';
import { type Line, originsOf } from '../../yaml/lines';
import { CodeLine, CodeLines, MAX_DRAWN_LINES } from './code';
import type { Existing, Origin } from './reads';

function Author({ origin }: { origin: Origin }) {
  return (
    <button
      type="button"
      className={origin.byPerson ? 'object-author person' : 'object-author'}
      title={`Show this change by ${safe(shownName(origin.author))} (revision ${origin.revision})`}
      onClick={() => setParams({ change: origin.revision, tab: 'change' }, { push: true })}
    >
      {origin.byPerson && !origin.mutatedBy && <Icon name="person" size={12} />}
      <span className="clip grow">{safe(origin.mutatedBy ?? shownName(origin.author))}</span>
      <Age time={origin.time} />
    </button>
  );
}

/** The object's YAML. The gutter names a change at the first of the adjacent lines that it set. */
export function Blame({ found, lines }: { found: Existing; lines: Line[] }) {
  const rows = useMemo(() => {
    const origins = originsOf(found.object, lines, found.origins);
    const revisions = new Set(found.origins.flatMap((origin) => (origin.byPerson ? origin.revision : [])));
    const latest = revisions.size > 1 ? Math.max(...revisions) : undefined;
    let previous: Origin | undefined;
    return lines.map((line, i) => {
      // Some fields have no origin, such as resourceVersion. They don't end a run.
      const origin = i === 0 ? origins.find(Boolean) : origins[i];
      const starts = origin && (origin.revision !== previous?.revision || origin.mutatedBy !== previous.mutatedBy);
      previous = origin ?? previous;
      return { line, start: starts ? origin : undefined, latest: origin?.revision === latest ? origin : undefined };
    });
  }, [found, lines]);
  const newest = rows.find((row) => row.latest)?.latest;
  const jump = () => document.querySelector('.object-line.latest')?.scrollIntoView({ block: 'center' });
  return (
    <>
      {newest && rows.length <= MAX_DRAWN_LINES && (
        <p className="object-bar muted">
          The lines that {safe(shownName(newest.author))} set <Age time={newest.time} ago /> are highlighted.{' '}
          <button type="button" className="link" onClick={jump}>
            Jump to them
          </button>
        </p>
      )}
      <CodeLines label="YAML" items={rows}>
        {({ line, start, latest }, index) => (
          <div className={`code-row object-line${start && index > 0 ? ' starts' : ''}${latest ? ' latest' : ''}`}>
            {found.origins.length > 0 && <span className="object-gutter">{start && <Author origin={start} />}</span>}
            <span className="object-number" data-number={index + 1} />
            <CodeLine line={line} />
          </div>
        )}
      </CodeLines>
    </>
  );
}
