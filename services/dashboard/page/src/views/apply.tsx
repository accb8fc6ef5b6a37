import { type DragEvent, useEffect, useRef, useState } from 'react';
import { safe } from '../core/format';
import { goTo, useMoment } from '../core/moment';
import { useNamespace } from '../core/router';
import { useSession } from '../core/session';
import { useStore } from '../core/store';
import { Icon } from '../parts/icon';
import { Empty, Loading, Note } from '../parts/states';
import { Consequences, failuresOf } from './apply/consequences';
import { addFiles, checkText, draft, edit } from './apply/draft';
import { Editor, showLine } from './apply/editor';
import { marksOf, Review } from './apply/review';
import './apply.css';

const TYPING_PAUSE_MS = 400;

/** Checks the draft when typing pauses. Returns whether the last check is for other inputs. */
function useCheck(namespace: string, online: boolean): boolean {
  const { text, checked, applying, outcomes } = useStore(draft);
  const stale = checked?.text !== text || checked.namespace !== namespace || checked.online !== online;
  const due = stale && text.trim() !== '' && !applying && !outcomes;
  useEffect(() => {
    if (!due) return;
    const stop = new AbortController();
    const timer = setTimeout(async () => {
      const result = await checkText(text, namespace, online, stop.signal);
      if (!stop.signal.aborted && draft.get().text === text) draft.set({ ...draft.get(), checked: result });
    }, TYPING_PAUSE_MS);
    return () => {
      clearTimeout(timer);
      stop.abort();
    };
  }, [due, text, namespace, online]);
  return stale;
}

/** Returns the handlers that accept dropped files, and a function for chosen ones. */
function useFiles() {
  const [over, setOver] = useState(false);
  const [error, setError] = useState('');
  const add = (files: FileList | null) => {
    setError('');
    addFiles([...(files ?? [])]).catch((thrown: Error) => setError(`No file was added: ${thrown.message}`));
  };
  const withFiles = (handle: (event: DragEvent) => void) => (event: DragEvent) => {
    if (!event.dataTransfer.types.includes('Files')) return;
    event.preventDefault();
    setOver(event.type === 'dragover');
    handle(event);
  };
  const ignore = withFiles(() => {});
  const target = { onDragOver: ignore, onDragLeave: ignore, onDrop: withFiles((e) => add(e.dataTransfer.files)) };
  return { over, error, add, target };
}

function FileButton({ onFiles }: { onFiles(files: FileList | null): void }) {
  const input = useRef<HTMLInputElement>(null);
  return (
    <>
      <button type="button" className="button quiet" onClick={() => input.current?.click()}>
        <Icon name="file" size={14} />
        Add files
      </button>
      <input
        ref={input}
        type="file"
        multiple
        hidden
        onChange={({ target }) => {
          onFiles(target.files);
          target.value = '';
        }}
      />
    </>
  );
}

function Blocked() {
  return (
    <>
      <Note icon="clock">The slider is in the past. A manifest can be checked and applied only in the present.</Note>
      <button type="button" className="button" onClick={() => goTo(undefined)}>
        Go to the present
      </button>
    </>
  );
}

function ManifestForm() {
  const session = useSession();
  const { present } = useMoment();
  const namespace = useNamespace() || session.namespace || 'default';
  const { text, checked, applying = false, outcomes, undone } = useStore(draft);
  const stale = useCheck(namespace, present);
  const files = useFiles();
  const area = useRef<HTMLTextAreaElement>(null);
  const onLine = (line: number) => showLine(area.current, line);
  const marks = outcomes ? failuresOf(outcomes) : checked?.text === text ? marksOf(checked) : [];
  return (
    <div className="page fill apply" {...files.target}>
      <div className="toolbar apply-heading">
        <h1 className="grow">Apply</h1>
        {!present && <Blocked />}
      </div>
      <div className="apply-columns">
        <section className={files.over ? 'card apply-pane over' : 'card apply-pane'}>
          <header>
            <h2>Manifest</h2>
            <span className="faint clip grow">Default namespace: {safe(namespace)}</span>
            <FileButton onFiles={files.add} />
          </header>
          {files.error && (
            <div className="apply-bar" role="alert">
              <Note icon="warning">{safe(files.error)}</Note>
            </div>
          )}
          <Editor area={area} text={text} marks={marks} readOnly={applying} onChange={edit} />
        </section>
        <section className="card apply-pane" aria-label="Result">
          <header>
            <h2>{outcomes ? 'What happened' : 'What would happen'}</h2>
          </header>
          {undone && (
            <div className="apply-bar" role="status">
              <Note icon="undo">The apply was undone. This is what applying it again would do.</Note>
            </div>
          )}
          {outcomes ? (
            <Consequences outcomes={outcomes} onLine={onLine} />
          ) : checked ? (
            <Review {...{ checked, stale, applying, onLine }} blocked={!present} />
          ) : text.trim() ? (
            <Loading what="the result of a dry run" />
          ) : (
            <Empty icon="file" title="Nothing to check yet">
              As you type, the cluster checks each object in a dry run. Nothing changes until you choose Apply, and one
              undo reverts it all.
            </Empty>
          )}
        </section>
      </div>
    </div>
  );
}

export function ApplyView() {
  if (useSession().mode !== 'file') return <ManifestForm />;
  return (
    <div className="page">
      <h1>Apply</h1>
      <div className="card">
        <Empty icon="file" title="Nothing can be applied here">
          This is an exported file, not a cluster.
        </Empty>
      </div>
    </div>
  );
}
