/** `musterd init cluster`, `musterd cert` and `musterd cluster`: the life of a cluster on hosts with systemd. */
import { existsSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { printableLines } from '@muster/base';
import { parseHosts } from './files.ts';
import type { ClusterFolder } from './folder.ts';
import { Refusal } from './refusal.ts';
import { TARBALL } from './templates.ts';

type Flags = Readonly<Record<string, string | undefined>>;

type Command = {
  /** The parser takes the flags from it. One with a word in capitals after it has a value. */
  readonly usage: string;
  readonly summary: string;
  /** The least and the most arguments. */
  readonly count: readonly [number, number];
  run(args: readonly string[], flags: Flags): Promise<void>;
};

const say = (text: string) => void process.stdout.write(`${text}\n`);

const COMMANDS: Readonly<Record<string, Command>> = {
  'init cluster': {
    usage: '--hosts A,B,C [--out DIR] [--days N]',
    summary: `Writes muster-cluster/, with a folder that installs the member of each host, and admin/ for you. Hosts are IP
addresses or DNS names. TLS, users, compaction and daily backups are on. Certificates are valid for 365 days.`,
    count: [0, 0],
    async run(_, { hosts: given, out, days }) {
      if (given === undefined) throw new Refusal('expected: musterd init cluster --hosts A,B,C', 2);
      const hosts = parseHosts(given);
      const folder = await openFolder({ dir: out, days });
      await folder.create(hosts);
      say(
        `Written: ${folder.path}. Keep its folder admin safe, because it has the keys of both authorities.`,
      );
      if (hosts.length % 2 === 0)
        say(`${hosts.length} members tolerate no more failures than ${hosts.length - 1}.`);
      say(`${describeInstall(folder, hosts)}\n  . ${resolve(folder.path, 'admin/env')}\n  musterd doctor`);
    },
  },
  'cert issue': {
    usage: 'NAME [--dir DIR] [--days N]',
    summary:
      'Issues the certificate with which a service or a person logs in as NAME, and prints the variables for it.',
    count: [1, 1],
    async run([user = ''], flags) {
      const { path, variables } = await (await openFolder(flags)).issueClient(user);
      const { formatExports } = await import('./folder.ts');
      process.stdout.write(
        `# Written: ${path}. Adjust the paths if you copy it.\n${formatExports(variables)}`,
      );
    },
  },
  'cert renew': {
    usage: '[HOST|NAME...] [--dir DIR] [--days N]',
    summary: 'Renews the certificates of these hosts and users, or all of them.',
    count: [0, Number.POSITIVE_INFINITY],
    async run(names, flags) {
      const folder = await openFolder(flags);
      const paths = await folder.renew(names);
      say(`Renewed: ${paths.join(', ')}.\nCopy each folder to where it is used. Nothing needs a restart.`);
      const hosts = folder.hosts.filter((host) => paths.includes(folder.findHost(host)));
      if (hosts.length > 0) say(describeInstall(folder, hosts));
    },
  },
  'cluster replace': {
    usage: 'HOST [NEW_HOST] [--dir DIR] [--days N]',
    summary:
      'Removes the member of HOST, adds a new one there or at NEW_HOST, and writes the folder that installs it.',
    count: [1, 2],
    run: ([old = '', host = old], flags) => changeMembers(flags, parseHost(host), parseHost(old)),
  },
  'cluster add': {
    usage: 'HOST [--dir DIR] [--days N]',
    summary: 'Adds a learner at HOST, and writes the folder that installs it.',
    count: [1, 1],
    run: ([host = ''], flags) => changeMembers(flags, parseHost(host)),
  },
  'cluster restore': {
    usage: 'FILE --token TOKEN [--hosts A,B,C]',
    summary: `As root on each host: replaces the member by one from the backup FILE, or from standard input for -. All hosts
need the same file and the same new TOKEN. --hosts names the members, by default those in /etc/etcd.env.`,
    count: [1, 1],
    async run([file = ''], { token = '', hosts }) {
      if (file === '-' && process.stdin.isTTY)
        throw new Refusal('expected a backup on standard input, or its path', 2);
      if (!/^[\w.-]+$/.test(token))
        throw new Refusal(
          'expected --token with a new word that is the same on all hosts, such as restore-1',
          2,
        );
      await (await import('./host.ts')).restore(
        file,
        token,
        hosts === undefined ? undefined : parseHosts(hosts),
      );
    },
  },
  'cluster install': {
    usage: 'FOLDER [--no-start]',
    summary: "As root on a host: installs and starts its member. The folder's install.sh calls this.",
    count: [1, 1],
    run: async ([folder = ''], flags) => (await import('./host.ts')).install(folder, !flags['no-start']),
  },
};

/** Returns the help of the commands that begin with these words. */
export const describeCommands = (start: string): string =>
  Object.entries(COMMANDS)
    .filter(([name]) => name.startsWith(start))
    .map(([name, { usage, summary }]) => `musterd ${name} ${usage}\n${summary}`)
    .join('\n\n');

/** `group` is the first word of the command, and `argv` begins with the second. Prints a refusal, and sets the exit status. */
export async function runClusterCommand(group: string, [verb, ...argv]: readonly string[]): Promise<void> {
  const name = `${group} ${verb}`;
  const command = COMMANDS[name];
  if ([verb, ...argv].some((arg) => /^(-h|--?help)$/.test(arg ?? '')))
    return say(describeCommands(command ? name : group));
  try {
    if (!command) throw new Refusal(`expected one of these commands:\n\n${describeCommands(group)}`, 2);
    const { positionals, values } = parseArguments(name, command, argv);
    await command.run(positionals, values as Flags);
  } catch (error) {
    const { message, syscall, status } = error as NodeJS.ErrnoException & { status?: number };
    // A file that cannot be written, or a program that fails, is no bug of ours and needs no stack.
    if (syscall === undefined && status === undefined) throw error;
    process.stderr.write(`${printableLines(message)}\n`);
    process.exitCode = status || 1;
  }
}

function parseArguments(name: string, { usage, count: [least, most] }: Command, args: readonly string[]) {
  const flags = [...usage.matchAll(/--([a-z-]+)( [A-Z])?/g)];
  const options = Object.fromEntries(
    flags.map(([, flag, value]) => [flag, { type: value ? 'string' : 'boolean' } as const]),
  );
  try {
    const parsed = parseArgs({ args: [...args], options, allowPositionals: true });
    if (parsed.positionals.length < least) throw new Error('an argument is missing');
    if (parsed.positionals.length > most) throw new Error(`unexpected argument ${parsed.positionals[most]}`);
    return parsed;
  } catch (error) {
    throw new Refusal(`${(error as Error).message.split('. ')[0]}\nUsage: musterd ${name} ${usage}`, 2);
  }
}

async function openFolder({ dir = 'muster-cluster', days = '365' }: Flags): Promise<ClusterFolder> {
  if (!/^[1-9]\d{0,4}$/.test(days)) throw new Refusal(`--days ${days}: expected a whole number above 0`, 2);
  if (dir === '') throw new Refusal("expected the path of the cluster's folder, but it is empty", 2);
  return new (await import('./folder.ts')).ClusterFolder(dir, Number(days));
}

function parseHost(text: string): string {
  const [host = '', ...more] = parseHosts(text);
  if (more.length > 0) throw new Refusal('expected one host, because members change one at a time', 2);
  return host;
}

async function changeMembers(flags: Flags, host: string, replaced?: string): Promise<void> {
  const folder = await openFolder(flags);
  const id = await (await import('./members.ts')).addMember(folder, host, replaced);
  say(`The member ${id} at ${host} was added.\n${describeInstall(folder, [host])}`);
  if (replaced === undefined) say(`  musterd ctl member promote ${id}`);
  if (replaced !== host)
    say(`Programs should now use MUSTER_ENDPOINTS=${folder.adminVariables.MUSTER_ENDPOINTS}`);
}

function describeInstall(folder: ClusterFolder, hosts: readonly string[]): string {
  const lines = hosts.flatMap((host) => [
    `  scp -r ${folder.findHost(host)} ${isIPv6(host) ? `[${host}]` : host}:`,
    `  ssh ${host} sudo sh ${host}/install.sh`,
  ]);
  const hasProgram = hosts.every((host) => existsSync(join(folder.findHost(host), TARBALL)));
  const first = `This musterd is not installed from a package. \`npm run release\` makes ${TARBALL}: copy it into the folder of each host.\n`;
  return `${hasProgram ? '' : first}Then:\n${lines.join('\n')}`;
}
