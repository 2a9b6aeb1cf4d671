/** What `run`, `up` and `restart` ask the registry about the versions of a service. */
import { CommandFailure } from '@muster/cli/command-line';
import type { Rollout } from '@muster/contract';
import type { Client, MusterError } from '@muster/sdk';
import { getRollout, listInstances, patchRollout, send } from '@muster/sdk/admin';
import { isServing } from '@muster/services';
import type { RolloutProgress } from '@muster/supervisor';

const BRIEFLY = { timeout: '10s' } as const;

/** Resolves with `undefined` if the service has had no rollout that the login can see. Rejects with a `CommandFailure` if the registry does not answer. */
export async function readRollout(muster: Client, service: string): Promise<Rollout | undefined> {
  try {
    const { body } = await send(muster, getRollout({ service }), BRIEFLY);
    return body;
  } catch (error) {
    const { status, message } = error as MusterError;
    if (status === 401 || status === 403 || status === 404) return undefined;
    throw new CommandFailure(`cannot find out whether ${service} has a rollout: ${message}`);
  }
}

/** Works like `readRollout`, but tells of `version` if a rollout before the latest has rolled that version back. */
export async function readProgress(
  muster: Client,
  service: string,
  version = '',
): Promise<RolloutProgress | undefined> {
  const latest = await readRollout(muster, service);
  if (!latest?.earlierRollbacks?.includes(version)) return latest;

  const reason = `before the rollout of ${latest.version}`;
  return { version, state: 'rolled-back', share: 0, reason, changedAt: latest.startedAt };
}

/** Rolls a version back if its rollout still runs, and the login may. It never rejects, because the rollout's deadline does the same later. */
export async function rollBack(
  muster: Client,
  service: string,
  version: string | undefined,
  reason: string,
): Promise<void> {
  const rollout = await readRollout(muster, service).catch(() => undefined);
  if (rollout?.state !== 'running' || rollout.version !== version) return;
  await send(muster, patchRollout({ service }, { state: 'rolled-back', reason }), BRIEFLY).catch(() => {});
}

/** Counts this cluster's serving instances of all versions but one. It counts none if the registry does not answer. */
export async function countOtherVersions(muster: Client, service: string, version: string): Promise<number> {
  const response = await send(muster, listInstances({ service }), BRIEFLY).catch(() => undefined);
  const serving =
    response?.body.instances.filter((instance) => isServing(instance) && !instance.cluster) ?? [];
  return serving.filter((instance) => instance.version !== version).length;
}
