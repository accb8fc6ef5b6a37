import { useEffect } from 'react';
import { hrefOf, navigate, setParams } from '../core/router';
import { Store } from '../core/store';
import { Dialog } from '../parts/dialog';
import { goLive, step, toggleCompare, togglePlay, zoom } from './travel';

/** The frame's open dialog. */
export const overlay = new Store<'keys' | 'search' | 'account' | undefined>(undefined);
export const closeOverlay = () => overlay.set(undefined);

const ACTIONS: Record<string, () => void> = {
  '[': () => step(-1, true),
  ']': () => step(1, true),
  ',': () => step(-1, false),
  '.': () => step(1, false),
  p: togglePlay,
  l: goLive,
  c: toggleCompare,
  '+': () => zoom(1 / 3),
  '=': () => zoom(1 / 3),
  '-': () => zoom(3),
  '0': () => setParams({ range: undefined }),
  '1': () => navigate(hrefOf([])),
  '2': () => navigate(hrefOf(['timeline'])),
  '3': () => navigate(hrefOf(['events'])),
  '4': () => navigate(hrefOf(['objects'])),
  '/': () => overlay.set('search'),
  '?': () => overlay.set('keys'),
};

const HELP: Record<string, [string, string][]> = {
  Everywhere: [
    ['[ ]', 'Previous or next change by a person'],
    [', .', 'Previous or next revision'],
    ['P', 'Play or pause'],
    ['L', 'Back to live'],
    ['C', 'Compare two moments'],
    ['+ - 0', 'Narrow, widen or reset the range'],
    ['1 2 3 4', 'Overview, Timeline, Events or Objects'],
    ['/', 'Search'],
    ['?', 'This list'],
  ],
  'On the slider': [
    ['← →', 'Previous or next revision; with Shift, a longer step'],
    ['PgDn PgUp', 'Previous or next change by a person'],
    ['Home End', 'Start of the range, or live'],
    ['Wheel', 'Narrow or widen the range around the pointer'],
  ],
};

export function useKeys(): void {
  useEffect(() => {
    const press = (event: KeyboardEvent) => {
      // Many keyboards need AltGr or Option for brackets, and Windows reports AltGr as Ctrl with Alt.
      const shortcut = event.metaKey || (event.ctrlKey && !event.altKey) || (event.altKey && /\w/.test(event.key));
      const typing = (event.target as Element).closest?.('input:not([type=checkbox]), textarea, select, dialog');
      const action = ACTIONS[event.key.toLowerCase()];
      if (!action || shortcut || typing || event.defaultPrevented) return;
      event.preventDefault();
      action();
    };
    addEventListener('keydown', press);
    return () => removeEventListener('keydown', press);
  }, []);
}

export function KeysDialog() {
  return (
    <Dialog title="Keys" onClose={closeOverlay}>
      {Object.entries(HELP).map(([title, rows]) => (
        <section key={title} className="keys">
          <h3>{title}</h3>
          {rows.map(([keys, text]) => (
            <p key={keys} className="row">
              <span className="grow">{text}</span>
              {keys.split(' ').map((key) => (
                <kbd key={key}>{key}</kbd>
              ))}
            </p>
          ))}
        </section>
      ))}
    </Dialog>
  );
}
