import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { ServiceSpec } from '@muster/supervisor';
import { readApplication, readFileConfigs } from '../definition/file.ts';
import { planLaunch } from '../supervisor/launch.ts';
import { isSelected } from './config-selection.ts';

const folder = mkdtempSync(join(tmpdir(), 'configs-'));
const file = join(folder, 'muster.yaml');
after(() => rmSync(folder, { recursive: true }));

/** In `fields`, `%` stands for a dollar sign. The first field is in line 3. */
function readService(...fields: string[]): ServiceSpec {
  writeFileSync(file, `services:\n  edge:\n    ${fields.join('\n    ').replaceAll('%', '$')}\n`);
  return readApplication({ file, env: { PATH: process.env.PATH, STAGE: 'prod' } }, [])[0] as ServiceSpec;
}

test('an entry has a source, and may have a target, a check and a reload', () => {
  const { configs } = readService(
    'command: [nginx, -c, "%{MUSTER_CONFIG_DIR}/nginx.conf"]',
    'configs:',
    `- { source: edge, target: nginx.conf, check: 'nginx -t -c "%MUSTER_CONFIG_FILE"', reload: SIGHUP }`,
    '- { source: "site-%{STAGE}", target: ./sites/a.conf, reload: [kill, "%MUSTER_PID"] }',
    '- source: [shared, api]',
    '- db',
  );

  assert.deepEqual(JSON.parse(JSON.stringify(configs)), [
    {
      source: ['edge'],
      target: 'nginx.conf',
      check: 'nginx -t -c "$MUSTER_CONFIG_FILE"',
      reload: { signal: 'SIGHUP' },
    },
    { source: ['site-prod'], target: 'sites/a.conf', reload: { command: ['kill', '$MUSTER_PID'] } },
    { source: ['shared', 'api'] },
    { source: ['db'] },
  ]);
});

test('a mistake in an entry is told with its line', () => {
  for (const [entry, problem] of [
    ['source: a\n      traget: a.json', /:7: services.edge.configs.1.traget: .* did you mean target\?$/],
    ['target: a.json', /:6: .*configs.1.source: expected the name of a configuration/],
    ['source: []', /:6: .* expected 1 to 16 names/],
    ['source: a@prod', /:6: .* without @ or spaces, got "a@prod"$/],
    ['source: [a, a]', /:6: .* got "a" twice$/],
    ['source: a\n      reload: SIGHUP', /:7: .*reload: expected a target too/],
    ['source: a\n      target: b\n      reload: SIGHUB', /:8: .* such as SIGHUP, got SIGHUB$/],
    ['source: a\n      target: b\n      reload: SIGKILL', /:8: .* a signal that a program can handle/],
    ['source: a\n      check: ""', /:7: .*check: expected a command/],
    ['source: a\n      check: curl %{api.urll}', /:7: .*check: expected .address/],
    ['source: a\n      target: Main.conf', /:7: .* a file of its own, but main has main.conf$/],
    ['source: a\n      target: main.conf/a', /:7: .* a file of its own/],
    ...['/etc/a', '../a', 'a/../../b', 'a/', '""', '.'].map(
      (target) => [`source: a\n      target: ${target}`, /:7: .* a file within \$MUSTER_CONFIG_DIR/] as const,
    ),
  ] as const) {
    const read = () =>
      readService('command: serve', 'configs:', '- { source: main, target: main.conf }', `- ${entry}`);
    assert.throws(read, { message: problem, exitCode: 2 }, entry);
  }
});

test('only a service with variables from a configuration may name a variable that is not set', () => {
  readService('command: [serve, "%{WORKERS:?}"]', 'configs: api');

  const withFile = 'configs: [{ source: api, target: api.json }]';
  assert.throws(() => readService('command: [serve, "%WORKERS"]', withFile), /a variable that is set/);
  assert.throws(
    () => readService('command: [serve, "%MUSTER_CONFIG_DIR"]', 'configs: api'),
    /a variable that is set/,
  );
});

test('a name with a dot or a dash reaches the program through the shell, and is in no argument', () => {
  writeFileSync(join(folder, 'app.env'), 'log-level=from a file\n');
  for (const script of ['env', 'cd / && env | cat']) {
    const spec = readService(
      `command: ${script}`,
      'env_file: app.env',
      'environment: { db.password: hunter2 }',
    );
    const { command, env } = planLaunch(spec, { id: 'a', port: 80, findPort: () => 90, env: spec.env });
    const output = execFileSync(command[0] as string, command.slice(1), { env, encoding: 'utf8' });

    assert.match(output, /^db\.password=hunter2$/m);
    assert.match(output, /^log-level=from a file$/m);
    assert.doesNotMatch(command.join(), /hunter2/);
  }
});

test('the section beside the services takes names, with a star only at the end', () => {
  const read = (section: string) => {
    writeFileSync(file, `services: { a: { command: a } }\n${section}`);
    return readFileConfigs({ file, env: {} });
  };

  assert.equal(read(''), undefined);
  assert.deepEqual(read('configs: []'), []);
  assert.deepEqual(read('configs: "*"'), ['*']);
  assert.deepEqual(read('configs: [orders, "tenants/*"]'), ['orders', 'tenants/*']);
  for (const section of ['configs: ["*s"]', 'configs: { edge: { file: a } }'])
    assert.throws(() => read(section), /yaml:2: configs: expected names of configurations/);
});

test('the files that the documents show are accepted', () => {
  for (const page of ['guide', 'reference']) {
    const text = readFileSync(new URL(`../../../../docs/${page}/config-files.md`, import.meta.url), 'utf8');
    for (const block of text.match(/(?<=^```yaml\n)[^`]+/gm) ?? assert.fail(`the ${page} shows no file`)) {
      writeFileSync(file, block);
      const entries = readApplication({ file, env: {} }, []).flatMap(({ configs }) => configs);
      assert.ok(entries.length > 0 || readFileConfigs({ file, env: {} }), block);
    }
  }
});

test('only the named files of the folder count, in the namespaces of the services', () => {
  const selection = { names: ['api', 'tenants/*'], namespaces: ['default', 'dev'] };
  const includes = (path: string) =>
    isSelected(selection, path.split('/').filter(Boolean), path.endsWith('/'));

  const chosen = ['api', 'dev/', 'dev/api', 'default/tenants/', 'dev/tenants/eu/', 'dev/tenants/eu/a'];
  const others = ['database', 'api.yaml', 'locales/', 'prod/api', 'dev/api/', 'tenants/a'];
  assert.deepEqual([...chosen, ...others].filter(includes), chosen);
});
