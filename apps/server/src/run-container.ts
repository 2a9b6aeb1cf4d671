/** The container's entry points run a member with support for Bitnami's variables and for StatefulSets. */
import { readFileSync } from 'node:fs';
import { checkReady } from '@muster/daemon/health-check';
import type { Server } from './compose/server.ts';
import { readCommandLine, StartRefused } from './config/command-line.ts';
import { buildConfig } from './config/config.ts';
import { archiveData } from './container/archive-data.ts';
import type { JoinContext } from './container/auto-join.ts';
import { bitnamiDataDir, needsLogin, takeBitnamiVariables } from './container/bitnami.ts';
import { isUnconfigured, promoteLearners, secure } from './container/housekeeping.ts';
import { leaveOnScaleDown } from './container/scale-down.ts';
import { runMember } from './run.ts';

export { ensureCertificate } from './compose/tls-identities.ts';

const JOIN = '--join';

/** With `--join`, the member manages its own membership (see `container/auto-join.ts`). */
export async function runContainer(argv: readonly string[], program: string): Promise<void> {
  const { env } = process;
  const flags = argv.filter((flag) => flag !== JOIN);
  const joins = flags.length < argv.length;
  let password: string | undefined;
  const isStrict = needsLogin(env);
  let isSecured = false;
  let joinContext: JoinContext;
  await runMember(flags, {
    program,
    prepare: () => {
      password = takeBitnamiVariables(env);
      openToOthers(flags, env);
      if (password !== undefined && readCommandLine(flags, env).values['admin-user'] !== '')
        throw new StartRefused('expected either --admin-user or ETCD_ROOT_PASSWORD, but got both');
    },
    onServing: (_, { api }, log) => {
      if (password === undefined) return;
      void secure(api, password, log, isStrict).then(() => {
        isSecured = true;
      });
    },
    // A client that came first could add a user, which would keep authentication off, or choose root's password.
    isAboutToEnable: (auth) =>
      password !== undefined &&
      !isSecured &&
      (isStrict || isUnconfigured(auth.users().map(({ name }) => name))),
    ...(joins && {
      adjustConfig: async (context) => {
        joinContext = context;
        const { autoJoin } = await import('./container/auto-join.ts');
        return autoJoin(context, await admin(password));
      },
      onStarted: ({ api, member }, log) => {
        void promoteLearners(api, log);
        void rejoinIfFounded(joinContext, member);
      },
      onDataRejected: archiveData,
    }),
  });
}

/** Ends a member without data that waits to found a cluster which runs already. Its next start joins that cluster. */
async function rejoinIfFounded(context: JoinContext, member: Server['member']): Promise<void> {
  const { findsClusterFounded } = await import('./container/auto-join.ts');
  if (!(await findsClusterFounded(context, member))) return;
  member.joinCheck.refuse('this member has no data, and its cluster was founded already');
}

/** Loading the gRPC client on first use shortens the start. */
const admin = async (rootPassword: string | undefined) =>
  (await import('./container/cluster-admin.ts')).clusterAdmin(process.env, rootPassword);

/** Replaces etcd's defaults, which would listen on loopback only and keep the data outside the volume. */
function openToOthers(flags: readonly string[], env: NodeJS.ProcessEnv): void {
  const { given } = readCommandLine(flags, env);
  if (given.has('config-file')) return;
  if (!given.has('listen-client-urls')) {
    env.ETCD_LISTEN_CLIENT_URLS = 'http://0.0.0.0:2379';
    if (!given.has('advertise-client-urls')) env.ETCD_ADVERTISE_CLIENT_URLS = 'http://127.0.0.1:2379';
  }
  if (!given.has('data-dir')) {
    env.ETCD_DATA_DIR = bitnamiDataDir(readFileSync('/proc/self/mountinfo', 'utf8')) ?? '/var/lib/muster';
  }
}

/** Returns the server's flags from the command line of `musterd container`, as Linux reports it. */
export function flagsOfProcess(cmdline: string): readonly string[] {
  const [, argv = ''] = cmdline.split('\0container\0');
  const words = argv.split('\0').filter((word) => word !== '' && word !== JOIN);
  return words[0]?.startsWith('-') ? words : words.slice(1);
}

/** Rejects with the reason if the member that was started with `flags` is not ready. */
export async function checkContainer(flags: readonly string[]): Promise<void> {
  takeBitnamiVariables(process.env);
  openToOthers(flags, process.env);
  const { listenMetricsUrls, listenClientUrls, pages, clientTls } = buildConfig(
    readCommandLine(flags, process.env),
  );
  await checkReady({
    role: 'member',
    // A metrics URL usually needs no client certificate.
    urls: [...listenMetricsUrls, ...listenClientUrls],
    urlsFlag: '--listen-metrics-urls',
    hosts: pages.hosts,
    files: clientTls?.files,
    requiresCertificate: clientTls?.policy.requireCertificate ?? false,
  });
}

/** Runs as the pod's preStop hook. */
export async function leaveContainer(): Promise<void> {
  const { env } = process;
  const {
    ETCD_NAME: name = '',
    KUBERNETES_SERVICE_HOST: host = '',
    KUBERNETES_SERVICE_PORT: port = '443',
  } = env;
  const others = await admin(takeBitnamiVariables(env));
  try {
    process.stdout.write(`${await leaveOnScaleDown({ name, host, port }, others)}\n`);
  } catch (error) {
    // Kubernetes shows it among the events of the pod.
    process.stderr.write(
      `${name} could not determine whether to leave the cluster, or failed to leave it: ${(error as Error).message}\n`,
    );
    process.exitCode = 1;
  }
}
