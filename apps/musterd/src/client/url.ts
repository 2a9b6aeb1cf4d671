/** `musterd url NAME`: prints the URL of a healthy instance, for shell scripts. */

import { CommandFailure, LOOKUP_FLAGS, readFieldFlags, skipWasmOptimization } from '@muster/cli/command-line';
import { DEFAULT_NAMESPACE, type InstanceFilter } from '@muster/contract';
import { MusterError } from '@muster/contract/client';
import { getRules, listInstances, send } from '@muster/sdk/admin';
import { connectCommand, withLocation } from '@muster/sdk/environment-client';
import { checkValues, INSTANCE_FILTERS, isInstanceUrl, NAME_FIELDS, pickServing } from '@muster/services';
import type { CommandBody, Invocation } from '../process/command.ts';
import { describeForeign, endpoints } from './project.ts';
import { describeRefusal, listFirstServices, REGISTRY_FLAGS, reachRegistry } from './registry-client.ts';

export const PRINT_URL: CommandBody = {
  usage: 'NAME',
  arity: [1, 1],
  examples: ['curl $(musterd url payments)', "musterd url payments --zone eu-1 --version '^2'"],
  flags: { ...LOOKUP_FLAGS, ...REGISTRY_FLAGS },
  run: printUrl,
};

const TIMEOUT_MS = 5_000;
const NAMES_SHOWN = 10;

async function printUrl({ args: [name = ''], flags }: Invocation): Promise<void> {
  checkValues(NAME_FIELDS, { name });
  const scope = readFieldFlags({ namespace: NAME_FIELDS.namespace }, flags);
  const filter = readFieldFlags(INSTANCE_FILTERS, flags) as InstanceFilter;
  // Silence the SDK's warnings: this command reports errors itself.
  const logger = { info() {}, warn() {} };
  const options = { ...scope, logger };
  const registry = await reachRegistry(flags, options, process.env, () => ({
    muster: connectCommand(options),
  }));
  skipWasmOptimization();
  const { muster } = registry;
  const members = endpoints(registry);
  try {
    const elsewhere = describeForeign(registry);
    if (elsewhere) throw new CommandFailure(elsewhere);
    const listed = await send(muster, listInstances({ service: name }, filter), { timeout: TIMEOUT_MS });
    const all = listed.body.instances;
    // The URL is untrusted and will end up in a command line.
    const safe = all.filter((instance) => isInstanceUrl(instance.url ?? ''));
    const rules = await send(muster, getRules({ service: name }), { timeout: TIMEOUT_MS });
    const chosen = pickServing(safe, filter, rules.body, Math.random(), Date.now());
    if (chosen === undefined) {
      if (all.length === 0 && Object.keys(filter).length > 0)
        throw new CommandFailure(`no instance of ${name} at ${members.join(', ')} passes the filters`);
      const others = all.length === 0 ? await listFirstServices(muster, TIMEOUT_MS) : [];
      const { namespace = DEFAULT_NAMESPACE } = withLocation(scope);
      const place = `in the namespace ${namespace} at ${members.join(', ')}`;
      throw new CommandFailure(describeNoInstance(name, all.length, place, others));
    }
    process.stdout.write(`${chosen.url}\n`);
  } catch (error) {
    if (!(error instanceof MusterError)) throw error;
    const refusal = await describeRefusal(error, name, 'read');
    if (refusal !== undefined) throw new CommandFailure(refusal);
    const isSilent = error.code === 'ABORTED' || error.code === 'DEADLINE' || error.code === 'CONNECT_FAILED';
    const hint = isSilent ? 'is musterd running, and is MUSTER_ENDPOINTS correct?' : error.message;
    throw new CommandFailure(`no answer from the registry at ${members.join(', ')}: ${hint}`);
  } finally {
    await muster.close();
  }
}

function describeNoInstance(name: string, all: number, place: string, others: readonly string[]): string {
  if (all === 0) {
    const shown = others.slice(0, NAMES_SHOWN).join(', ') + (others.length > NAMES_SHOWN ? ', …' : '');
    return `no instance of ${name} is registered ${place}${shown && `; there are: ${shown}`}`;
  }
  return `no instance of ${name} is up and healthy, with a URL and a weight above 0, of ${all} that ${all === 1 ? 'is' : 'are'} registered`;
}
