/** The commands of `rollout`. The servers run a rollout, so it goes on if the command ends. */
import { checkValues, NAME_FIELDS, type Rollout, type RolloutPatch } from '@muster/contract';
import { isOutage, RestFailure, type RestRequest } from '../../client/rest.ts';
import type { Call, Run } from '../../parser/command.ts';
import { rowText, type View } from '../../print/printer.ts';
import { badArgs, Exit, errorText, Failure, onlyArg } from '../../process/failure.ts';
import { pause } from '../../process/pause.ts';
import type { END_FLAGS, START_FLAGS, WAIT_FLAGS } from './definitions.ts';
import { readNamespace } from './service.ts';

const POLL_MS = 500;
/** Within a step, the figures are printed this often. */
const PROGRESS_MS = 10_000;

type Send = (request?: Pick<RestRequest, 'method' | 'body'>) => Promise<Rollout>;

async function connectToRollout(call: Call, name: string | undefined): Promise<Send> {
  checkValues(NAME_FIELDS, { name });
  const place = { path: `/v1/services/${name}/rollout`, query: { ns: readNamespace(call) } };
  const rest = await call.connectRest();
  return (request) => rest.send({ ...place, ...request }, call.signal);
}

const readService = ({ args }: Call, verb: string) =>
  onlyArg(args, `rollout ${verb} command needs a service as its argument`);

function toView(rollout: Rollout): View {
  const { version, state, share, reason } = rollout;
  return { simple: () => [rowText([version, state, `${share} %`, reason])], json: () => rollout };
}

export const startRollout: Run<typeof START_FLAGS> = async (call) => {
  const [service, version] = call.args;
  if (call.args.length !== 2)
    throw badArgs('rollout start command needs a service and a version as its arguments');
  const steps = call.flags.steps.map(Number);
  if (steps.some(Number.isNaN))
    throw badArgs(`--steps ${call.flags.steps}: expected numbers such as 5,25,50`);
  const send = await connectToRollout(call, service);
  const body = { version, steps, every: call.flags.every };
  const rollout = await send({ method: 'POST', body }).catch(async (error) => {
    // The response to an earlier attempt may have been lost, or a pipeline runs its job again.
    const running = error instanceof RestFailure && error.problem?.status === 409 && (await send());
    if (!running || running.version !== version) throw error;
    call.io.err(`Warning: ${version} is being rolled out already, and keeps its steps\n`);
    return running;
  });
  return call.flags.wait ? follow(call, send, rollout) : toView(rollout);
};

export const showRollout: Run<typeof WAIT_FLAGS> = async (call) => {
  const send = await connectToRollout(call, readService(call, 'status'));
  return call.flags.wait ? follow(call, send, await send()) : toView(await send());
};

export async function endRollout(call: Call<typeof END_FLAGS>, verb: string, state: RolloutPatch['state']) {
  const send = await connectToRollout(call, readService(call, verb));
  return toView(await send({ method: 'PATCH', body: { state, reason: call.flags.reason || undefined } }));
}

/** Prints the progress. It fails unless the rollout is promoted. */
async function follow({ printer, io, signal }: Call, send: Send, first: Rollout): Promise<void> {
  let [rollout, shown, shownAtMs, isAway] = [first, '', 0, false];
  while (!signal.aborted) {
    const { version, state, changedAt, startedAt } = rollout;
    if (startedAt !== first.startedAt)
      throw new Failure(
        `a rollout of ${version} has followed that of ${first.version}: events say how that ended`,
      );
    if (shown !== state + changedAt || (!isAway && performance.now() - shownAtMs >= PROGRESS_MS)) {
      [shown, shownAtMs] = [state + changedAt, performance.now()];
      await printer.print(toView(rollout));
    }
    if (state === 'promoted') return;
    if (state === 'rolled-back') throw new Failure(`${version} was rolled back`, Exit.ROLLED_BACK);
    await pause(POLL_MS, signal);
    try {
      [rollout, isAway] = [await send(), false];
    } catch (error) {
      if (signal.aborted || !isOutage(error)) throw error;
      if (!isAway) io.err(`Warning: ${errorText(error)}. Trying again\n`);
      isAway = true;
    }
  }
}
