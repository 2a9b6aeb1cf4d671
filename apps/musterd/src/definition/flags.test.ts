import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { createFieldFlags, parseLine } from '@muster/cli/command-line';
import { temporaryDirectory } from '../../../../test/support/at-exit.ts';
import { RUN } from '../application/run.ts';
import { REGISTRY_FLAGS } from '../client/registry-client.ts';
import { INIT_SERVICE } from '../installer/units.ts';
import { SERVICE_FIELDS } from './fields.ts';
import { readApplication } from './file.ts';
import { parseService } from './flags.ts';
import { HEALTHCHECK_FLAGS, HEALTHCHECK_MEMBERS } from './healthcheck.ts';

const FIELDS_WITHOUT_FLAG = {
  name: 'It is the first argument.',
  command: 'It follows the dashes.',
  replicas: 'One `run` is one instance, whose exit status it passes on.',
  depends_on: 'It names other services of the same file.',
};
const MEMBERS_WITHOUT_FLAG = {
  start_period: '`--start-period` holds for any kind of check.',
  disable: 'Without `--healthcheck` there is none.',
};
const FLAGS_WITHOUT_FIELD = {
  'allowed-origins': 'It holds for the whole proxy, so the file has it beside `services`.',
  ...Object.fromEntries(Object.keys(REGISTRY_FLAGS).map((flag) => [flag, 'The login is in `environment`.'])),
};

const folder = temporaryDirectory('flags');

function parseFlags(flags: string) {
  const words = ['web', ...flags.split(' ').filter(Boolean), '--', 'serve'];
  const line = parseLine({ name: 'run', summary: '', ...RUN }, {}, words);
  return parseService('musterd run', { ...line, flags: line.values });
}

function parseFields(fields: string) {
  const file = join(folder, 'muster.yaml');
  writeFileSync(file, `services: { web: { command: [serve], ${fields} } }`);
  return readApplication({ file, env: process.env }, [])[0];
}

test('each field of a service has a flag, and each flag a field', () => {
  const spellings = Object.entries(SERVICE_FIELDS).map(([name, field]) => ({
    name,
    flags: Object.keys(createFieldFlags(field.flags ?? { [name]: field })).filter(
      (flag) => flag in RUN.flags,
    ),
  }));
  const bare = spellings.filter(({ flags }) => flags.length === 0).map(({ name }) => name);
  assert.deepEqual(new Set(bare), new Set(Object.keys(FIELDS_WITHOUT_FLAG)));

  const bareMembers = HEALTHCHECK_MEMBERS.filter((member) => !(member in HEALTHCHECK_FLAGS));
  assert.deepEqual(bareMembers, Object.keys(MEMBERS_WITHOUT_FLAG));

  const flags = new Set(Object.keys(RUN.flags));
  const others = flags.difference(new Set(spellings.flatMap((spelling) => spelling.flags)));
  assert.deepEqual(others, new Set(Object.keys(FLAGS_WITHOUT_FIELD)));

  const notInUnits = flags.difference(new Set(Object.keys(INIT_SERVICE.flags ?? {})));
  assert.deepEqual(notInUnits, new Set(Object.keys(REGISTRY_FLAGS)));
});

test('a flag and its field give the same service', () => {
  const variables = join(folder, 'web.env');
  writeFileSync(variables, 'PORT=8080\nMUSTER_ZONE=north\n');
  const usual = parseFlags(`--directory=${folder} --restart=on-failure`);

  for (const [flags, fields] of [
    ['--job', 'job: true'],
    ['--worker --update-order=stop-first', 'worker: true'],
    ['--register=self', 'register: self'],
    ['--restart=always', 'restart: always'],
    ['--update-order=stop-first', 'update_order: stop-first'],
    ['--start-period=5m', 'start_period: 300'],
    [`--env-file=${variables}`, 'env_file: web.env'],
    ['--env=PORT=8080 --env=A=b', 'environment: { PORT: 8080, A: b }'],
    ['--healthcheck=ok --healthcheck-retries=1', 'healthcheck: { test: ok, retries: 1 }'],
    [
      '--config=a,b=c.json --config-reload=SIGHUP',
      'configs: [{ source: [a, b], target: c.json, reload: SIGHUP }]',
    ],
    ['--health=/up --stop-signal=SIGINT', 'health: /up, stop_signal: SIGINT'],
  ] as const) {
    const spec = parseFlags(`--directory=${folder} --restart=on-failure ${flags}`);
    const restart = fields.includes('restart') ? '' : ', restart: on-failure';
    assert.deepEqual(spec, { ...parseFields(fields + restart), isFromFlags: true }, flags);
    assert.notDeepEqual(spec, usual, flags);
  }
});

test('a mistake names the flag', () => {
  for (const [flags, message] of [
    ['--job --worker', /^--worker: .* beside --job$/],
    ['--job --restart=always', /^--restart: expected no or on-failure beside --job$/],
    ['--worker --update-order=start-first', /^--update-order: expected stop-first beside --worker$/],
    ['--worker --register=self', /^--register: expected false/],
    ['--start-period=0', /^--start-period: expected a time from 1s/],
    ['--healthcheck-interval=1s', /^--healthcheck-interval: expected --healthcheck too$/],
    ['--healthcheck=ok --healthcheck-timeout=soon', /^--healthcheck-timeout: expected a time/],
    [`--directory=${folder}/none`, /^--directory: there is no folder/],
  ] as const)
    assert.throws(() => parseFlags(flags), { message, exitCode: 2 });
});

test("the program's port and scheme come from --url, also if that is the scheme's default port", () => {
  const parse = (flags: string) => {
    const { port, scheme } = parseFlags(flags);
    return [port, scheme];
  };
  assert.deepEqual(parse('--url https://a:8443/v1'), [8443, 'https']);
  assert.deepEqual(parse('--url http://a:80'), [80, 'http']);
  assert.deepEqual(parse('--url https://[::1]:443/'), [443, 'https']);
  assert.deepEqual(parse('--url https://a --listen-port 443'), [443, 'https']);
  assert.deepEqual(parse('--url https://a:443 --listen-port 8080'), [8080, 'http']);
  assert.deepEqual(parse('--url https://[::1]/b:1'), [undefined, 'http']);
});
