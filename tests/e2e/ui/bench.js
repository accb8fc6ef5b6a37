// Measures the dashboard for tests/bench/ui.py, and prints one JSON object. All times are taken in the page.
// usage: node bench.js KUBECONFIG_WITH_TOKEN KUBECONFIG_WITH_SERVER LOAD…    LOAD writes until its end, and prints its rate.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { account, launch, newPage } from './browser.js';

const VIEWS = 5;
const SCRUBS = 100;
const WRITES = 100;

const [withToken, withServer, ...load] = process.argv.slice(2);
const { token } = account(withToken);
const { server } = account(withServer);

function percentile(values, share) {
  const sorted = [...values].sort((a, b) => a - b);
  return Math.round(sorted[Math.ceil(share * sorted.length) - 1]);
}

/** Runs in the page, before its own script. */
function prepare(secret) {
  if (!localStorage.getItem('kubus.key')) localStorage.setItem('kubus.token', secret); // the page moves it into cookies
  // Returns the time after the first frame in which the condition holds for <main>.
  window.drawn = (condition) =>
    new Promise((resolve, reject) => {
      const began = performance.now();
      const look = () => {
        const main = document.querySelector('main');
        if (main && condition(main)) setTimeout(() => resolve(performance.now()));
        else if (performance.now() - began > 60_000) reject(new Error(`never drawn: ${condition}`));
        else requestAnimationFrame(look);
      };
      requestAnimationFrame(look);
    });
  // Returns the times when the view is drawn, and when it also has its details.
  window.drawnAndExplained = (condition) =>
    Promise.all([window.drawn(condition), window.drawn((main) => condition(main) && main.ariaBusy !== 'true')]);
  window.firstView = window.drawnAndExplained((main) => main.dataset.revision > 0);
}

/** Opens the overview with an empty cache and a new connection. */
async function openOverview(browser) {
  const page = await newPage(browser);
  await page.addInitScript(prepare, token);
  await page.goto(`${server}/ui/`);
  const ms = await page.evaluate(() => window.firstView);
  await page.getByRole('region', { name: 'Workloads' }).waitFor();
  return { page, ms };
}

/** Returns how long the store needs until it has the outline of the history, which is 0 unless it was just started. */
async function outlineSeconds(request) {
  const began = Date.now();
  const headers = { Authorization: `Bearer ${token}` };
  for (;;) {
    const answer = await request.get(`${server}/history/v1/overview`, { headers, timeout: 0 });
    if (answer.ok()) return Math.round((Date.now() - began) / 100) / 10;
    if (answer.status() !== 504) throw new Error(await answer.text());
  }
}

async function bundleKb(request) {
  let bytes = 0;
  for (const path of ['', 'assets/app.js', 'assets/app.css']) {
    bytes += gzipSync(await (await request.get(`${server}/ui/${path}`)).body()).length;
  }
  return Math.round(bytes / 1000);
}

/** Clicks on the slider, at places that are spread over all of it and never near the last one. */
async function scrub(page) {
  const slider = page.getByRole('slider', { name: 'Time', exact: true });
  const box = await slider.boundingBox();
  const times = [];
  for (let i = 1; i <= SCRUBS; i++) {
    await slider.evaluate((element) => {
      const before = location.search;
      const shows = (main) => location.search !== before && main.dataset.revision === element.ariaValueNow;
      const pressed = new Promise((resolve) => addEventListener('pointerdown', resolve, { once: true, capture: true }));
      window.scrubbed = pressed.then(async ({ timeStamp }) =>
        (await window.drawnAndExplained(shows)).map((ms) => ms - timeStamp),
      );
    });
    await page.mouse.click(box.x + box.width * (0.03 + 0.92 * ((i * 0.618034) % 1)), box.y + box.height / 2);
    times.push(await page.evaluate(() => window.scrubbed));
  }
  await page.getByRole('button', { name: 'Back to live' }).click();
  return times;
}

/** Runs in the page: creates a ConfigMap, and returns the time until the overview names it. */
async function write([name, secret]) {
  const began = performance.now();
  const shown = window.drawn((main) => main.textContent.includes(name));
  const answer = await fetch('/api/v1/namespaces/default/configmaps', {
    method: 'POST',
    headers: { Authorization: `Bearer ${secret}`, 'Content-Type': 'application/json' },
    body: JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } }),
  });
  if (!answer.ok) throw new Error(await answer.text());
  return (await shown) - began;
}

async function writes(page) {
  const times = [];
  for (let i = 0; i < WRITES; i++) {
    await page.waitForTimeout(100 + ((i * 37) % 100));
    times.push(await page.evaluate(write, [`note-${Date.now()}`, token]));
  }
  return times;
}

async function heapMb(page) {
  const session = await page.context().newCDPSession(page);
  return Math.round((await session.send('Runtime.getHeapUsage')).usedSize / 1e6);
}

async function measure(browser, stop) {
  const { request } = await newPage(browser);
  const figures = { 'ui.outline_s': await outlineSeconds(request), 'ui.bundle_kb': await bundleKb(request) };
  const views = [];
  let page;
  for (let i = 0; i < VIEWS; i++) {
    await page?.context().close();
    const opened = await openOverview(browser);
    page = opened.page;
    views.push(opened.ms);
  }
  const scrubs = await scrub(page);
  const live = await writes(page);
  const loading = promisify(execFile)(load[0], load.slice(1), { signal: stop });
  loading.catch(() => {}); // it is awaited below
  const liveUnderLoad = await writes(page);
  await page.getByRole('link', { name: 'Events', exact: true }).click();
  const { per_s } = JSON.parse((await loading).stdout);
  const column = (pairs, index) => pairs.map((pair) => pair[index]);
  return {
    ...figures,
    'ui.first_view_ms': percentile(column(views, 0), 0.5),
    'ui.first_view_explained_ms': percentile(column(views, 1), 0.5),
    'ui.scrub_ms.p50': percentile(column(scrubs, 0), 0.5),
    'ui.scrub_ms.p95': percentile(column(scrubs, 0), 0.95),
    'ui.scrub_explained_ms.p95': percentile(column(scrubs, 1), 0.95),
    'ui.live_ms.p95': percentile(live, 0.95),
    'ui.live_under_load_ms.p95': percentile(liveUnderLoad, 0.95),
    'ui.heap_mb': await heapMb(page),
    'ui.events_per_s': per_s,
  };
}

const browser = await launch();
const ended = new AbortController();
try {
  console.log(JSON.stringify(await measure(browser, ended.signal)));
} finally {
  ended.abort();
  await browser.close();
}
