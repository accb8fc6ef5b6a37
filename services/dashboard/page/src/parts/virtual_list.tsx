import { type ReactNode, type RefObject, useLayoutEffect, useRef, useState } from 'react';

const EXTRA_ROWS = 8;

/** Returns an element's width in pixels, and follows it. */
export function useWidth(ref: RefObject<HTMLElement>): number {
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const element = ref.current;
    if (!element) return;
    const observer = new ResizeObserver(() => setWidth(element.clientWidth));
    observer.observe(element);
    setWidth(element.clientWidth);
    return () => observer.disconnect();
  }, [ref]);
  return width;
}

interface VirtualListProps<T> {
  items: readonly T[];
  rowHeight: number;
  label: string;
  keyOf(item: T, index: number): string | number;
  children(item: T, index: number): ReactNode;
  className?: string;
}

/** A list of rows of one height, of which only those on the screen are drawn. It scrolls with any ancestor. */
export function VirtualList<T>({ items, rowHeight, label, keyOf, children, className = '' }: VirtualListProps<T>) {
  const ref = useRef<HTMLUListElement>(null);
  const [first, setFirst] = useState(0);
  const [rows, setRows] = useState(0);
  // Runs after each render, because content above the list may have moved it.
  useLayoutEffect(() => {
    const measure = () => {
      const top = ref.current?.getBoundingClientRect().top ?? 0;
      setFirst(Math.max(Math.floor(-top / rowHeight) - EXTRA_ROWS, 0));
      setRows(Math.ceil(innerHeight / rowHeight) + 2 * EXTRA_ROWS);
    };
    measure();
    addEventListener('scroll', measure, { capture: true, passive: true });
    addEventListener('resize', measure);
    return () => {
      removeEventListener('scroll', measure, { capture: true });
      removeEventListener('resize', measure);
    };
  });
  return (
    <ul ref={ref} className={`virtual ${className}`} aria-label={label} style={{ height: items.length * rowHeight }}>
      {items.slice(first, first + rows).map((item, offset) => (
        <li
          key={keyOf(item, first + offset)}
          aria-posinset={first + offset + 1}
          aria-setsize={items.length}
          style={{ top: (first + offset) * rowHeight, height: rowHeight }}
        >
          {children(item, first + offset)}
        </li>
      ))}
    </ul>
  );
}
