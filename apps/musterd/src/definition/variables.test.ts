/** What Muster adds to the variables of Compose. test/interop/application/compose tries what the two have in common. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { Environment } from '@muster/base';
import type { ServiceSpec } from '@muster/supervisor';
import { planLaunch } from '../supervisor/launch.ts';
import { readApplication } from './file.ts';
import type { ApplicationSource } from './service.ts';

const folder = mkdtempSync(join(tmpdir(), 'variables-'));
after(() => rmSync(folder, { recursive: true }));

/** In both texts, `%` stands for a dollar sign. Every call rewrites the same two files. */
function read(
  dotEnv: string,
  services: string,
  source: Partial<ApplicationSource> = {},
): [ServiceSpec, ServiceSpec] {
  const file = join(folder, 'muster.yaml');
  writeFileSync(join(folder, '.env'), dotEnv.replaceAll('%', '$'));
  writeFileSync(file, `services: {${services}, db: {command: x}}`.replaceAll('%', '$'));
  return JSON.parse(JSON.stringify(readApplication({ file, env: {}, ...source }, [])));
}

const plan = (spec: ServiceSpec, env: Environment = spec.env) =>
  planLaunch(spec, { id: 'a', port: 80, findPort: () => 90, env });
const LOADS = 'command: x, env_file: .env';

test('a value from .env reaches only a service that names it, and a variable of up wins', () => {
  const service = 'a: {command: [x, %WORD], zone: %ZONE, environment: {KEY: , UNSET: , EMPTY: ""}}';
  const [a, db] = read('KEY=hush\nWORD=w\nZONE=eu\nEMPTY=no', service, { env: { ZONE: 'us' } });
  const { command, env } = plan(a);

  assert.deepEqual([command, a.fields.zone], [['x', 'w'], 'us']);
  assert.deepEqual([env.KEY, env.EMPTY, env.UNSET, env.WORD], ['hush', '', undefined, undefined]);
  assert.doesNotMatch(JSON.stringify([db, plan(db)]), /hush/);
});

test('a shell gets the values from .env that its script names, and leaves them whole', () => {
  const service = `a: {command: 'echo "%{A}" %%OTHER', healthcheck: {test: 'echo %B %{NONE:-%{db.port}}'}}`;
  const { command, test: check, env } = plan(read(`A='a";  %b'\nB=b\nOTHER=c`, service)[0]);
  const run = ([file = '', ...args]: readonly string[] = []) =>
    execFileSync(file, args, { env, encoding: 'utf8', timeout: 10_000 });

  assert.deepEqual([run(command), run(check)], ['a";  $b\n', 'b 90\n']);
});

test("an env file can use references and the instance's port", () => {
  const dotEnv = "URL=db://%{db.address}/%PORT\nKEPT='%{db.port}'";
  const [a, b] = read(dotEnv, `a: {${LOADS}}, b: {command: x, environment: [AT=%URL]}`, {
    env: { PORT: '1' },
  });

  assert.deepEqual([plan(a).env.URL, plan(b).env.AT], ['db://127.0.0.1:90/80', 'db://127.0.0.1:90/80']);
  assert.equal(plan(a).env.KEPT, `\${db.port}`);
  assert.deepEqual([a.upstreams[0]?.service, b.upstreams[0]?.service], ['db', 'db']);
});

test('PORT fixes the port of a service that sets it, and of no other', () => {
  const services = `a: {${LOADS}}, b: {${LOADS}, environment: [PORT=%PORT]}, c: {command: x, environment: [PORT=%C]}`;
  const ports = read('PORT=3000\nC=4000', services).map(({ port }) => port);
  assert.deepEqual(ports, [3000, undefined, 4000, undefined]);
});

test('an accepted service can be launched after a variable has gone', () => {
  const service = `a: {command: [x, %TERM, '%{TERM:?}', '%{TERM:-%{db.port}}', '%{TERM:-%{1}}']}`;
  const [a] = read('', service, { env: { TERM: 'xterm' } });

  assert.deepEqual(plan(a, {}).command, ['x', '', '', '90', `\${1}`]);
  assert.equal(a.upstreams[0]?.service, 'db');
});

test('a mistake names its variable, file and line, and shows no value', () => {
  for (const [line, services, problem] of [
    ['PORT=3000', `a: {${LOADS}}, b: {${LOADS}}`, /b.env_file: .env:3: PORT: a has port 3000 too/],
    ['PORT=3000', `a: {${LOADS}}, b: {command: x, port: 3000}`, /too, from PORT in .env:3$/],
    ['PORT=3000', `a: {${LOADS}, replicas: 2}`, /.env:3: PORT: instances cannot share/],
    ['MUSTER_WEIGHT=heavy', `a: {${LOADS}}`, /.env:3: MUSTER_WEIGHT: expected a number/],
    ['A="hush', `a: {${LOADS}}`, /^.env:3: A: expected a closing quote$/],
    ['A=%{hush!}', `a: {${LOADS}}`, /^.env:3: A: expected \$\{NAME\}/],
    ['A=%{B:?not %KEY}', `a: {${LOADS}}`, /^.env:3: A: expected a value for the variable B: not/],
    ['hush hush', `a: {${LOADS}}`, /^.env:3: expected NAME=VALUE/],
    ['A=hush@%{bd.port}', `a: {${LOADS}}`, /.env:3: A: the file has no service bd/],
    ['A=hush@%{bd.port}', 'a: {command: x %A}', /.env:3: A: the file has no service bd/],
    ['', 'a: {command: x, environment: {A: hush, B: []}}', /environment: expected names with values/],
  ] as const) {
    const attempt = () => read(`KEY="hush\nhush"\n${line}`, services);
    assert.throws(attempt, { message: problem, exitCode: 2 });
    assert.throws(attempt, ({ message }) => !message.includes('hush'));
  }
});

test('a password that loses its end to a dollar sign is warned of once, and is not shown', () => {
  const warnings: string[] = [];
  const [a] = read('KEY=a%hush', `a: {${LOADS}}`, { warn: (text) => warnings.push(text) });

  assert.equal(plan(a).env.KEY, 'a');
  assert.match(warnings.join('\n'), /^.env:1: KEY: (?!.*hush).*Single quotes.*$/);
});

test('a folder named .env is left alone', () => {
  mkdirSync(join(folder, 'python/.env'), { recursive: true });
  const file = join(folder, 'python/muster.yaml');
  writeFileSync(file, 'services: {a: {command: x}}');
  assert.equal(readApplication({ file, env: {} }, []).length, 1);
});
