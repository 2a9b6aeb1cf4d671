/** The commands of `rollout`. The servers run a rollout, so it goes on if the command ends. */

import { printable } from '@muster/base';
import type { Rollout, RolloutPatch, RolloutStart } from '@muster/contract';
import { getRollout, listServices, patchRollout, startRollout } from '@muster/sdk/admin';
import { acceptsMore, checkValues, NAME_FIELDS } from '@muster/services';
import { isOutage, isRefusedWith, type RegistryClient } from '../../client/registry.ts';
import type { RunVerb, VerbCall } from '../../parser/command.ts';
import { type PrintView, rowText } from '../../print/printer.ts';
import { badArgs, CommandFailure, Exit, errorText } from '../../process/failure.ts';
import { pause } from '../../process/pause.ts';
import type { END_FLAGS, START_FLAGS, WAIT_FLAGS } from './flags.ts';
import { openRegistry } from './scope.ts';
import { readServiceName } from './service.ts';

const POLL_MS = 500;
/** Within a step, the figures are printed this often. */
const PROGRESS_MS = 10_000;

const readRollout = async (registry: RegistryClient, service: string): Promise<Rollout> =>
  (await registry.send(getRollout({ service }))).body;

function toView(rollout: Rollout): PrintView {
  const { version, state, share, reason } = rollout;
  return { simple: () => [rowText([version, state, `${share} %`, reason])], json: () => rollout };
}

export const beginRollout: RunVerb<typeof START_FLAGS> = async (call) => {
  const [service = '', version = ''] = call.args;
  if (call.args.length !== 2)
    throw badArgs('rollout start command needs a service and a version as its arguments');
  const steps = call.flags.steps.map(Number);
  if (steps.some(Number.isNaN))
    throw badArgs(`--steps ${call.flags.steps}: expected numbers such as 5,25,50`);
  checkValues(NAME_FIELDS, { name: service });

  const registry = await openRegistry(call);
  const { every, deadline, accept } = call.flags;
  const start = { version, steps, every, deadline, ...(accept.length > 0 && { accept: [...accept] }) };
  const rollout = await startOrJoin(call, registry, service, start);
  await warnIfOthersCompete(call, registry, service, version);
  return call.flags.wait ? follow(call, registry, service, rollout) : toView(rollout);
};

/** A rollout usually begins before its version runs. But beside two other versions, one of those may have been meant. */
async function warnIfOthersCompete(
  { io }: VerbCall,
  registry: RegistryClient,
  service: string,
  version: string,
) {
  // The rollout has begun, so a failure here must not fail the command.
  const listing = await registry.send(listServices()).catch(() => undefined);
  const versions = Object.keys(listing?.body.services.find(({ name }) => name === service)?.versions ?? {});
  if (versions.length < 2 || versions.includes(version)) return;
  const known = printable(versions.join(', '));
  io.err(`Warning: the rollout waits for an instance of ${version}. Those of ${service} have ${known}\n`);
}

/** Starts a rollout, or returns the running rollout of the same version. */
async function startOrJoin(
  { io }: VerbCall,
  registry: RegistryClient,
  service: string,
  start: RolloutStart,
): Promise<Rollout> {
  try {
    return (await registry.send(startRollout({ service }, start))).body;
  } catch (error) {
    if (!isRefusedWith(error, 'CONFLICT')) throw error;

    // The response to an earlier attempt may have been lost, or a pipeline runs its job again.
    const running = await readRollout(registry, service);
    if (running.version !== start.version) throw error;
    if (acceptsMore(start, running)) throw error;
    io.err(`Warning: ${start.version} is being rolled out already, and keeps its steps\n`);
    return running;
  }
}

export const showRollout: RunVerb<typeof WAIT_FLAGS> = async (call) => {
  const service = readServiceName(call.args, 'status', 'rollout');
  const registry = await openRegistry(call);
  const rollout = await readRollout(registry, service);
  return call.flags.wait ? follow(call, registry, service, rollout) : toView(rollout);
};

export async function endRollout(
  call: VerbCall<typeof END_FLAGS>,
  verb: string,
  state: NonNullable<RolloutPatch['state']>,
) {
  const { reason } = call.flags;
  const service = readServiceName(call.args, verb, 'rollout');
  const request = patchRollout({ service }, { state, ...(reason && { reason }) });

  const registry = await openRegistry(call);
  const { body } = await registry.send(request);
  return toView(body);
}

/** Prints the progress. It fails unless the rollout is promoted. */
async function follow(
  call: VerbCall,
  registry: RegistryClient,
  service: string,
  first: Rollout,
): Promise<void> {
  let shownStep = '';
  let shownAtMs = 0;
  for await (const rollout of pollRollout(call, registry, service, first)) {
    const { version, state, changedAt, startedAt } = rollout;
    if (startedAt !== first.startedAt)
      throw new CommandFailure(
        `a rollout of ${version} has followed that of ${first.version}: events say how that ended`,
      );

    const step = state + changedAt;
    if (step !== shownStep || performance.now() - shownAtMs >= PROGRESS_MS) {
      shownStep = step;
      shownAtMs = performance.now();
      await call.printer.print(toView(rollout));
    }

    if (state === 'promoted') return;
    if (state === 'rolled-back') throw new CommandFailure(`${version} was rolled back`, Exit.ROLLED_BACK);
  }
}

/** Yields `first`, and then each answer of the registry, until the command is interrupted. It warns once of each outage. */
async function* pollRollout(
  { io, signal }: VerbCall,
  registry: RegistryClient,
  service: string,
  first: Rollout,
): AsyncGenerator<Rollout> {
  let rollout = first;
  let isAway = false;
  while (!signal.aborted) {
    if (!isAway) yield rollout;

    await pause(POLL_MS, signal);
    try {
      rollout = (await registry.poll(getRollout({ service }))).body;
      isAway = false;
    } catch (error) {
      if (signal.aborted || !isOutage(error)) throw error;
      if (!isAway) io.err(`Warning: ${errorText(error)}. Trying again\n`);
      isAway = true;
    }
  }
}
