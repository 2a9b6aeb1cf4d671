import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { parseEnv } from 'node:util';
import { orElse } from '@muster/base';
import { fc } from '../../../../../test/support/fast-check.ts';
import { awkwardObject, awkwardStrings, awkwardText } from '../../../test/values.ts';
import { parseConfig } from '../parse.ts';
import { writeConfig } from './write.ts';

const SAMPLE = '{"on":"no","id":9223372036854775807,"limits":{"rate":1e3,"off":null},"hosts":[{"a":"é b"}]}';

test('each format is written as its users know it', () => {
  assert.equal(writeConfig('json', SAMPLE), SAMPLE);
  assert.equal(
    writeConfig('yaml', SAMPLE),
    '"on": "no"\nid: 9223372036854775807\nlimits:\n  rate: 1.0e+3\n  "off": null\nhosts:\n  -\n    a: "é b"\n',
  );
  assert.equal(
    writeConfig('toml', SAMPLE),
    'on = "no"\nid = 9223372036854775807\nhosts = [{a = "é b"}]\n\n[limits]\nrate = 1e3\n',
  );
  assert.equal(
    writeConfig('properties', SAMPLE),
    'on=no\nid=9223372036854775807\nlimits.rate=1e3\nhosts[0].a=\\u00e9 b\n',
  );
  assert.equal(
    writeConfig('env', SAMPLE),
    `ON=no\nID=9223372036854775807\nLIMITS_RATE=1e3\nHOSTS='[{"a":"é b"}]'\n`,
  );
  assert.equal(writeConfig('yaml', '"a: {\\r\\n"'), 'a: {\r\n');
});

for (const [format, values] of [
  ['yaml', awkwardObject],
  ['toml', awkwardObject],
  ['properties', awkwardStrings],
] as const) {
  test(`a value written as ${format} is read back the same`, async () => {
    const property = fc.property(values, async (value) => {
      const json = JSON.stringify(value);
      assert.deepEqual(
        JSON.parse(await parseConfig(format, `# may be empty\n${writeConfig(format, json)}`)),
        JSON.parse(json),
      );
    });
    await fc.assert(property, { numRuns: 500, examples: [[{ ['k'.repeat(2000)]: 'v' }]] });
  });
}

test('what is written as .env is the same for Muster, Node and sh', async () => {
  const drawn = (await fc.sample(awkwardText, { numRuns: 1000 })).map((text, i) => [`V${i}`, text] as const);
  const writable = drawn.filter(([name, text]) =>
    orElse(() => writeConfig('env', JSON.stringify({ [name]: text })), ''),
  );
  const variables = Object.fromEntries(writable);
  const file = writeConfig('env', JSON.stringify(variables));
  assert.ok(writable.length > 700);

  const print = `printf '%s\\0' ${writable.map(([name]) => `"$${name}"`).join(' ')}`;
  const printed = execFileSync('sh', { input: `${file}${print}`, encoding: 'utf8', timeout: 30_000 });
  assert.deepEqual(printed.split('\0').slice(0, -1), Object.values(variables));
  assert.deepEqual({ ...parseEnv(file) }, variables);
  assert.deepEqual(JSON.parse(await parseConfig('env', file)), variables);
});

test('what a format cannot hold is refused with its field', () => {
  for (const [format, json, message] of [
    ['toml', '{"a":[1,null]}', /the field a\[1\] is null/],
    ['toml', '{"a":9223372036854775808}', /the field a is a number beyond/],
    ['toml', '[1]', /not an object/],
    ['yaml', '{"a":"\\ud800"}', /the field a has half a surrogate pair/],
    ['properties', '{"a.b":1,"a":{"b":2}}', /the field a\.b and the field \["a\.b"\]/],
    ['env', `{"a":"it's $5"}`, /the field a has characters/],
    ['text', '{}', /must end in \.json/],
  ] as const)
    assert.throws(() => writeConfig(format, json), { name: 'ConfigTextError', message });
});
