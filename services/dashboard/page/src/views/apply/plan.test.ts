import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Kind } from '../../core/kinds';
import { type Manifest, parseManifests } from '../../yaml/manifests';
import type { Mapping } from '../../yaml/scalars';
import { apply, check, compareSecret, isSamePlan, type Send, type Step } from './plan';
import { objectionsOf, warningsIn } from './refusals';

const kinds = ['Namespace', 'ConfigMap', 'Secret', 'Pod', 'ServiceAccount'].map((kind): Kind => {
  const plural = `${kind.toLowerCase()}s`;
  const names = { kind, plural, resource: plural, group: '', version: 'v1', apiVersion: 'v1', shortNames: [] };
  return { ...names, namespaced: kind !== 'Namespace', verbs: ['patch'] };
});

const unreadable = async () => undefined;

const object = (kind: string, name: string, rest = '') =>
  `apiVersion: v1\nkind: ${kind}\nmetadata: {name: ${name}}\n${rest}`;

/** Checks documents in namespace shop. `answer` gets "METHOD path?query"; the default is 201. */
async function checked(documents: string[], answer: (request: string) => [number, Mapping] | false) {
  const requests: { line: string; headers: Record<string, string> }[] = [];
  const send: Send = async (method, path, headers = {}) => {
    requests.push({ line: `${method} ${path}`, headers });
    const [code, body] = answer(`${method} ${path}`) || [201, { metadata: { resourceVersion: `${requests.length}` } }];
    return { code, body, warning: '' };
  };
  const steps = await check(parseManifests(documents.join('---\n')).manifests, { send, kinds, namespace: 'shop' });
  return { steps, send, requests };
}

test('refusals are placed at the lines of their fields', () => {
  const text = object('Pod', 'p', 'spec:\n  containers:\n  - name: c\n    imagee: x\n    port: 0\n');
  const pod = parseManifests(text).manifests[0] as Manifest;
  const errors = (status: Mapping) => objectionsOf(pod, 400, status).errors.map((e) => `${e.line} ${e.message}`);
  assert.deepEqual(errors({ message: 'strict decoding error: unknown field "spec.containers[0].imagee"' }), [
    '7 Unknown field "imagee".',
  ]);
  assert.deepEqual(errors({ message: 'spec.containers[0].port: expected a string, got 0' }), [
    '8 port: expected a string, got 0; put the value in quotes.',
  ]);
  assert.deepEqual(
    errors({ details: { causes: [{ field: 'spec.containers[0].image', message: 'Required value' }] } }),
    ['6 spec.containers[0].image is required.'],
  );
  const mismatch = { field: 'spec.containers[0].port', message: 'Invalid value: {"a":"b"}: it does not match' };
  assert.deepEqual(errors({ details: { causes: [mismatch] } }), ['8 port: it does not match.']);
  assert.deepEqual(errors({ message: 'pods "p" is forbidden: quota' }), ['1 pods "p" is forbidden: quota.']);
  assert.deepEqual(warningsIn('299 - "a \\"b\\", c", 299 - "d"'), ['a "b", c', 'd']);
});

test('unknown kinds, repeated objects and names that are paths are refused without a request', async () => {
  const documents = [
    object('Widget', 'w'),
    object('pod', 'p'),
    object('Pod', '..'),
    object('Pod', 'a'),
    object('Pod', 'a'),
  ];
  const { steps, requests } = await checked(documents, () => false);
  assert.deepEqual(
    steps.map(({ errors }) => errors[0]?.line),
    [2, 6, 11, undefined, 19],
  );
  assert.equal(requests.length, 1);
});

test('objects that need others of the manifest pass, and are applied after them', async () => {
  const documents = [
    object('Pod', 'p'),
    object('ServiceAccount', 'a'),
    object('ConfigMap', 'bad'),
    object('Namespace', 'shop'),
  ];
  const { steps, send, requests } = await checked(documents, (request) => {
    if (/shop\/.*dryRun/.test(request)) return [404, { message: 'namespaces "shop" not found' }];
    return request.includes('default/configmaps') && [422, { message: 'invalid' }];
  });
  assert.deepEqual(
    steps.map(({ errors }) => errors.length),
    [0, 0, 1, 0],
  );
  assert.ok(requests.every(({ line }) => /dryRun=All|accessreviews/.test(line)));
  const outcomes = await apply(
    steps.filter(({ errors }) => errors.length === 0),
    send,
    'id',
    unreadable,
  );
  assert.deepEqual(
    outcomes.map(({ step }) => step.manifest.name),
    ['shop', 'a', 'p'],
  );
  assert.ok(requests.slice(-3).every(({ headers }) => headers['Kubectl-Session'] === 'id'));
});

test('only objects with conflicts are forced, and a failure stops the rest', async () => {
  const causes = [{ reason: 'FieldManagerConflict', field: '.data.k', message: 'conflict with "helm" using v1' }];
  const documents = ['a', 'b', 'c'].map((name) => object('ConfigMap', name, 'data: {k: new}\n'));
  const cluster =
    (value: string) =>
    (request: string): [number, Mapping] | false => {
      if (request.startsWith('GET')) return [200, { data: { k: value } }];
      if (request.includes('/a?'))
        return request.includes('force')
          ? [200, { metadata: { resourceVersion: '9' }, data: { k: 'new' } }]
          : [409, { details: { causes } }];
      return request.includes('/b?') && !request.includes('dryRun') && [403, { message: 'quota' }];
    };
  const { steps, send, requests } = await checked(documents, cluster('old'));
  assert.deepEqual(steps[0]?.conflicts, [{ line: 4, path: 'data.k', manager: 'helm' }]);
  assert.ok(isSamePlan(steps, (await checked(documents, cluster('old'))).steps));
  assert.ok(!isSamePlan(steps, (await checked(documents, cluster('newer'))).steps));
  const outcomes = await apply(steps, send, 'id', unreadable);
  assert.deepEqual(
    outcomes.map(({ result }) => result),
    ['changed', 'failed', 'skipped'],
  );
  assert.deepEqual(
    requests.slice(-2).map(({ line }) => line.includes('force')),
    [true, false],
  );
});

test('a Secret that would lose keys gets a warning, and its comparison has no values', async () => {
  const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': 'horse' };
  const { steps, send } = await checked([object('Secret', 's')], (request) => {
    const data: Mapping = request.startsWith('GET') ? { a: 'horse', b: 'horse' } : { a: 'zebra' };
    return [200, { metadata: { annotations }, data, rows: [{ cells: ['s', Object.keys(data).length] }] }];
  });
  assert.match(steps[0]?.warnings[0]?.message ?? '', /has 2 keys and would have 1/);
  const rows = JSON.stringify(await compareSecret(send, steps[0] as Step));
  assert.ok(rows.includes('(hidden, changed)') && !/horse|zebra/.test(rows), rows);
});

test('no request asks for the values of a Secret', async () => {
  const { steps, send, requests } = await checked([object('Secret', 's')], () => [200, {}]);
  await apply(steps, send, 'id', unreadable);
  assert.equal(requests.length, 3);
  assert.ok(
    requests.every(({ line, headers }) => line.includes('includeObject=None') && headers.Accept?.includes('as=Table')),
  );
});

test("a write that changes nothing doesn't get the revision of another writer", async () => {
  const outcome = async (readable: boolean, id: string | undefined) => {
    const { steps, send } = await checked([object('ConfigMap', 'a')], (request) => {
      if (request.startsWith('GET')) return readable ? [200, { metadata: { resourceVersion: '5' } }] : [403, {}];
      return [200, { metadata: { resourceVersion: request.includes('dryRun') ? '5' : '7' } }];
    });
    const [first] = await apply(steps, send, 'ours', async () => id);
    return [first?.result, first?.revision];
  };
  assert.deepEqual(await outcome(true, 'theirs'), ['unchanged', undefined]);
  assert.deepEqual(await outcome(true, undefined), ['unchanged', undefined]);
  assert.deepEqual(await outcome(false, undefined), ['written', undefined]);
  assert.deepEqual(await outcome(false, 'ours'), ['changed', 7]);
});

test('a Secret that was written since the check is another plan', async () => {
  const at = async (resourceVersion: string) =>
    (await checked([object('Secret', 's')], () => [200, { metadata: { resourceVersion } }])).steps;
  assert.ok(isSamePlan(await at('5'), await at('5')));
  assert.ok(!isSamePlan(await at('5'), await at('6')));
});

test('a busy server fails the check, and refuses no object', async () => {
  const result = await checked([object('Pod', 'p')], () => [429, { message: 'too many requests' }]).catch(String);
  assert.equal(result, 'Error: too many requests.');
});
