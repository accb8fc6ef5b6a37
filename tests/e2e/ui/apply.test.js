import assert from 'node:assert/strict';
import { apply, createUser, get, kubus, object } from './cluster.js';
import { uiTest } from './tab.js';

const manifest = (replicas) => `apiVersion: v1
kind: ConfigMap
metadata: {name: wishlist}
data: {SIZE: "20"}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: wishlist}
spec:
  ${replicas}
  selector: {matchLabels: {app: wishlist}}
  template:
    metadata: {labels: {app: wishlist}}
    spec:
      nodeSelector: {pool: general}
      containers: [{name: app, image: wishlist:1}]
`;

uiTest('Apply reports errors by line, applies, and undoes it all', async (ui) => {
  const tab = await ui.open('ann', '/ui/apply?ns=shop');
  const editor = tab.find('textbox', 'Manifest');
  const button = tab.find('button', 'Apply');
  const result = tab.find('region', 'Result');
  for (const [line, text] of [
    ['replicas: 2: 3', ''],
    ['replicsa: 2', 'replicsa'],
    ['replicas: -1', 'replicas'],
  ]) {
    await editor.fill(manifest(line));
    await tab.shows(tab.find('list', 'Errors and warnings'), 'line 10', text);
    assert.ok(await button.isDisabled(), line);
  }
  await assert.rejects(get('configmap/wishlist', '-n', 'shop'), /not found/);

  const rehearsal = tab.find('region', 'Rehearsal');
  await editor.fill(manifest('replicas: 2').replace('pool: general', 'pool: none'));
  await tab.shows(rehearsal, 'found problems', 'deployment/wishlist');

  await editor.fill(manifest('replicas: 2'));
  await tab.shows(result, 'ConfigMap wishlist', 'Deployment wishlist');
  await tab.shows(rehearsal, 'opened no problem');
  await button.click();
  await tab.shows(result, 'What happened', '2/2');
  assert.match(await kubus('history', 'deployment/wishlist', '-n', 'shop'), /ann created/);

  await tab.find('button', 'Undo', result).click();
  await tab.confirmUndo('Delete ConfigMap wishlist', 'Delete Deployment wishlist');
  await assert.rejects(get('configmap/wishlist', '-n', 'shop'), /not found/);
});

uiTest('the undo of one change of a command says that it deletes the namespace too', async (ui) => {
  await createUser('fay', '--role', 'cluster-admin');
  await apply('fresh', [object('Namespace', 'fresh'), object('ConfigMap', 'settings')], 'fay');
  const tab = await ui.open('fay', '/ui/?ns=fresh');
  const row = tab.find('region', 'Recent changes').getByRole('listitem').filter({ hasText: 'configmap/settings' });
  await tab.shows(row, 'part of a larger command');
  await tab.find('button', 'Undo all', row).click();
  await tab.confirmUndo(
    "Undo fay's entire command",
    'including the entire namespace fresh',
    'Delete Namespace fresh',
    'Delete ConfigMap settings',
  );
});
