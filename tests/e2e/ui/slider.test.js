// Wherever the slider stands, a view equals the CLI's answer for that revision.
import assert from 'node:assert/strict';
import { parse } from 'yaml';
import { events, eventually, get, kubus, newest } from './cluster.js';
import { uiTest } from './tab.js';

const SEED = Number(process.env.KUBUS_UI_SEED ?? 1);
const ROUNDS = 6;

/** Returns a generator of numbers in [0, 1). */
function random(seed) {
  let state = seed * 7919;
  return () => {
    state = (state * 48271) % 2147483647;
    return state / 2147483647;
  };
}

/**
 * Moves the slider to random places, and repeats `compare(revision)` until it passes. Every other move drags the
 * handle. The others step onto one of the events or just before it, where a view that is off by one differs.
 */
async function compareAtRandom(tab, changes, compare) {
  const next = random(SEED);
  const path = new URL(tab.page.url());
  for (let round = 0; round < ROUNDS; round++) {
    let revision = changes[Math.floor(next() * changes.length)].revision - Math.round(next());
    if (round % 2 === 0) {
      path.searchParams.set('at', revision + 1);
      await tab.visit(path.href);
      await tab.slider.press('ArrowLeft');
    } else {
      const track = await tab.slider.locator('..').boundingBox();
      await tab.slider.hover();
      await tab.page.mouse.down();
      // The first move leaves the handle, in case the target is where it stands.
      for (const fraction of [0, 1, 0.1 + 0.8 * next()])
        await tab.page.mouse.move(track.x + fraction * track.width, track.y);
      await tab.page.mouse.up();
      await tab.settled();
      revision = await tab.revision();
    }
    await tab.settled(revision);
    assert.equal(await tab.revision(), revision);
    await compare(String(revision));
  }
}

const equalSoon = (read, expected) => eventually(async () => assert.deepEqual(await read(), expected));

uiTest('a table equals `kubus get --at`', async (ui) => {
  const tab = await ui.open('carol', '/ui/objects/pods?ns=shop');
  const rows = () =>
    tab.main
      .locator('tbody tr')
      .evaluateAll((all) => all.map((row) => [...row.cells].slice(0, 3).map((cell) => cell.textContent)));
  await compareAtRandom(tab, await events('pods', '-n', 'shop'), async (at) => {
    const lines = (await kubus('get', 'pods', '-n', 'shop', '--at', at)).split('\n').filter(Boolean).slice(1);
    await equalSoon(
      rows,
      lines.map((line) => line.split(/ {2,}/).slice(0, 3)),
    );
  });
});

uiTest("an object's YAML equals `kubus get --at`", async (ui) => {
  const tab = await ui.open('carol', '/ui/object/deployments.apps/shop/search');
  const shown = async () => parse((await tab.find('list', 'YAML').locator('code').allTextContents()).join('\n'));
  await compareAtRandom(tab, await events('deployment/search', '-n', 'shop'), async (at) => {
    const { items } = await get('deployments', '-n', 'shop', '--at', at);
    const expected = items.find((item) => item.metadata.name === 'search') ?? null;
    if (expected) delete expected.metadata.managedFields;
    await equalSoon(shown, expected);
  });
});

uiTest("the overview's problems equal `kubus get problems --at`", async (ui) => {
  const tab = await ui.open('carol', '/ui/?problems=all');
  const cards = tab.find('region', 'Problems').getByRole('article');
  const subjects = async () =>
    (
      await cards.evaluateAll((all) =>
        all.map((card) => card.querySelector('a')?.pathname.split('/').slice(-2).join('/')),
      )
    ).sort();
  await compareAtRandom(tab, await events('problems', '-A'), async (at) => {
    const { items } = await get('problems', '-A', '--at', at);
    await equalSoon(subjects, items.map((item) => `${item.metadata.namespace}/${item.spec.subject.name}`).sort());
  });
});

uiTest("keys step through people's changes, compare, search and return to live", async (ui) => {
  const changes = (await events('-n', 'payments', '--people')).map((event) => event.revision);
  const tab = await ui.open('carol', '/ui/?ns=payments');
  const { keyboard } = tab.page;
  for (const [key, index] of [
    ['[', -1],
    ['[', -2],
    ['[', -3],
    [']', -2],
  ]) {
    await keyboard.press(key);
    await tab.settled(changes.at(index));
  }
  await tab.page.waitForURL(new RegExp(`at=${changes.at(-2)}`));
  await tab.page.reload();
  await tab.settled(changes.at(-2));
  await keyboard.press('c');
  await tab.shows(tab.main, 'Difference', 'bob restarted deployment/billing');
  await keyboard.press('c');
  const revision = await newest();
  await keyboard.press('l');
  await eventually(async () => assert.ok((await tab.revision()) >= revision));

  await keyboard.press('/');
  await tab.find('list', 'Matches').waitFor({ state: 'attached' });
  await keyboard.type('ledger');
  await tab.shows(tab.find('list', 'Matches').getByRole('link').first(), 'ledger');
  await keyboard.press('Enter');
  await tab.shows(tab.main.getByRole('heading', { level: 1 }), 'ledger');

  await tab.visit('/ui/?ns=payments');
  const undo = tab.find('button', /^Undo/, tab.find('region', 'Recent changes')).first();
  const focused = () => undo.evaluate((button) => button === document.activeElement);
  for (let presses = 0; !(await focused()); presses++) {
    assert.ok(presses < 100, "Tab doesn't reach the undo button");
    await keyboard.press('Tab');
  }
  await keyboard.press('Enter');
  await tab.find('dialog', /^Undo/).waitFor();
  await keyboard.press('Escape');
  await tab.find('dialog', /^Undo/).waitFor({ state: 'detached' });
  assert.ok(await focused(), 'a closed dialog returns the focus');
});

uiTest('Play replays the history up to live', async (ui) => {
  const [first] = await events('-n', 'shop');
  const tab = await ui.open('carol', `/ui/?at=${first.revision}`);
  await tab.find('button', 'Play').click();
  await eventually(async () => assert.ok((await tab.revision()) > first.revision));
  await tab.find('button', 'Back to live').waitFor();
  await tab.find('combobox', 'Speed').selectOption('3600');
  await tab.find('button', 'Back to live').waitFor({ state: 'detached' });
});
