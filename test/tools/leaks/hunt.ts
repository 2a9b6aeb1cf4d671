/** Puts marked secrets into a real cluster, uses every interface with every role, and searches all that comes out or is left behind. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join, relative } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { Prng } from '@muster/base';
import { connect } from '@muster/sdk';
import { type } from 'arktype';
import { asRoot } from '../../suites/conformance/scoped-tokens/suite.ts';
import { applyAccess } from '../../support/access.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { createCommands } from '../../support/config-commands.ts';
import { type MusterCluster, type MusterMember, startMuster } from '../../support/muster.ts';
import { sampleCases } from '../../support/stress.ts';
import { createTokenSecretFlag } from '../../support/token-secret.ts';
import { until } from '../../support/until.ts';
import { enableAuth } from '../../support/users.ts';
import { Marks, type Sample } from './marks.ts';
import { LAST_KEY, readEverything } from './reads.ts';
import { ACCESS_FILE, ROLES, Session, USERS } from './session.ts';
import { createSecret, type Scene, WRITES } from './writes.ts';

type HuntOptions = Pick<NonNullable<Parameters<typeof startMuster>[1]>, 'server' | 'env'> & {
  readonly seed: number;
  /** With several members, one is away during the writes, and then gets a snapshot. */
  readonly size: number;
  /** Whether each role also runs the commands, which takes a process each. */
  readonly usesCommands: boolean;
};

const NAMES = ['shop', 'db', 'json', 'yaml', 'toml', 'env', 'properties', 'text', 'binary', 'applied'];
const COMMANDS = [
  'config status db',
  'config history db',
  'config diff db',
  'config list --all',
  'events',
  'doctor',
];

/** A careless schema, whose complaint quotes the password. */
const SCHEMA = type({
  pageSize: 'number',
  password: type('string').narrow(
    (text, context) => !text.startsWith('bad') || context.mustBe(`unlike ${text}`),
  ),
  keys: { '[string]': 'string' },
});

/** Resolves with one line for each leak, such as `a value in the backup`. */
export async function hunt({ seed, size, usesCommands, ...program }: HuntOptions): Promise<string[]> {
  const prng = new Prng(seed);
  const marks = new Marks(prng);
  await using receiver = await startReceiver();
  const flags = [
    '--bcrypt-cost=4',
    createTokenSecretFlag(),
    '--log-level=debug',
    '--health-check-networks=127.0.0.1/32',
    `--event-webhook=${receiver.url}/hook`,
    '--event-webhook-types=all',
  ];
  const cluster = await startMuster(size, {
    ...program,
    flags: [...flags, ...(size > 1 ? SNAPSHOT_FLAGS : [])],
  });
  await using _ = { [Symbol.asyncDispose]: () => cluster.close() };

  const absent = size > 1 ? cluster.members[((await cluster.leader()) + 1) % size] : undefined;
  const urls = cluster.members.filter((member) => member !== absent).map(({ clientUrl }) => clientUrl);
  const session = new Session(() => prng.pick(urls));
  await addUsers(urls[0] as string);
  await session.logIn();

  // The search must find this public text wherever it belongs, or it would prove nothing.
  const controls = new Marks(prng);
  const note = controls.create('the control');
  const headers = { prefer: 'wait', 'content-type': 'application/json' };
  const firstValues = { [`shop?note=${note}`]: '{"pageSize":1}', 'db?secret=true': createSecret({ marks }) };
  for (const [path, body] of Object.entries(firstValues)) {
    const { status, text } = await session.ask('root', `PUT /v1/configs/${path}`, { headers, body });
    assert.equal(status, 200, text);
  }
  await absent?.stop();

  const keepLine = (line: string) => session.note('the service', "the SDK's log", line);
  const auth = { name: 'shop', password: 'pw' };
  await using reader = connect({ endpoints: urls, auth, logger: { info: keepLine, warn: keepLine } });
  await reader.config(['shop', 'db'], SCHEMA);

  const createRefused = () => JSON.stringify({ password: `bad ${marks.create('a value')}`, keys: {} });
  const scene: Scene = { session, prng, marks, createRefused, instanceUrl: receiver.url };
  for (const write of prng.shuffle([...WRITES])) await write(scene);
  await session.ask('root', `PUT /v1/kv/${LAST_KEY}`, { body: '' });
  await absent?.start();
  if (absent) await until(() => assert.match(absent.log(), /snapshot received/));

  const names = sampleCases(NAMES, 3);
  await Promise.all(ROLES.map((role) => readEverything(session, role, prng.pick(urls), names)));
  if (usesCommands) await runCommands(session, urls);
  await until(() => assert.match(receiver.bodies.join(), new RegExp(note)));

  const samples = [...session.samples, ...(await collectRemains(cluster)), ...receiver.listSamples()];
  const controlled = controls.search(samples).join('\n');
  for (const place of [
    / for viewer/,
    /the backup/,
    /a webhook/,
    /a log$/m,
    /the file kv/,
    ...(size > 1 ? [] : [/the file wal/]),
  ])
    assert.match(controlled, place);
  assert.match(marks.search(session.deliveries).join(), /a value in a WebSocket for shop/);
  return marks.search(samples);
}

const SNAPSHOT_FLAGS = ['--snapshot-count=20', '--snapshot-catchup-entries=10'];

async function addUsers(url: string): Promise<void> {
  await enableAuth(url, 'pw');
  for (const name of USERS) await asRoot(url, 'auth/user/add', { name, password: 'pw' });
  await applyAccess(url, ACCESS_FILE, '--user=root:pw');
}

/** It receives the webhooks, and answers the health checks. */
async function startReceiver() {
  const bodies: string[] = [];
  const server = createServer(async (request, response) => {
    if (request.method === 'POST') bodies.push(JSON.stringify(request.headers) + (await readText(request)));
    response.end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    bodies,
    listSamples: (): Sample[] => bodies.map((content) => ({ place: 'a webhook', content })),
    [Symbol.asyncDispose]: async () => server.close().closeAllConnections(),
  };
}

async function runCommands(session: Session, urls: readonly string[]): Promise<void> {
  for (const role of ['admin', 'operator', 'viewer', 'pipeline', 'stranger'])
    for (const command of COMMANDS) {
      const { stdout, stderr } = await createCommands(urls, `--user=${role}:pw`).run(command.split(' '));
      session.note(role, command, stdout + stderr, /status|diff/.test(command));
    }
}

/** Saves a backup, stops the members, and reads their logs and all their files. */
async function collectRemains({ members, endpoints }: MusterCluster): Promise<Sample[]> {
  const backup = join(temporaryDirectory('hunt'), 'backup.db');
  const saved = await createCommands(endpoints.slice(0, 1), '--user=root:pw').run([
    'snapshot',
    'save',
    backup,
  ]);
  assert.equal(saved.status, 0, saved.stderr);
  await Promise.all(members.map((member) => member.stop()));

  const logs = members.map((member) => ({ place: 'a log', content: member.log() }));
  return [{ place: 'the backup', content: readFileSync(backup) }, ...logs, ...members.flatMap(readFiles)];
}

function readFiles({ dataDir }: MusterMember): Sample[] {
  const files = readdirSync(dataDir, { recursive: true, withFileTypes: true }).filter((entry) =>
    entry.isFile(),
  );
  return files.map(({ parentPath, name }) => ({
    place: `the file ${relative(dataDir, parentPath) || name}`,
    content: readFileSync(join(parentPath, name)),
  }));
}
