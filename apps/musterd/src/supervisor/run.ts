/** `musterd run NAME -- COMMAND`: registers any unmodified program as an instance of a service. */
import { foregroundClock } from '@muster/sdk/node-clock';
import { checkPortFree, Instance, MainLoop } from '@muster/supervisor';
import { formatClientName, openRegistry } from '../client/registry-client.ts';
import type { CommandBody, Invocation } from '../process/command.ts';
import { Agent } from './agent.ts';
import { convertToFailure } from './failure.ts';
import { awaitEnding, exitLike, passSignals, say } from './foreground.ts';
import { createHost } from './host.ts';
import { parseRunOptions, RUN_DEFINITION } from './run-options.ts';

export const RUN: CommandBody = { ...RUN_DEFINITION, run };

async function run(invocation: Invocation): Promise<void> {
  const spec = parseRunOptions(invocation);
  const { name, cacheFile } = spec;
  const client = { clientName: formatClientName(name), ...(cacheFile && { cacheFile }) };
  const agent = new Agent(await openRegistry(invocation.flags, client), say);
  const host = createHost({
    say,
    openAccess: () => agent.prepare(spec),
    openStreams: () => ({ stdio: 'inherit' }),
  });

  try {
    await host.registry.prepare(spec);
    await checkPortFree(host, spec);
  } catch (error) {
    await agent.close();
    throw convertToFailure(error as Error);
  }

  const loop = new MainLoop(foregroundClock);
  const instance = new Instance(loop, host, spec);
  passSignals(instance);
  instance.start();
  exitLike(await awaitEnding(loop, instance, agent));
}
