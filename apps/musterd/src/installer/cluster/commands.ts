/** `musterd init cluster`, `musterd cert` and `musterd cluster`: the life of a cluster on hosts with systemd. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { withBrackets } from '@muster/base';
import { bool, CommandFailure, type FlagValues, int, string } from '@muster/cli/command-line';
import { defineCommand } from '../../process/command.ts';
import { parseHosts, UNKNOWN_KEYS } from './files.ts';
import type { ClusterFolder } from './folder.ts';
import { TARBALL } from './templates.ts';

const FOLDER_FLAGS = {
  dir: string("The cluster's folder.", 'muster-cluster'),
  days: int('How many days new certificates are valid.', 365),
};

type FolderFlags = FlagValues<typeof FOLDER_FLAGS>;

const say = (text: string) => void process.stdout.write(`${text}\n`);

export const INIT_CLUSTER = defineCommand({
  name: 'cluster',
  summary: 'Writes a folder that installs the member of each host, and admin/ for you',
  usage: '--hosts A,B,C',
  description: 'TLS, users, compaction and daily backups are on.',
  arity: [0, 0],
  flags: {
    hosts: string('The IP addresses or DNS names of the members, with commas between them.'),
    out: { ...FOLDER_FLAGS.dir, placeholder: 'DIR' },
    days: FOLDER_FLAGS.days,
  },
  async run({ flags: { hosts: given, out, days } }) {
    if (given === '') throw new CommandFailure('expected: musterd init cluster --hosts A,B,C', 2);
    const hosts = parseHosts(given);
    const folder = await openFolder({ dir: out, days });
    await folder.create(hosts);
    say(`Written: ${folder.path}. Keep its folder admin safe, because it has the keys of both authorities.`);
    say(
      `Keep a copy of ${folder.secretsKeys.path} apart from the backups: without it, nobody can read their secrets.`,
    );
    if (hosts.length % 2 === 0)
      say(`${hosts.length} members tolerate no more failures than ${hosts.length - 1}.`);
    say(`${describeInstall(folder, hosts)}\n  . ${resolve(folder.path, 'admin/env')}\n  musterd doctor`);
  },
});

const ISSUE = defineCommand({
  name: 'issue',
  summary:
    'Issues the certificate with which a service or a person logs in as NAME, and prints the variables for it',
  usage: 'NAME|FILE',
  description: 'Given an access file (.yaml, .yml or .json), it issues one for each service that has none.',
  arity: [1, 1],
  flags: FOLDER_FLAGS,
  async run({ args: [name = ''], flags }) {
    const folder = await openFolder(flags);
    const isFile = /\.(ya?ml|json)$/.test(name);
    const { path, variables } = await (isFile ? folder.issueServices(name) : folder.issueClient(name));
    const { formatExports } = await import('./folder.ts');
    process.stdout.write(`# Written: ${path}. Adjust the paths if you copy it.\n${formatExports(variables)}`);
  },
});

const RENEW = defineCommand({
  name: 'renew',
  summary: 'Renews the certificates of these hosts and users, or all of them',
  usage: '[HOST|NAME ...]',
  flags: { ...FOLDER_FLAGS, 'new-key': bool('Also replaces the keys. The former ones stay valid.') },
  run: async ({ args: names, flags }) => renew(await openFolder(flags), names, flags['new-key']),
});

const REVOKE = defineCommand({
  name: 'revoke',
  summary: 'Revokes all certificates of a user or a host',
  description:
    'A host, admin and a service of the access file get a new key. Anybody else loses their folder.',
  usage: 'NAME|HOST|--others',
  arity: [0, 1],
  flags: {
    ...FOLDER_FLAGS,
    superseded: bool('Revokes only the keys that `renew --new-key` has replaced.'),
    others: bool(
      'Revokes every key that has registered an instance and is not in this folder now, as after a new authority.',
    ),
  },
  async run({ args: [name = ''], flags }) {
    if (flags.others === (name !== ''))
      throw new CommandFailure('expected either the name of a user or a host, or --others', 2);
    const folder = await openFolder(flags);
    if (flags.others) return revokeOthers(folder);

    if (!flags.superseded) await retireKey(folder, name);
    await (await import('./members.ts')).revokeKeys(folder, name);
    say(`This folder knows these former keys of ${name}, by their SHA-256:`);
    for (const key of folder.listFormerKeys(name)) say(`  ${key}`);
    say(UNKNOWN_KEYS);
    say(`Revoked: the former keys of ${name}.`);
    if (!folder.hasBeenHost(name)) return;
    folder.replaceTokenSecret();
    say('That host also had the secret of scoped tokens, so the folders of all hosts have a new one.');
    say('It had the key of the secrets too: replace that with `musterd cluster rotate-secrets-key`.');
    say('Install each folder, and then run `sudo systemctl restart muster` there, one host at a time.');
  },
});

/** What has to go on running gets a new key. A person may have left, and must not have a valid key lying in the folder. */
async function retireKey(folder: ClusterFolder, name: string): Promise<void> {
  if (folder.findFolders(name).length === 0) return;

  const isPerson = folder.isClient(name) && !(await (await import('./members.ts')).isService(folder, name));
  if (!isPerson) return renew(folder, [name], true);

  say(`Deleted: ${folder.removeClient(name)}, because ${name} is no service of the access file.`);
  say(`If ${name} is to go on working: musterd cert issue ${name}`);
}

async function revokeOthers(folder: ClusterFolder): Promise<void> {
  if (folder.isRotating)
    throw new CommandFailure(
      'nothing was revoked, because clients may still use their former keys: first complete `musterd cert rotate`',
      2,
    );
  const count = await (await import('./members.ts')).revokeOtherKeys(folder);
  say(
    `Revoked: ${count} keys that this folder does not have. What they have registered loses its calls within seconds.`,
  );
}

const ROTATION_STEPS = [
  {
    name: 'trust',
    take: (folder: ClusterFolder) => folder.addAuthorities(),
    result: 'all folders trust the new authorities too',
    next: 'When every host and client has its folder: musterd cert rotate issue',
  },
  {
    name: 'issue',
    take: async (folder: ClusterFolder) => (await import('./rotation.ts')).issueFromNewAuthorities(folder),
    result: 'all folders have new keys, which the new authorities have signed',
    next: 'When every host and client has its folder: musterd cert rotate retire',
  },
  {
    name: 'retire',
    take: async (folder: ClusterFolder) => (await import('./rotation.ts')).retireFormerAuthorities(folder),
    result: 'no folder trusts the former authorities',
    next: 'A member admits former certificates until its script has run. The script restarts it, so take one host at a time.\nThen end the calls to what former keys have registered: musterd cert revoke --others',
  },
];

const ROTATE = defineCommand({
  name: 'rotate',
  summary: 'Replaces both authorities and all keys in three steps, while the cluster serves',
  usage: 'trust|issue|retire',
  description: 'Take the steps in this order. After each, copy all folders to where they are used.',
  arity: [1, 1],
  flags: FOLDER_FLAGS,
  async run({ args: [name], flags }) {
    const step = ROTATION_STEPS.find((candidate) => candidate.name === name);
    if (!step) throw new CommandFailure(`"${name}": expected trust, issue or retire, in this order`, 2);
    const folder = await openFolder(flags);
    const { hosts } = folder;

    await step.take(folder);
    say(`Step ${ROTATION_STEPS.indexOf(step) + 1} of 3: ${step.result}.`);
    say(`Copy each folder in ${join(folder.path, 'clients')} to where it is used.`);
    say(`${describeInstall(folder, hosts)}\n${step.next}`);
  },
});

const ROTATE_SECRETS_KEY = defineCommand({
  name: 'rotate-secrets-key',
  summary: 'Adds a key for the secrets. Run again, it retires the former key if every server has the new one',
  description:
    'The servers encrypt all secrets anew by themselves. The folder admin keeps every key, for older backups.',
  arity: [0, 0],
  flags: { dir: FOLDER_FLAGS.dir },
  async run({ flags: { dir } }) {
    const folder = await openFolder({ dir, days: 1 });
    await (folder.secretsKeys.isRotating ? retireSecretsKey(folder) : addSecretsKey(folder));
  },
});

function addSecretsKey(folder: ClusterFolder): void {
  const { hosts, secretsKeys } = folder;
  secretsKeys.beginRotation();
  say(
    `Step 1 of 2: the folders have the new key ${secretsKeys.readAll().newest}. No server uses it before all have it.`,
  );
  say(`Renew your copy of ${secretsKeys.path} now. Give each gateway the secrets-key of a host's folder.`);
  say(`${describeInstall(folder, hosts)}\n  musterd cluster rotate-secrets-key --dir ${folder.path}`);
}

async function retireSecretsKey(folder: ClusterFolder): Promise<void> {
  const { hosts, secretsKeys } = folder;
  // The first step may have been interrupted.
  secretsKeys.writeHosts();
  const count = await (await import('./secrets-rotation.ts')).awaitNewestKey(folder);
  secretsKeys.endRotation();

  const { newest, ids } = secretsKeys.readAll();
  say(`Step 2 of 2: every server has the key ${newest}, and all secrets are encrypted with it (${count}).`);
  if (ids.length === 1) return;
  say(`The hosts' folders no longer have the former key. ${secretsKeys.path} keeps it, for older backups.`);
  say(describeInstall(folder, hosts));
}

const REPLACE = defineCommand({
  name: 'replace',
  summary:
    'Removes the member of HOST, adds a new one there or at NEW_HOST, and writes the folder that installs it',
  usage: 'HOST [NEW_HOST]',
  arity: [1, 2],
  flags: FOLDER_FLAGS,
  run: ({ args: [old = '', host = old], flags }) => changeMembers(flags, parseHost(host), parseHost(old)),
});

const ADD = defineCommand({
  name: 'add',
  summary: 'Adds a learner at HOST, and writes the folder that installs it',
  usage: 'HOST',
  arity: [1, 1],
  flags: FOLDER_FLAGS,
  run: ({ args: [host = ''], flags }) => changeMembers(flags, parseHost(host)),
});

const PROMOTE = defineCommand({
  name: 'promote',
  summary: 'Waits until the learner at HOST has the data, and makes it a voter',
  usage: 'HOST',
  arity: [1, 1],
  flags: { dir: FOLDER_FLAGS.dir },
  async run({ args: [host = ''], flags: { dir } }) {
    await (await import('./members.ts')).promoteMember(await openFolder({ dir, days: 1 }), parseHost(host));
    say(`The member at ${host} votes.`);
  },
});

const RECOVER = defineCommand({
  name: 'recover',
  summary:
    'As root on a surviving host, when most members are lost: goes on with this member alone, and keeps its data',
  arity: [0, 0],
  flags: {},
  run: async () => (await import('./host.ts')).recover(),
});

const RESTORE = defineCommand({
  name: 'restore',
  summary:
    'As root on each host: replaces the member by one from the backup FILE, or from standard input for -',
  usage: 'FILE --token TOKEN',
  arity: [1, 1],
  flags: {
    token: string('A new word, such as restore-1. All hosts need the same word and the same file.'),
    hosts: string('The members, with commas between them. The default is those in /etc/etcd.env.'),
    'access-file': string(
      'An access file, which is applied with --replace-all before the member starts. All hosts need the same one.',
    ),
    'keep-users': bool("Accepts the backup's users and permissions, also those that were removed since."),
    'secrets-key-file': string(
      'A copy of admin/secrets-key, for a backup whose key this host no longer has.',
    ),
    'without-secrets-key': bool(
      'Restores even if the key does not fit. The secrets are unreadable until the servers get it.',
    ),
    'discard-newer': bool("Replaces the member's data even if that is newer than the backup."),
  },
  async run({ args: [file = ''], flags }) {
    const { token, hosts } = flags;
    if (file === '-' && process.stdin.isTTY)
      throw new CommandFailure('expected a backup on standard input, or its path', 2);
    if (!/^[\w.-]+$/.test(token))
      throw new CommandFailure(
        'expected --token with a new word that is the same on all hosts, such as restore-1',
        2,
      );
    await (await import('./host.ts')).restore(file, {
      token,
      hosts: hosts === '' ? undefined : parseHosts(hosts),
      accessFile: flags['access-file'],
      keepsUsers: flags['keep-users'],
      keyFile: flags['secrets-key-file'],
      needsKey: !flags['without-secrets-key'],
      discardsNewer: flags['discard-newer'],
    });
  },
});

const INSTALL = defineCommand({
  name: 'install',
  summary: "As root on a host: installs and starts its member. The folder's install.sh calls this",
  usage: 'FOLDER',
  arity: [1, 1],
  flags: { 'no-start': bool('Installs the member without starting it.') },
  run: async ({ args: [folder = ''], flags }) =>
    (await import('./host.ts')).install(folder, !flags['no-start']),
});

export const CERT = {
  examples: ['musterd cert issue access.yaml', 'musterd cert renew', 'musterd cert revoke orders'],
  children: [ISSUE, RENEW, REVOKE, ROTATE],
};

export const CLUSTER = {
  examples: ['musterd cluster replace 10.0.0.12 10.0.0.14'],
  children: [REPLACE, ADD, PROMOTE, ROTATE_SECRETS_KEY, RECOVER, RESTORE, INSTALL],
};

async function openFolder({ dir, days }: FolderFlags): Promise<ClusterFolder> {
  if (days < 1 || days > 99_999)
    throw new CommandFailure(`--days ${days}: expected a whole number from 1 to 99999`, 2);
  if (dir === '') throw new CommandFailure("expected the path of the cluster's folder, but it is empty", 2);
  return new (await import('./folder.ts')).ClusterFolder(dir, days);
}

function parseHost(text: string): string {
  const [host = '', ...more] = parseHosts(text);
  if (more.length > 0) throw new CommandFailure('expected one host, because members change one at a time', 2);
  return host;
}

async function changeMembers(flags: FolderFlags, host: string, replaced?: string): Promise<void> {
  const folder = await openFolder(flags);
  const id = await (await import('./members.ts')).addMember(folder, host, replaced);
  say(`The member ${id} at ${host} was added.\n${describeInstall(folder, [host])}`);
  if (replaced === undefined) say(`  musterd cluster promote ${host} --dir ${folder.path}`);
  if (replaced !== host)
    say(`Programs should now use MUSTER_ENDPOINTS=${folder.adminVariables.MUSTER_ENDPOINTS}`);
}

async function renew(folder: ClusterFolder, names: readonly string[], replacesKeys: boolean): Promise<void> {
  const paths = await folder.renew(names, replacesKeys);
  say(`Renewed: ${paths.join(', ')}.\nCopy each folder to where it is used. Nothing needs a restart.`);
  const hosts = folder.hosts.filter((host) => paths.includes(folder.findHost(host)));
  if (hosts.length > 0) say(describeInstall(folder, hosts));
}

function describeInstall(folder: ClusterFolder, hosts: readonly string[]): string {
  const lines = hosts.flatMap((host) => [
    `  scp -r ${folder.findHost(host)} ${withBrackets(host)}:`,
    `  ssh ${host} sudo sh ${host}/install.sh`,
  ]);
  const hasProgram = hosts.every((host) => existsSync(join(folder.findHost(host), TARBALL)));
  const first = `This musterd is not installed from a package. \`npm run release\` makes ${TARBALL}: copy it into the folder of each host.\n`;
  return `${hasProgram ? '' : first}Then:\n${lines.join('\n')}`;
}
