const PATHS = {
  cube: 'M8 1.5l5.6 3.2v6.6L8 14.5l-5.6-3.2V4.7zM2.4 4.7L8 8l5.6-3.3M8 8v6.5',
  play: 'M5 3l8 5-8 5z',
  pause: 'M5.5 3.5v9M10.5 3.5v9',
  previous: 'M4 3.5v9M12 3.5L6.5 8l5.5 4.5z',
  next: 'M12 3.5v9M4 3.5L9.5 8 4 12.5z',
  right: 'M6 4l4 4-4 4',
  left: 'M10 4L6 8l4 4',
  down: 'M4 6l4 4 4-4',
  arrow: 'M3 8h10M9.5 4.5L13 8l-3.5 3.5',
  close: 'M4 4l8 8M12 4l-8 8',
  check: 'M3.5 8.5l3 3 6-7',
  plus: 'M8 3.5v9M3.5 8h9',
  minus: 'M3.5 8h9',
  search: 'M7 2.5a4.5 4.5 0 100 9 4.5 4.5 0 000-9zM10.5 10.5l3 3',
  zoomIn: 'M7 2a5 5 0 100 10A5 5 0 007 2zM10.8 10.8L14 14M5 7h4M7 5v4',
  zoomOut: 'M7 2a5 5 0 100 10A5 5 0 007 2zM10.8 10.8L14 14M5 7h4',
  undo: 'M5.5 3L2.5 6l3 3M2.5 6h7a3.5 3.5 0 010 7H7',
  clock: 'M8 2a6 6 0 100 12A6 6 0 008 2zM8 5v3l2 1.5',
  compare: 'M2.5 5.5h10M10 3l2.5 2.5L10 8M13.5 10.5h-10M6 8l-2.5 2.5L6 13',
  person: 'M8 2.5a2.5 2.5 0 100 5 2.5 2.5 0 000-5zM3 13.5c.5-2.5 2.5-3.5 5-3.5s4.5 1 5 3.5',
  lock: 'M3.5 7.5h9v6h-9zM5.5 7.5V5a2.5 2.5 0 015 0v2.5',
  warning: 'M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.1',
  theme: 'M13.5 9.6A5.8 5.8 0 016.4 2.5a5.8 5.8 0 107.1 7.1z',
  help: 'M8 2a6 6 0 100 12A6 6 0 008 2zM6.3 6.5a1.7 1.7 0 113 1.1C8.7 8.2 8 8.3 8 9.2M8 11.2v.1',
  copy: 'M5.5 5.5h8v8h-8zM2.5 10.5v-8h8',
  file: 'M3.5 2h6l3 3v9h-9zM9.5 2v3h3',
};

export type IconName = keyof typeof PATHS;

/** A decoration: the text or the label beside it has the meaning. */
export function Icon({ name, size = 16 }: { name: IconName; size?: number }) {
  return (
    <svg className="icon" width={size} height={size} viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
