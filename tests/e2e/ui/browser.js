// Starts Debian's Chromium and logs in to the dashboard. Shared by the tests, the screenshots and the benchmark.
import { readFileSync } from 'node:fs';
import { chromium } from 'playwright-core';

/** Starts a headless Chromium that makes no requests of its own. */
export function launch(args = []) {
  return chromium.launch({ executablePath: '/usr/bin/chromium', args: ['--disable-gpu', '--disable-quic', ...args] });
}

/** Returns the API's address and the token in a kubeconfig of `kubus user create`. */
export function account(kubeconfig) {
  const text = readFileSync(kubeconfig, 'utf8');
  const entry = (key) => text.match(new RegExp(`^ *${key}: "?([^"\\n]*)`, 'm'))?.[1];
  return { server: entry('server'), token: entry('token') };
}

/** Returns a page with a session of its own. It accepts the cluster's certificate. `options` are Playwright's. */
export async function newPage(browser, options = {}) {
  const viewport = { width: 1440, height: 900 };
  const context = await browser.newContext({ viewport, ignoreHTTPSErrors: true, ...options });
  return context.newPage();
}

/** Opens a path of the gateway, such as `/ui/timeline`, and logs in. Returns when the login form is gone. */
export async function logIn(page, { server, token }, path = '/ui/') {
  await page.goto(server + path);
  const field = page.getByLabel(/token/i).and(page.locator('input, textarea'));
  await field.fill(token);
  await field.press('Enter');
  await field.waitFor({ state: 'detached' });
}
