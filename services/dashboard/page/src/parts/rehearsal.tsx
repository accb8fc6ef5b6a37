// What a change would lead to: the answer of `kubus plan`. It informs, and never holds back the change.
import { bodyOf, request } from '../core/api';
import { count, safe } from '../core/format';
import { useRead } from '../core/query';
import { type Mapping, toJson } from '../yaml/scalars';
import { Loading, Note } from './states';

/** Each rehearsal costs the server a process, so a number that is still being typed starts none. */
const REST_MS = 300;
const MAX_CONSEQUENCES = 50;

/** In the order of the list. */
const BADGES = {
  problem: ['Problem', 'problem'],
  warning: ['Warning', 'progressing'],
  good: ['Heals', 'healthy'],
  info: ['Follows', ''],
};

interface Answer {
  verdict: 'safe' | 'problems' | 'refused';
  losesVolume?: boolean;
  refusals: { message: string }[];
  consequences: { level: keyof typeof BADGES; text: string }[];
  hidden: number;
  notRehearsed: { text: string }[];
}

function Consequences({ verdict, losesVolume, refusals, consequences, hidden, notRehearsed }: Answer) {
  if (verdict === 'refused') return <Note icon="warning">{safe(refusals.map((one) => one.message).join(' '))}</Note>;
  const rank = ({ level }: Answer['consequences'][number]) => Object.keys(BADGES).indexOf(level);
  const shown = [...consequences].sort((a, b) => rank(a) - rank(b)).slice(0, MAX_CONSEQUENCES);
  const more = consequences.length - shown.length;
  return (
    <>
      {losesVolume && <strong>A volume would be lost. </strong>}
      <strong>{verdict === 'safe' ? 'The rehearsal opened no problem.' : 'The rehearsal found problems.'}</strong>
      {shown.length > 0 && (
        <ul className="undo-steps with-badges" aria-label="Consequences">
          {shown.map(({ level, text }, index) => (
            // biome-ignore lint/suspicious/noArrayIndexKey: sentences can be equal
            <li key={index}>
              <span className={`badge ${BADGES[level][1]}`}>{BADGES[level][0]}</span>
              <span>{safe(text)}</span>
            </li>
          ))}
          {more > 0 && <li className="muted">and {more} more</li>}
        </ul>
      )}
      {hidden > 0 && <Note icon="lock">You may not see {count(hidden, 'further consequence')}.</Note>}
      {notRehearsed.length > 0 && (
        <Note>{safe(notRehearsed.map((one) => `Not rehearsed: ${one.text}`).join(' '))}</Note>
      )}
    </>
  );
}

/** `question` is the body of POST /history/v1/plan. */
export function Rehearsal({ question }: { question: Mapping }) {
  const body = toJson(question);
  const read = async (_: unknown, signal: AbortSignal) => {
    await new Promise((resolve) => setTimeout(resolve, REST_MS));
    const headers = { 'Content-Type': 'application/json' };
    return bodyOf<Answer>(await request('/history/v1/plan', {}, { method: 'POST', headers, body, signal }));
  };
  const { data, error, reload } = useRead(body, read, { concerns: () => false, background: true });
  return (
    <section className="stack" aria-label="Rehearsal">
      {error ? (
        <Note icon="warning">
          This couldn't be rehearsed: {safe(error.message)}{' '}
          <button type="button" className="link" onClick={reload}>
            Try again
          </button>
        </Note>
      ) : data ? (
        <Consequences {...data} />
      ) : (
        <Loading what="the rehearsal" />
      )}
    </section>
  );
}
