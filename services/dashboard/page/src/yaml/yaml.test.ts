import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareLines, foldEqualLines } from './difference';
import { linesOf, originsOf, textOf, yamlOf } from './lines';
import { parseManifests } from './manifests';
import { FieldFinder } from './paths';
import { toJson, type Value } from './scalars';

const HEAD = 'apiVersion: v1\nkind: K\nmetadata: {name: n1}\n';

function read(text: string): Value | undefined {
  const { manifests, errors } = parseManifests(HEAD + text);
  assert.deepEqual(errors, [], text);
  return manifests[0]?.value.x;
}

/** Returns a seeded source of integers below a limit. */
function seeded(seed: number): (limit: number) => number {
  let state = seed;
  return (limit) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % limit;
  };
}

// The expected values are the output of kubectl 1.34.
test('scalars mean what they mean for kubectl', () => {
  assert.equal(
    toJson(read('x: [yes, Y, n, nO, Off, 0644, 0o644, -0644, 089, 0x1F, 0b11, 1_000, 1e3, .5, 1.10, ~, "yes"]') ?? 0),
    '[true,true,false,"nO",false,420,420,-420,89,31,3,1000,1000,0.5,1.1,null,"yes"]',
  );
  assert.equal(
    toJson(read('x: [1:30, 2020-01-02, !!str 5, !!int "5", !!binary aGk=, 1e999, _1, 9007199254740993]') ?? 0),
    '["1:30","2020-01-02","5",5,"hi","1e999","_1",9007199254740993]',
  );
  assert.deepEqual(read('x: {on: 1, 0644: 2}'), { true: 1, 420: 2 });
});

test('anchors, merge keys and lines without indentation are read as kubectl reads them', () => {
  assert.deepEqual(read('b: &b {p: 1, q: 2}\nx: [*b, {p: 0, <<: *b}, {<<: [*b, {p: 7, r: 8}], q: 9}]'), [
    { p: 1, q: 2 },
    { p: 1, q: 2 },
    { p: 1, q: 9, r: 8 },
  ]);
  assert.deepEqual(read('x:\n  q: "a\n  b"\n  g: [\n  a,\nb\n  ]\n  h: "x"#c'), { q: 'a b', g: ['a', 'b'], h: 'x' });
});

test('documents, lists and JSON streams keep the lines of their fields', () => {
  const pod = 'kind: PodList\napiVersion: v1\nitems:\n- metadata:\n    name: p\n  spec:\n    a:\n    - 1\n    - b: 2\n';
  const { manifests, errors } = parseManifests(`%YAML 1.1\n---\n${HEAD}---\n# nothing\n---\n${pod}`);
  assert.deepEqual(errors, []);
  assert.deepEqual(
    manifests.map((m) => [m.kind, m.line, m.lineOf('spec.a[1].b'), m.lineOf('metadata.absent')]),
    [
      ['K', 3, 3, 5],
      ['Pod', 12, 17, 12],
    ],
  );
  const json = JSON.stringify({ apiVersion: 'v1', kind: 'K', metadata: { name: 'a' } }, null, '\t');
  assert.deepEqual(
    parseManifests(`${json}\n${json}`).manifests.map(({ line }) => line),
    [1, 8],
  );
});

test('an error names its line and hides no other document', () => {
  const bomb = Array.from({ length: 30 }, (_, i) => `&a${i + 1} [*a${i}, *a${i}]`).join(', ');
  const cases: [string, number, RegExp][] = [
    [`${HEAD}a: 1\na: 2`, 5, /Duplicate field "a": line 4/],
    [`${HEAD}a: "open`, 4, /Invalid YAML/],
    [`${HEAD}a:\n\tb: 1`, 5, /Invalid YAML/],
    [`${HEAD}a: {{ .Values.a }}`, 4, /template/],
    [`${HEAD}a: *none`, 4, /No anchor/],
    [`${HEAD}a: &a [*a]`, 4, /No anchor/],
    [`${HEAD}a: [&a0 x, ${bomb}]`, 4, /too large/],
    [`${HEAD}a: .inf`, 4, /not a valid number/],
    ['apiVersion: v1\nkind: K\nmetadata:\n  name: 5', 4, /must be a string/],
    ['just text', 1, /Expected an object/],
  ];
  for (const [text, line, message] of cases) {
    const { manifests, errors } = parseManifests(`${text}\n---\n${HEAD}`);
    assert.deepEqual(
      errors.map((error) => error.line),
      [line],
      text,
    );
    assert.match(errors[0]?.message ?? '', message);
    assert.equal(manifests[manifests.length - 1]?.name, 'n1');
  }
});

test('printed objects read back as they were, and have no invisible characters', () => {
  const random = seeded(33);
  const pieces = [
    'a',
    'y',
    '0644',
    '1e3',
    ' ',
    '\n',
    '\t',
    ': ',
    '#',
    '-',
    '"',
    '\u202e',
    '\x1b',
    '---',
    '<<',
    '__proto__',
    '😀',
  ];
  const text = () => Array.from({ length: random(5) }, () => pieces[random(pieces.length)]).join('');
  const value = (depth: number): Value => {
    const choice = random(depth > 3 ? 3 : 6);
    if (choice < 3) return choice ? text() : ([null, true, -1.5][random(3)] ?? null);
    const items = Array.from({ length: random(4) }, () => value(depth + 1));
    return choice === 3 ? items : Object.fromEntries(items.map((item) => [text(), item]));
  };
  for (let i = 0; i < 400; i++) {
    const x = value(0);
    const yaml = yamlOf(linesOf({ x }));
    assert.deepEqual(read(yaml), x, yaml);
    assert.ok(!yaml.includes('\u202e') && !yaml.includes('\x1b'), yaml);
  }
});

test('the paths of the history, of errors and of conflicts find the same fields', () => {
  const finder = new FieldFinder({
    labels: { app: '', 'app.io/name': '', 'a]b': '' },
    finalizers: ['a', 'x.io/b'],
    ports: [{ port: 53, protocol: 'UDP' }, { port: 53, protocol: 'TCP' }, { port: 80 }],
  });
  for (const [path, pointer] of Object.entries({
    'labels[app.io/name]': '/labels/app.io~1name',
    '.labels.app.io/name': '/labels/app.io~1name',
    'labels[a]b]': '/labels/a]b',
    'labels.constructor': '/labels',
    'finalizers[x.io/b]': '/finalizers/1',
    '.finalizers[="x.io/b"]': '/finalizers/1',
    'ports[port=53,protocol=TCP].port': '/ports/1/port',
    '.ports[port=80,protocol="TCP"].port': '/ports/2/port',
    'ports[2].name': '/ports/2',
  }))
    assert.equal(finder.find(path).pointer, pointer, path);
});

test('each line has the origin of its field', () => {
  const object = { spec: { env: [{ name: 'A', value: 'x\ny' }], uid: 'u' } };
  const lines = linesOf(object);
  const origins = [
    { path: 'spec.env[name=A].value', revision: 9 },
    { path: 'spec.env[name=A].name', revision: 2 },
  ];
  assert.deepEqual(
    originsOf(object, lines, origins).map((origin) => origin?.revision),
    [2, 2, 2, 9, 9, 9, undefined],
  );
});

test('a difference has both texts, also when the search gives up', () => {
  const random = seeded(7);
  for (const size of [0, 1, 5, 30, 30, 20_000]) {
    const some = () => linesOf(Array.from({ length: size + random(3) }, () => random(9)));
    const [before, after] = [some(), some()];
    const compared = compareLines(before, after);
    const without = (change: string) => compared.flatMap((row) => (row.change === change ? [] : textOf(row.line)));
    assert.deepEqual(without('added'), before.map(textOf));
    assert.deepEqual(without('removed'), after.map(textOf));
  }
});

test('folding keeps the fields around a change', () => {
  const lines = (last: number) => linesOf({ a: 1, b: 2, spec: { list: [1, 2, 3, 4, 5, 6, last] } });
  assert.deepEqual(foldEqualLines(compareLines(lines(7), lines(7))), []);
  assert.deepEqual(
    foldEqualLines(compareLines(lines(7), lines(8))).map((row) =>
      row.change === 'folded' ? row.count : textOf(row.line).trim(),
    ),
    [5, 'spec:', 'list:', '- 4', '- 5', '- 6', '- 7', '- 8'],
  );
});
