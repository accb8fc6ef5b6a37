// Real requests through haproxy: their charts, their Problem, and the links to the application.
import assert from 'node:assert/strict';
import { apply, createUser, deployment, eventually, kubus, object, scratch } from './cluster.js';
import { uiTest } from './tab.js';

/** The node's address in the tests' own network. */
const NODE = 'http://192.0.2.10';
const INGRESS = '/ui/object/ingresses.networking.k8s.io/kiosk/front';
const ROUTE = '/ui/object/httproutes.gateway.networking.k8s.io/kiosk/side';
const WORKLOAD = '/ui/workload/deployments.apps/kiosk/till';
const SERVER = `mkdir -p /www/cgi-bin; cd /www/cgi-bin
printf '#!/bin/sh\\nprintf "HTTP/1.0 %s Status\\\\r\\\\nContent-Length: 0\\\\r\\\\n\\\\r\\\\n"' $ANSWER >pay
chmod +x pay; exec httpd -f -p 8080 -h /www`;

function till(status) {
  const env = [{ name: 'ANSWER', value: status }];
  const container = { image: 'kubus.local/web:1', imagePullPolicy: 'Never', command: ['/bin/sh', '-c', SERVER], env };
  return deployment('till', container, { nodeSelector: { 'kubernetes.io/hostname': 'server' } });
}

function routes() {
  const backend = { service: { name: 'till', port: { number: 8080 } } };
  const rules = [{ http: { paths: [{ path: '/cgi-bin/pay', pathType: 'Prefix', backend }] } }];
  const apiVersion = 'gateway.networking.k8s.io/v1';
  const listeners = [{ name: 'http', protocol: 'HTTP', port: 8088 }];
  const backendRefs = [{ name: 'till', port: 8080 }];
  return [
    object('Service', 'till', { spec: { selector: { app: 'till' }, ports: [{ port: 8080 }] } }),
    object('Ingress', 'front', { apiVersion: 'networking.k8s.io/v1', spec: { rules } }),
    object('Gateway', 'door', { apiVersion, spec: { gatewayClassName: 'kubus', listeners } }),
    object('HTTPRoute', 'side', { apiVersion, spec: { parentRefs: [{ name: 'door' }], rules: [{ backendRefs }] } }),
  ];
}

/** Waits until both routes answer, and then sends requests until the test ends. */
async function startLoad(ui) {
  const urls = [`${NODE}/cgi-bin/pay`, `${NODE}:8088/cgi-bin/pay`];
  for (const url of urls) await eventually(async () => assert.equal((await fetch(url)).status, 200));
  const timer = setInterval(() => Promise.allSettled(urls.map((url) => fetch(url))), 100);
  ui.cleanups.push(() => clearInterval(timer));
}

async function assertNoCharts(tab) {
  await tab.idle(0);
  assert.equal(await tab.find('region', 'Requests').count(), 0);
}

uiTest('requests are drawn, and a release that fails them is a problem', async (ui) => {
  await apply('kiosk', [object('Namespace', 'kiosk'), till('200')]);
  ui.cleanups.push(() => kubus('delete', 'ingress/front', 'httproute/side', '-n', 'kiosk'));
  await createUser('kim', '--role', 'edit', '-n', 'kiosk');
  await kubus('rollout', 'status', 'deployment/till', '-n', 'kiosk', '--timeout', '2m');
  await apply('kiosk', routes());
  const tab = await ui.open('kim', WORKLOAD);
  for (const url of [`${NODE}/cgi-bin/pay`, `${NODE}:8088/`])
    assert.equal(await tab.find('link', url).getAttribute('href'), url);
  await assertNoCharts(tab);

  await startLoad(ui);
  const errors = tab.find('figure', 'Errors (5xx)');
  await tab.shows(errors, '(5xx) 0 %');
  await tab.visit('/ui/?ns=kiosk');
  await tab.find('button', 'What was checked?').click();
  await tab.shows(tab.find('region', 'Checks'), 'Checked', 'Not checked');

  await apply('kiosk', [till('500')], 'kim');
  await tab.shows(tab.find('region', 'Problems'), 'Ingress kiosk/front', 'HTTPRoute kiosk/side', 'Requests failing');
  await tab.shows(tab.main, '2 open problems');
  for (const path of [INGRESS, ROUTE, WORKLOAD]) {
    await tab.visit(path);
    await tab.shows(tab.find('region', 'Problem'), 'Where', 'kim changed Deployment till');
    await eventually(async () => assert.match(await errors.innerText(), /peak [1-9]/));
    await tab.find('button', /kim changed deployment\/till/, errors).waitFor();
    await tab.shows(tab.find('figure', 'Rate'), '/s');
    await tab.shows(tab.find('figure', 'Latency (p95)'), 'median');
  }

  await kubus('export', scratch('kiosk.kubus'));
  const file = await ui.blank();
  await file.page.goto(await ui.kubusUi('--file', scratch('kiosk.kubus')));
  await file.settled();
  await file.visit(INGRESS);
  await file.find('link', `${NODE}/cgi-bin/pay`).waitFor();
  await assertNoCharts(file);
});
