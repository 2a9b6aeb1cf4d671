/** What root does on a member's host: it installs the member, or restores it from a backup. */

import { type SpawnSyncOptions, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer, isIP } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { parseEnv } from 'node:util';
import type { Environment } from '@muster/base';
import { Failure } from '@muster/cli/command-line';
import { REVOKED_KEYS, readRevokedKeys } from '@muster/server/revoked-keys';
import { readJson } from '../../client/project.ts';
import { formatCluster, type Owner, REMOVED_IDS, replaceFile, setVariables, TOKEN_SECRET } from './files.ts';

const USER = 'muster';
const ENV_FILE = '/etc/etcd.env';
const UNIT_FILE = '/etc/systemd/system/muster.service';
const CERTIFICATES = '/etc/muster';
/** The peers' authority comes first, because it marks the host as this cluster's. */
const PEM_FILES = ['peer-ca', 'ca', 'peer-key', 'peer', 'member-key', 'member'].map((name) => `${name}.pem`);
/** A restored store skips more revisions than the lost one can have reached since the backup. */
const REVISION_BUMP = 1_000_000_000;
const POLL_MS = 200;
/** A member that has met no majority after this many polls is taken to be one of the first. */
const POLLS_ALONE = 15;
const POLLS_MAX = 300;

const say = (text: string) => process.stdout.write(`${text}\n`);
const readIfThere = (path: string) => (fs.existsSync(path) ? fs.readFileSync(path, 'utf8') : undefined);
const readEnvironment = (path: string) => parseEnv(fs.readFileSync(path, 'utf8')) as Environment;
const isActive = () => spawnSync('systemctl', ['is-active', 'muster']).status === 0;
const listDataDirectories = ({ ETCD_DATA_DIR: data = '', ETCD_WAL_DIR: wal = '' }: Environment) =>
  [data, wal.startsWith(join(data, '/')) ? '' : wal].filter((path) => path !== '');
/** A disk of its own has `lost+found`. */
const listData = (directory: string) =>
  fs.existsSync(directory) ? fs.readdirSync(directory).filter((name) => name !== 'lost+found') : [];

function run(command: string, args: readonly string[], options: SpawnSyncOptions = {}): string {
  const { status, stdout, stderr, error } = spawnSync(command, args, { ...options, encoding: 'utf8' });
  if (status === 0) return stdout.trim();
  throw new Failure(error?.message ?? (stderr.trim() || `${command} ${args.join(' ')} failed`));
}

function requireRoot(): void {
  if (process.getuid?.() !== 0)
    throw new Failure('this needs root: run it with sudo, on the host of a member');
  process.umask(0o022);
}

const findOwner = (user: string): Owner => ({
  uid: Number(run('id', ['-u', user])),
  gid: Number(run('id', ['-g', user])),
});

function ensureDirectory(path: string, { uid, gid }: Owner): void {
  fs.mkdirSync(path, { recursive: true });
  fs.chmodSync(path, 0o700);
  fs.chownSync(path, uid, gid);
}

/** Installs a host's folder. With `start`, it also starts the member. It refuses to touch another cluster's files. */
export async function install(folder: string, start: boolean): Promise<void> {
  requireRoot();
  const given = readEnvironment(join(folder, 'etcd.env'));
  await checkHost(folder, given);
  if (spawnSync('id', [USER]).status !== 0) {
    const shell = '/usr/sbin/nologin';
    run('useradd', ['--system', '--user-group', '--home-dir', '/var/lib/muster', '--shell', shell, USER]);
  }
  const owner = findOwner(USER);
  fs.mkdirSync(CERTIFICATES, { recursive: true });
  for (const name of [...PEM_FILES, TOKEN_SECRET]) {
    const pem = fs.readFileSync(join(folder, name), 'utf8');
    const path = join(CERTIFICATES, name);
    if (name.endsWith('-key.pem') || name === TOKEN_SECRET) replaceFile(path, pem, 0o600, owner);
    else replaceFile(path, pem, 0o644);
  }
  // The two variables count only while a member has no data, and change when one is replaced.
  const { ETCD_INITIAL_CLUSTER = '', ETCD_INITIAL_CLUSTER_STATE = 'new' } = given;
  const members =
    ETCD_INITIAL_CLUSTER_STATE === 'new' ? {} : { ETCD_INITIAL_CLUSTER, ETCD_INITIAL_CLUSTER_STATE };
  installOnce(join(folder, 'etcd.env'), ENV_FILE, 0o600, (text) => setVariables(text, members));
  installOnce(join(folder, 'muster.service'), UNIT_FILE, 0o644);
  run('systemctl', ['daemon-reload']);
  const env = readEnvironment(ENV_FILE);
  const memberId = readMemberId(env);
  if (memberId && readIfThere(join(folder, REMOVED_IDS))?.split('\n').includes(memberId)) {
    run('systemctl', ['stop', 'muster']);
    moveDataAside(env);
  }
  for (const path of listDataDirectories(env)) ensureDirectory(path, owner);
  addRevokedKeys(env, readRevokedKeys(folder), owner);
  if (env.MUSTER_BACKUP_DIR && !fs.existsSync(env.MUSTER_BACKUP_DIR))
    ensureDirectory(env.MUSTER_BACKUP_DIR, owner);
  run('systemctl', ['enable', 'muster']);
  if (start) await startMember(env);
  else say(`${env.ETCD_NAME} is installed.`);
}

async function checkHost(folder: string, given: Environment): Promise<void> {
  const refuse = (why: string) => new Failure(`The member was not installed, because ${why}`);
  const { ETCD_NAME: name = '' } = given;
  const authority = readIfThere(join(CERTIFICATES, 'peer-ca.pem'));
  if (authority !== readIfThere(join(folder, 'peer-ca.pem'))) {
    const data = listDataDirectories(given).filter((path) => listData(path).length > 0);
    const foreign = [...(authority ? [CERTIFICATES] : []), ...[ENV_FILE].filter(fs.existsSync), ...data];
    if (foreign.length > 0) {
      throw refuse(
        `this host has files of another cluster. Stop its member and move them away: ${foreign.join(' ')}\n` +
          'To go on with that cluster instead, use the unit from `musterd init systemd`.',
      );
    }
  }
  const installed = fs.existsSync(ENV_FILE) ? readEnvironment(ENV_FILE).ETCD_NAME : name;
  if (installed !== name)
    throw refuse(`this folder is for ${name}, and ${ENV_FILE} is that of ${installed}.`);
  if (!isIP(name) || !given.ETCD_LISTEN_PEER_URLS?.includes(name)) return;
  const probe = createServer().listen(0, name);
  await once(probe, 'listening').catch(() => {
    throw refuse(
      `this host does not have the address ${name}. Copy each folder to the host that it is named after.\n` +
        'Behind NAT, put 0.0.0.0 into the LISTEN variables of its etcd.env.',
    );
  });
  probe.close();
}

/** Keeps the file that is there, with its owner's changes, and says so if it differs. */
function installOnce(from: string, to: string, mode: number, update = (text: string) => text): void {
  const wanted = fs.readFileSync(from, 'utf8');
  const present = readIfThere(to);
  const text = update(present ?? wanted);
  if (text !== present) replaceFile(to, text, present === undefined ? mode : fs.statSync(to).mode & 0o777);
  // A restore changes the token.
  const [ours, theirs] = [wanted, text].map((settings) =>
    setVariables(settings, { ETCD_INITIAL_CLUSTER_TOKEN: '' }),
  );
  if (ours !== theirs) say(`${to} was kept, although it differs from ${from}.`);
}

function addRevokedKeys({ ETCD_DATA_DIR: data = '' }: Environment, keys: string[], owner: Owner): void {
  const all = [...new Set([...readRevokedKeys(data), ...keys])];
  if (keys.length > 0) replaceFile(join(data, REVOKED_KEYS), all.join('\n'), 0o600, owner);
}

function readMemberId({ ETCD_DATA_DIR = '' }: Environment): string | undefined {
  return readJson<{ memberId?: string }>(join(ETCD_DATA_DIR, 'member.json'))?.memberId;
}

/** Moves the contents, since a directory may be a mount point. Returns the function that puts them back. */
function moveDataAside(env: Environment): () => void {
  const time = new Date().toISOString().replaceAll(':', '-');
  const move = (from: string, to: string) => {
    for (const name of listData(from)) run('mv', ['-T', join(from, name), join(to, name)]);
  };
  const moved = listDataDirectories(env)
    .filter((path) => listData(path).length > 0)
    .map((path) => {
      const aside = `${path.replace(/\/+$/, '')}.${time}`;
      fs.mkdirSync(aside, { mode: 0o700 });
      move(path, aside);
      say(`The former data is in ${aside}.`);
      return { path, aside };
    });
  return () => {
    for (const { path, aside } of moved.reverse()) {
      move(aside, path);
      fs.rmdirSync(aside);
    }
  };
}

/** Replaces this host's member by one from a backup, which `-` reads from standard input. The old data is kept. */
export async function restore(
  file: string,
  token: string,
  hosts: readonly string[] | undefined,
): Promise<void> {
  requireRoot();
  const text = readIfThere(ENV_FILE);
  const user = run('systemctl', ['show', '--value', '--property=User', 'muster']);
  if (text === undefined || user === '')
    throw new Failure(
      'no member is installed here: first run install.sh --no-start from the folder of this host',
    );
  const former = readEnvironment(ENV_FILE);
  if (!former.ETCD_DATA_DIR) throw new Failure(`expected ETCD_DATA_DIR in ${ENV_FILE}`);
  if (token === former.ETCD_INITIAL_CLUSTER_TOKEN)
    throw new Failure(
      `this member has the token ${token} already: choose a new one, and restore all members`,
      2,
    );
  const changed = {
    ETCD_INITIAL_CLUSTER_TOKEN: token,
    ...(hosts && { ETCD_INITIAL_CLUSTER: formatCluster(hosts) }),
  };
  const env: Environment = { ...former, ...changed };
  const owner = findOwner(user);
  const scratch = fs.mkdtempSync('/var/tmp/muster-restore-');
  try {
    const backup = join(scratch, 'backup.db');
    await pipeline(file === '-' ? process.stdin : fs.createReadStream(file), fs.createWriteStream(backup));
    fs.chownSync(scratch, owner.uid, owner.gid);
    restoreData(backup, env, owner);
  } finally {
    fs.rmSync(scratch, { recursive: true, force: true });
  }
  replaceFile(ENV_FILE, setVariables(text, changed), fs.statSync(ENV_FILE).mode & 0o777);
  await startMember(env);
}

/** Restores as the member's user, who then owns the files. After a failure, everything is as it was. */
function restoreData(backup: string, env: Environment, owner: Owner): void {
  const snapshot = (...args: string[]) =>
    run(process.execPath, [process.argv[1] as string, 'ctl', 'snapshot', ...args], {
      ...owner,
      cwd: '/',
      env: {},
    });
  try {
    snapshot('status', backup);
  } catch (error) {
    throw new Failure(
      `${(error as Error).message}\nNothing was changed, because the backup is damaged or incomplete.`,
    );
  }
  const wasActive = isActive();
  run('systemctl', ['stop', 'muster']);
  const revoked = readRevokedKeys(env.ETCD_DATA_DIR ?? '');
  const putBack = moveDataAside(env);
  const names = [
    'name',
    'data-dir',
    'wal-dir',
    'initial-cluster',
    'initial-cluster-token',
    'initial-advertise-peer-urls',
  ];
  const flags = names.map(
    (name) => `--${name}=${env[`ETCD_${name.toUpperCase().replaceAll('-', '_')}`] ?? ''}`,
  );
  try {
    for (const path of listDataDirectories(env)) ensureDirectory(path, owner);
    snapshot('restore', backup, ...flags, `--bump-revision=${REVISION_BUMP}`, '--mark-compacted');
  } catch (error) {
    putBack();
    if (wasActive) run('systemctl', ['start', 'muster']);
    throw new Failure(
      `${(error as Error).message}\nNothing was restored, and the former data is back in its place.`,
    );
  }
  addRevokedKeys(env, revoked, owner);
}

/** Starts the unit, and waits until the member serves, or plainly lacks a majority. Throws with its log if it fails. */
async function startMember(env: Environment): Promise<void> {
  const { ETCD_NAME: name, ETCD_INITIAL_CLUSTER: cluster = '', ETCD_LISTEN_METRICS_URLS: urls = '' } = env;
  run('systemctl', ['start', 'muster']);
  const url = urls.split(',').find((candidate) => candidate.startsWith('http://'));
  if (url === undefined) return void say(`${name} was started.`);
  const get = (path: string) =>
    fetch(url + path, { signal: AbortSignal.timeout(1000) }).catch(() => undefined);
  const size = new Set(cluster.split(',').map((pair) => pair.split('=')[0])).size;
  for (let polls = 0, alone = 0; polls < POLLS_MAX && isActive(); polls++) {
    const metrics = await (await get('/metrics'))?.text().catch(() => undefined);
    const peers = Number(/^etcd_network_active_peers (\d+)/m.exec(metrics ?? '')?.[1]);
    if (peers + 1 <= size / 2) alone++;
    else if ((await get('/health'))?.ok) return void say(`${name} is serving.`);
    if (alone > POLLS_ALONE) return void say(`${name} is running, and serves once most members are up.`);
    await delay(POLL_MS);
  }
  const log = run('journalctl', ['--unit=muster', '--lines=15', '--output=cat', '--no-pager']);
  throw new Failure(
    `${log}\n${name} does not serve. Above is the end of its log, from \`journalctl -u muster\`.`,
  );
}
