import { useState } from 'react';
import { safe } from '../../core/format';
import { paramsOf } from '../../core/kinds';
import { useQuery } from '../../core/query';
import { useSession } from '../../core/session';
import type { Ref, State } from '../../core/types';
import { Loaded, Note } from '../../parts/states';
import { textAt } from '../../yaml/scalars';
import { CopyButton } from './copy';
import type { Stored } from './reads';
import { decodedValues } from './shown';

const MAX_CHARACTERS = 10_000;

/** Only this component's state has the values, so they are gone when it is removed. */
function Values({ object, at }: { object: Ref; at: number }) {
  const file = useSession().mode === 'file';
  const params = { ...paramsOf(object), at, withSecrets: true };
  const query = useQuery<State<Stored>>('/state', params, { timeless: true, concerns: () => false });
  return (
    <Loaded query={query} what="the values">
      {({ items: [secret = {}] }) => (
        <dl className="object-values" aria-label="Values">
          {decodedValues(secret).map(([key, text]) => (
            <div key={key}>
              <dt className="mono">{safe(key)}</dt>
              <dd>
                {text === undefined ? (
                  <span className="faint grow">Binary data, which is copied as base64</span>
                ) : (
                  <pre className="grow">
                    {safe(text.length > MAX_CHARACTERS ? `${text.slice(0, MAX_CHARACTERS)}…` : text)}
                  </pre>
                )}
                <CopyButton label={`Copy ${safe(key)}`} text={() => text ?? textAt(secret, 'data', key)} />
              </dd>
            </div>
          ))}
          {decodedValues(secret).length === 0 && (
            <p className="object-bar faint">
              {file ? 'This file has no values of the Secret.' : 'This Secret has no values.'}
            </p>
          )}
        </dl>
      )}
    </Loaded>
  );
}

/** Reads the values at revision `at` on request. Give it a new key to hide them. */
export function SecretValues({ object, at }: { object: Ref; at: number }) {
  const [shown, setShown] = useState(false);
  const file = useSession().mode === 'file';
  const hint = file
    ? 'A file has the values only if it was exported with --with-secrets.'
    : 'The values are read only on request.';
  return (
    <>
      <div className="object-bar row">
        <div className="grow">
          <Note icon="lock">{shown ? 'The values are hidden again when you leave.' : hint}</Note>
        </div>
        <button type="button" className="button" onClick={() => setShown(!shown)}>
          {shown ? 'Hide values' : 'Show values'}
        </button>
      </div>
      {shown && <Values object={object} at={at} />}
    </>
  );
}
