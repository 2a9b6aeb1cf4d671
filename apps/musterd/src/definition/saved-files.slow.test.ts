/** `muster.yaml` and env files as people write and save them. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { ServiceSpec } from '@muster/supervisor';
import { planLaunch } from '../supervisor/launch.ts';
import { readApplication } from './file.ts';

const folder = mkdtempSync(join(tmpdir(), 'saved-files-'));
after(() => rmSync(folder, { recursive: true }));

function read(yaml: string | Buffer, dotEnv: string | Buffer = '', warnings: string[] = []) {
  const file = join(folder, 'muster.yaml');
  writeFileSync(file, yaml);
  writeFileSync(join(folder, '.env'), dotEnv);
  const warn = (text: string) => warnings.push(text.replace(`${folder}/`, ''));
  return readApplication({ file, env: {}, warn }, []) as [ServiceSpec, ...ServiceSpec[]];
}

function listMistakes(yaml: string | Buffer, dotEnv?: string | Buffer): string[] {
  try {
    read(yaml, dotEnv);
    return [];
  } catch (error) {
    assert.equal(Object(error).exitCode, 2, String(error));
    return (error as Error).message.replaceAll(`${folder}/`, '').split('\n');
  }
}

const plan = (spec: ServiceSpec) => planLaunch(spec, { id: 'a', port: 80, findPort: () => 90, env: {} });
const repeat = (count: number, line: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => line(i)).join('\n');
const LOADS = 'services:\n  a: {command: x, env_file: .env}\n';

test('a file in another encoding is refused in one sentence', () => {
  for (const [encoding, sign] of [
    ['latin1', 'line 1 may be Windows-1252'],
    ['utf16le', 'it is UTF-16'],
  ] as const) {
    const sentence = `is not UTF-8 (${sign}): save it as UTF-8`;
    assert.deepEqual(listMistakes(Buffer.from(`# grün\n${LOADS}`, encoding)), [`muster.yaml ${sentence}`]);
    assert.deepEqual(listMistakes(LOADS, Buffer.from('KEY=grün', encoding)), [`.env ${sentence}`]);
  }
});

test("a byte order mark and Windows' line ends change nothing", () => {
  const yaml =
    'services:\n  a:\n    command: |\n      x\n      y\n    env_file: [{path: .env, format: raw}]\n';
  const dotEnv = 'A=grün\nB=2\n';
  const save = (text: string) => `\ufeff${text.replaceAll('\n', '\r\n')}`;
  assert.deepEqual(read(save(yaml), save(dotEnv)), read(yaml, dotEnv));

  const quoted = 'KEY="one\ntwo"\nB=2\n';
  for (const saved of [save(quoted), quoted.replaceAll('\n', '\r')])
    assert.deepEqual(read(LOADS, saved)[0].environment, { KEY: 'one\ntwo', B: '2' });
});

test('switches and choices may be written in any case, and as yes or no', () => {
  const write = (no: string, yes: string, restart: string) => `services:
    a: {command: x, register: ${no}, restart: ${restart}, proxy: ${yes}, healthcheck: {test: y, disable: ${yes}}}
    b: {command: x, check: {tcp: ${yes}}, depends_on: {a: {required: ${no}}}}`;
  const expected = read(write('false', 'true', 'no'));
  assert.equal(expected[0].kind, 'worker');
  assert.deepEqual(read(write('FALSE', 'TRUE', 'NO')), expected);
  assert.deepEqual(read(write('no', 'On', 'No')), expected);
});

test('the words of a list stay as they are written', () => {
  assert.deepEqual(plan(read('services: {a: {command: [ls, ~, null, no]}}')[0]).command, [
    'ls',
    '~',
    'null',
    'no',
  ]);
});

test('20 services may share two templates', () => {
  const specs = read(`x-env: &env { LOG: info }
x-web: &web { command: ./web, environment: *env }
x-worker: &worker { command: ./worker, register: false, environment: *env }
services:
${repeat(10, (i) => `  web${i}: { <<: *web }\n  worker${i}: { <<: *worker }`)}`);
  assert.equal(specs.length, 20);
  assert.deepEqual([specs[19]?.kind, specs[19]?.environment], ['worker', { LOG: 'info' }]);
});

test('a cycle of anchors, deep nesting and a line that doubles the one before get a sentence', () => {
  assert.match(
    `${listMistakes('services:\n  a: &a\n    metadata: *a')}`,
    /^muster.yaml:3: an alias is inside/,
  );
  assert.match(
    `${listMistakes(repeat(3000, (i) => `${' '.repeat(i)}a:`))}`,
    /^muster.yaml:\d+: .* 100 levels/,
  );
  assert.match(
    `${listMistakes(LOADS, `A=x\n${repeat(60, () => 'A=$A$A')}`)}`,
    /^.env:23: the placeholders .* 4 MiB/,
  );
});

test('placeholders may not nest without end, and a value may be long', () => {
  assert.match(
    `${listMistakes(LOADS, `A=${'${B:-'.repeat(5000)}${'}'.repeat(5000)}`)}`,
    /^.env:1: A: .* at most 100/,
  );
  assert.equal(read('services: {a: {command: x}}', `A="${'x'.repeat(10_000_000)}"`).length, 1);
});

test('a character that cannot be seen is named', () => {
  assert.match(
    `${listMistakes(LOADS, 'A=1\n\u200bB=2')}`,
    /^.env:2: expected NAME=VALUE.*invisible character/,
  );
  assert.match(
    `${listMistakes('services:\n  a:\n    com\u00admand: x')}`,
    /^muster.yaml:3: .*invisible character/,
  );
  assert.match(`${listMistakes('services:\n  a:\n\tcommand: x')}`, /^muster.yaml:3: .* indented with a tab/);
});

test('all that a Compose file must change is told at once, with what to write', () => {
  const mistakes = listMistakes(`version: "3.9"
services:
  web:
    build: .
    container_name: web
    ports: ["8080:80"]
    volumes: [".:/app"]
    command: npm start
    replicas: many
  db:
    image: postgres:17
    networks: [back]
volumes: {data: }`);
  const expected = [
    /:1: version: .* remove it$/,
    /:13: volumes: .* give the program its folders/,
    /:4: services.web.build: .* build the program first/,
    /:5: services.web.container_name: .* remove it/,
    /:6: services.web.ports: .* did you mean port\?/,
    /:7: services.web.volumes: .* remove it/,
    /:9: services.web.replicas: expected a whole number/,
    /:11: services.db.image: .* give the command/,
    /:12: services.db.networks: .* a reference such as/,
    /:10: services.db.command: expected/,
  ];
  assert.equal(mistakes.length, expected.length, mistakes.join('\n'));
  for (const [index, pattern] of expected.entries()) assert.match(mistakes[index] as string, pattern);
});

test('a Procfile is told how its lines become services', () => {
  assert.match(
    `${listMistakes('web: node server.js')}`,
    /^muster.yaml:1: web: .* write services: { web: { command:/,
  );
});

test('the name of a service as a host is warned of, with the reference to write', () => {
  const warn = (variable: string, command = 'x') => {
    const warnings: string[] = [];
    read(
      `services:\n  db: {command: x}\n  a:\n    command: ${command}\n    environment:\n      ${variable}`,
      '',
      warnings,
    );
    return warnings.join('\n');
  };

  assert.equal(
    warn('DATABASE_URL: postgres://app:hush@db:5432/x'),
    `muster.yaml:6: services.a.environment.DATABASE_URL: db is a service, and no host has its name: write \${db.address} in place of db:5432`,
  );
  for (const variable of [
    'A: http://db/',
    'A: jdbc:postgresql://db:5432/x',
    'A: other:9092,db:9092',
    'A: app:hush@tcp(db:3306)/x',
    'A: host=db port=5432',
    'A: Server=db;Database=x',
    'PGHOST: db',
    `DB_HOST: \${DB_HOST:-db}`,
  ])
    assert.match(warn(variable), /^(?!.*hush).*write \$\{db.address\}.*$/, variable);
  assert.match(warn('A: b', 'serve --store redis://db:6379'), /^muster.yaml:4: services.a.command: db is/);

  for (const variable of [
    `A: postgres://db:1234@\${db.address}/db`,
    'A: postgres://db:1234@example.com/db',
    'A: http://db.example.com:5432',
    'A: http://db.muster/',
    'DB_NAME: db',
    'IMAGE: db:17',
  ])
    assert.equal(warn(variable), '', variable);
});

test('20,000 variables are read from either file', () => {
  const yaml = `services:\n  a:\n    command: x\n    env_file: .env\n    environment:\n${repeat(20_000, (i) => `      B${i}: $A${i}`)}`;
  const { env } = plan(
    read(
      yaml,
      repeat(20_000, (i) => `A${i}="v${i}" # c`),
    )[0],
  );
  assert.deepEqual([env.A19999, env.B19999], ['v19999', 'v19999']);
});
