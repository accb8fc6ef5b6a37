// Logs in to Headlamp with the token on standard input, and inspects a Pod of the namespace headlamp-site that has printed TEXT.
// usage: node headlamp.mjs HOST ADDRESS POD TEXT SCREENSHOT
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { launch, newPage } from '../../e2e/ui/browser.js';

const [host, address, pod, text, screenshot] = process.argv.slice(2);
const browser = await launch([`--host-resolver-rules=MAP ${host} ${address}, MAP * ~NOTFOUND`]);
const page = await newPage(browser, { viewport: { width: 1920, height: 1080 } });
page.setDefaultTimeout(120_000);

const open = (path) => page.goto(`http://${host}/c/main/${path}`);
const row = (pattern, state) => page.getByRole('row').filter({ hasText: pattern }).first().waitFor({ state });
const terminal = (pattern) => page.locator('.xterm-rows').filter({ hasText: pattern }).waitFor();

async function logIn() {
  await page.goto(`http://${host}/`);
  await page.locator('#token').fill(readFileSync(0, 'utf8'));
  await page.getByRole('button', { name: 'Authenticate' }).click();
  await page.getByLabel('Disable guided tooltips').check();
  await page.getByLabel("Don't show again").check();
  await page.keyboard.press('Escape');
  await page.getByRole('heading', { name: 'Overview' }).waitFor();
}

/** Returns a list that collects failed requests. Headlamp probes for alpha and beta APIs, so they may be missing. */
function collectFailures() {
  const failures = [];
  page.on('response', (response) => {
    const isProbe = response.status() === 404 && /\/v1(alpha|beta)\d$/.test(response.url());
    if (response.status() >= 400 && !isProbe) failures.push(`${response.status()} ${response.url()}`);
  });
  return failures;
}

async function checkLists() {
  await open('nodes');
  await row(/m1.*Yes.*control-plane/);
  await open('deployments?namespace=headlamp-site');
  await row(/site.*1\/1/);
  await open('pods?namespace=headlamp-site');
  await row(new RegExp(`${pod}.*Running.*[1-9][\\d.]* [KM]i`));
}

async function checkWatch() {
  const kubectl = (...words) => execFileSync('kubectl', [...words, 'configmap', text, '-n', 'headlamp-site']);
  const watch = page.waitForEvent('websocket', (socket) => /configmaps|wsMultiplexer/.test(socket.url()));
  await open('configmaps?namespace=headlamp-site');
  await watch;
  kubectl('create');
  await row(text);
  kubectl('delete');
  await row(text, 'detached');
}

async function checkLogAndShell() {
  await open(`pods/headlamp-site/${pod}`);
  await page.getByRole('button', { name: 'Show Logs' }).click();
  await terminal(text);
  await open(`pods/headlamp-site/${pod}`);
  await page.getByRole('button', { name: 'Attach' }).click();
  await terminal('Any new output');
  await open(`pods/headlamp-site/${pod}`);
  await page.getByRole('button', { name: 'Terminal / Exec' }).click();
  await terminal(/bash-[\d.]+#|:\/#/);
  await page.keyboard.type('echo $((6 * 7)) $TEXT\n');
  await terminal(`42 ${text}`);
}

try {
  await logIn();
  const failures = collectFailures();
  await checkLists();
  await checkWatch();
  await checkLogAndShell();
  assert.deepEqual(failures, []);
} finally {
  await page.screenshot({ path: screenshot });
  await browser.close();
}
