/** `musterd` without a subcommand: runs a project's members on this machine until Ctrl-C. */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { CommandFailure } from '@muster/cli/command-line';
import { parseUrlPort } from '@muster/contract';
import { PROXY_PORT } from '@muster/proxy/port';
import {
  readCommandLine,
  refusalText,
  requireNode,
  type ServerCommandLine,
  StartRefused,
} from '@muster/server/command-line';
import { versionText } from '@muster/server/version';
import { describePortUser, Project } from '../client/project.ts';
import { ignoreUserSignals, onStop } from '../process/stop-signals.ts';
import {
  type MemberPlan,
  parseServeOptions,
  planCluster,
  type ServeOptions,
  USUAL_PORT,
} from './cluster-plan.ts';
import { MemberProcess } from './member-process.ts';
import { type LoadProxy, loadOwnProxy, openProjectProxy, type ProjectProxy } from './project-proxy.ts';

const SLOW_START_MS = 10_000;
/** glibc would raise this threshold while a member reads its modules, and then keep large blocks that have been freed. */
const MALLOC_SETTINGS = { MALLOC_MMAP_THRESHOLD_: String(128 * 1024) };

/** Where the messages go, and what serves the proxy's port instead of a proxy of its own. */
type Host = { say(text: string): void; readonly loadProxy?: LoadProxy };

export async function serve(argv: readonly string[], onServing = () => {}): Promise<void> {
  const say = (text: string) => void process.stdout.write(`${text}\n`);
  const registry = await startRegistry(argv, { say });
  if (!registry) return;
  onStop(registry.stop, registry.kill);
  ignoreUserSignals();
  const banner = await registry.serving;
  if (banner !== undefined) {
    say(banner);
    onServing();
  }
  process.exitCode = await registry.over;
}

/** Starts the project's members and its proxy. Resolves with `undefined` if they run already, or `argv` only asks for the version. */
export async function startRegistry(argv: readonly string[], host: Host) {
  try {
    return await startProject(parseServeOptions(argv), host);
  } catch (error) {
    if (!(error instanceof StartRefused)) throw error;
    const text = error.usage ? describeMisuse(error) : refusalText(error, 'musterd server').trimEnd();
    throw new CommandFailure(text, error.exitCode);
  }
}

/** A usage error goes without the member's long list of flags. */
function describeMisuse({ message, hint }: StartRefused): string {
  return [`${message}.`, hint, 'See musterd --help, and musterd server --help'].filter(Boolean).join(' ');
}

async function startProject(options: ServeOptions, { say, loadProxy }: Host) {
  const { flags, ephemeral, proxyOrigins } = options;
  if (loadProxy && proxyOrigins.length > 0) {
    throw new CommandFailure(
      '--allowed-origins is for the proxy, so put it before "--". The registry takes --cors',
      2,
    );
  }
  if (process.env.ETCD_CONFIG_FILE || flags.some((flag) => flag.startsWith('--config-file='))) {
    throw new CommandFailure('a config file describes a whole member: musterd server --config-file FILE', 2);
  }
  const line = readCommandLine(flags, process.env);
  if (line.values.version) return void say(versionText().trimEnd());
  requireNode();
  const project = new Project();
  const first = await project.running();
  if (first !== undefined) {
    return void say(`Muster runs for this project already, as process ${first.pid}: ${first.urls[0]}/ui/`);
  }
  for (const warning of line.warnings) process.stderr.write(`warning: ${warning}\n`);
  const hadFolder = existsSync(project.directory);
  project.refuseLinks();
  project.prepare();
  const { lastPort } = project;
  const directory = ephemeral ? mkdtempSync(join(tmpdir(), 'musterd-')) : project.directory;
  const wanted = line.given.has('local-proxy')
    ? line.values['local-proxy']
    : (project.lastProxyPort ?? PROXY_PORT);
  let proxy: ProjectProxy | undefined;
  const leave = async () => {
    await proxy?.close();
    project.leave();
    if (ephemeral) rmSync(directory, { recursive: true, force: true });
    if (ephemeral && !hadFolder) rmSync(project.directory, { recursive: true, force: true });
  };
  try {
    const plans = await planCluster(options, line, directory, lastPort);
    const load = loadProxy ?? (() => loadOwnProxy(plans, proxyOrigins));
    if (wanted !== 0) proxy = await openProjectProxy(plans, wanted, load);
    const proxyPort = proxy?.port;
    const running = { pid: process.pid, urls: plans.map(({ url }) => url), proxyPort };
    // Write the note early, so that programs starting now wait for this registry instead of trying port 2379.
    project.write(running);
    const members = start(plans, line, directory, ephemeral, say, proxyPort);
    const { over, ...control } = supervise(members, say, () => {
      // Write it again: a second `musterd` may have overwritten it meanwhile.
      project.write(running);
      if (options.port !== undefined) say(describePorts(plans));
      if (proxy && proxyPort !== wanted) say(`Port ${wanted} is in use, so the proxy has ${proxyPort}.`);
      const kept = ephemeral ? undefined : project.directory;
      return formatBanner(members, options, line, { directory: kept, lastPort, proxyPort });
    });
    return { ...control, proxy, over: over.finally(leave) };
  } catch (error) {
    await leave();
    throw error;
  }
}

function start(
  plans: readonly MemberPlan[],
  line: ServerCommandLine,
  directory: string,
  isEphemeral: boolean,
  say: Host['say'],
  proxyPort = 0,
): MemberProcess[] {
  // If this process is killed, the members remove the temporary directory.
  const removed = isEphemeral ? { MUSTERD_REMOVE: directory } : {};
  const ensureRandomFile = (name: string): string => {
    const path = join(directory, name);
    if (!existsSync(path))
      writeFileSync(path, `${randomBytes(32).toString('hex')}\n`, { mode: 0o600, flush: true });
    return path;
  };
  // A member whose data lies elsewhere keeps its key with that data.
  const needsKeyFile = !line.given.has('secrets-key-file') && !line.given.has('data-dir');
  const own = [
    '--allow-lanes',
    ...(process.env.MUSTER_TOKEN_SECRET_FILE
      ? []
      : [`--token-secret-file=${ensureRandomFile('token-secret')}`]),
    ...(needsKeyFile ? [`--secrets-key-file=${ensureRandomFile('secrets-key')}`] : []),
  ];
  const env = { ...MALLOC_SETTINGS, ...process.env, ...removed };
  return plans.map(
    (plan) =>
      new MemberProcess({ ...plan, flags: [...own, ...plan.flags, `--local-proxy=${proxyPort}`] }, env, say),
  );
}

/**
 * Once all members serve, `serving` resolves with the result of `onServing`. If one ends before that, all are stopped. `over` resolves
 * with the exit status.
 */
function supervise(members: readonly MemberProcess[], say: Host['say'], onServing: () => string) {
  let isStopping = false;
  const slow = setTimeout(() => say(`Not serving yet. The log: ${members[0]?.plan.log}`), SLOW_START_MS);
  const serving = Promise.all(members.map((member) => member.serving)).then((all) => {
    clearTimeout(slow);
    if (!isStopping && all.every(Boolean)) return onServing();
    for (const member of members) member.stop();
    return undefined;
  });
  const codes = Promise.all(members.map((member) => member.over));
  return {
    serving,
    over: codes.then((all) => (isStopping ? 0 : Math.max(...all))),
    stop() {
      isStopping = true;
      for (const member of members) member.stop();
    },
    kill() {
      for (const member of members) member.kill();
    },
  };
}

/** `--port` names one port, but each member takes two. */
function describePorts(plans: readonly MemberPlan[]): string {
  const clients = plans.map(({ url }) => parseUrlPort(url));
  const peers = plans.flatMap(({ peerPort }) => peerPort ?? []);
  const forPeers = peers.length > 0 ? `, and ${peers.join(', ')} for peers` : '';
  return `Ports:          ${clients.join(', ')} for clients${forPeers}`;
}

/** `directory` is where the data is kept, or `undefined` with --ephemeral. */
type ProjectState = {
  readonly directory: string | undefined;
  readonly lastPort: number | undefined;
  readonly proxyPort: number | undefined;
};

/** The startup message has five lines, plus more for an unusual port or a cluster. */
function formatBanner(
  members: readonly MemberProcess[],
  options: ServeOptions,
  line: ServerCommandLine,
  { directory, lastPort, proxyPort }: ProjectState,
): string {
  const url = members[0]?.plan.url ?? '';
  const port = Number(new URL(url).port);
  const isUsual = port === USUAL_PORT;
  const data = line.given.has('data-dir') ? line.values['data-dir'] : directory && relative('', directory);
  const lines = [
    `The console:    ${url}/ui/`,
    ...(proxyPort
      ? [
          `The proxy:      http://127.0.0.1:${proxyPort}/, and each service at http://NAME.localhost:${proxyPort}/`,
        ]
      : []),
    `From a shell:   curl -X PUT ${url}/v1/kv/hello -d world`,
    `From Node:      import { connect } from '@muster/sdk'; const muster = connect();`,
    `To stop:        Ctrl-C. The data ${data ? `stays in ${data.replace(/\/$/, '')}/` : 'is gone then'}.`,
  ];
  if (!isUsual && !line.given.has('advertise-client-urls')) {
    const why =
      port === lastPort
        ? `This project had port ${port} before, and keeps it; musterd --port ${USUAL_PORT} changes that.`
        : `Port ${USUAL_PORT} is in use by ${describePortUser(USUAL_PORT)}; this project has ${port}.`;
    lines.unshift(
      ...(options.port === undefined ? [why] : []),
      `Programs that are started in this project find it. For others:  export MUSTER_ENDPOINTS=${url}`,
    );
  }
  if (members.length > 1) {
    lines.push('', 'Kill a member, and see on the page what the others do; it comes back by itself:');
    for (const { pid, plan } of members) lines.push(`  kill -9 ${pid}   # ${plan.name}, ${plan.url}`);
  }
  return lines.join('\n');
}
