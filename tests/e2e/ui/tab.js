// A browser tab for tests. Every test fails on an uncaught error, a violation of the Content-Security-Policy, a dialog
// of the browser or a request to another origin, and then prints what its tabs show.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { after, test } from 'node:test';
import { account, launch, logIn, newPage } from './browser.js';
import { eventually, kubeconfig, patience } from './cluster.js';

let browser;
let addressMonitor;
const addressChanges = [];
after(async () => {
  addressMonitor?.kill();
  await (await browser)?.close();
});

function startBrowser() {
  addressMonitor = spawn('ip', ['monitor', 'address']);
  addressMonitor.stdout.on('data', (text) => addressChanges.push(String(text)));
  return launch();
}

/** Runs in the page: copies every response's body to `window.received`, also those of streams that never end. */
function recordBodies() {
  const original = window.fetch;
  window.received = [];
  window.fetch = async (...args) => {
    const response = await original(...args);
    const entry = { url: response.url, body: '' };
    window.received.push(entry);
    const write = (text) => {
      entry.body += text;
    };
    const copy = response.clone().body?.pipeThrough(new TextDecoderStream());
    copy?.pipeTo(new WritableStream({ write })).catch(() => {});
    return response;
  };
}

class Tab {
  requests = [];
  faults = [];
  console = [];

  constructor(page) {
    this.page = page;
    this.main = page.getByRole('main');
    this.slider = page.getByRole('slider', { name: 'Time' });
    this.connection = page.getByRole('status', { name: 'Connection' });
    page.setDefaultTimeout(patience);
    page.on('request', (request) => this.requests.push(request.url()));
    page.on('pageerror', (error) => this.faults.push(error.stack ?? String(error)));
    page.on('dialog', (dialog) => this.faults.push(`a dialog: ${dialog.message()}`) && dialog.dismiss());
    page.on('console', (message) => message.type() === 'error' && this.console.push(message.text()));
  }

  /** Returns the element with this role, and this entire accessible name or one that matches a pattern. */
  find(role, name, within = this.page) {
    return within.getByRole(role, { name, exact: true });
  }

  /** Waits until an element's text contains all the texts. */
  shows(element, ...texts) {
    return eventually(async () => {
      const shown = (await element.allInnerTexts()).join('\n').replace(/\s+/g, ' ');
      for (const text of texts) assert.ok(shown.includes(text), `${element} lacks "${text}": ${shown}`);
    });
  }

  /** Waits until the view has read everything, at this revision if one is given. */
  async settled(revision) {
    await this.page.locator(`main[aria-busy=false]${revision ? `[data-revision="${revision}"]` : ''}`).waitFor();
    assert.equal(await this.page.getByText("This view couldn't be drawn").count(), 0);
  }

  /** Waits until the page has received the events up to a revision, and no read is left, also in the background. */
  async idle(revision) {
    await eventually(async () => assert.ok(Number(await this.slider.getAttribute('aria-valuemax')) >= revision));
    await this.page.locator('main[data-reading=false]').waitFor();
  }

  /** Goes to an address of the page as Back and Forward do, which is faster than loading it. */
  async visit(path) {
    await this.page.evaluate(async (href) => {
      history.pushState(null, '', href);
      dispatchEvent(new PopStateEvent('popstate'));
      await new Promise(requestAnimationFrame);
    }, path);
    await this.settled();
  }

  async revision() {
    return Number(await this.slider.getAttribute('aria-valuenow'));
  }

  /** Returns the `url` and `body` of each response since the page was loaded. Needs the option `record`. */
  received() {
    return this.page.evaluate(() => window.received);
  }

  /** Executes the plan of the open undo dialog, after checking that it has these texts. */
  async confirmUndo(...texts) {
    const dialog = this.find('dialog', /^Undo/);
    await this.shows(dialog, ...texts);
    await this.find('button', /^Undo (this change|the entire command)( and restart)?$/, dialog).click();
    await this.shows(dialog, 'Undone at revision');
    await this.find('button', 'Done', dialog).click();
  }

  check() {
    const origins = new Set(this.requests.filter((url) => !url.startsWith('data:')).map((url) => new URL(url).origin));
    const violations = this.console.filter((text) => text.includes('Content Security Policy'));
    assert.deepEqual([...this.faults, ...violations], []);
    assert.ok(origins.size <= 1, `requests to several origins: ${[...origins]}`);
  }

  async describe() {
    const text = await this.page
      .locator('main, dialog, .frame-notice')
      .allInnerTexts()
      .then((texts) => texts.join('\n'))
      .catch(String);
    return [
      `== ${this.page.url()}`,
      text.replace(/\s*\n\s*/g, ' | ').slice(0, 6000),
      '== console',
      ...this.console,
      ...this.faults,
    ].join('\n');
  }
}

/** What one test has opened. Everything ends with the test. */
class Fixture {
  tabs = [];
  cleanups = [];

  /** Returns a page with a session of its own, without the checks of a tab. */
  async page(options) {
    browser ??= startBrowser();
    const page = await newPage(await browser, options);
    this.cleanups.push(() => page.context().close());
    return page;
  }

  /** Returns an empty tab. */
  async blank({ record, ...options } = {}) {
    const tab = new Tab(await this.page(options));
    if (record) await tab.page.addInitScript(recordBodies);
    this.tabs.push(tab);
    return tab;
  }

  /** Returns a tab that is logged in at the gateway. */
  async open(user, path = '/ui/', options = {}) {
    const tab = await this.blank(options);
    await logIn(tab.page, account(kubeconfig(user)), path);
    await tab.settled();
    return tab;
  }

  /** Starts `kubus ui`, and returns the link that it prints. */
  async kubusUi(...args) {
    const child = spawn('kubus', ['ui', '--no-open', ...args], { stdio: ['pipe', 'pipe', 'inherit'] });
    const ended = once(child, 'exit');
    this.cleanups.push(() => child.kill() && ended);
    let output = '';
    child.stdout.on('data', (text) => {
      output += text;
    });
    return eventually(() => output.match(/(http:\S+)\n/)?.[1] ?? assert.fail(`kubus ui printed no link: ${output}`));
  }

  /** Serves HTTP on a free port of the loopback address, and returns its origin. */
  async serve(handler) {
    const server = createServer(handler).listen(0, '127.0.0.1');
    this.cleanups.push(() => server.close().closeAllConnections());
    await once(server, 'listening');
    return `http://127.0.0.1:${server.address().port}`;
  }
}

/** Declares a test, whose body gets a Fixture. */
export function uiTest(name, body) {
  test(name, async () => {
    const fixture = new Fixture();
    try {
      await body(fixture);
      for (const tab of fixture.tabs) tab.check();
      const changed = addressChanges.splice(0).join('');
      assert.ok(!changed, `Chromium aborts requests when an address changes; see cluster.sh:\n${changed}`);
    } catch (error) {
      // The reporter prints the error only after the last test, where a shortened log loses it.
      console.log(`== ${name}\n${error.stack}`);
      for (const tab of fixture.tabs) console.log(await tab.describe());
      throw error;
    } finally {
      for (const cleanup of fixture.cleanups.reverse()) await cleanup();
    }
  });
}
