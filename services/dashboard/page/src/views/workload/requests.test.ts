import assert from 'node:assert/strict';
import { test } from 'node:test';
import { httpRouteUrls, ingressUrls } from './addresses';
import { ratesOf, responsesOf } from './series';

const backend = (name: string) => ({ service: { name } });
const rule = (host: string, path = '/', service = 'web') => ({
  host,
  http: { paths: [{ path, backend: backend(service) }] },
});

test('an Ingress has a URL for each path of the workload', () => {
  const rules = [rule('a.example', '/cart(/|$)(.*)'), rule('b.test', '/', 'other'), rule('', '/v1.2/.*')];
  const status = { loadBalancer: { ingress: [{ ip: '2001:db8::1' }] } };
  const ingress = { spec: { rules, tls: [{ hosts: ['*.example'] }] }, status };
  assert.deepEqual(ingressUrls(ingress, ['web']), ['https://a.example/cart', 'http://[2001:db8::1]/v1.2/']);
  assert.deepEqual(ingressUrls({ spec: { defaultBackend: backend('web') }, status }), ['http://[2001:db8::1]/']);
});

test('no host or path leads to another scheme or site', () => {
  for (const host of [
    '',
    '*.example',
    'javascript:alert(1)',
    'a.example@b.test',
    'a/b',
    'a\u202eb',
    '1.2.3.999',
    'a:1',
  ])
    assert.deepEqual(ingressUrls({ spec: { rules: [rule(host)] } }), []);
  for (const path of ['//b.test', '@b.test', '.b.test', '/\\b.test', '/"><b>']) {
    const origins = ingressUrls({ spec: { rules: [rule('a.example', path)] } }).map((url) => new URL(url).origin);
    assert.deepEqual(origins, ['http://a.example']);
  }
});

test("an HTTPRoute's URLs have the scheme and port of its listener", () => {
  const listeners = [
    { name: 'plain', protocol: 'HTTP', port: 8080 },
    { name: 'tls', protocol: 'HTTPS', port: 443, hostname: '*.example' },
  ];
  const gateway = { spec: { listeners }, status: { addresses: [{ value: '192.0.2.1' }] } };
  const rules = [{ matches: [{ path: { value: '/cart' } }], backendRefs: [{ name: 'web' }] }, {}];
  const urls = (hostnames: string[], sectionName = '') =>
    httpRouteUrls({ spec: { parentRefs: [{ sectionName }], hostnames, rules } }, gateway, ['web']);
  assert.deepEqual(urls(['a.example', 'b.test']), ['https://a.example/cart', 'http://b.test:8080/cart']);
  assert.deepEqual(urls(['a.example'], 'plain'), ['http://a.example:8080/cart']);
  assert.deepEqual(urls(['b.test'], 'tls'), []);
  assert.deepEqual(urls([]), ['http://192.0.2.1:8080/cart']);
});

test('a step without requests has a rate of zero, and an incomplete one is no fall', () => {
  const point = (time: number, requests: number) => ({
    time,
    requests,
    clientErrors: 0,
    serverErrors: 5,
    medianMs: 1,
    p95Ms: 2,
  });
  const series = { stepSeconds: 10, points: [point(0, 50), point(20_000, 100), point(30_000, 10)] };
  const rates = (end: number) => ratesOf(series, end).points.map(({ rate }) => rate);
  assert.deepEqual(rates(3000), [5]);
  assert.deepEqual(rates(33_000), [5, 0, 10]);
  assert.deepEqual(rates(50_000), [5, 0, 10, 1, 0]);
  const errors = responsesOf(series, 33_000).points.map(({ time, serverErrors }) => `${time}: ${serverErrors}`);
  assert.deepEqual(errors, ['10000: 10', '30000: 5', '33000: 50']);
});
