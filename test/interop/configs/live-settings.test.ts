/** Changes the settings of nginx and gunicorn under steady requests. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { after, before, describe, it } from 'node:test';
import { orElse } from '@muster/base';
import { logIn } from '../../suites/conformance/scoped-tokens/suite.ts';
import { createCommands } from '../../support/config-commands.ts';
import { skipWithout } from '../../support/debian.ts';
import { sampleCases, stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import {
  type Edge,
  GUNICORN,
  LiveSettings,
  listFilesBelow,
  readGreeting,
  SECRET,
  TIMEOUT_MS,
} from './live-settings.ts';

const PAUSE_MS = 25;
/** These take two seconds or more, which is longer than a new program takes to count as working. */
const CALLS_AFTER_START = 80;

function setPageSize({ ctl }: LiveSettings, size: number | string, every = '1s') {
  return ctl.run(['config', 'set', 'api', JSON.stringify({ page: { size } }), `--every=${every}`]);
}

function editEdge(example: LiveSettings, from: string, to: string) {
  const input = example.read('config/edge.conf').replace(from, to);
  return example.ctl.run(['config', 'set', 'edge', '--format=text', '--every=1s'], { input });
}

/** Resolves with the result of `action`, and with the requests that have failed meanwhile. */
async function callDuring<T>(example: LiveSettings, action: () => Promise<T>) {
  const { counts, stop } = example.project.keepCalling(() => example.callApi(), PAUSE_MS);
  const result = await action().finally(stop);
  assert.ok(counts.calls > 0);
  return { result, failures: await stop() };
}

async function assertPageSizes(example: LiveSettings, size: number): Promise<void> {
  assert.deepEqual(await example.listPageSizes(), Array(example.apiCount).fill(size), example.log);
}

async function assertGreetings(example: LiveSettings, greeting: string): Promise<void> {
  assert.deepEqual(await example.listGreetings(), Array(example.edges.length).fill(greeting), example.log);
}

async function makeGoodChanges(example: LiveSettings): Promise<void> {
  const { result, failures } = await callDuring(example, () =>
    Promise.all([editEdge(example, 'hello', 'hi'), setPageSize(example, 50)]),
  );

  for (const { status, stderr } of result) assert.equal(status, 0, stderr + example.log);
  await assertGreetings(example, 'hi');
  await assertPageSizes(example, 50);
  assert.deepEqual(failures, []);
}

async function misspellDirective(example: LiveSettings): Promise<void> {
  const listPaths = () => example.listFiles().filter((path) => path.endsWith('nginx.conf'));
  const describeFile = (path: string) => [path, statSync(path).ino, readFileSync(path, 'utf8')];
  const paths = listPaths();
  const before = paths.map(describeFile);

  const { result, failures } = await callDuring(example, () => editEdge(example, 'add_header', 'add_haeder'));
  assert.equal(result.status, 6, result.stderr);
  assert.match(result.stderr, /unknown directive "add_haeder" in nginx.conf:18/);
  assert.equal(before.length, example.edges.length);
  assert.deepEqual(paths.map(describeFile), before);
  assert.deepEqual(failures, []);

  // The first refusal ends the command, so the other host may still be checking its candidate.
  await until(() => assert.deepEqual(listPaths().map(describeFile), before));
}

async function breakStart(example: LiveSettings): Promise<void> {
  const { result, failures } = await callDuring(example, () => setPageSize(example, 'many'));

  assert.equal(result.status, 6, result.stderr);
  assert.match(result.stderr, /was rolled back: .*exit status 3/);
  assert.deepEqual(failures, []);
  await assertPageSizes(example, 50);
}

async function breakCalls(example: LiveSettings): Promise<void> {
  const { result } = await callDuring(example, () => setPageSize(example, 0, '10s'));

  assert.equal(result.status, 6, result.stderr + example.log);
  assert.match(result.stderr, /was rolled back: .*got 500/);
  assert.equal(example.log.match(/a page has 0 items/g)?.length, 1, example.log);
  await assertPageSizes(example, 50);
}

/** Resolves with the result of the command whose change was interrupted. */
async function interruptChange(example: LiveSettings) {
  const { members } = example.cluster;
  const change = setPageSize(example, 25);
  await until(() => example.log.includes('a page has 25 items'));
  await Promise.all(members.map((member) => member.stop('SIGKILL')));
  await Promise.all(members.map((member) => member.start()));
  return change;
}

async function killRegistry(example: LiveSettings): Promise<void> {
  const { result, failures } = await callDuring(example, () => interruptChange(example));

  const { status, stderr } = result;
  assert.ok(status === 0 || status === 6, stderr + example.log);
  const { page } = JSON.parse(await example.ctl.config('get', 'api'));
  assert.equal(page.size, status === 0 ? 25 : 50);
  await assertPageSizes(example, page.size);
  assert.deepEqual(failures, [], example.log);
}

/** Returns a request that expects `greeting`. It excuses a closed port only until that nginx has answered. */
function expectGreeting(edge: Edge, greeting: string): () => Promise<void> {
  let hasAnswered = false;
  return async () => {
    const mayBeClosed = !hasAnswered;
    try {
      assert.equal(await readGreeting(edge), greeting);
      hasAnswered = true;
    } catch (error) {
      const isClosed = (error as NodeJS.ErrnoException).code === 'ECONNREFUSED';
      if (!(isClosed && mayBeClosed)) throw error;
    }
  };
}

/**
 * Starts the programs under steady requests for these values, and resolves with the requests that have failed.
 * Each program is asked at its own port, because only the registry could tell the proxy of gunicorn's new ports.
 */
async function startUnderRequests(example: LiveSettings, greeting: string, size: number): Promise<string[]> {
  const edgeRequests = example.edges.map((edge) => expectGreeting(edge, greeting));
  const askApis = async () => {
    for (const served of await example.listPageSizes()) assert.equal(served, size);
  };
  const askAll = () => Promise.all([...edgeRequests, askApis].map((ask) => ask()));

  const { counts, stop } = example.project.keepCalling(askAll, PAUSE_MS);
  try {
    await example.start();
    const enough = counts.calls + CALLS_AFTER_START;
    await until(() => counts.calls >= enough);
  } finally {
    await stop();
  }
  return stop();
}

async function startWithoutRegistry(example: LiveSettings): Promise<void> {
  const [size = 0] = await example.listPageSizes();
  await example.stop();
  assert.deepEqual(
    example.listFiles().filter((path) => !path.includes('/config-cache/')),
    [],
  );
  await Promise.all(example.cluster.members.map((member) => member.stop('SIGKILL')));

  const failures = await startUnderRequests(example, 'hi', size);
  await assertGreetings(example, 'hi');
  await assertPageSizes(example, size);
  assert.deepEqual(failures, [], example.log);
}

/** Returns the arguments of this test's processes. A watchdog has no variables to tell it by. */
function listArguments({ project }: LiveSettings): string[] {
  const read = (pid: string) => orElse(() => readFileSync(`/proc/${pid}/cmdline`, 'latin1'), '');
  const watchdogs = readdirSync('/proc')
    .map(read)
    .filter((line) => line.includes('list_marked'));
  return [...project.listProcesses().values(), ...watchdogs];
}

function holdsSecret(path: string): boolean {
  return readFileSync(path).includes(SECRET);
}

function isPrivate(path: string): boolean {
  return (statSync(path).mode & 0o077) === 0;
}

/** Each host of the API has the file and the cache, and no other host has the secret. */
function searchHosts(example: LiveSettings): void {
  const holders = example.listFiles().filter(holdsSecret);
  assert.equal(holders.length, 2 * example.apiCount);
  for (const path of holders) {
    assert.match(readFileSync(path, 'utf8'), new RegExp(`${SECRET}2`));
    assert.equal(statSync(path).mode & 0o777, 0o600, path);
  }
}

function searchProject({ project }: LiveSettings): void {
  assert.deepEqual(listFilesBelow(project.cwd).filter(holdsSecret), []);
}

/** A member's data directory is private. The secret is in none of its files. */
async function searchMemberData(dataDir: string): Promise<void> {
  assert.ok(isPrivate(dataDir), dataDir);

  // The search is repeated if the member removes a file meanwhile.
  assert.deepEqual(await until(() => listFilesBelow(dataDir).filter(holdsSecret)), []);
}

async function searchForSecret(example: LiveSettings): Promise<void> {
  const { ctl, cluster } = example;
  const setPassword = (rest: string) =>
    ctl.run(['config', 'set', 'db', '--format=env', '--now'], { input: `PASSWORD=${SECRET}${rest}` });

  const seen = new Set<string>();
  const looking = example.project.keepCalling(async () => {
    for (const line of listArguments(example)) seen.add(line);
  }, 100);
  const ran = [await setPassword('wrong'), await setPassword('2')];
  await looking.stop();
  assert.deepEqual(
    ran.map(({ status }) => status),
    [6, 0],
    JSON.stringify(ran),
  );
  assert.match(ran[0]?.stderr ?? '', /was refused/);

  const url = cluster.endpoints[0] as string;
  const headers = { authorization: await logIn(url, 'root') };
  const paths = [
    'events',
    'services/api/instances',
    'configs/db/readers',
    'configs/db/versions',
    'configs/db/rollout',
  ];
  for (const path of paths) {
    const response = await fetch(`${url}/v1/${path}`, { headers, signal: AbortSignal.timeout(TIMEOUT_MS) });
    assert.equal(response.status, 200, path);
    seen.add(await response.text());
  }
  seen.add(await createCommands(cluster.endpoints, '--user=vera:pw').config('diff', 'db'));

  const texts = [...seen, JSON.stringify(ran), example.log, ...cluster.members.map((member) => member.log())];
  assert.deepEqual(
    texts.filter((text) => text.includes(SECRET)),
    [],
  );

  searchHosts(example);
  searchProject(example);
  for (const { dataDir } of cluster.members) await searchMemberData(dataDir);
}

describe('nginx and gunicorn', { skip: !GUNICORN || skipWithout('nginx'), concurrency: true }, () => {
  for (const runner of sampleCases(['run', 'up'] as const))
    describe(runner === 'up' ? 'under up' : 'under run, with logins', { concurrency: 1 }, () => {
      let example: LiveSettings;
      before(async () => {
        example = await LiveSettings.create(runner);
        await example.start();
        await until(() => example.callApi());
      });
      after(() => example?.close());

      it('all have a good change when the command returns, and no request fails', () =>
        makeGoodChanges(example));
      it("an unknown directive is refused with nginx's message, and changes no file", () =>
        misspellDirective(example));
      stressTest('a value with which gunicorn cannot start fails no request', () => breakStart(example));
      it('a value with which the API answers 500 reaches one instance', () => breakCalls(example));
      if (runner === 'run')
        it('a secret is in no argument, log, event or file that others can read', () =>
          searchForSecret(example));
      stressTest('all agree after kill -9 of the registry amid a change', () => killRegistry(example));
      it('both start with their last values while the registry is down', () => startWithoutRegistry(example));
    });
});
