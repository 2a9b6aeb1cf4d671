/** The tree of commands. Without a command, `musterd` serves a member for the project that it is called in. */
import { nearest, printableLines } from '@muster/base';
import {
  CommandFailure,
  type CommandGroup,
  type Definition,
  describeCommand,
  describeUnknownCommand,
  groupCommands,
} from '@muster/cli/command-line';
import { FieldError } from '@muster/services';
import { type CliCommand, type CommandBody, passArguments, runCommand } from './process/command.ts';
import { PROJECT_FLAGS } from './project/project-flags.ts';

/** The flags, the subcommands and the code of a command are loaded only when it is called. */
type Branch = Definition & { load(): Promise<Subtree> };

type Subtree = (CommandBody | Pick<CommandGroup<CliCommand>, 'children'>) & {
  /** Rewrites the line before it is parsed. */
  normalize?(argv: readonly string[]): readonly string[];
};

const COMMANDS = groupCommands<Branch>({
  'An application': [
    {
      name: 'up',
      summary: 'Runs the services of muster.yaml, and a registry if there is none',
      load: async () => (await import('./application/up.ts')).UP,
    },
    {
      name: 'restart',
      summary: "Replaces a service's instances under `up`, without failing a call",
      load: async () => (await import('./application/commands.ts')).RESTART,
    },
    {
      name: 'ps',
      summary: 'Lists the programs that `up` runs',
      load: async () => (await import('./application/commands.ts')).PS,
    },
    {
      name: 'stop',
      summary: 'Stops one service under `up`',
      load: async () => (await import('./application/commands.ts')).STOP,
    },
    {
      name: 'logs',
      summary: "Prints a service's latest output under `up`",
      load: async () => (await import('./application/commands.ts')).LOGS,
    },
    {
      name: 'exec',
      summary: "Runs a command with a service's folder and variables, or that service in this terminal",
      load: async () => (await import('./application/exec.ts')).EXEC,
    },
  ],
  Services: [
    {
      name: 'run',
      summary: 'Runs a program as an instance of a service',
      load: async () => (await import('./application/run.ts')).RUN,
    },
    {
      name: 'proxy',
      summary: 'Balances and retries the calls of programs in any language',
      load: async () => (await import('./proxy/command.ts')).PROXY,
    },
    {
      name: 'url',
      summary: 'Prints the URL of a healthy instance of a service',
      load: async () => (await import('./client/url.ts')).PRINT_URL,
    },
    {
      name: 'sync',
      summary: "Imports the pods of Kubernetes, or another cluster's instances",
      load: async () => (await import('./sync/command.ts')).SYNC,
    },
  ],
  'The registry': [
    {
      name: 'ctl',
      summary: "Has etcdctl's verbs and more: get, put, watch, service list",
      load: async () => passArguments((await import('./client/ctl.ts')).ctl),
    },
    {
      name: 'doctor',
      summary: 'Checks a cluster from here, and prints a remedy for each finding',
      load: async () => passArguments((await import('./client/ctl.ts')).runDoctor),
    },
    {
      name: 'login',
      summary: 'Signs you in with your browser, where the registry has single sign-on',
      load: async () => (await import('./client/login-commands.ts')).LOGIN,
    },
    {
      name: 'logout',
      summary: 'Ends your login, and says what stays valid of it',
      load: async () => (await import('./client/login-commands.ts')).LOGOUT,
    },
  ],
  Production: [
    {
      name: 'init',
      summary:
        'Writes the files for a secured cluster, Compose, systemd, Kubernetes, Helm, alerts, xDS or Envoy',
      load: async () => (await import('./installer/init.ts')).INIT,
    },
    {
      name: 'cert',
      summary: 'Issues, renews and revokes the certificates of a cluster that `init cluster` has written',
      load: async () => (await import('./installer/cluster/commands.ts')).CERT,
    },
    {
      name: 'cluster',
      summary: 'Replaces or adds a member of such a cluster, or restores it from a backup',
      load: async () => (await import('./installer/cluster/commands.ts')).CLUSTER,
    },
    {
      name: 'server',
      summary: 'Runs a single member',
      async load() {
        const { runMember } = await import('@muster/server/run');
        return passArguments((args) => runMember(args, { program: 'musterd server' }));
      },
    },
    {
      name: 'gateway',
      summary: 'Serves the registry in front of any etcd v3 cluster',
      load: async () => passArguments((await import('@muster/gateway-app/run')).runGateway),
    },
    {
      name: 'container',
      summary: 'Is the entry point of the container image',
      load: async () => (await import('./installer/container.ts')).CONTAINER,
    },
  ],
});

export const ROOT: CommandGroup<Branch> = {
  name: 'musterd',
  summary: 'Muster, a service registry for the project in this folder',
  usage: '[COMMAND]',
  description: `Without a command, it serves one member with its console and a proxy, until Ctrl-C. The data is in .muster/.
It then takes the flags below, and any flag of \`musterd server\`. \`musterd help COMMAND\` explains a command.

Commands use the registry in MUSTER_ENDPOINTS, or else this project's, or else http://127.0.0.1:2379 unless that is
another project's. To log in, set MUSTER_USER and MUSTER_PASSWORD (or MUSTER_PASSWORD_FILE), or MUSTER_TOKEN (or
MUSTER_TOKEN_FILE). For TLS, set MUSTER_CACERT, MUSTER_CERT and MUSTER_KEY. Programs started by
\`musterd run\` inherit all of these.`,
  examples: ['musterd', 'musterd up', 'musterd run orders -- node server.js', 'musterd ctl service list'],
  flags: PROJECT_FLAGS,
  children: COMMANDS,
};

/** Commands that users may guess for what plain `musterd` does. */
const SERVE = ['start', 'serve', 'dev'];

export async function musterd(argv: readonly string[]): Promise<void> {
  try {
    await dispatch(argv[0] === 'help' ? [...argv.slice(1), '--help'] : argv);
  } catch (error) {
    process.exitCode = findExitCode(error);
    process.stderr.write(`${printableLines((error as Error).message)}\n`);
  }
}

async function dispatch(argv: readonly string[]): Promise<void> {
  const [word = '', ...rest] = argv;
  const branch = COMMANDS.find(({ name }) => name === word);
  if (branch) {
    const subtree = await branch.load();
    return runCommand({ ...branch, ...subtree, name: `musterd ${word}` }, subtree.normalize?.(rest) ?? rest);
  }
  if (word !== '' && !word.startsWith('-'))
    throw new CommandFailure(describeUnknownCommand('musterd', word, await suggestCommand(word)), 2);
  if (word === '--version' && rest.length === 0)
    process.stdout.write((await import('@muster/server/version')).versionText());
  else if (argv.some((arg) => /^--?h(elp)?(=|$)/.test(arg)))
    process.stdout.write(describeCommand('musterd', ROOT));
  else await (await import('./project/serve.ts')).serve(argv);
}

/** Users also type the verbs of `musterd ctl` without `ctl`. */
async function suggestCommand(word: string): Promise<string | undefined> {
  if (SERVE.includes(word)) return 'musterd';
  const own = COMMANDS.map(({ name }) => name);
  const verbs = (await import('@muster/cli/commands')).rootCommand('ctl').children.map(({ name }) => name);
  const near = nearest(word, [...own, 'help', ...verbs]);
  return near && (verbs.includes(near) && !own.includes(near) ? `musterd ctl ${near}` : `musterd ${near}`);
}

/** Throws an error again if it is a bug, so that its stack is printed. A file or a program that fails is no bug. */
function findExitCode(error: unknown): number {
  if (error instanceof CommandFailure) return error.exitCode;
  if (error instanceof FieldError) return 2;
  const { syscall, pid, status } = error as { syscall?: string; pid?: number; status?: number };
  if (syscall === undefined && pid === undefined) throw error;
  return status || 1;
}
