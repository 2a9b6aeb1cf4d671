/** `musterd run NAME -- COMMAND`: runs any unmodified program as an instance of a service, a worker or a job. */

import { CommandFailure, Exit } from '@muster/cli/command-line';
import { foregroundClock } from '@muster/sdk/node-clock';
import {
  checkPortFree,
  describeRollback,
  describeSuccess,
  LoneService,
  MainLoop,
  type ServiceSpec,
  takesCalls,
} from '@muster/supervisor';
import { openRegistry } from '../client/open-registry.ts';
import { formatClientName, REGISTRY_FLAGS } from '../client/registry-client.ts';
import { parseService, SERVICE_FLAGS, SERVICE_USAGE } from '../definition/flags.ts';
import { clearVariables } from '../definition/spec.ts';
import type { Invocation } from '../process/command.ts';
import { takeOverNotification } from '../process/systemd.ts';
import { readAllowedOrigins } from '../proxy/options.ts';
import { SharedClient } from '../supervisor/agent.ts';
import { convertToFailure } from '../supervisor/failure.ts';
import { awaitEnding, exitLike, passSignals, say } from '../supervisor/foreground.ts';
import { createHost } from '../supervisor/host.ts';
import { countOtherVersions, readProgress } from '../supervisor/rollouts.ts';

export const RUN = {
  usage: SERVICE_USAGE,
  description: `COMMAND must listen on the port in the variable PORT; '$PORT' in quotes becomes that port in the arguments, too.
It gets calls as an instance of service NAME once it has answered a request, and not with 503. It is healthy while its port is open,
unless --check or --health /PATH asks for more. A program that speaks neither HTTP nor gRPC needs --scheme tcp.
A program that opens no port needs --worker, or --job if it runs to its end.

At a shutdown, callers that use Muster's SDK are waited for, for 5 s at most, and --linger SECONDS gives others time.
The program gets the signal when its requests in flight have finished.`,
  examples: [
    'musterd run orders -- node server.js',
    "musterd run files --version 2.1.0 --health / -- python3 -m http.server '$PORT'",
    'musterd run shop --port 8080 --upstream orders -- ./shop',
    `musterd run shop --env 'CART_SERVICE_ADDR=\${cart.address}' -- ./shop`,
    "musterd run shop --config shared,shop=shop.yaml -- ./shop --settings '$MUSTER_CONFIG_FILE'",
    'musterd run mailer --worker --config shared -- python3 mailer.py',
    'musterd run billing --job --config shared -- ./billing',
  ],
  flags: { ...SERVICE_FLAGS, ...REGISTRY_FLAGS },
  /** `npm exec` takes the dashes away. */
  normalize: (argv: readonly string[]) =>
    argv.includes('--') || argv.slice(0, 2).some((word) => word.startsWith('-'))
      ? argv
      : [...argv.slice(0, 1), '--', ...argv.slice(1)],
  run,
};

async function run(invocation: Invocation): Promise<void> {
  const systemd = takeOverNotification();
  const spec = parseService('musterd run', invocation);
  clearVariables();
  const origins = readAllowedOrigins(invocation.flags);
  if (origins.length > 0) checkHasProxy(spec);

  const { name, cacheFile } = spec;
  const client = { clientName: formatClientName(name), ...(cacheFile && { cacheFile }) };
  const env = { ...spec.env, ...spec.variables };
  const agent = new SharedClient(await openRegistry(invocation.flags, client, env), say, { origins });
  const host = createHost({
    say,
    openAccess: () => agent.prepare(spec),
    openStreams: () => ({ stdio: 'inherit' }),
  });

  try {
    await host.registry.prepare(spec);
    await checkPortFree(host, spec);
    if (systemd && takesCalls(spec)) await refuseIfRolledBack(agent, spec);
  } catch (error) {
    await agent.close();
    throw convertToFailure(error as Error);
  }

  const loop = new MainLoop(foregroundClock);
  const service = new LoneService(loop, host, spec);
  passSignals(service, agent);
  service.start();
  systemd?.extendStartWhile(() => service.instance.awaitsRegistry || service.instance.isStartingInTime);
  void loop
    .waitUntil(() => service.instance.isReady)
    .then(() => systemd?.reportReady(describeSuccess(service.instance)));
  exitLike(await awaitEnding(loop, service, agent));
}

function checkHasProxy({ name, upstreams, setsProxy }: ServiceSpec): void {
  if (upstreams.length > 0 || setsProxy) return;

  const remedy = `for http://${name}.localhost, give it to the musterd that serves that address`;
  throw new CommandFailure(`--allowed-origins is for the ports of --upstream and --proxy: ${remedy}`, 2);
}

/** Such a version would get no calls, so its unit must not count as started: a pipeline would go on to stop the good version. */
async function refuseIfRolledBack(agent: SharedClient, { name, fields }: ServiceSpec): Promise<void> {
  const { muster } = agent.registry;
  if (!fields.version || fields.lane || !(await agent.isRegistryReachable())) return;

  const rollout = await readProgress(muster, name, fields.version).catch(() => undefined);
  if (rollout?.state !== 'rolled-back' || rollout.version !== fields.version) return;
  if ((await countOtherVersions(muster, name, fields.version)) === 0) return;
  throw new CommandFailure(
    `${name} was not started, because ${describeRollback(name, rollout)}`,
    Exit.ROLLED_BACK,
  );
}
