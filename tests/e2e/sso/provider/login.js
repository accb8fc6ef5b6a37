// Logs in as a browser would, with the code flow and PKCE, and prints the ID token.
// usage: NODE_EXTRA_CA_CERTS=FOLDER/ca.crt node login.js ISSUER ACCOUNT
import { createHash, randomUUID } from 'node:crypto';

const [issuer, account] = process.argv.slice(2);
const verifier = randomUUID() + randomUUID();
const client = { client_id: 'kubus', redirect_uri: 'http://127.0.0.1/callback' };
const query = new URLSearchParams({
  ...client,
  response_type: 'code',
  scope: 'openid email profile groups',
  code_challenge: createHash('sha256').update(verifier).digest('base64url'),
  code_challenge_method: 'S256',
});
const cookies = [];
let url = new URL(`${issuer}/auth?${query}`);
while (url.origin === issuer) {
  const form = url.pathname.startsWith('/interaction/') && { method: 'POST', body: `login=${account}` };
  const answer = await fetch(url, { redirect: 'manual', headers: { cookie: cookies.join('; ') }, ...form });
  if (!answer.headers.has('location')) throw new Error(await answer.text());
  cookies.unshift(...answer.headers.getSetCookie().map((cookie) => cookie.split(';')[0]));
  url = new URL(answer.headers.get('location'), url);
}
const code = url.searchParams.get('code');
const body = new URLSearchParams({ ...client, grant_type: 'authorization_code', code, code_verifier: verifier });
const tokens = await (await fetch(`${issuer}/token`, { method: 'POST', body })).json();
if (!tokens.id_token) throw new Error(JSON.stringify(tokens));
console.log(tokens.id_token);
