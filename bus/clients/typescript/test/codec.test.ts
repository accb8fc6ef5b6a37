import assert from 'node:assert/strict';
import { test } from 'node:test';
import { objects } from '../src/codec.js';
import { actorToken, token } from '../src/credentials.js';

test('objects survive a round trip', () => {
  const metadata = {
    name: 'a',
    resourceVersion: '7',
    creationTimestamp: '2026-01-31T12:00:00Z',
    labels: { b: '', a: 'é' },
  };
  const ports = [
    { port: 80, targetPort: 'http' },
    { port: 81, targetPort: 8081 },
  ];
  for (const [table, object] of Object.entries({
    ConfigMap: { metadata, immutable: false, binaryData: { k: 'AP8=' } },
    Lease: { metadata, spec: { renewTime: '2026-01-31T12:00:00.000123Z', leaseTransitions: 0 } },
    ServiceSpec: { ports },
    PodSecurityContext: { supplementalGroups: [1, -5_000_000_000] },
  })) {
    assert.deepEqual(objects.decode(table, objects.encode(table, object)), object);
  }
});

test('errors name the field', () => {
  assert.throws(
    () => objects.encode('Pod', { spec: { containers: [{ imag: 'x' }] } }),
    /unknown field Pod.spec.containers\[0\].imag/,
  );
  assert.throws(() => objects.encode('Pod', { spec: { priority: 2 ** 31 } }), /Pod.spec.priority must be an integer/);
  assert.throws(() => objects.encode('Secret', { data: { k: 'plain text' } }), /Secret.data.k must be base64/);
});

test('tokens of subjects are escaped', () => {
  assert.deepEqual(
    [token(''), token('_'), token('a.b/c *é'), actorToken('user:a.b')],
    ['_', '%5F', 'a/b%2Fc%20%2A%C3%A9', 'user:a%2Eb'],
  );
});
