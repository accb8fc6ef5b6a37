import { setParams } from '../core/router';
import { useSession } from '../core/session';
import { Dialog } from './dialog';
import { Icon } from './icon';

/** Opens the undo dialog. The frame draws it for `undo=REVISION`, so it outlives the problem that it solves. */
export function UndoButton({ revision, primary }: { revision: number; primary?: boolean }) {
  if (useSession().mode === 'file') return null;
  return (
    <button
      type="button"
      className={primary ? 'button primary' : 'button'}
      onClick={() => setParams({ undo: revision })}
    >
      <Icon name="undo" size={14} />
      Undo
    </button>
  );
}

export function UndoDialog({ revision, onClose }: { revision: number; onClose(): void }) {
  return (
    <Dialog title="Undo" onClose={onClose}>
      Revision {revision}
    </Dialog>
  );
}
