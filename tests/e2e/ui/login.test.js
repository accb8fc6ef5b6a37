// Logins at the test provider, on the cluster of `login`. No test waits for a token to expire: they withdraw its key.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { before } from 'node:test';
import { parse } from 'yaml';
import { apply, deployment, eventually, kubus, object, run, scratch } from './cluster.js';
import { uiTest } from './tab.js';

const SERVER = 'https://127.0.0.1:6443';
const admin = `${process.env.KUBUS_STATE}/kubeconfig`;
const broken = (name) => deployment(name, { image: 'app:absent', imagePullPolicy: 'Never' });
let hash;

async function provider(route, body = {}) {
  return (await fetch(`${process.env.ISSUER}/test/${route}`, { method: 'POST', body: JSON.stringify(body) })).text();
}
const requestsTo = async (path) => JSON.parse(await provider('requests'))[path] ?? 0;

function binding(group, name) {
  const apiGroup = 'rbac.authorization.k8s.io';
  const fields = {
    roleRef: { apiGroup, kind: 'ClusterRole', name },
    subjects: [{ apiGroup, kind: 'Group', name: group }],
  };
  return object('RoleBinding', group, { apiVersion: `${apiGroup}/v1`, ...fields });
}

before(async () => {
  await apply('shop', [object('Namespace', 'shop'), binding('developers', 'edit'), binding('viewers', 'view')]);
  hash = (await kubus('status')).match(/sha256:\w+/)[0];
  await run('kubectl', ['--kubeconfig', admin, 'get', '--raw', '/kubus/providers']); // waits for the provider's keys
});

/** Makes all ID tokens invalid, and restarts the gateway, which ends their streams. */
async function withdrawTokens() {
  await provider('rotate');
  await provider('withdraw');
  await run('kubectl', ['--kubeconfig', admin, 'get', '--raw', '/kubus/providers']);
  const status = readFileSync(`${process.env.KUBUS_STATE}/run/status.json`, 'utf8');
  process.kill(Number(status.match(/"name":"gateway","pid":(\d+)/)[1]), 'SIGKILL');
  await eventually(() => run('kubectl', ['--kubeconfig', admin, 'get', '--raw', '/readyz']));
}

/** A person's machine: a home directory without a cluster. */
class Laptop {
  constructor(ui, name) {
    this.ui = ui;
    this.home = scratch(name);
    this.kubeconfig = `${this.home}/.kube/config`;
    mkdirSync(`${this.home}/.kube`, { recursive: true });
  }

  start(command, env = {}) {
    const child = spawn(command[0], command.slice(1), { env: { PATH: process.env.PATH, HOME: this.home, ...env } });
    const running = { child, output: '' };
    const add = (text) => {
      running.output += text;
    };
    child.stdout.on('data', add);
    child.stderr.on('data', add);
    running.ended = once(child, 'close').then(([code]) => `${running.output}exit ${code}`);
    running.prints = (pattern) => eventually(() => running.output.match(pattern) ?? assert.fail(running.output));
    this.ui.cleanups.push(() => child.kill() && running.ended);
    return running;
  }

  /** Runs a command, and checks its output, which ends with "exit CODE". */
  async says(pattern, ...command) {
    assert.match(await this.start(command).ended, pattern);
  }

  get savedFile() {
    const folder = `${this.home}/.kube/kubus-logins`;
    return `${folder}/${readdirSync(folder).find((name) => name.endsWith('.json'))}`;
  }

  /** Changes the saved login as the passing of time would. */
  expire(changes = {}) {
    const saved = JSON.parse(readFileSync(this.savedFile, 'utf8'));
    writeFileSync(this.savedFile, JSON.stringify({ ...saved, renewAt: 0, expires: 0, ...changes }));
    return saved;
  }

  async logIn(account, ...options) {
    const login = this.start(['kubus', 'login', '--no-open', ...options]);
    const page = await this.ui.page();
    await page.goto((await login.prints(/ {2}(https:\S+\/auth\?\S+)\n/))[1]);
    await enterAccount(page, account);
    return login.ended;
  }
}

async function enterAccount(page, account) {
  await page.getByLabel('Account').fill(account);
  await page.getByRole('button', { name: 'Log in' }).click();
}

const namesInWhy = (name, user) =>
  eventually(async () => assert.match(await kubus('why', `deployment/${name}`, '-n', 'shop'), user));

uiTest('a login in a browser works for kubus, kubectl and Helm, renews itself and ends', async (ui) => {
  const laptop = new Laptop(ui, 'ann');
  writeFileSync(laptop.kubeconfig, readFileSync(admin));
  writeFileSync(`${laptop.home}/browser`, '#!/bin/sh\necho "$1" >"$HOME/opened"\n', { mode: 0o700 });
  const login = laptop.start(['kubus', 'login', SERVER, '--ca-hash', hash, '-n', 'shop'], {
    BROWSER: `${laptop.home}/browser`,
  });
  const [, file] = await eventually(
    () => readFileSync(`${laptop.home}/opened`, 'utf8').match(/(.+)\n/) ?? assert.fail(),
  );
  assert.equal((await fetch('http://127.0.0.1:18650/callback?state=other&code=x')).status, 400);
  const page = await ui.page();
  await page.goto(`file://${file}`, { waitUntil: 'commit' });
  await enterAccount(page, 'ann');
  await page.getByText('return to the terminal').waitFor();
  assert.match(await login.ended, /logged in as ann@example.com \(groups: developers\)\n.*\nexit 0/);
  assert.deepEqual(
    parse(readFileSync(laptop.kubeconfig, 'utf8')).users[0],
    parse(readFileSync(admin, 'utf8')).users[0],
  );
  assert.equal(statSync(laptop.savedFile).mode & 0o777, 0o600);

  writeFileSync(scratch('cart.json'), JSON.stringify(broken('cart')));
  await laptop.says(/created\nexit 0/, 'kubectl', 'create', '-f', scratch('cart.json'));
  await laptop.says(/NAME.*\nexit 0/, 'helm', 'list');
  await laptop.says(/cart.*\nexit 0/, 'kubus', 'get', 'deployments');
  await laptop.says(/"ann@example.com" cannot list/, 'kubectl', 'get', 'pods', '-n', 'default');
  await namesInWhy('cart', /ann@example.com/);

  // The provider ends a login whose refresh token is used twice.
  const first = laptop.expire();
  const before = await requestsTo('/token');
  await Promise.all([1, 2, 3, 4].map(() => laptop.says(/cart.*\nexit 0/, 'kubectl', 'get', 'deployments')));
  assert.equal(await requestsTo('/token'), before + 1);

  const follower = laptop.start(['kubus', 'events', 'configmaps', '-f', '--since', '1h']);
  await apply('shop', [object('ConfigMap', 'earlier')]);
  await follower.prints(/earlier/);
  assert.notEqual(laptop.expire().refreshToken, first.refreshToken);
  await withdrawTokens();
  await apply('shop', [object('ConfigMap', 'later')]);
  await follower.prints(/later/);

  const last = laptop.expire();
  await laptop.says(/^logged out of \S+\nexit 0/, 'kubus', 'logout');
  await laptop.says(
    /you have logged out\n {2}Log in again: kubus login --context kubus-127.0.0.1-6443\n/,
    'kubectl',
    'get',
    'pods',
  );
  laptop.expire({ idToken: last.idToken, refreshToken: last.refreshToken });
  await laptop.says(/has ended: the provider answers invalid_grant.*exit 1/s, 'kubus', 'get', 'pods');
  laptop.expire({ tokenEndpoint: 'https://127.0.0.1:6443/' });
  await laptop.says(/can't renew your login.*log in again: kubus login.*exit code 75/s, 'kubus', 'get', 'pods');
  assert.match(await laptop.logIn('bob'), /logged in as bob@example.com/);
  await laptop.says(/"bob@example.com" cannot delete/, 'kubectl', 'delete', 'deployment/cart');
});

uiTest('without a desktop, a newcomer confirms the authority and enters a code', async (ui) => {
  const laptop = new Laptop(ui, 'bob');
  await laptop.says(/no cluster in .*`kubus login URL`/, 'kubus', 'get', 'pods');
  await laptop.says(/usually has 6443.*exit 1/s, 'kubus', 'login', '127.0.0.1');
  await laptop.says(/^(?!.*machine of the cluster).*--server.*exit 2/s, 'kubus', 'login', '--server', SERVER);
  await laptop.says(/no terminal to ask.*exit 1/s, 'kubus', 'login', SERVER);
  await laptop.says(/another certificate authority/, 'kubus', 'login', SERVER, '--ca-hash', `sha256:${'0'.repeat(64)}`);
  await laptop.says(/can't reach.*exit 1/s, 'kubus', 'login', SERVER, '--ca-file', process.env.NODE_EXTRA_CA_CERTS);
  const ask = async (answer) => {
    const login = laptop.start(['script', '-qec', `kubus login ${SERVER}`, '/dev/null']);
    await login.prints(new RegExp(`${hash}.*\\[y/N\\]`, 's'));
    login.child.stdin.write(`${answer}\n`);
    return login;
  };
  assert.match(await (await ask('')).ended, /not confirmed/);
  assert.ok(!existsSync(laptop.kubeconfig));

  const login = await ask('y');
  const [, url, code] = await login.prints(/ {2}(https:\S+)\s+The code is (\S+)\s/);
  const page = await ui.page();
  await page.goto(url, { waitUntil: 'commit' });
  await page.getByText(`Confirm ${code}`).waitFor();
  await page.getByRole('button', { name: 'Continue' }).click();
  await enterAccount(page, 'bob');
  assert.match(await login.ended, /logged in as bob@example.com \(groups: viewers\).*exit 0/s);
  await laptop.says(/exit 0/, 'kubectl', 'get', 'pods', '-n', 'shop');

  const saved = readFileSync(laptop.savedFile, 'utf8');
  assert.match(await laptop.logIn('eve'), /the cluster refuses the provider's token.*exit 1/s);
  assert.equal(readFileSync(laptop.savedFile, 'utf8'), saved);
  const other = readFileSync(process.env.NODE_EXTRA_CA_CERTS, 'base64');
  writeFileSync(
    laptop.kubeconfig,
    readFileSync(laptop.kubeconfig, 'utf8').replace(/(authority-data: ).*/, `$1${other}`),
  );
  await laptop.says(/verify failed.*run `kubus login` with the new --ca-hash/, 'kubus', 'get', 'pods');
  await laptop.says(/isn't that of your last login.*exit 1/s, 'kubus', 'login');
});

uiTest('the dashboard logs in at the provider, and scripts see no token', async (ui) => {
  const groups = ['developers', ...Array.from({ length: 200 }, (_, n) => `a-group-with-a-rather-long-name-${n}`)];
  await provider('accounts', { carol: { email: 'carol@example.com', email_verified: true, groups } });
  const tab = await ui.blank({ record: true });
  const { page } = tab;
  const context = page.context();
  const logIn = async (account) => {
    await tab.find('button', /^Log in with 127\.0\.0\.1/).click();
    await enterAccount(page, account);
  };
  await page.goto(`${SERVER}/ui/apply?ns=shop`);
  await logIn('eve');
  await tab.shows(page.getByRole('alert'), 'The cluster refuses this login');
  await context.clearCookies();
  await logIn('carol');
  await tab.shows(page.getByRole('banner'), 'carol@example.com');
  assert.equal(page.url(), `${SERVER}/ui/apply?ns=shop`);
  await tab.find('textbox', 'Manifest').fill(JSON.stringify(broken('till')));
  await tab.find('button', 'Apply').click();
  await namesInWhy('till', /carol@example.com/);

  const ours = async () => (await context.cookies()).filter(({ name }) => name.startsWith('__Host-kubus-'));
  assert.ok((await ours()).length > 2);
  for (const c of await ours()) assert.ok(c.httpOnly && c.secure && c.sameSite === 'Strict', c.name);
  const visible = await page.evaluate(() => JSON.stringify([localStorage, sessionStorage, document.cookie, received]));
  assert.doesNotMatch(visible, /eyJ|__Host/);
  assert.equal(await page.evaluate(async () => (await fetch('/api/v1/namespaces/shop/pods')).status), 401);

  const second = await context.newPage();
  for (const each of [page, second]) await each.goto(`${SERVER}/ui/objects/configmaps?ns=shop`);
  await withdrawTokens();
  await apply('shop', [object('ConfigMap', 'renewed')]);
  for (const each of [page, second]) await each.getByText('renewed').waitFor({ timeout: 60_000 });

  const revoked = await requestsTo('/token/revocation');
  await tab.find('button', 'carol@example.com').click();
  await tab.find('button', 'Log out').click();
  for (const each of [page, second]) await each.getByText('Log in to Kubus').waitFor({ timeout: 60_000 });
  assert.deepEqual(await ours(), []);
  await eventually(async () => assert.equal(await requestsTo('/token/revocation'), revoked + 1));
  tab.requests = tab.requests.filter((url) => !url.startsWith(process.env.ISSUER));
});

uiTest('a client with a secret and chosen scopes works for the CLI and the dashboard', async (ui) => {
  const file = scratch('client-secret');
  const up = (secret) => {
    writeFileSync(file, `${secret}\n`);
    const options = ['--login-client-secret-file', file, '--login-scopes', 'email,offline_access'];
    return kubus('up', '--restart', '--oidc-client-id', 'with@secret', ...options);
  };
  const laptop = new Laptop(ui, 'with-secret');
  await up('former-secret');
  assert.match(await laptop.logIn('ann', SERVER, '--ca-hash', hash), /invalid_client/);
  await up('open-secret');
  assert.match(await laptop.logIn('ann', SERVER, '--ca-hash', hash), /logged in as ann@example.com/);
  laptop.expire();
  await laptop.says(/ann@example.com\nGroups +\[system:authenticated\]/, 'kubectl', 'auth', 'whoami');
  assert.doesNotMatch(await kubus('get', 'clustersettings', '-o', 'json'), /open-secret/);
  await laptop.says(/^exit 1/, 'grep', '-rl', 'open-secret', process.env.KUBUS_STATE);

  const page = await ui.page();
  await page.goto(`${SERVER}/ui/`);
  await page.getByRole('button', { name: /Log in with/ }).click();
  await enterAccount(page, 'ann');
  await page.getByRole('banner').getByText('ann@example.com').waitFor();
});
