/** `musterd run NAME -- COMMAND`: registers any unmodified program as an instance of a service. */

import { Exit, Failure } from '@muster/cli/command-line';
import { foregroundClock } from '@muster/sdk/node-clock';
import { checkPortFree, describeRollback, LoneService, MainLoop, type ServiceSpec } from '@muster/supervisor';
import { formatClientName, openRegistry } from '../client/registry-client.ts';
import type { CommandBody, Invocation } from '../process/command.ts';
import { takeOverNotification } from '../process/systemd.ts';
import { readAllowedOrigins } from '../proxy/options.ts';
import { Agent } from './agent.ts';
import { convertToFailure } from './failure.ts';
import { awaitEnding, exitLike, passSignals, say } from './foreground.ts';
import { createHost } from './host.ts';
import { countOtherVersions, readProgress } from './rollouts.ts';
import { parseRunOptions, RUN_DEFINITION } from './run-options.ts';

export const RUN: CommandBody = { ...RUN_DEFINITION, run };

async function run(invocation: Invocation): Promise<void> {
  const systemd = takeOverNotification();
  const spec = parseRunOptions(invocation);
  const origins = readAllowedOrigins(invocation.flags);
  if (origins.length > 0) checkHasProxy(spec);

  const { name, cacheFile } = spec;
  const client = { clientName: formatClientName(name), ...(cacheFile && { cacheFile }) };
  const agent = new Agent(await openRegistry(invocation.flags, client), say, { origins });
  const host = createHost({
    say,
    openAccess: () => agent.prepare(spec),
    openStreams: () => ({ stdio: 'inherit' }),
  });

  try {
    await host.registry.prepare(spec);
    await checkPortFree(host, spec);
    if (systemd) await refuseIfRolledBack(agent, spec);
  } catch (error) {
    await agent.close();
    throw convertToFailure(error as Error);
  }

  const loop = new MainLoop(foregroundClock);
  const service = new LoneService(loop, host, spec);
  passSignals(service, agent);
  service.start();
  systemd?.extendStartWhile(() => service.instance.awaitsRegistry);
  void loop
    .waitUntil(() => service.instance.isReady)
    .then(() => systemd?.reportReady(`${service.instance.id} serves at ${service.instance.url}`));
  exitLike(await awaitEnding(loop, service, agent));
}

function checkHasProxy({ name, upstreams, setsProxy }: ServiceSpec): void {
  if (upstreams.length > 0 || setsProxy) return;

  const remedy = `for http://${name}.localhost, give it to the musterd that serves that address`;
  throw new Failure(`--allowed-origins is for the ports of --upstream and --proxy: ${remedy}`, 2);
}

/** Such a version would get no calls, so its unit must not count as started: a pipeline would go on to stop the good version. */
async function refuseIfRolledBack(agent: Agent, { name, fields }: ServiceSpec): Promise<void> {
  const { muster } = agent.registry;
  if (!fields.version || fields.lane || !(await agent.isRegistryReachable())) return;

  const rollout = await readProgress(muster, name, fields.version).catch(() => undefined);
  if (rollout?.state !== 'rolled-back' || rollout.version !== fields.version) return;
  if ((await countOtherVersions(muster, name, fields.version)) === 0) return;
  throw new Failure(`${name} was not started, because ${describeRollback(name, rollout)}`, Exit.ROLLED_BACK);
}
