// Lines of YAML and their differences.
import type { ReactNode } from 'react';
import { count, safe } from '../../core/format';
import { VirtualList } from '../../parts/virtual_list';
import type { DifferenceRow } from '../../yaml/difference';
import type { Line } from '../../yaml/lines';
import './code.css';

const LINE_HEIGHT = 20;
/** Up to this length all lines are drawn, so they can wrap and the browser can search them. */
export const MAX_DRAWN_LINES = 800;
const MAX_CHARACTERS = 2000;

export function CodeLines<T>(props: { label: string; items: T[]; children(item: T, index: number): ReactNode }) {
  const { label, items, children } = props;
  if (items.length > MAX_DRAWN_LINES) {
    return (
      <div className="code long">
        <VirtualList items={items} rowHeight={LINE_HEIGHT} label={label} keyOf={(_, index) => index}>
          {children}
        </VirtualList>
      </div>
    );
  }
  return (
    <div className="code">
      <ul aria-label={label}>
        {items.map((item, index) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: a line has only its position
          <li key={index}>{children(item, index)}</li>
        ))}
      </ul>
    </div>
  );
}

export function CodeLine({ line: { indent, key, value } }: { line: Line }) {
  const omitted = value.length - MAX_CHARACTERS;
  const hanging = indent.length + 2;
  return (
    <code className="code-text" style={{ paddingLeft: `${hanging}ch`, textIndent: `-${hanging}ch` }}>
      <span className="code-key">{indent + safe(key)}</span>
      {safe(value.slice(0, MAX_CHARACTERS))}
      {omitted > 0 && <span className="faint"> … and {count(omitted, 'more character')}</span>}
    </code>
  );
}

const SIGNS = { added: '+', removed: '−', same: '' };

export function CodeDifference({ rows }: { rows: DifferenceRow[] }) {
  return (
    <CodeLines label="Difference" items={rows}>
      {(row) =>
        row.change === 'folded' ? (
          <div className="code-folded">{count(row.count, 'unchanged line')}</div>
        ) : (
          <div className={`code-row ${row.change}`}>
            <span className="code-sign">{SIGNS[row.change]}</span>
            <CodeLine line={row.line} />
          </div>
        )
      }
    </CodeLines>
  );
}
