// Logs in as a browser would, with the code flow and PKCE, and prints the ID token.
// usage: NODE_EXTRA_CA_CERTS=FOLDER/ca.crt node login.js ISSUER ACCOUNT
import { createHash, randomUUID } from 'node:crypto';
import { enterAccount } from './browser.js';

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
const url = await enterAccount(`${issuer}/auth?${query}`, account);
const code = url.searchParams.get('code');
const body = new URLSearchParams({ ...client, grant_type: 'authorization_code', code, code_verifier: verifier });
const tokens = await (await fetch(`${issuer}/token`, { method: 'POST', body })).json();
if (!tokens.id_token) throw new Error(JSON.stringify(tokens));
console.log(tokens.id_token);
