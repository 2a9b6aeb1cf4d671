import { limitBufferPool } from '@muster/daemon/buffer-pool';
import { failStart, Lifecycle } from '@muster/daemon/lifecycle';
import { createLogger } from '@muster/daemon/logger';
import { requireNode } from '@muster/daemon/runtime';
import { MUSTER_COMMIT, MUSTER_VERSION } from '@muster/daemon/version';
import { limitMemory, SERVER_POLICY } from '@muster/process/memory';
import { startGateway } from './compose.ts';
import { helpText, readCommandLine } from './flags.ts';

/** Runs the stand-alone gateway until a signal stops it. A failed start prints its reason and ends the process. */
export function runGateway(args: readonly string[]): Promise<void> {
  return start(args).catch(failStart);
}

async function start(args: readonly string[]): Promise<void> {
  const line = readCommandLine(args, process.env);
  if (line.action === 'help') return void process.stdout.write(helpText());
  if (line.action === 'version')
    return void process.stdout.write(`Muster Version: ${MUSTER_VERSION}\nGit SHA: ${MUSTER_COMMIT}\n`);
  requireNode();
  const { values } = line;
  const log = createLogger({ level: values['log-level'], format: 'json', outputs: ['stderr'] });
  const lifecycle = new Lifecycle(log, 'gateway');
  const server = await startGateway(values, log);
  lifecycle.server = server;
  limitMemory(SERVER_POLICY);
  limitBufferPool();
  log.info({ addresses: server.addresses, endpoints: values.endpoints }, 'ready to serve client requests');
}
