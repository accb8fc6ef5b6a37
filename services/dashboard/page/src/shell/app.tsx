import { type FormEvent, type ReactNode, useState } from 'react';
import { toApiError, token } from '../core/api';
import { safe } from '../core/format';
import { useSession } from '../core/session';
import { useStore } from '../core/store';
import { Icon } from '../parts/icon';
import { Loading } from '../parts/states';
import { begin, enterWithToken, logOut, stage } from './entry';
import { Frame } from './frame';
import { issuers, startLogin } from './login';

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

function TokenForm({ alone, report }: { alone: boolean; report: (failure: string) => void }) {
  const { sharedOrigin } = useSession();
  const [text, setText] = useState('');
  const [waiting, setWaiting] = useState(false);
  const submit = async (event: FormEvent) => {
    event.preventDefault();
    const secret = text.trim().replace(/^(Bearer|token:)\s+|"/g, '');
    if (!/^[!-~]+$/.test(secret)) return report("This isn't a token: a token is one word of ASCII characters.");
    setWaiting(true);
    const error = await enterWithToken(secret);
    setWaiting(false);
    if (error) report(error.code === 401 ? 'This token is wrong or has expired.' : error.message);
  };
  return (
    <form className={alone ? 'stack' : 'stack gate-other'} onSubmit={submit}>
      <label className="gate-field">
        {alone ? 'Token' : 'Or with a token'}
        <input
          className="input mono"
          type="password"
          autoComplete="off"
          // biome-ignore lint/a11y/noAutofocus: it is the page's only field
          autoFocus={alone}
          required
          value={text}
          onChange={(event) => setText(event.target.value)}
        />
      </label>
      <button type="submit" className={alone ? 'button primary' : 'button'} disabled={waiting}>
        Log in
      </button>
      <p className="faint">{sharedOrigin ? 'A reload ends the login.' : 'This browser stays logged in.'}</p>
    </form>
  );
}

/** Returns the shortest name that tells a provider from the others. */
function nameOf(issuer: string, all: string[]): string {
  const { host } = new URL(issuer);
  return all.filter((other) => new URL(other).host === host).length > 1 ? issuer.replace('https://', '') : host;
}

function Login({ first = '' }: { first?: string }) {
  const { name } = useSession();
  const providers = useStore(issuers);
  const [failure, setFailure] = useState(first);
  const leave = (issuer: string) => startLogin(issuer).catch((error) => setFailure(toApiError(error).message));
  return (
    <Gate title="Log in to Kubus">
      {name && <p className="gate-cluster muted">Cluster {safe(name)}</p>}
      {failure && (
        <p className="gate-failure" role="alert">
          {safe(failure)}
        </p>
      )}
      {providers.map((issuer) => (
        <button key={issuer} type="button" className="button primary" title={issuer} onClick={() => leave(issuer)}>
          <span className="clip">Log in with {nameOf(issuer, providers)}</span>
        </button>
      ))}
      <TokenForm alone={providers.length === 0} report={setFailure} />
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
  if (now.name === 'login' && mode === 'gateway') return <Login first={now.failure} />;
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
