/** Runs a member's process, for `muster-server` and `musterd` alike. */

import nodeModule from 'node:module';
import { limitBufferPool } from '@muster/daemon/buffer-pool';
import { failStart, Lifecycle } from '@muster/daemon/lifecycle';
import { createLogger, type Logger } from '@muster/daemon/logger';
import { requireNode } from '@muster/daemon/runtime';
import { StartRefused } from '@muster/process';
import { limitMemory, SERVER_POLICY } from '@muster/process/memory';
import { refuseEtcdData } from './bootstrap/etcd-data.ts';
import { LostMember } from './bootstrap/lost-member.ts';
import type { Server } from './compose/server.ts';
import type { StartupOptions } from './compose/startup.ts';
import { readCommandLine, refusalText } from './config/command-line.ts';
import { buildConfig, type Config } from './config/config.ts';
import { helpText } from './config/help.ts';
import { discovered } from './config/srv-discovery.ts';
import { versionText } from './config/version.ts';
import type { JoinContext } from './container/auto-join.ts';

type RunOptions = {
  /** The program's name in help and error messages. */
  readonly program: string;
  /** Runs first. If it throws, the start fails. */
  readonly prepare?: () => void;
  readonly adjustConfig?: (context: JoinContext) => Promise<Config>;
  readonly isAboutToEnable?: StartupOptions['isAboutToEnable'];
  readonly onStarted?: (server: Server, log: Logger) => void;
  /** Called with the addresses for clients once linearizable requests are answered. */
  readonly onServing?: (addresses: readonly string[], server: Server, log: Logger) => void;
  /** Called before the process exits if the cluster will never accept this member's data again. */
  readonly onDataRejected?: (config: Config) => void;
};

/** Runs a member until a signal ends the process. If the start fails, it prints the reason and exits. */
export function runMember(argv: readonly string[], options: RunOptions): Promise<void> {
  return start(argv, options).catch((error: unknown) =>
    failStart(error, (refusal) => refusalText(refusal, options.program)),
  );
}

async function start(argv: readonly string[], options: RunOptions): Promise<void> {
  const { program, adjustConfig, onStarted, onDataRejected } = options;
  requireNode();
  options.prepare?.();
  const line = readCommandLine(argv, process.env);
  if (line.values.help || line.values.version) {
    process.stdout.write(line.values.help ? helpText(program) : versionText());
    return;
  }
  const warnings: string[] = [...line.warnings];
  const config = await discovered(buildConfig(line, warnings));
  refuseEtcdData(config.dataDir);
  const { isAboutToEnable, onServing } = withAdminUser(options, config);
  const { logLevel: level, logFormat: format, logOutputs: outputs } = config;
  const logger = createLogger({ level, format, outputs });
  for (const warning of warnings) logger.warn(warning);
  const lifecycle = new Lifecycle(logger, 'member');
  const onFatal = (error: unknown): never => {
    if (isNamed(error, 'DataLost'))
      exitWithLostData(error, logger, onDataRejected && (() => onDataRejected(config)));
    if (isNamed(error, 'DataDamaged')) exitWithDamagedData(error, logger);
    return lifecycle.fatal(error);
  };
  // Importing these late keeps --help, --version and refused starts fast.
  const [{ startServer }, { openStorage }] = await Promise.all([
    import('./compose/server.ts'),
    import('./compose/storage.ts'),
  ]);
  // Flush before serving: it blocks, and a process that is killed would not flush at exit.
  nodeModule.flushCompileCache();
  let leaving: number | undefined;
  const leave = (status: number): void => {
    leaving = status;
    lifecycle.stop(status, () => status === 0 && onDataRejected?.(config));
  };
  let server: Server;
  try {
    server = await startServer({
      config,
      logger,
      openStorage,
      adjustConfig,
      isAboutToEnable,
      onFatal,
      // Exit with status 0, as etcd does, so that no supervisor restarts the member.
      onRemoved: () => leave(0),
      onDuplicateId: (reason) => {
        logger.error({ reason }, 'another process runs as this member, so this one exits');
        leave(1);
      },
    });
  } catch (error) {
    if (error instanceof LostMember) onDataRejected?.(config);
    throw isNamed(error, 'DataUnusable', 'DataDamaged') ? new StartRefused(error.message) : error;
  }
  lifecycle.server = server;
  limitMemory(SERVER_POLICY);
  limitBufferPool();
  onStarted?.(server, logger);
  if (leaving !== undefined) return leave(leaving);
  server.serving().then(
    () => {
      logger.info({ addresses: server.port.addresses }, 'ready to serve client requests');
      onServing?.(server.port.addresses, server, logger);
    },
    () => {},
  );
}

/** Adds the hooks of `--admin-user`, which keep clients out until authentication is on. */
function withAdminUser(options: RunOptions, { adminUser }: Config): RunOptions {
  if (adminUser === undefined) return options;
  let isSecured = false;
  return {
    ...options,
    isAboutToEnable: () => !isSecured,
    onServing: async (addresses, server, log) => {
      const { secureWithAdmin } = await import('./container/housekeeping.ts');
      await secureWithAdmin(server.api, adminUser, log);
      isSecured = true;
      options.onServing?.(addresses, server, log);
    },
  };
}

/** Importing the classes of these errors would load the whole member even for a start that is refused. */
function isNamed(error: unknown, ...names: readonly string[]): error is Error {
  return error instanceof Error && names.includes(error.name);
}

function exitWithDamagedData({ message }: Error, logger: Logger): never {
  logger.fatal({ reason: message }, "this member's data is damaged, so it exits");
  process.exit(1);
}

function exitWithLostData({ message }: Error, logger: Logger, archiveData: (() => void) | undefined): never {
  const next = archiveData ? ': its next start joins the cluster as a new member' : '';
  logger.fatal({ reason: message }, `the cluster does not accept this member's data, so it exits${next}`);
  archiveData?.();
  process.exit(1);
}
