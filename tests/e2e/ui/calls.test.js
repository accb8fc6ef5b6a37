// Real calls between Pods: their map, live and at a past moment, and the same rows in `kubus top calls`.
import assert from 'node:assert/strict';
import { apply, createUser, deployment, eventually, get, kubus, kubusAs, newest, object } from './cluster.js';
import { uiTest } from './tab.js';

function program(name, script) {
  const container = { image: 'kubus.local/web:1', imagePullPolicy: 'Never', command: ['/bin/sh', '-c', script] };
  return deployment(name, container, { nodeSelector: { 'kubernetes.io/hostname': 'server' } });
}

const service = (name, targetPort) =>
  object('Service', name, { spec: { selector: { app: 'shelves' }, ports: [{ port: 80, targetPort }] } });

uiTest('the map marks failing calls, and the slider shows them as they were', async (ui) => {
  const shelves = program('shelves', 'echo ok >/www/index.html; exec httpd -f -p 8080 -h /www');
  await apply('depot', [object('Namespace', 'depot'), shelves, service('stock', 8080)]);
  await apply('vault', [object('Namespace', 'vault'), shelves, service('gold', 8080)]);
  ui.cleanups.push(() => kubus('delete', 'namespace', 'depot', 'vault'));
  await createUser('dora', '--role', 'view', '-n', 'depot');
  for (const namespace of ['depot', 'vault'])
    await kubus('rollout', 'status', 'deployment/shelves', '-n', namespace, '--timeout', '2m');
  await apply('depot', [program('picker', 'while sleep 0.2; do wget -qO- stock; wget -qO- gold.vault; done')]);

  const tab = await ui.open('dora', '/ui/calls?ns=depot');
  const [map, table] = [tab.find('list', 'Map'), tab.find('table')];
  const gold = (await get('service/gold', '-n', 'vault')).spec.clusterIP;
  await tab.shows(map, 'picker Caller', 'shelves Answers', `${gold}:80 Answers`);
  await tab.shows(table, 'OK picker → stock:80');
  assert.doesNotMatch(await kubusAs('dora', 'top', 'calls', '-n', 'depot', '-o', 'json'), /gold|vault/);
  assert.match(await kubus('top', 'calls', 'deploy/picker', '-A'), /depot +deployment\/picker +gold\.vault:80 .* ok/);
  await assert.rejects(kubusAs('dora', 'top', 'calls', '-n', 'vault'), /forbidden|may not|cannot/i);

  await apply('depot', [service('stock', 8081)]);
  const changed = await newest();
  await tab.shows(map, 'shelves Calls to it fail');
  await tab.shows(table, 'Failing picker → stock:80', 'connections from picker to stock are refused');
  const top = (...more) => kubusAs('dora', 'top', 'calls', 'shelves', '-n', 'depot', ...more);
  await eventually(async () => assert.match(await top(), /stock:80 .* refused .* failing/));

  await tab.visit(`/ui/calls?ns=depot&at=${changed}`);
  await tab.shows(map, 'shelves Answers');
  assert.match(await top('--at', String(changed)), /stock:80 .* ok/);
  await tab.find('link', 'shelves', map).click();
  await tab.shows(tab.find('heading', /shelves/), 'Deployment');
});
