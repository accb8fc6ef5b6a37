// The ways into the page: the gateway's login, `kubus ui`, an exported file and a Subscription's link.
import assert from 'node:assert/strict';
import { json } from 'node:stream/consumers';
import { account } from './browser.js';
import {
  apply,
  createUser,
  deployment,
  events,
  eventually,
  get,
  kubeconfig,
  kubus,
  object,
  scratch,
} from './cluster.js';
import { uiTest } from './tab.js';

/** Checks that the secret is in no request's URL and in no entry of the tab's history. */
async function assertInNoUrl(tab, secret) {
  const protocol = await tab.page.context().newCDPSession(tab.page);
  const { entries } = await protocol.send('Page.getNavigationHistory');
  for (const url of [...entries.map((entry) => entry.url), ...tab.requests]) assert.ok(!url.includes(secret), url);
}

uiTest('the gateway logs in by token, and out with its user', async (ui) => {
  await createUser('frank', '--role', 'view', '-A');
  const { server, token } = account(kubeconfig('frank'));
  assert.match(server, /^https:/);
  const tab = await ui.blank();
  const response = await tab.page.goto(`${server}/ui/objects/statefulsets.apps?ns=shop`);
  assert.match(response.headers()['content-security-policy'], /default-src 'none'; script-src 'self';/);
  const logIn = async (text) => {
    await tab.page.getByLabel('Token').fill(text);
    await tab.find('button', 'Log in').click();
  };
  await logIn('wrong');
  await tab.shows(tab.page.getByRole('alert'), 'wrong or has expired');
  await logIn(token);
  await tab.shows(tab.main, 'postgres');
  await tab.page.reload();
  await tab.shows(tab.main, 'postgres');
  await assertInNoUrl(tab, token);
  const stored = () => tab.page.evaluate(() => JSON.stringify([localStorage, sessionStorage, document.cookie]));
  assert.ok(!(await stored()).includes(token));
  // As earlier releases have left it.
  await tab.page.context().clearCookies();
  await tab.page.evaluate((old) => localStorage.setItem('kubus.token', old), token);
  await tab.page.reload();
  await tab.shows(tab.main, 'postgres');
  assert.ok(!(await stored()).includes(token));
  await kubus('user', 'delete', 'frank');
  await tab.shows(tab.page.getByRole('alert'), 'revoked');
  assert.doesNotMatch(await tab.main.innerText(), /postgres/);
});

uiTest('the page survives the loss of a request while it loads', async (ui) => {
  const tab = await ui.open('ann', '/ui/?ns=shop');
  const lose = (pattern) => tab.page.route(pattern, (route) => route.abort(), { times: 1 });
  await lose('**/app.js');
  await tab.page.reload();
  await tab.page.getByText("If it doesn't appear, reload this page").waitFor();
  await lose('**/app.css');
  await lose('**/ui/session');
  await tab.page.reload();
  await tab.shows(tab.main, 'storefront');
  await tab.page.waitForFunction(() => getComputedStyle(document.body).margin === '0px');
});

uiTest("`kubus ui` acts as the kubeconfig's user, and its link works once", async (ui) => {
  const link = await ui.kubusUi('--kubeconfig', kubeconfig('ann'), '-n', 'shop');
  const tab = await ui.blank({ record: true });
  await tab.page.goto(link);
  await tab.shows(tab.main, 'storefront');
  await tab.shows(tab.page.getByRole('banner'), 'ann');
  await assertInNoUrl(tab, new URL(link).hash.replace('#code=', ''));
  const { token } = account(kubeconfig('ann'));
  for (const { url, body } of await tab.received()) assert.ok(!body.includes(token), `the user's token in ${url}`);
  await tab.page.reload();
  await tab.shows(tab.main, 'storefront');

  const stranger = await ui.blank();
  await stranger.page.goto(link);
  await stranger.shows(stranger.main, 'This page needs a new link');
});

uiTest("a page of another origin can't use `kubus ui`", async (ui) => {
  const link = await ui.kubusUi();
  const { origin } = new URL(link);
  const tab = await ui.blank();
  await tab.page.goto(link);
  await tab.shows(tab.main, 'fraud-check');

  const other = await tab.page.context().newPage();
  await other.goto(
    await ui.serve((_, response) => response.setHeader('Content-Type', 'text/html').end('<p>Other</p>')),
  );
  const outcomes = await other.evaluate(async (origin) => {
    const body = JSON.stringify({ metadata: { name: 'forged' } });
    const send = (path, options) =>
      fetch(origin + path, { credentials: 'include', ...options }).then(
        (answer) => answer.status,
        () => 0,
      );
    const frame = Object.assign(document.createElement('iframe'), { src: `${origin}/ui/` });
    const loaded = new Promise((resolve) => frame.addEventListener('load', resolve));
    document.body.append(frame);
    await loaded;
    return Promise.all([
      send('/ui/session'),
      send('/api/v1/namespaces'),
      send('/api/v1/namespaces', { method: 'POST', body, mode: 'no-cors' }),
      send('/api/v1/namespaces', { method: 'POST', body, headers: { 'Content-Type': 'application/json' } }),
    ]);
  }, origin);
  assert.deepEqual(outcomes, [0, 0, 0, 0]);
  assert.ok(!other.frames()[1].url().startsWith(origin), 'the page was loaded in a frame');
  await assert.rejects(get('namespace/forged'), /not found/);
});

uiTest('`kubus ui --file` explains an incident of an export', async (ui) => {
  await kubus('export', scratch('incident.kubus'));
  const [opened] = await events('problems', '-n', 'payments');
  const tab = await ui.blank();
  await tab.page.goto(await ui.kubusUi('--file', scratch('incident.kubus'), '--state', scratch('no-cluster')));
  await tab.shows(tab.main, 'fraud-check');
  await tab.shows(tab.connection, 'End of export');
  await tab.visit(`/ui/?ns=payments&at=${opened.revision}`);
  await tab.shows(tab.find('region', 'Problems'), 'carol changed Secret bank');
  assert.equal(await tab.find('button', 'Undo').count(), 0);
  for (const path of [
    '/ui/timeline?ns=shop',
    '/ui/events?search=storefront',
    '/ui/objects/pods?ns=shop',
    '/ui/workload/deployments.apps/shop/storefront',
    '/ui/object/configmaps/shop/storefront',
  ]) {
    await tab.visit(path);
    await tab.shows(tab.main, 'storefront');
    assert.deepEqual(await tab.page.getByRole('alert').allInnerTexts(), [], path);
    assert.equal(await tab.find('button', /^(Edit|Delete)$/).count(), 0, path);
  }
});

uiTest("a Subscription's link opens the problem, also after its repair", async (ui) => {
  const messages = [];
  const receiver = await ui.serve(async (request, response) => {
    messages.push((await json(request)).data.message);
    response.end();
  });
  await apply('links', [object('Namespace', 'links')]);
  await kubus('subscribe', 'problems', '-n', 'links', '--webhook', receiver, '--test');
  await apply('links', [deployment('mailer', { image: 'app:absent', imagePullPolicy: 'Never' })]);
  const { link } = await eventually(() => messages.find(({ name }) => name === 'mailer') ?? assert.fail('no message'));
  await kubus('delete', 'subscription/problems-webhook', 'deployment/mailer', '-n', 'links');

  const { origin, pathname, search } = new URL(link);
  assert.equal(origin, account(kubeconfig('carol')).server);
  const tab = await ui.open('carol', pathname + search);
  await tab.shows(tab.main.getByRole('heading', { level: 1 }), 'mailer');
  await tab.shows(tab.find('region', 'Explanation'), 'app:absent');
  await tab.find('button', 'Back to live').waitFor();
});
