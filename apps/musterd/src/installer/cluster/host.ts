/** What root does on a member's host: it installs the member, recovers the cluster from it, or restores it from a backup. */

import { type SpawnSyncOptions, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { connect, createServer, isIP } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { parseEnv } from 'node:util';
import type { Environment } from '@muster/base';
import { CommandFailure, readInputFile } from '@muster/cli/command-line';
import { REVOKED_KEYS, readRevokedKeys } from '@muster/server/revoked-keys';
import { readJson } from '../../client/project.ts';
import {
  formatCluster,
  type Owner,
  parseAuthorityName,
  parseBundle,
  REMOVED_IDS,
  readHost,
  replaceFile,
  setVariables,
  TOKEN_SECRET,
} from './files.ts';
import { HOST_KEY_FILE, type HostKeyOptions, planRestoredKeys, readFolderKeys } from './host-keys.ts';

const USER = 'muster';
const ENV_FILE = '/etc/etcd.env';
const UNIT_FILE = '/etc/systemd/system/muster.service';
const CERTIFICATES = '/etc/muster';
/** The peers' authority comes first, because it marks the host as this cluster's. */
const PEM_FILES = ['peer-ca', 'ca', 'peer-key', 'peer', 'member-key', 'member'].map((name) => `${name}.pem`);
const ANSWER_MS = 2000;
const POLL_MS = 200;
/** A member that has met too few others after this many polls is taken to be one of the first. */
const POLLS_ALONE = 15;
const POLLS_MAX = 300;

const say = (text: string) => process.stdout.write(`${text}\n`);
const readIfThere = (path: string) => (fs.existsSync(path) ? fs.readFileSync(path, 'utf8') : undefined);
const readEnvironment = (path: string) => parseEnv(readInputFile(path)) as Environment;
const isActive = () => spawnSync('systemctl', ['is-active', 'muster']).status === 0;
const listDataDirectories = ({ ETCD_DATA_DIR: data = '', ETCD_WAL_DIR: wal = '' }: Environment) =>
  [data, wal.startsWith(join(data, '/')) ? '' : wal].filter((path) => path !== '');
/** A disk of its own has `lost+found`. */
const listData = (directory: string) =>
  fs.existsSync(directory) ? fs.readdirSync(directory).filter((name) => name !== 'lost+found') : [];

function run(command: string, args: readonly string[], options: SpawnSyncOptions = {}): string {
  const { status, stdout, stderr, error } = spawnSync(command, args, { ...options, encoding: 'utf8' });
  if (status === 0) return stdout.trim();
  throw new CommandFailure(error?.message ?? (stderr.trim() || `${command} ${args.join(' ')} failed`));
}

function requireRoot(): void {
  if (process.getuid?.() !== 0)
    throw new CommandFailure('this needs root: run it with sudo, on the host of a member');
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
  const { dropsAuthority } = compareAuthorities(folder);
  const keyring = readFolderKeys(folder);
  const getsFirstKey =
    keyring && fs.existsSync(ENV_FILE) && !readEnvironment(ENV_FILE).MUSTER_SECRETS_KEY_FILE;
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
  if (keyring) replaceFile(HOST_KEY_FILE, keyring.format(), 0o600, owner);
  const keySetting = getsFirstKey && { MUSTER_SECRETS_KEY_FILE: HOST_KEY_FILE };
  // The two variables count only while a member has no data, and change when one is replaced.
  const { ETCD_INITIAL_CLUSTER = '', ETCD_INITIAL_CLUSTER_STATE = 'new' } = given;
  const members =
    ETCD_INITIAL_CLUSTER_STATE === 'new' ? {} : { ETCD_INITIAL_CLUSTER, ETCD_INITIAL_CLUSTER_STATE };
  installOnce(join(folder, 'etcd.env'), ENV_FILE, 0o600, (text) =>
    setVariables(text, { ...members, ...keySetting }),
  );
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
  if (start && dropsAuthority && isActive()) {
    say('The member restarts, which ends the connections and tokens of the former authority.');
    run('systemctl', ['stop', 'muster']);
  }
  if (start && getsFirstKey && isActive()) {
    say('The member restarts, because it has had no --secrets-key-file.');
    run('systemctl', ['stop', 'muster']);
  }
  if (start) await startMember(env, { mayFound: !env.ETCD_INITIAL_CLUSTER_STATE });
  else say(`${env.ETCD_NAME} is installed.`);
}

/** Compares the peers' authorities in a folder with those that are installed. */
function compareAuthorities(folder: string) {
  const read = (directory: string) =>
    parseBundle(readIfThere(join(directory, 'peer-ca.pem'))).map(({ subject }) =>
      parseAuthorityName(subject),
    );
  const [installed] = read(CERTIFICATES);
  const [given] = read(folder);
  if (!installed || installed.cluster !== given?.cluster)
    return { isSameCluster: false, isOutdated: false, dropsAuthority: false };

  return {
    isSameCluster: true,
    isOutdated: given.generation < installed.generation,
    dropsAuthority: given.generation > installed.generation,
  };
}

async function checkHost(folder: string, given: Environment): Promise<void> {
  const refuse = (why: string) => new CommandFailure(`The member was not installed, because ${why}`);
  const { ETCD_NAME: name = '' } = given;
  const authority = readIfThere(join(CERTIFICATES, 'peer-ca.pem'));
  const { isSameCluster, isOutdated } = compareAuthorities(folder);
  if (isOutdated)
    throw refuse("this folder trusts an authority that was replaced. Copy the host's current folder here.");
  if (!isSameCluster) {
    const data = listDataDirectories(given).filter((path) => listData(path).length > 0);
    const foreign = [...(authority ? [CERTIFICATES] : []), ...[ENV_FILE].filter(fs.existsSync), ...data];
    if (foreign.length > 0) {
      throw refuse(
        `this host has files of another cluster. Stop its member and move them away: ${foreign.join(' ')}\n` +
          'If you only want a new authority, keep them, and run `musterd cert rotate` in the folder that installed them.\n' +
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
  // A restore changes the token, and a folder of an earlier release names no key.
  const [ours, theirs] = [wanted, text].map((settings) =>
    setVariables(settings, { ETCD_INITIAL_CLUSTER_TOKEN: '', MUSTER_SECRETS_KEY_FILE: '' }),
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

/** Makes this host's member the only one of its cluster, with everything that its data and its log have. */
export async function recover(): Promise<void> {
  requireRoot();
  const env = fs.existsSync(ENV_FILE) ? readEnvironment(ENV_FILE) : {};
  if (readMemberId(env) === undefined)
    throw new CommandFailure(
      "this host has no member's data: run this on a host that has, or restore a backup if none has",
    );
  if (!isActive()) {
    // Only a running member knows all of its peers.
    run('systemctl', ['start', 'muster']);
    await delay(POLLS_ALONE * POLL_MS);
  }
  await refuseSplit(env);

  run('systemctl', ['stop', 'muster']);
  startAlone();
  await startMember({ ...env, ETCD_INITIAL_CLUSTER: env.ETCD_NAME });
  say('It is now the only member. Never start the others with their former data.');
  say('Add each of them anew, from your workstation: musterd cluster add HOST');
}

/** Members that still run could go on as a second cluster, and may have writes that this one lacks. */
export async function refuseSplit(env: Environment): Promise<void> {
  const remedy =
    'While most members run, use `musterd cluster replace`. Otherwise stop all but the one with the newest data.';
  if ((await askMember(env, '/readyz/linearizable_read'))?.ok)
    throw new CommandFailure(`Nothing was changed, because this member has a majority.\n${remedy}`);

  for (const [, name, url = ''] of (env.ETCD_INITIAL_CLUSTER ?? '').matchAll(/([^,=]+)=([^,]+)/g))
    if (name !== env.ETCD_NAME && (await isListening(url)))
      throw new CommandFailure(`Nothing was changed, because the member ${name} still runs.\n${remedy}`);

  // The file lacks the members that were added later.
  if ((await readMetric(env, 'etcd_network_active_peers')) > 0)
    throw new CommandFailure(
      `Nothing was changed, because another member still runs, which \`musterd doctor\` names.\n${remedy}`,
    );
}

async function isListening(url: string): Promise<boolean> {
  const socket = connect(Number(new URL(url).port), readHost(url));
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(ANSWER_MS) });
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}

/** The flag must count for this one start, so a signal may not end the command while the flag is set. */
function startAlone(): void {
  const signals = ['SIGINT', 'SIGHUP', 'SIGTERM'];
  const ignore = () => {};
  for (const signal of signals) process.on(signal, ignore);
  try {
    run('systemctl', ['set-environment', 'ETCD_FORCE_NEW_CLUSTER=true']);
    run('systemctl', ['start', 'muster']);
  } finally {
    run('systemctl', ['unset-environment', 'ETCD_FORCE_NEW_CLUSTER']);
    for (const signal of signals) process.off(signal, ignore);
  }
}

type RestoreOptions = HostKeyOptions & {
  /** The new cluster's token. */
  readonly token: string;
  /** The new cluster's members, if they are not those in the settings. */
  readonly hosts: readonly string[] | undefined;
  /** The path of the access file that is applied to the backup, or an empty text. */
  readonly accessFile: string;
  /** Whether the backup's users may come back without an access file. */
  readonly keepsUsers: boolean;
  /** Whether data that is newer than the backup may be replaced. */
  readonly discardsNewer: boolean;
};

/** Replaces this host's member by one from a backup, which `-` reads from standard input. The old data is kept. */
export async function restore(
  file: string,
  { token, hosts, accessFile, keepsUsers, discardsNewer, ...keyOptions }: RestoreOptions,
): Promise<void> {
  requireRoot();
  const text = readIfThere(ENV_FILE);
  const user = run('systemctl', ['show', '--value', '--property=User', 'muster']);
  if (text === undefined || user === '')
    throw new CommandFailure(
      'no member is installed here: first run install.sh --no-start from the folder of this host',
    );
  const former = readEnvironment(ENV_FILE);
  if (!former.ETCD_DATA_DIR) throw new CommandFailure(`expected ETCD_DATA_DIR in ${ENV_FILE}`);
  if (token === former.ETCD_INITIAL_CLUSTER_TOKEN)
    throw new CommandFailure(
      `this member has the token ${token} already: choose a new one, and restore all members`,
      2,
    );
  const changed: Record<string, string> = {
    ETCD_INITIAL_CLUSTER_TOKEN: token,
    ...(hosts && { ETCD_INITIAL_CLUSTER: formatCluster(hosts) }),
  };
  const env: Environment = { ...former, ...changed };
  const owner = findOwner(user);
  const scratch = fs.mkdtempSync('/var/tmp/muster-restore-');
  try {
    const backup = join(scratch, 'backup.db');
    await pipeline(file === '-' ? process.stdin : fs.createReadStream(file), fs.createWriteStream(backup));
    const { examineBackup, prepareBackup, refuseNewer, refuseNewerFiles, refuseRevival } = await import(
      './backup.ts'
    );
    const findings = examineBackup(backup);
    const { info, lines } = await prepareBackup(backup, scratch, accessFile);
    for (const line of [...findings.warnings, ...lines]) say(line);
    const keys = planRestoredKeys(findings.neededKeys, env, keyOptions);
    if (keys.line) say(keys.line);

    // A member that runs need not stop for the usual refusal. Only its files tell everything.
    if (!discardsNewer)
      refuseNewer(info, { revision: (await readMetric(env, 'etcd_debugging_mvcc_current_revision')) || 0 });
    refuseRevival(findings, { accessFile, keepsUsers });
    await runStopped(async () => {
      if (!discardsNewer) await refuseNewerFiles(info, env, scratch);
      fs.chownSync(scratch, owner.uid, owner.gid);
      restoreData(backup, env, owner);
    });
    if (keys.keyring) replaceFile(keys.path, keys.keyring.format(), 0o600, owner);
    if (keys.line) changed.MUSTER_SECRETS_KEY_FILE = keys.path;
  } finally {
    fs.rmSync(scratch, { recursive: true, force: true });
  }
  replaceFile(ENV_FILE, setVariables(text, changed), fs.statSync(ENV_FILE).mode & 0o777);
  await startMember(env);
}

/** Stops the member for `action`. If that fails, a member that ran is started again. */
async function runStopped(action: () => Promise<void>): Promise<void> {
  const wasActive = isActive();
  run('systemctl', ['stop', 'muster']);
  try {
    await action();
  } catch (error) {
    if (wasActive) run('systemctl', ['start', 'muster']);
    throw error;
  }
}

/** Restores as the member's user, who then owns the files. After a failure, everything is as it was. */
function restoreData(backup: string, env: Environment, owner: Owner): void {
  const snapshot = (...args: string[]) =>
    run(process.execPath, [process.argv[1] as string, 'ctl', 'snapshot', ...args], {
      ...owner,
      cwd: '/',
      // The cache would be created in that user's home, which is the data directory and must be empty.
      env: { NODE_DISABLE_COMPILE_CACHE: '1' },
    });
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
    snapshot('restore', backup, '--keep-users', ...flags);
  } catch (error) {
    putBack();
    throw new CommandFailure(
      `${(error as Error).message}\nNothing was restored, and the former data is back in its place.`,
    );
  }
  addRevokedKeys(env, revoked, owner);
}

const findMetricsUrl = ({ ETCD_LISTEN_METRICS_URLS: urls = '' }: Environment) =>
  urls.split(',').find((url) => url.startsWith('http://'));

/** Resolves with `undefined` if the member does not answer, or has no port for metrics without TLS. */
async function askMember(env: Environment, path: string): Promise<Response | undefined> {
  const url = findMetricsUrl(env);
  if (url === undefined) return undefined;
  return fetch(url + path, { signal: AbortSignal.timeout(ANSWER_MS) }).catch(() => undefined);
}

/** Resolves with `NaN` if the member does not tell the value. */
async function readMetric(env: Environment, name: string): Promise<number> {
  const metrics = await (await askMember(env, '/metrics'))?.text().catch(() => undefined);
  return Number(new RegExp(`^${name} (\\S+)`, 'm').exec(metrics ?? '')?.[1]);
}

/** Whether the member has neither data nor a committed entry. */
async function isUntouched(env: Environment): Promise<boolean> {
  const revision = await readMetric(env, 'etcd_debugging_mvcc_current_revision');
  return revision === 1 && (await readMetric(env, 'etcd_server_proposals_committed_total')) === 0;
}

/** Starts the unit, and waits until the member serves, or plainly lacks other members. Throws with its log if it fails. */
async function startMember(env: Environment, { mayFound = false } = {}): Promise<void> {
  const { ETCD_NAME: name, ETCD_INITIAL_CLUSTER: cluster = '' } = env;
  run('systemctl', ['start', 'muster']);
  if (findMetricsUrl(env) === undefined) return void say(`${name} was started.`);
  const size = new Set(cluster.split(',').map((pair) => pair.split('=')[0])).size;
  for (let polls = 0, alone = 0; polls < POLLS_MAX && isActive(); polls++) {
    const peers = await readMetric(env, 'etcd_network_active_peers');
    const isFounding = mayFound && (await isUntouched(env));
    // Founding a cluster takes all of its members.
    const needed = isFounding ? size : Math.floor(size / 2) + 1;
    if (peers + 1 < needed) alone++;
    else if ((await askMember(env, '/health'))?.ok) return void say(`${name} is serving.`);
    if (alone > POLLS_ALONE)
      return void say(`${name} is running, and serves once ${isFounding ? 'all' : 'most'} members are up.`);
    await delay(POLL_MS);
  }
  const log = run('journalctl', ['--unit=muster', '--lines=15', '--output=cat', '--no-pager']);
  throw new CommandFailure(
    `${log}\n${name} does not serve. Above is the end of its log, from \`journalctl -u muster\`.`,
  );
}
