/** The first word chooses what `musterd` does; without one it serves a member for the project it is called in. */
import { nearest, printableLines } from '@muster/base';
import { useCompileCache } from '@muster/server/compile-cache';
import { Failure } from './process/failure.ts';
import { HELP } from './supervisor/help.ts';

const COMMANDS: Readonly<Record<string, (args: readonly string[]) => Promise<void>>> = {
  run: async (args) => (await import('./supervisor/run.ts')).run(args),
  proxy: async (args) => (await import('./proxy/command.ts')).runProxy(args),
  sync: async (args) => (await import('./sync-command.ts')).runSync(args),
  url: async (args) => (await import('./client/url.ts')).url(args),
  ctl: async (args) => (await import('./client/ctl.ts')).ctl(args),
  doctor: async (args) => (await import('./client/ctl.ts')).runDoctor(args),
  login: async (args) => (await import('./client/login-commands.ts')).logIn(args),
  logout: async (args) => (await import('./client/login-commands.ts')).logOut(args),
  server: async (args) => {
    const { runMember } = await import('@muster/server/run');
    await runMember(args, { program: 'musterd server' });
  },
  gateway: async (args) => (await import('@muster/gateway-app/run')).runGateway(args),
  container: async (args) => (await import('./installer/container.ts')).container(args),
  cluster: async (args) =>
    (await import('./installer/cluster/commands.ts')).runClusterCommand('cluster', args),
  cert: async (args) => (await import('./installer/cluster/commands.ts')).runClusterCommand('cert', args),
  init: async (args) => (await import('./installer/init.ts')).init(args),
};

/** Verbs of `musterd ctl` that users are likely to type without `ctl`. */
const CTL_VERBS = [
  'get',
  'put',
  'del',
  'watch',
  'service',
  'config',
  'member',
  'endpoint',
  'snapshot',
  'user',
  'role',
  'lock',
];
/** Subcommands that users may guess for what plain `musterd` does. */
const SERVE = ['start', 'serve', 'up', 'dev'];

export async function musterd(argv: readonly string[]): Promise<void> {
  const [first = '', ...rest] = argv[0] === 'help' ? [...argv.slice(1), '--help'] : argv;
  useCompileCache();
  try {
    if (/^(-h|--?help)$/.test(first)) process.stdout.write(HELP);
    else if (Object.hasOwn(COMMANDS, first)) await COMMANDS[first]?.(rest);
    else if (first === '' || first.startsWith('-')) await (await import('./supervisor/serve.ts')).serve(argv);
    else throw new Failure(describeUnknown(first), 2);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    // Help that was asked for is no error.
    const stream = error.exitCode === 0 ? process.stdout : process.stderr;
    stream.write(`${printableLines(error.message)}\n`);
    process.exitCode = error.exitCode;
  }
}

function describeUnknown(word: string): string {
  const own = [...Object.keys(COMMANDS), 'help'];
  // A correctly spelt `ctl` verb matches itself.
  const near = nearest(word, [...CTL_VERBS, ...own]);
  const call = near && (CTL_VERBS.includes(near) ? `musterd ctl ${near}` : `musterd ${near}`);
  const meant = SERVE.includes(word) ? 'musterd' : call;
  return `musterd has no command ${word}. Its commands are ${own.join(', ')}.${meant ? ` Did you mean: ${meant}` : ''}`;
}
