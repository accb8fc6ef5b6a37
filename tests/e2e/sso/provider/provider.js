// A provider of OpenID Connect on 127.0.0.1. README.md describes its accounts and the routes below /test/.
// usage: node provider.js FOLDER
import { execFileSync } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { text } from 'node:stream/consumers';
import { CompactSign, importJWK } from 'jose';
import Provider from 'oidc-provider';
import { createMemoryAdapter } from 'oidc-provider/lib/adapters/memory_adapter.js';

const folder = process.argv[2];
const file = (name) => `${folder}/${name}`;
const accounts = {
  ann: { email: 'ann@example.com', email_verified: true, groups: ['developers'] },
  bob: { email: 'bob@example.com', email_verified: true, groups: ['viewers'] },
  eve: { email: 'eve@example.com', email_verified: false, groups: ['system:masters'] },
};
const state = { hangs: false, tokenSeconds: Number(process.env.TOKEN_SECONDS ?? 3600), requests: {} };

function makeCertificates() {
  const make = (name, subject, ...more) =>
    execFileSync(
      'openssl',
      ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '30']
        .concat(['-subj', subject, '-keyout', file(`${name}.key`), '-out', file(`${name}.crt`)])
        .concat(more),
      { stdio: 'pipe' },
    );
  make('ca', '/CN=Test provider CA', '-addext', 'keyUsage=critical,keyCertSign');
  const extensions = ['subjectAltName=IP:127.0.0.1,DNS:localhost', 'basicConstraints=CA:FALSE'];
  const signer = ['-CA', file('ca.crt'), '-CAkey', file('ca.key')];
  make('server', '/CN=Test provider', ...signer, ...extensions.flatMap((e) => ['-addext', e]));
}

// One key of each type.
function makeKeys() {
  const curves = ['P-256', 'P-384', 'P-521'].map((namedCurve) => ['ec', { namedCurve }]);
  return [['rsa', { modulusLength: 2048 }], ...curves].map(([type, options]) => ({
    ...generateKeyPairSync(type, options).privateKey.export({ format: 'jwk' }),
    kid: randomUUID(),
  }));
}

const page = (title, body) =>
  `<!DOCTYPE html><html lang="en"><meta charset="utf-8"><title>${title}</title><h1>${title}</h1>${body}</html>`;
const submit = (form, label) => `<button type="submit" form="${form}">${label}</button>`;

// The library's own pages load fonts from the internet.
const deviceFlow = {
  enabled: true,
  userCodeInputSource(ctx, form, _out, error) {
    ctx.body = page(error ? 'Wrong code' : 'Enter the code', form + submit('op.deviceInputForm', 'Continue'));
  },
  userCodeConfirmSource(ctx, form, _client, _device, code) {
    ctx.body = page(`Confirm ${code}`, form + submit('op.deviceConfirmForm', 'Continue'));
  },
  successSource(ctx) {
    ctx.body = page('Logged in', '');
  },
};

// The port of a native client's loopback address is free.
function makeClient(id) {
  const loopback = ['http://127.0.0.1', 'http://localhost'].flatMap((base) => [`${base}/`, `${base}/callback`]);
  return {
    client_id: id,
    application_type: 'native',
    token_endpoint_auth_method: 'none',
    grant_types: ['authorization_code', 'refresh_token', 'urn:ietf:params:oauth:grant-type:device_code'],
    redirect_uris: loopback,
  };
}

// New keys need a new Provider, and logins must outlive it.
const adapter = createMemoryAdapter();

function makeProvider() {
  const day = 86400;
  const provider = new Provider(issuer, {
    clients: [
      makeClient('kubus'),
      makeClient('other'),
      { ...makeClient('with@secret'), client_secret: 'open-secret', token_endpoint_auth_method: 'client_secret_post' },
    ],
    adapter,
    jwks: { keys },
    cookies: { keys: ['only for tests'] },
    claims: {
      openid: ['sub'],
      email: ['email', 'email_verified'],
      profile: ['preferred_username'],
      groups: ['groups'],
    },
    conformIdTokenClaims: false,
    findAccount: (_ctx, id) =>
      accounts[id] && { accountId: id, claims: () => ({ sub: id, preferred_username: id, ...accounts[id] }) },
    features: {
      devInteractions: { enabled: false },
      rpInitiatedLogout: { enabled: false },
      revocation: { enabled: true },
      deviceFlow,
    },
    renderError(ctx, out) {
      ctx.type = 'json';
      ctx.body = out;
    },
    ttl: {
      IdToken: () => state.tokenSeconds,
      AccessToken: () => state.tokenSeconds,
      DeviceCode: 600,
      Interaction: 600,
      Grant: day,
      RefreshToken: day,
      Session: day,
    },
  });
  const allowed = provider.Client.prototype.redirectUriAllowed;
  provider.Client.prototype.redirectUriAllowed = function (uri) {
    return redirectUris.includes(uri) || allowed.call(this, uri);
  };
  return { provider, answer: provider.callback() };
}

// Logs in and consents in one step.
async function interact(request, response) {
  const { params, session } = await running.provider.interactionDetails(request, response);
  const form = new URLSearchParams(await text(request));
  const accountId = form.get('login') ?? session?.accountId;
  if (form.has('deny')) return running.provider.interactionFinished(request, response, { error: 'access_denied' });
  if (!accounts[accountId]) {
    const fields = '<input name="login" aria-label="Account"><button type="submit">Log in</button>';
    response.writeHead(200, { 'content-type': 'text/html' });
    return response.end(page('Log in', `<form method="post">${fields}</form>`));
  }
  const grant = new running.provider.Grant({ accountId, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  const result = { login: { accountId }, consent: { grantId: await grant.save() } };
  return running.provider.interactionFinished(request, response, result);
}

function setKeys(all) {
  keys = all;
  writeFileSync(file('keys.json'), JSON.stringify(keys));
  running = makeProvider();
}

async function signToken({ account = 'ann', claims = {}, alg = 'RS256', header = {} }) {
  const curve = { ES256: 'P-256', ES384: 'P-384', ES512: 'P-521' }[alg];
  const key = keys.find((k) => k.crv === curve);
  const now = Math.floor(Date.now() / 1000);
  const usual = { iss: issuer, aud: 'kubus', sub: account, iat: now, exp: now + state.tokenSeconds, jti: randomUUID() };
  const all = Object.entries({ ...usual, ...accounts[account], ...claims }).filter(([, value]) => value !== null);
  return new CompactSign(Buffer.from(JSON.stringify(Object.fromEntries(all))))
    .setProtectedHeader({ alg, kid: key.kid, ...header })
    .sign(await importJWK(key, alg));
}

const controls = {
  token: signToken,
  rotate: () => setKeys([...makeKeys(), ...keys]),
  withdraw: () => setKeys(keys.slice(0, 4)),
  set: (values) => void Object.assign(state, values),
  accounts: (values) => void Object.assign(accounts, values),
  redirect: ({ uri }) => void redirectUris.push(uri),
  requests: () => JSON.stringify(state.requests),
};

async function serve(request, response) {
  const path = new URL(request.url, issuer).pathname;
  if (path.startsWith('/test/')) {
    const body = await text(request);
    return response.end(await controls[path.slice('/test/'.length)](JSON.parse(body || '{}')));
  }
  state.requests[path] = (state.requests[path] ?? 0) + 1;
  if (state.hangs) return undefined;
  return path.startsWith('/interaction/') ? interact(request, response) : running.answer(request, response);
}

const load = (name) => readFileSync(file(name), 'utf8');
const redirectUris = [];
let issuer;
let keys;
let running;
mkdirSync(folder, { recursive: true });
if (!existsSync(file('server.crt'))) makeCertificates();
const server = createServer({ cert: load('server.crt'), key: load('server.key') }, (request, response) =>
  serve(request, response).catch((error) => response.writeHead(500).end(`${error}\n`)),
);
const port = existsSync(file('port')) ? load('port') : (process.env.PORT ?? 0);
server.listen(Number(port), '127.0.0.1', () => {
  issuer = `https://127.0.0.1:${server.address().port}`;
  writeFileSync(file('port'), `${server.address().port}`);
  setKeys(existsSync(file('keys.json')) ? JSON.parse(load('keys.json')) : makeKeys());
  writeFileSync(file('url.new'), issuer);
  renameSync(file('url.new'), file('url'));
});
