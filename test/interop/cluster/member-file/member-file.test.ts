/** Gives the same generated files to a member and to etcd's own reader. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { Prng } from '@muster/base';
import { readCommandLine } from '../../../../apps/server/src/config/command-line.ts';
import { goProgram } from '../../../support/go.ts';
import { SEED, scaleRuns } from '../../../support/stress.ts';
import { generateFile } from './files.ts';

type Settings = Readonly<Record<string, unknown>>;

const reader = goProgram('etcd-config-3.7.5');
const folder = mkdtempSync(join(tmpdir(), 'member-file-'));
after(() => rmSync(folder, { recursive: true }));

/** docs/reference/cluster.md lists the defaults that differ from etcd's. The last one is the same, but etcd fills it in later. */
const OTHER_DEFAULTS: Settings = {
  cors: ['*'],
  'host-whitelist': ['*'],
  'auto-compaction-retention': '0',
  'watch-progress-notify-interval': 0,
};

function readWithEtcd(texts: readonly string[]): { readonly path: string; readonly settings: Settings }[] {
  const paths = texts.map((text, index) => {
    const path = join(folder, `${index}.yaml`);
    writeFileSync(path, text);
    return path;
  });
  const options = { encoding: 'utf8', maxBuffer: 2 ** 28, timeout: 120_000 } as const;
  const { status, stdout, stderr } = spawnSync(reader as string, paths, options);
  assert.equal(status, 0, stderr.slice(-1000));

  const lines = stdout.trimEnd().split('\n');
  return paths.map((path, index) => ({ path, settings: JSON.parse(lines[index] as string) }));
}

/** Returns the settings that both programs have, each in one spelling. */
function compare(path: string, etcd: Settings): [member: Settings, etcd: Settings] {
  const { values, given } = readCommandLine([`--config-file=${path}`], {});
  const ours: Settings = { ...values };
  const spell = (name: string, value: unknown) => {
    if (name.startsWith('tls-')) return String(value ?? '').replace('v', '');
    if (name === 'log-level') return String(value).toLowerCase();
    return value === null || Array.isArray(value) ? [...(value ?? [])].sort() : value;
  };

  const names = Object.keys(etcd).filter((name) => name in ours);
  const isGiven = (name: string) => (given as ReadonlySet<string>).has(name);
  const getOurs = (name: string) => (isGiven(name) ? ours[name] : (OTHER_DEFAULTS[name] ?? ours[name]));
  return [
    Object.fromEntries(names.map((name) => [name, spell(name, getOurs(name))])),
    Object.fromEntries(names.map((name) => [name, spell(name, etcd[name])])),
  ];
}

test('a member reads the same settings from a file as etcd 3.7.5', { skip: !reader }, () => {
  const prng = new Prng(SEED);
  const results = readWithEtcd(Array.from({ length: scaleRuns(1800) }, () => generateFile(prng)));
  const accepted = results.filter(({ settings }) => !settings.error);
  assert.ok(accepted.length > 0.8 * results.length, `etcd accepts only ${accepted.length} files`);

  for (const { path, settings } of accepted) {
    try {
      const [ours, theirs] = compare(path, settings);
      assert.ok(Object.keys(theirs).length > 65);
      assert.deepEqual(ours, theirs);
    } catch (cause) {
      assert.fail(`SEED=${SEED}: ${(cause as Error).message}\n${readFileSync(path, 'utf8')}`);
    }
  }
});

test('a member refuses what the reference says, although etcd accepts it', { skip: !reader }, () => {
  const cases = [
    ['client-transport-security: {trusted_ca_file: ca.pem}', /trusted_ca_file is not known/],
    ['cert-file: a\nclient-transport-security: {cert-file: b}', /is given twice/],
    ['discovery: https://discovery.example/1', /discovery is not supported/],
    ['name: a\u00a0', /no-break space/],
    ['name: !secret a', /from elsewhere/],
    ['name: !!binary YQ==', /binary is not supported/],
    ['name: "a\nb"', /not closed/],
    ['log-outputs: [\nstderr]', /not closed/],
    [`x: ${'['.repeat(200)}${']'.repeat(200)}`, /100 levels/],
    ['metrics: verbose', /invalid value "verbose" for metrics/],
    ['max-learners: 0', /above 0/],
  ] as const;

  for (const [index, { path, settings }] of readWithEtcd(cases.map(([text]) => text)).entries()) {
    const [text, message] = cases[index] as (typeof cases)[number];
    assert.equal(settings.error, undefined, text);
    assert.throws(() => readCommandLine([`--config-file=${path}`], {}), { message }, text);
  }
});
