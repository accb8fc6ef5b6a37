// An operator's actions, the page of a node, and the logs and usage of the past.
import assert from 'node:assert/strict';
import { apply, createUser, deployment, events, eventually, get, kubus, newest, object } from './cluster.js';
import { uiTest } from './tab.js';

const ready = (name, namespace) => kubus('rollout', 'status', `deployment/${name}`, '-n', namespace, '--timeout', '2m');
const on = (node) => ({ nodeSelector: { 'kubernetes.io/hostname': node } });
const SAFE = 'The rehearsal opened no problem';
const actionsOf = (tab) => tab.find('button', /^(Restart|Scale|Edit|Delete)$/).allInnerTexts();

async function begin(tab, verb) {
  await tab.find('button', verb).click();
  return tab.find('dialog', new RegExp(`^${verb} `));
}

async function confirm(tab, dialog, verb, ...preview) {
  await tab.shows(dialog, ...preview);
  await tab.find('button', verb, dialog).click();
  await dialog.waitFor({ state: 'detached' });
}

uiTest("actions have a preview, and the user's name and rights", async (ui) => {
  await apply('desk', [object('Namespace', 'desk'), deployment('till')]);
  await createUser('olga', '--role', 'edit', '-n', 'desk');
  await createUser('vera', '--role', 'view', '-n', 'desk');
  await ready('till', 'desk');
  const path = '/ui/workload/deployments.apps/desk/till';
  const till = () => get('deployment/till', '-n', 'desk');
  assert.deepEqual(await actionsOf(await ui.open('vera', path)), []);
  const tab = await ui.open('olga', `${path}?at=${await newest()}`);
  assert.deepEqual(await actionsOf(tab), []);
  await tab.visit(path);
  assert.deepEqual(await actionsOf(tab), ['Restart', 'Scale', 'Edit', 'Delete']);

  await confirm(tab, await begin(tab, 'Delete'), 'Cancel', 'including 1 Pod', 'accepted a dry run', SAFE);
  await confirm(tab, await begin(tab, 'Restart'), 'Restart', 'rollout of 1 Pod', SAFE);
  assert.ok((await till()).spec.template.metadata.annotations['kubectl.kubernetes.io/restartedAt']);

  const edit = await begin(tab, 'Edit');
  const editor = tab.find('textbox', 'Manifest');
  const text = await editor.inputValue();
  await editor.fill(text.replace('replicas:', 'replica:'));
  await tab.shows(tab.find('region', 'Preview'), 'Error', 'replica');
  await kubus('scale', 'deployment/till', '-n', 'desk', '--replicas', '2');
  await editor.fill(text.replace('replicas: 1', 'replicas: 3'));
  await tab.shows(edit, 'Somebody changed spec.replicas');
  await editor.fill(text.replace('image: app:1', 'image: app:2'));
  await confirm(tab, edit, 'Save', 'app:1', 'app:2', SAFE);
  const { spec } = await till();
  assert.deepEqual([spec.replicas, spec.template.spec.containers[0].image], [2, 'app:2']);

  const scale = await begin(tab, 'Scale');
  await tab.find('spinbutton', 'Replicas').fill('-1');
  await tab.shows(scale, 'must be a whole number');
  await tab.find('spinbutton', 'Replicas').fill('0');
  await confirm(tab, scale, 'Scale', 'removes 2 Pods', SAFE);
  await tab.visit('/ui/?ns=desk');
  await tab.shows(tab.main, 'Nothing is running in desk');
  await tab.visit(`/ui/timeline?ns=desk&at=${await newest()}`);
  await tab.find('img', 'Stopped', tab.find('list', 'Workloads and nodes')).waitFor();

  await tab.visit(path);
  await confirm(tab, await begin(tab, 'Delete'), 'Delete');
  await tab.shows(tab.main, 'olga deleted it');
  const written = (await events('-n', 'desk', '--people')).filter(({ user }) => user === 'olga');
  assert.deepEqual(
    written.map(({ type }) => type),
    ['modified', 'modified', 'modified', 'deleted'],
  );
});

uiTest('Pods are found and sorted, and a drain waits for a budget', async (ui) => {
  const pod = (name, cpu) =>
    object('Pod', name, {
      spec: deployment(name, { resources: { requests: { cpu } } }, on('hollow-4')).spec.template.spec,
    });
  const budget = { apiVersion: 'policy/v1', spec: { minAvailable: 1, selector: { matchLabels: { app: 'guarded' } } } };
  await apply('yard', [
    object('Namespace', 'yard'),
    deployment('guarded', {}, on('hollow-4')),
    object('PodDisruptionBudget', 'keep', budget),
    pod('lone-9', '900m'),
    pod('lone-10', '200m'),
  ]);
  await ready('guarded', 'yard');
  const tab = await ui.open('carol', '/ui/objects/pods?ns=yard&q=lone');
  const startsWith = (...names) =>
    eventually(async () =>
      assert.deepEqual((await tab.main.getByRole('table').getByRole('link').allInnerTexts()).slice(0, 2), names),
    );
  await tab.find('button', 'Name').click();
  await startsWith('lone-9', 'lone-10');
  await tab.find('button', 'Name').click();
  await startsWith('lone-10', 'lone-9');

  await tab.page.keyboard.press('/');
  await tab.find('textbox', 'Name').fill('guarded-');
  await tab.find('link', /Pod in yard/).click();
  await tab.find('link', /^Node hollow-4/).click();
  await tab.find('button', 'CPU request').dblclick();
  await startsWith('lone-9', 'lone-10');

  const cordoned = async () => Boolean((await get('node/hollow-4')).spec.unschedulable);
  await confirm(tab, await begin(tab, 'Cordon'), 'Cordon', 'no new Pods');
  assert.ok(await cordoned());
  await confirm(tab, await begin(tab, 'Uncordon'), 'Uncordon');
  const drain = await begin(tab, 'Drain');
  await tab.shows(drain, 'Must wait guarded-', 'budget keep', 'No controller replaces it', 'Stays node-exporter');
  await tab.shows(tab.find('region', 'Rehearsal'), 'found problems', 'keep');
  assert.ok(await tab.find('button', 'Drain', drain).isDisabled());
  assert.deepEqual(
    [
      await cordoned(),
      (await get('pods', '-n', 'yard')).items.filter(({ metadata }) => !metadata.deletionTimestamp).length,
    ],
    [false, 3],
  );
  await drain.getByRole('checkbox').check();
  await tab.find('button', 'Drain', drain).click();
  await tab.shows(drain, 'Gone lone-9', 'Must wait guarded-');
  await kubus('delete', 'pdb/keep', '-n', 'yard');
  await confirm(tab, drain, 'Done', 'The node is drained');
  const { items } = await get('pods', '-A', '--field-selector', 'spec.nodeName=hollow-4');
  assert.deepEqual(
    items.map(({ metadata }) => metadata.ownerReferences[0].kind),
    ['DaemonSet'],
  );
  await kubus('uncordon', 'hollow-4');
  await kubus('delete', 'namespace/yard');
});

uiTest('logs and usage follow the slider', async (ui) => {
  const saying = (word) =>
    deployment(
      'voice',
      {
        image: 'kubus.local/web:1',
        imagePullPolicy: 'Never',
        command: ['/bin/sh', '-c', `echo ${word}; exec sleep 3600`],
      },
      on('server'),
    );
  await apply('stage', [object('Namespace', 'stage'), saying('overture')]);
  const path = '/ui/workload/deployments.apps/stage/voice';
  const tab = await ui.open('carol', path);
  const log = tab.find('log', 'Log');
  await tab.shows(log, 'overture');
  await kubus('patch', 'deployment/voice', '-n', 'stage', '-p', '{"metadata": {"labels": {"act": "1"}}}');
  const then = await newest();
  await apply('stage', [saying('finale')]);
  await tab.shows(log, 'finale');
  await tab.visit(`${path}?at=${then}`);
  await tab.shows(log, 'overture', 'admin changed deployment/voice');

  await tab.visit('/ui/node/nodes/_/server');
  const memory = tab.find('figure', 'Memory');
  await tab.shows(memory, 'iB of ', 'iB at ');
  await tab.visit(`/ui/node/nodes/_/server?at=${(await events('node/server'))[0].revision}`);
  await tab.shows(memory, 'not measured at this moment');
});
