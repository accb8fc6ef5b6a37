import assert from 'node:assert/strict';
import { test } from 'node:test';
import { differingParts, fieldLabel } from './changes_text';

test('fields of containers have short labels', () => {
  assert.equal(fieldLabel('spec.template.spec.containers[name=web].env[name=PORT].value'), 'env PORT of web');
  assert.equal(fieldLabel('spec.replicas'), 'replicas');
});

test('long values are cut to their difference', () => {
  assert.deepEqual(differingParts('8080', '80B0'), ['8080', '80B0']);
  const image = 'registry.example.com/shop/checkout:';
  assert.deepEqual(differingParts(`${image}2.4`, `${image}2.5`), ['…checkout:2.4', '…checkout:2.5']);
  const file = (port: number) => `${'a = 1\n'.repeat(500)}port = ${port}\n${'b = 2\n'.repeat(500)}`;
  assert.deepEqual(differingParts(file(80), file(81)), ['…port = 80…', '…port = 81…']);
});
