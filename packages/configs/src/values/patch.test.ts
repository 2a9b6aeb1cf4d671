import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { type ConfigFormat, extendPath } from '@muster/contract';
import { SEED } from '../../../../test/support/stress.ts';
import { drawTomlStack, drawYamlStack } from '../../test/written-layers.ts';
import { parseConfig } from './parse.ts';
import { patchText } from './patch.ts';

/** An edit is `PATH=VALUE`, or a path to remove. */
function patch(format: ConfigFormat, source: string, ...written: string[]): Promise<string> {
  const edits = written.map((edit) => edit.split(/=(.*)/s)).map(([path = '', value]) => ({ path, value }));
  return patchText(format, source, edits);
}

const PATCHES: readonly (readonly [ConfigFormat, before: string, edits: string[], after: string])[] = [
  [
    'yaml',
    '# a\nlimits:\n    rate:   20 # b\non: off\n',
    ['limits.rate=030'],
    '# a\nlimits:\n    rate:   030 # b\non: off\n',
  ],
  [
    'yaml',
    'a:\n  b: 1\n  c: 2 # gone\n# d\nd: 3\n',
    ['a.c', 'a.e.f=no', 'x'],
    'a:\n  b: 1\n  e:\n    f: no\n# d\nd: 3\n',
  ],
  ['yaml', 'a: {b: 1, c: 2}\nh: [x, y]\n', ['a.c', 'a.d=p,q', 'h[1]=z'], 'a: {b: 1, d: "p,q"}\nh: [x, z]\n'],
  [
    'yaml',
    'h: [\n  x,\n]\nl:\n- a: 1\n',
    ['l[0].b=[1, 2]'],
    'h: [\n  x,\n]\nl:\n- a: 1\n  b:\n    - 1\n    - 2\n',
  ],
  ['yaml', 'a: 1\n', ['a=#fff', 'b=x: y', 'c=', 'd="1"'], 'a: "#fff"\nb: "x: y"\nc: ""\nd: "1"\n'],
  ['yaml', 'log.level:\n  a.b: INFO\n', ['log.level.a.b=WARN'], 'log.level:\n  a.b: WARN\n'],
  ['yaml', '# last\na: 1\n', ['a'], '# last\n{}\n'],
  ['yaml', 'a: 1\nb: |\n  open', ['c=2'], 'a: 1\nc: 2\nb: |\n  open'],
  ['yaml', '', ['a["b.c"]=1'], 'a:\n  "b.c": 1\n'],
  [
    'json',
    '{\n  "a": 1.0, // x\n  "b": 2 // y\n}\n',
    ['a=1e3', 'c=text'],
    '{\n  "a": 1e3, // x\n  "b": 2, // y\n  "c": "text"\n}\n',
  ],
  ['json', '{\n  "a": [1, 2],\n  "b": 2\n}', ['b', 'a[0]'], '{\n  "a": [2]\n}'],
  ['json', '', ['a.b=true'], '{"a":{"b":true}}\n'],
  [
    'toml',
    'a = 1 # x\n[t]\nb = {c = 2}\n',
    ['a=2027-01-31', 't.b.d=x', 'u.v=1'],
    'a = 2027-01-31 # x\nu.v = 1\n[t]\nb = {c = 2, d = "x"}\n',
  ],
  ['toml', '[[s]]\np = 1\n[[s]]\np = 2\n[t]\nb = 1\n', ['s[1].p=3', 't'], '[[s]]\np = 1\n[[s]]\np = 3\n'],
  [
    'properties',
    '# x\na.b : 1\nh[0]=a\nh[1]=b\n',
    ['a.b=é', 'h[0]=c', 'n=1'],
    '# x\na.b : \\u00e9\nh[0]=c\nh[1]=b\nn=1\n',
  ],
  ['properties', 'a=1\nh[0]=a\nh[1]=b\na=2\nz=3\n', ['a', 'h'], 'z=3\n'],
  [
    'env',
    'export A=1 # x\nB=2\nDB_HOST=a\n',
    ['A=a b', 'B', 'db.host=b', `c=\${A}`],
    `export A='a b' # x\nDB_HOST=b\nc=\${A}\n`,
  ],
];

test('a patch changes its fields and nothing else, also with CRLF and a byte order mark', async () => {
  const toWindows = (text: string) => `\ufeff${text.replaceAll('\n', '\r\n')}`;
  for (const [format, before, edits, after] of PATCHES) {
    assert.equal(await patch(format, before, ...edits), after);
    if (before !== '') assert.equal(await patch(format, toWindows(before), ...edits), toWindows(after));
  }
});

test('a patch that cannot be made names its cause', async () => {
  for (const [format, source, edit, message] of [
    ['yaml', 'a: 1', 'a.b=2', /the field a is no object/],
    ['yaml', 'a: [1]', 'a[2]=2', /the next is \[1\]/],
    ['yaml', 'a: 1', 'a..b=2', /expected a path/],
    ['json', '{}', 'a=[x, y]', /is no list or object in JSON/],
    ['yaml', 'a: 1\n---\na: 2', 'a=3', /several documents/],
    ['text', 'a: 1', 'a=2', /has no fields/],
  ] as const)
    await assert.rejects(patch(format, source, edit), { name: 'ConfigTextError', message });
});

for (const [format, draw] of [
  ['yaml', drawYamlStack],
  ['toml', drawTomlStack],
] as const) {
  test(`any field of a generated text in ${format} can be set and removed`, async () => {
    const prng = new Prng(SEED);
    for (let run = 0; run < 60; run++) {
      const source = `${draw(prng)[0]}\n# end\n`;
      const expected = JSON.parse(await parseConfig(format, source));

      let [parent, path] = [expected, ''];
      const chooseStep = () =>
        Array.isArray(parent) ? prng.int(0, parent.length) : prng.pick([...Object.keys(parent), 'new']);
      let step = chooseStep();
      while (parent[step] instanceof Object && prng.chance(0.7)) {
        [parent, path] = [parent[step], extendPath(path, step)];
        step = chooseStep();
      }

      const value = prng.pick([undefined, '7', '{"k":["v"]}']);
      if (value !== undefined) parent[step] = JSON.parse(value);
      else if (Array.isArray(parent)) parent.splice(Number(step), 1);
      else delete parent[step];

      const patched = await patchText(format, source, [
        { path: extendPath(path, step), value, isJson: true },
      ]);
      const shown = `${source}\n~~~~ ${extendPath(path, step)} ${value}\n${patched}`;
      assert.deepEqual(JSON.parse(await parseConfig(format, patched)), expected, shown);
    }
  });
}
