/** Generated files must mean the same to Muster as to the readers of Java and Python. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { ConfigMistake, parseConfig, writeConfig } from '../../../packages/configs/src/values/index.ts';
import { awkwardObject, awkwardStrings } from '../../../packages/configs/test/values.ts';
import { parseAnyNames } from '../../../packages/contract/src/index.ts';
import { fc } from '../../support/fast-check.ts';
import { javaProgram } from '../../support/java.ts';
import { pythonProgram } from '../../support/python.ts';

const java = javaProgram('ProxyCaller')?.[0];
const python = pythonProgram('python');
const READ_PROPERTIES = fileURLToPath(new URL('ReadProperties.java', import.meta.url));

/** Runs a program that prints a line of JSON for each file. */
function readWith(program: string, args: readonly string[], files: readonly string[]): unknown[] {
  const input = files.join('\x01');
  const output = execFileSync(program, args, {
    input,
    encoding: 'utf8',
    timeout: 120_000,
    maxBuffer: 2 ** 28,
  });
  const values = output.trimEnd().split('\n');
  assert.equal(values.length, files.length);
  return values.map((line) => parseAnyNames(line));
}

test('Muster reads .properties as Java does', { skip: !java }, async () => {
  const pieces = [
    ...'ab =:#!\t\f\\\n\ré😀\u2028',
    '\r\n',
    '\\\n',
    '\\\r\n',
    '\\n',
    '\\u00e9',
    '\\u00',
    '41',
    '__proto__',
  ];
  const drawn = await fc.sample(fc.string({ unit: fc.constantFrom(...pieces), maxLength: 24, size: 'max' }), {
    numRuns: 10_000,
  });
  // If the last line is only a backslash, Java adds a property with an empty name, unless CRLF follows. Muster never does.
  const files = drawn.filter((file) => !/(^|[\r\n])[ \t\f]*\\[\r\n]?$/.test(file));
  const expected = readWith(java as string, [READ_PROPERTIES], files);

  for (const [i, file] of files.entries()) {
    const json = await parseConfig('properties', file).catch((error) => {
      assert.ok(error instanceof ConfigMistake);
      return 'null';
    });
    assert.deepEqual(parseAnyNames(json), expected[i], JSON.stringify(file));
  }
});

test('Java reads the .properties that Muster writes', { skip: !java }, async () => {
  const values = (await fc.sample(awkwardStrings, { numRuns: 2000 })).map((value) => JSON.stringify(value));
  const files = values.map((json) => writeConfig('properties', json));
  assert.deepEqual(
    readWith(java as string, [READ_PROPERTIES], files),
    values.map((json) => parseAnyNames(json)),
  );
});

for (const [format, reader] of [
  ['yaml', 'yaml.safe_load'],
  ['toml', 'tomllib.loads'],
] as const) {
  test(`Python's ${reader} reads what Muster writes`, { skip: !python }, async () => {
    const values = (await fc.sample(awkwardObject, { numRuns: 1000 })).map((value) => JSON.stringify(value));
    const files = values.map((json) => writeConfig(format, json));
    const script = [
      'import json, sys, tomllib, yaml',
      `for file in sys.stdin.buffer.read().decode().split('\\x01'): print(json.dumps(${reader}(file)))`,
    ].join('\n');
    assert.deepEqual(
      readWith(python as string, ['-c', script], files),
      values.map((json) => parseAnyNames(json)),
    );
  });
}
