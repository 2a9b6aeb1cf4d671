/** The part of `musterd restart --canary` that runs in the user's own process, because only that has the user's login. */
import { CommandFailure } from '@muster/cli/command-line';
import type { RolloutStart } from '@muster/contract';
import type { Client } from '@muster/sdk';
import { send, startRollout } from '@muster/sdk/admin';
import { acceptsMore } from '@muster/services';
import type { RestartOptions } from '@muster/supervisor';
import { openRegistry } from '../client/open-registry.ts';
import { formatClientName } from '../client/registry-client.ts';
import { countOtherVersions, readRollout, rollBack } from '../supervisor/rollouts.ts';
import type { CanaryContext } from './application.ts';
import { ask, isOwn } from './control.ts';

type Steps = Omit<RolloutStart, 'version'>;

/** Starts the rollout of the file's version unless another host has, and lets the `up` at `path` join it. Rejects with a `CommandFailure`. */
export async function restartAsCanary(
  path: string,
  key: string,
  options: RestartOptions,
  steps: Steps,
): Promise<string[]> {
  const from = process.cwd();
  const context = await ask(path, 'describeCanary', { key, from });
  const { service, version } = context;
  const muster = await connectAsUser(path, context);
  try {
    await startOrJoin(muster, service, { ...steps, version });
    await warnOfOtherHosts(muster, context);
    return await ask(path, 'restart', { key, from, options: { ...options, isCanary: true } }).catch(
      async (error) => {
        await rollBack(muster, service, version, 'an instance did not start');
        throw error;
      },
    );
  } finally {
    await muster.close();
  }
}

async function connectAsUser(path: string, { location, namespace }: CanaryContext): Promise<Client> {
  // Root's login must not go to an address that another user has chosen.
  const inherited = isOwn(path) && !process.env.MUSTER_ENDPOINTS ? location : {};
  const env = { ...process.env, ...inherited };
  const { muster } = await openRegistry(
    {},
    { namespace, clientName: formatClientName('musterd restart') },
    env,
  );
  return muster;
}

/**
 * A rollout of the version is joined in any state, so that no later host starts again what has been rolled back. Only a further
 * accepted change gives the version another try.
 */
async function startOrJoin(muster: Client, service: string, start: RolloutStart): Promise<void> {
  const hasBegun = async () => {
    const rollout = await readRollout(muster, service);
    return (
      rollout?.version === start.version && (rollout.state === 'promoted' || !acceptsMore(start, rollout))
    );
  };
  if (await hasBegun()) return;

  try {
    await send(muster, startRollout({ service }, start));
  } catch (error) {
    if (await hasBegun()) return;
    throw new CommandFailure(
      `the rollout of ${service} was not started: ${(error as Error).message}${advise(error, service)}`,
    );
  }
}

function advise(error: unknown, service: string): string {
  const { code, status } = error as { code?: string; status?: number };
  if (code === 'CONFLICT') return `. \`musterd ctl rollout rollback ${service}\` ends it`;
  if (status !== 401 && status !== 403) return '';
  return ". This command uses your own login, and not the service's: set MUSTER_CERT and MUSTER_KEY, or run `musterd login`";
}

async function warnOfOtherHosts(
  muster: Client,
  { service, version, replicas }: CanaryContext,
): Promise<void> {
  const old = await countOtherVersions(muster, service, version);
  if (old <= replicas) return;
  console.log(
    `${service} has ${old} old instances, and this host adds ${replicas} of ${version}. The rollout needs as many new instances as old ones, ` +
      'and is rolled back at its deadline without them. Give this command on the other hosts too, while it runs here',
  );
}
