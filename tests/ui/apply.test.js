import assert from 'node:assert/strict';
import { get, kubus } from './cluster.js';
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

  await editor.fill(manifest('replicas: 2'));
  await tab.shows(result, 'ConfigMap wishlist', 'Deployment wishlist');
  await button.click();
  await tab.shows(result, 'What happened', '2/2');
  assert.match(await kubus('history', 'deployment/wishlist', '-n', 'shop'), /ann created/);

  await tab.find('button', 'Undo', result).click();
  await tab.confirmUndo('Delete ConfigMap wishlist', 'Delete Deployment wishlist');
  await assert.rejects(get('configmap/wishlist', '-n', 'shop'), /not found/);
});
