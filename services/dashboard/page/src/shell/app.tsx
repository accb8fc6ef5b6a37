import { type FormEvent, type ReactNode, useState } from 'react';
import { token } from '../core/api';
import { safe } from '../core/format';
import { useSession } from '../core/session';
import { useStore } from '../core/store';
import { Icon } from '../parts/icon';
import { Loading } from '../parts/states';
import { begin, enter, logOut, stage } from './entry';
import { Frame } from './frame';

function Gate({ title, children }: { title: string; children: ReactNode }) {
  return (
    <main className="gate">
      <div className="card stack">
        <span className="logo">
          <Icon name="cube" size={30} />
        </span>
        <h1>{title}</h1>
        {children}
      </div>
    </main>
  );
}

function Login({ expired }: { expired?: boolean }) {
  const { name } = useSession();
  const [text, setText] = useState('');
  const [waiting, setWaiting] = useState(false);
  const [failure, setFailure] = useState(expired ? 'Your token has expired or was revoked. Log in again.' : '');
  const submit = async (event: FormEvent) => {
    event.preventDefault();
    const secret = text.trim().replace(/^(Bearer|token:)\s+|"/g, '');
    if (!/^[!-~]+$/.test(secret)) return setFailure("This isn't a token: a token is one word of ASCII characters.");
    setWaiting(true);
    const error = await enter(secret);
    setWaiting(false);
    if (error) setFailure(error.code === 401 ? 'This token is wrong or has expired.' : error.message);
  };
  return (
    <Gate title="Log in to Kubus">
      {name && <p className="gate-cluster muted">Cluster {safe(name)}</p>}
      <form className="stack" onSubmit={submit}>
        <label className="gate-field">
          Token
          <input
            className="input mono"
            type="password"
            autoComplete="off"
            // biome-ignore lint/a11y/noAutofocus: it is the page's only field
            autoFocus
            required
            value={text}
            onChange={(event) => setText(event.target.value)}
          />
        </label>
        {failure && (
          <p className="gate-failure" role="alert">
            {safe(failure)}
          </p>
        )}
        <button type="submit" className="button primary" disabled={waiting}>
          Log in
        </button>
        <p className="faint">You act with the token's rights. This browser keeps it until you log out.</p>
      </form>
      <div className="gate-help stack">
        <p>
          To get a token, run <code>kubectl create token ACCOUNT</code>, or copy <code>token:</code> from a kubeconfig
          of <code>kubus user create</code>.
        </p>
        <p>
          With a kubeconfig, <code>kubus ui</code> opens this page without a login.
        </p>
      </div>
    </Gate>
  );
}

export function App() {
  const now = useStore(stage);
  const { mode } = useSession();
  if (now.name === 'ready') return <Frame />;
  if (now.name === 'login' && mode === 'gateway') return <Login expired={now.expired} />;
  if (now.name === 'login') {
    return (
      <Gate title="This page needs a new link">
        <p className="muted">
          Each link works once, within 10 minutes. For a new one, press Enter in the terminal of <code>kubus ui</code>{' '}
          or start it again.
        </p>
      </Gate>
    );
  }
  if (now.name !== 'failed') return <Loading />;
  return (
    <Gate title="The dashboard couldn't be opened">
      <p className="muted" role="alert">
        {safe(now.error.message)}
      </p>
      <button type="button" className="button primary" onClick={begin}>
        Try again
      </button>
      {mode === 'gateway' && token.get() && (
        <button type="button" className="button" onClick={logOut}>
          Log out
        </button>
      )}
    </Gate>
  );
}
