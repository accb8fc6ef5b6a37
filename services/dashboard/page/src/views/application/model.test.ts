import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Overview } from '../../core/overview';
import type { KubeObject } from '../../core/types';
import { applicationsOf, lastBackupOf, standingOf } from './model';

function object(kind: string, name: string, spec = {}, metadata = {}): KubeObject {
  return { apiVersion: 'v1', kind, metadata: { name, namespace: 'shop', ...metadata }, spec };
}

const HELM = { annotations: { 'meta.helm.sh/release-name': 'pg' }, labels: { 'app.kubernetes.io/instance': 'pg' } };
const OBJECTS = [
  object('Ingress', 'front', { defaultBackend: { service: { name: 'web' } } }),
  object('Service', 'web', { selector: { app: 'web' } }),
  object('Service', 'outside'),
  object('Deployment', 'web', { template: { metadata: { labels: { app: 'web' } } } }),
  object('StatefulSet', 'db', { volumeClaimTemplates: [{ metadata: { name: 'data' } }] }, HELM),
  object('PersistentVolumeClaim', 'data-db-0', {}, { labels: HELM.labels }),
  object('PersistentVolumeClaim', 'data-db-old-0'),
];

test('an application has the Services, routes and claims of its workloads', () => {
  const found = applicationsOf(OBJECTS).map(
    (one) => `${one.type} ${one.name}: ${one.objects.map((o) => o.metadata.name)}`,
  );
  assert.deepEqual(found, ['workload web: web,web,front', 'helm pg: db,data-db-0']);
});

test('the problem of a route counts only for its application', () => {
  const problems = [{ subject: { kind: 'Ingress', namespace: 'shop', name: 'front' } }];
  const overview = { groups: [], problems } as unknown as Overview;
  assert.deepEqual(
    applicationsOf(OBJECTS).map((one) => standingOf(one, overview).health),
    ['problem', 'stopped'],
  );
});

test('a backup from before a claim was created is not its backup', () => {
  const creationTimestamp = '2027-01-02T00:00:00Z';
  const shown = (time: string) =>
    lastBackupOf(
      object(
        'PersistentVolumeClaim',
        'a',
        {},
        { creationTimestamp, annotations: { 'kubus.io/backup-saved-at': time } },
      ),
    );
  assert.deepEqual(['2027-01-03T00:00:00Z', '2027-01-01T00:00:00Z', 'soon'].map(shown), [
    '2027-01-03T00:00:00Z',
    undefined,
    undefined,
  ]);
});
