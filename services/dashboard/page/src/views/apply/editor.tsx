import { type RefObject, useMemo, useState } from 'react';
import { safe } from '../../core/format';
import type { Remark } from '../../yaml/manifests';

export interface Marked extends Remark {
  severity: 'error' | 'warning';
}

const LINE_HEIGHT = 20;

/** Selects a line and scrolls to it. */
export function showLine(area: HTMLTextAreaElement | null, line: number): void {
  if (!area) return;
  const lines = area.value.split('\n', line);
  const end = lines.join('\n').length;
  area.focus();
  area.setSelectionRange(end - (lines[lines.length - 1]?.trimStart().length ?? 0), end);
  area.scrollTo(0, (line - 1) * LINE_HEIGHT - area.clientHeight / 3);
}

interface EditorProps {
  area: RefObject<HTMLTextAreaElement>;
  text: string;
  marks: Marked[];
  readOnly?: boolean;
  onChange(text: string): void;
}

/** A text area above a layer with the numbers and marks of the visible lines. */
export function Editor({ area, text, marks, readOnly, onChange }: EditorProps) {
  const [top, setTop] = useState(0);
  const total = useMemo(() => text.split('\n').length, [text]);
  const first = Math.floor(top / LINE_HEIGHT) || 1;
  const visible = Math.max(0, Math.min(total - first + 1, Math.ceil(innerHeight / LINE_HEIGHT) + 2));
  return (
    <div className="apply-editor">
      <div className="apply-lines" aria-hidden="true" style={{ top: (first - 1) * LINE_HEIGHT - top }}>
        {Array.from({ length: visible }, (_, i) => first + i).map((line) => {
          const here = marks.filter((mark) => mark.line === line);
          const severity = here.some((mark) => mark.severity === 'error') ? 'error' : here[0]?.severity;
          return (
            <div key={line} className={severity}>
              <span title={here.map(({ message }) => safe(message)).join('\n')}>{line}</span>
            </div>
          );
        })}
      </div>
      <textarea
        ref={area}
        aria-label="Manifest"
        aria-invalid={marks.some(({ severity }) => severity === 'error')}
        placeholder="Paste YAML or JSON here, or drop files."
        wrap="off"
        spellCheck={false}
        autoCapitalize="off"
        autoComplete="off"
        autoCorrect="off"
        readOnly={readOnly}
        value={text}
        onChange={(event) => onChange(event.target.value)}
        onScroll={(event) => setTop(event.currentTarget.scrollTop)}
      />
    </div>
  );
}
