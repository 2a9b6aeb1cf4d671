import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { ServiceSpec } from '@muster/supervisor';
import { planLaunch } from '../supervisor/launch.ts';
import { readApplication, readFileOrigins } from './file.ts';

const folder = mkdtempSync(join(tmpdir(), 'application-'));
after(() => rmSync(folder, { recursive: true }));

/** In `text`, `%` stands for a dollar sign. */
function read(text: string, env: NodeJS.ProcessEnv = {}, keys: string[] = []) {
  const file = join(folder, 'muster.yaml');
  writeFileSync(file, text.replaceAll('%', '$'));
  return readApplication({ file, env }, keys);
}

const readCart = (fields: string, env?: NodeJS.ProcessEnv) =>
  read(
    `services:\n  cart:\n    command: serve\n    ${fields.replaceAll('\n', '\n    ')}\n`,
    env,
  )[0] as ServiceSpec;
const plan = (entry: ServiceSpec) =>
  planLaunch(entry, { id: 'a', port: 80, findPort: () => 90, env: entry.env });

test('a mistake is told with its line, its cause and a near name', () => {
  for (const [fields, problem] of [
    ['replica: 2', /yaml:4: services.cart.replica: there is no such field: did you mean replicas\?$/],
    ['zone: a\nworking_dir: b', /:5: .* did you mean directory\?$/],
    ['depends_on: [db]', /:4: services.cart.depends_on.db: the file has no service db/],
    ['depends_on: [cart]', /:4: .* there is a cycle: cart -> cart\./],
    ['depends_on:\n  cart:\n    condition: service_helthy', /:6: .* did you mean service_healthy\?$/],
    ['healthcheck: {test: [pg_isready]}', /healthcheck.test: expected .* \[CMD, pg_isready\]$/],
    ['healthcheck:\n  test: a\n  interval: 5', /:6: .* expected a time with its unit/],
    ['healthcheck: {test: a, retry: 1}', /there is no such field/],
    ['healthcheck: {test: a}\nhealth: /', /expected only one of/],
    ['stop_signal: SIGFOO', /:4: .* expected a signal such as SIGINT/],
    ['weight: heavy', /:4: services.cart.weight: expected a number .*, got "heavy"$/],
    ['check:\n  http: /\n  interval: soon', /:6: services.cart.check.interval: expected/],
    ['directory: nowhere', /:4: services.cart.directory: there is no folder .*nowhere$/],
    ['env_file: none', /:4: .* cannot read none: no such file or directory$/],
    ['port: 80\nreplicas: 2', /:5: .* instances cannot share one port/],
    [
      'environment:\n  A: b\n  AT: %{crat.url}',
      /:6: services.cart.environment.AT: .* no service crat: did you mean cart\?/,
    ],
    [
      'environment:\n  AT: %{cart.addr}',
      /:5: .* expected .address, .url, .host or .port .*, got \$\{cart.addr\}$/,
    ],
    ['environment:\n  A: %{UNSET}', /:5: .* expected a variable that is set, got \$\{UNSET\}/],
    ['environment:\n  A: [b]', /:4: .* expected names with values/],
    ['tags: [a', /yaml:\d: /],
    ['command: twice', /:4: the name "command" is repeated/],
  ] as const)
    assert.throws(() => readCart(fields), { message: problem, exitCode: 2 }, fields);
  assert.throws(
    () => read('servces:\n  a: {}\n'),
    /:1: servces: there is no such section: did you mean services\?/,
  );
  assert.throws(() => read(''), /:1: services: expected a name and a command/);
  assert.throws(
    () => read('services:\n  a:\n  b: {zone: c}\n  c d: {command: e}'),
    /:2: .*\n.*:3: services.b.command: .*\n.*:4: /,
  );
  assert.throws(
    () => read('services:\n  a: {command: b, port: 80}\n  c: {command: b, port: 80}'),
    /:3: .* a has port 80 too/,
  );
});

test('a service takes the fields of a registration as they are written', () => {
  const fields =
    'version: 1.10\nweight: 2\ntags: [7]\nmetadata: {on: true}\nzone: %{ZONE:-eu}\nttl: 1m\nhealth: /up\ncheck: {failures: 2}';
  assert.deepEqual(readCart(fields).fields, {
    ...{ version: '1.10', weight: 2, tags: ['7'], metadata: { on: 'true' }, zone: 'eu', ttl: '1m' },
    check: { failures: 2, http: '/up' },
  });
});

test('a program that registers itself gets its fields as variables', () => {
  const { env } = plan(readCart("register: self\ntags: ['a,b', c]\ncheck: {http: /, headers: {Host: d}}"));
  assert.deepEqual(
    [env.MUSTER_ID, env.MUSTER_TAGS, env.MUSTER_CHECK],
    ['a', 'a\\,b,c', 'http=/,headers.Host=d'],
  );
});

test('a reference makes an upstream, also of a service that is not started or that runs elsewhere', () => {
  const services =
    'a: {command: [b, "%{c.d.port}", "%PORT"], upstream: far, environment: ["X=%{far.url}", HOME]}\n  c.d: {command: e}';
  const [entry, ...others] = read(`services:\n  ${services}`, { HOME: '/h' }, ['a']) as [ServiceSpec];
  const { command, env } = plan(entry);
  assert.deepEqual([others, entry.upstreams.map(({ service }) => service)], [[], ['far', 'c.d']]);
  assert.deepEqual([command, env.X, env.HOME], [['b', '90', '80'], 'http://127.0.0.1:90', '/h']);
});

test('the shell gives way to a simple command', () => {
  const scripts = ['serve %PORT', 'A=1 serve', 'build && serve'].map(
    (text) => plan(read(`services: {a: {command: ${text}}}`)[0] as ServiceSpec).command[2],
  );
  assert.deepEqual(scripts, ['exec serve $PORT', 'A=1 serve', 'build && serve']);
});

test('a cycle is told once, with its services', () => {
  const services =
    'a: {command: x, depends_on: [b]}, b: {command: x, depends_on: [c]}, c: {command: x, depends_on: [a]}';
  assert.throws(() => read(`services: {${services}}`), { message: /^.*a cycle: c -> a -> b -> c\..*$/ });
});

test('a service is a job if another waits for its end, or if it takes no calls and is never started again', () => {
  const specs = read(`services:
    migrate: {command: x}
    seed: {command: x, register: false, restart: no}
    worker: {command: x, register: false}
    checked: {command: x, register: false, restart: no, healthcheck: {test: y}}
    db: {command: x, scheme: tcp}
    api: {command: x, depends_on: {migrate: {condition: service_completed_successfully}}}`);
  assert.deepEqual(
    specs.map(({ kind, restart, health }) => `${kind} ${restart} ${health.readiness}`),
    [
      'job no uptime',
      'job no uptime',
      'worker on-failure uptime',
      'worker no check',
      'server on-failure port',
      'server on-failure answer',
    ],
  );
});

test("a healthcheck, a signal and a grace period are read in Compose's forms", () => {
  const check = "healthcheck: {test: [CMD, ready, -p, '%{PORT}'], interval: 10s, start_period: 1m}";
  const spec = readCart(`${check}\nstop_signal: INT\nstop_grace_period: 1m30s`);
  assert.deepEqual(plan(spec).test, ['ready', '-p', '80']);
  assert.deepEqual([spec.health.startLimitMs, spec.stopSignal, spec.graceMs], [90_000, 'SIGINT', 90_000]);
  assert.equal(
    plan(readCart('healthcheck: {test: [CMD-SHELL, ready %%USER]}')).test?.[2],
    'exec ready $USER',
  );
  for (const off of ['{test: [NONE]}', '{disable: true}'])
    assert.equal(readCart(`healthcheck: ${off}`).health.readiness, 'answer');
});

test('allowedOrigins takes origins and variables, and nothing else', () => {
  const readOrigins = (value: string) => {
    read(`services: {cart: {command: serve}}\nallowedOrigins: ${value}`);
    return readFileOrigins({ file: join(folder, 'muster.yaml'), env: { LOGIN: 'https://b.example' } });
  };
  assert.deepEqual(readOrigins('[http://a.example:81, null]'), ['http://a.example:81', 'null']);
  assert.deepEqual(readOrigins('%LOGIN'), ['https://b.example']);

  for (const bad of [
    'a.example',
    'https://a.example/saml',
    'https://*.example',
    '"*"',
    '{a: b}',
    'http://a:b',
  ])
    assert.throws(() => readOrigins(bad), /yaml:2: allowedOrigins: expected origins such as https:/);
  assert.throws(() => readCart('allowedOrigins: https://a.example'), /put it at the top of the file/);
});
