import type { KeyboardEvent, ReactNode } from 'react';

interface TabsProps<T> {
  label: string;
  tabs: { id: T; title: ReactNode }[];
  value: T;
  onChange(id: T): void;
}

/** A row of tabs. The caller draws the selected one's content. */
export function Tabs<T extends string>({ label, tabs, value, onChange }: TabsProps<T>) {
  const move = (event: KeyboardEvent<HTMLElement>, index: number) => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (!step) return;
    event.preventDefault();
    const next = (index + step + tabs.length) % tabs.length;
    event.currentTarget.parentElement?.querySelectorAll('button')[next]?.focus();
    onChange(tabs[next]?.id ?? value);
  };
  return (
    <div className="tabs" role="tablist" aria-label={label}>
      {tabs.map(({ id, title }, index) => (
        <button
          key={id}
          type="button"
          role="tab"
          aria-selected={id === value}
          tabIndex={id === value ? 0 : -1}
          onClick={() => onChange(id)}
          onKeyDown={(event) => move(event, index)}
        >
          {title}
        </button>
      ))}
    </div>
  );
}
