// The page of a Compose project with real Pods, for the users of its namespace.
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createUser, eventually, get, kubus, kubusAs, run, scratch } from './cluster.js';
import { uiTest } from './tab.js';

const folder = scratch('notes');
const git = (...args) => run('git', ['-C', folder, '-c', 'user.name=nia', '-c', 'user.email=nia@example.com', ...args]);

/** Commits and releases a version of the project. Returns the commit. */
async function release(version) {
  const common = {
    image: 'kubus.local/web:1',
    pull_policy: 'never',
    stop_grace_period: '1s',
    environment: { VERSION: version },
    deploy: { placement: { constraints: ['node.hostname == server'] } },
  };
  const web = {
    ...common,
    entrypoint: ['httpd', '-f', '-p', '8080'],
    restart: 'always',
    volumes: ['data:/data'],
    depends_on: { migrate: { condition: 'service_completed_successfully' } },
  };
  const services = { migrate: { ...common, entrypoint: ['sh', '-c', ':'] }, web };
  writeFileSync(`${folder}/compose.yaml`, JSON.stringify({ services, volumes: { data: {} } }));
  await git('add', '.');
  await git('commit', '-m', version);
  await kubusAs('nia', 'compose', 'up', '-f', `${folder}/compose.yaml`);
  return (await git('rev-parse', 'HEAD')).slice(0, 7);
}

uiTest('an application has a page, and each release one row and one undo', async (ui) => {
  await createUser('nia', '--role', 'edit', '-n', 'notes', '--create-namespace');
  await createUser('val', '--role', 'view', '-n', 'notes');
  ui.cleanups.push(() => kubus('delete', 'namespace/notes'));
  mkdirSync(folder);
  await git('init');
  const [first, second] = [await release('one'), await release('two')];

  let tab;
  for (const user of ['val', 'nia']) {
    tab = await ui.open(user);
    const rows = tab
      .find('region', 'Recent changes')
      .getByRole('listitem')
      .filter({ hasText: /nia [a-z]+ed / });
    await tab.shows(rows, `nia released notes ${second}`, `nia released notes ${first}`);
    assert.equal(await rows.count(), 2);
    await tab.find('link', /notes/, tab.find('region', 'Applications')).click();
    await tab.shows(tab.main, 'Compose project notes Healthy');
    await tab.shows(tab.find('region', 'Workloads'), 'web Ready, 1/1');
    await tab.shows(tab.find('region', 'Jobs'), 'migrate', 'Succeeded');
    await tab.shows(tab.find('region', 'Volumes'), 'data No backup on record');
    await tab.shows(tab.find('region', 'Releases'), `${first} by nia`, `${second} by nia`, 'rolled out');
  }

  const saved = new Date().toISOString();
  await kubus('annotate', 'pvc', '--all', '-n', 'notes', `kubus.io/backup-saved-at=${saved}`);
  await tab.shows(tab.find('region', 'Volumes'), 'Backed up');

  const newest = tab.find('region', 'Releases').getByRole('listitem').filter({ hasText: second });
  await tab.find('button', 'Undo', newest).click();
  await tab.confirmUndo('Deployment web');
  await tab.shows(newest, 'undone');
  await eventually(async () =>
    assert.match(JSON.stringify((await get('deployment/web', '-n', 'notes')).spec), /"one"/),
  );
});
