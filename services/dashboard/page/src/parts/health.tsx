import { safe } from '../core/format';

export type Health = 'healthy' | 'progressing' | 'problem' | 'stopped' | 'deleted' | 'unknown';

const WORDS: Record<Health, string> = {
  healthy: 'Healthy',
  progressing: 'In progress',
  problem: 'Problem',
  stopped: 'Stopped',
  deleted: 'Deleted',
  unknown: 'Unknown',
};

const SHAPES: Record<Health, JSX.Element> = {
  healthy: <circle cx="6" cy="6" r="3.5" />,
  progressing: <path fillRule="evenodd" d="M6 1a5 5 0 100 10A5 5 0 006 1zM6 2.4v7.2a3.6 3.6 0 010-7.2z" />,
  problem: <path fillRule="evenodd" d="M6 .5L12 11H0zM5.3 4.2v3.3h1.4V4.2zM5.3 8.3v1.4h1.4V8.3z" />,
  stopped: <rect x="2" y="5" width="8" height="2" rx="1" />,
  deleted: <path d="M3 2l3 3 3-3 1 1-3 3 3 3-1 1-3-3-3 3-1-1 3-3-3-3z" />,
  unknown: <path fillRule="evenodd" d="M6 2a4 4 0 100 8 4 4 0 000-8zM6 3.3a2.7 2.7 0 110 5.4 2.7 2.7 0 010-5.4z" />,
};

/** Shows health by shape, colour and word. `label` shows the word, or replaces it. */
export function HealthMark({ health, label }: { health: Health; label?: boolean | string }) {
  const word = typeof label === 'string' ? safe(label) : WORDS[health];
  return (
    <span className={`health ${health}`}>
      <svg width="12" height="12" viewBox="0 0 12 12" role="img" aria-label={word} aria-hidden={Boolean(label)}>
        {SHAPES[health]}
      </svg>
      {label && word}
    </span>
  );
}
