/** Generated files and layers must mean the same to Muster as to the parsers of Java, Python, Go and the shell. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  ConfigTextError,
  deliver,
  parseConfig,
  writeConfig,
} from '../../../packages/configs/src/values/index.ts';
import {
  checkEnvPromise,
  checkPromise,
  type Parser,
  readWithShell,
  toLayer,
} from '../../../packages/configs/test/promise.ts';
import { awkwardObject, awkwardStrings } from '../../../packages/configs/test/values.ts';
import { getFormatOfFile } from '../../../packages/contract/src/index.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { fc } from '../../support/fast-check.ts';
import { goProgram } from '../../support/go.ts';
import { javaProgram } from '../../support/java.ts';
import { pythonProgram } from '../../support/python.ts';

const [java, ...javaArgs] = javaProgram('ReadSettings') ?? [];
const goYaml = goProgram('config-readers');
const python = pythonProgram('python');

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
  return values.map((line) => JSON.parse(line));
}

const readWithJava = (kind: string, files: readonly string[]) =>
  readWith(java as string, [...javaArgs, kind], files);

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
  const expected = readWithJava('properties', files);

  for (const [i, file] of files.entries()) {
    const json = await parseConfig('properties', `# may be empty\n${file}`).catch((error) => {
      assert.ok(error instanceof ConfigTextError);
      return 'null';
    });
    assert.deepEqual(JSON.parse(json), expected[i], JSON.stringify(file));
  }
});

test('Java reads the .properties that Muster writes', { skip: !java }, async () => {
  const values = (await fc.sample(awkwardStrings, { numRuns: 2000 })).map((value) => JSON.stringify(value));
  const files = values.map((json) => writeConfig('properties', json));
  assert.deepEqual(
    readWithJava('properties', files),
    values.map((json) => JSON.parse(json)),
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
      values.map((json) => JSON.parse(json)),
    );
  });
}

/** `expression` reads the string `file`. With `describe`, any key or scalar becomes a string that tells its type too. */
function readWithPython(expression: string, files: readonly string[]): unknown[] {
  const script = [
    'import dotenv, io, json, sys, tomllib, yaml',
    'def describe(value):',
    '  if isinstance(value, dict): return {repr(key): describe(member) for key, member in value.items()}',
    '  return [describe(item) for item in value] if isinstance(value, list) else repr(value)',
    `for file in sys.stdin.buffer.read().decode().split('\\x01'): print(json.dumps(${expression}))`,
  ];
  return readWith(python as string, ['-c', script.join('\n')], files);
}

const RUNS = 200;

for (const [parser, format, program, parse] of [
  ['PyYAML', 'yaml', python, (files) => readWithPython('describe(yaml.safe_load(file))', files)],
  ['SnakeYAML', 'yaml', java, (files) => readWithJava('yaml', files)],
  ['go-yaml', 'yaml', goYaml, (files) => readWith(goYaml as string, [], files)],
  ['tomllib', 'toml', python, (files) => readWithPython('describe(tomllib.loads(file))', files)],
  ["Java's Properties", 'properties', java, (files) => readWithJava('properties', files)],
  [
    'python-dotenv',
    'env',
    python,
    (files) => readWithPython('dotenv.dotenv_values(stream=io.StringIO(file))', files),
  ],
  ['sh', 'env', 'sh', readWithShell],
] as const satisfies readonly (readonly [string, string, unknown, Parser])[]) {
  test(`for ${parser}, a layer changes only what it names`, { skip: !program }, () =>
    format === 'env' ? checkEnvPromise(parse, RUNS) : checkPromise(format, parse, RUNS),
  );
}

/** The later files win. */
const SPRING_FILES = {
  'application.yml': `# All services
shop: { debug: off, mode: 0640, hosts: [a, b, c], db: h2 }
motd: |
  Hello
---
spring.config.activate.on-profile: docker
shop:
  db: \${DB_HOST:postgres}
---
spring:
  config.activate.on-profile: cloud
shop.hosts: [d, e]
banner: |
  open end`,
  'orders.properties':
    '# Orders\nshop.pool=5\n#---\nspring.config.activate.on-profile=docker\nshop.pool=20\n# end',
  'reports.yml': '---\nspring:\n  config.activate.on-profile: cloud\nshop.db: warehouse\n',
  'prod.properties': '# For prod\nshop.hosts[0]=prod\n',
};

test('Spring Boot gets the same from one delivered file as from the files, under each profile', {
  skip: !java,
}, async () => {
  const folder = temporaryDirectory('spring');
  const save = (name: string, text: string) => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };

  const locations: (readonly [files: string, delivered: string])[] = [];
  for (const [target, ...names] of [
    ['yaml', 'application.yml', 'orders.properties', 'reports.yml', 'prod.properties'],
    ['yaml', 'application.yml', 'reports.yml'],
    ['properties', 'orders.properties', 'reports.yml', 'prod.properties'],
    ['properties', 'orders.properties', 'prod.properties'],
  ] as const) {
    const layers = await Promise.all(names.map((name) => toLayer(getFormatOfFile(name), SPRING_FILES[name])));
    const delivered = save(`${locations.length}.${target}`, JSON.parse(await deliver(layers, target)));
    locations.push([names.map((name) => save(name, SPRING_FILES[name])).join(), delivered]);
  }

  const starts = ['default', 'docker', 'cloud'].flatMap((profile) =>
    locations
      .flat()
      .map((location) => `--spring.profiles.active=${profile}\n--spring.config.location=${location}`),
  );
  const seen = readWithJava('spring', starts) as Record<string, unknown>[];
  for (let at = 0; at < seen.length; at += 2)
    assert.deepEqual(seen[at + 1], seen[at] ?? 'no refusal', starts[at]);
  assert.deepEqual(
    [seen[1]?.['shop.debug'], seen[1]?.['shop.mode'], seen[1]?.['shop.hosts']],
    ['false', '416', ['prod']],
  );
});
