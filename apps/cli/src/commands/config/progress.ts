/** Follows a change to its end, and tells its steps on standard error. The servers run it, so it goes on without the command. */

import { printable } from '@muster/base';
import type { ConfigChangedLayer, ConfigRollout, ConfigServiceTrial } from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import { isOutage, type RegistryClient } from '../../client/registry.ts';
import type { Call } from '../../parser/command.ts';
import { count, describeCounts, toScopeFlags } from '../../print/config-words.ts';
import { errorText, Failure } from '../../process/failure.ts';
import { pause } from '../../process/pause.ts';

/** A member that hangs is left this long after --command-timeout. */
const WAIT_MS = 5000;
const RETRY_MS = 500;
const OUTAGE_MAX_MS = 120_000;
/** Within a step, news is printed at most this often. */
const REPEAT_MS = 10_000;
const NAMES_SHOWN = 5;

/** Resolves with the change when it is done. */
export async function followChange(
  call: Call,
  registry: RegistryClient,
  first: ConfigRollout,
): Promise<ConfigRollout> {
  let last = first;
  let shownStep: string | undefined;
  let shownText: string | undefined;
  let shownAtMs = 0;

  try {
    for await (last of pollChange(call, registry, first)) {
      const text = describeProgress(last);
      const step = `${last.state} ${last.step}`;
      const isDue = step !== shownStep || performance.now() - shownAtMs >= REPEAT_MS;
      if (text === undefined || text === shownText || !isDue) continue;

      shownStep = step;
      shownText = text;
      shownAtMs = performance.now();
      call.io.err(`${printable(text)}\n`);
    }
    return last;
  } catch (error) {
    const layer = first.layers[0] as ConfigChangedLayer;
    const command = `musterd ctl config status ${layer.name}${toScopeFlags(layer)} --wait`;
    call.io.err(`The servers go on with the change. To follow it: ${printable(command)}\n`);
    throw error;
  }
}

/** Yields `first`, and then the state after each poll, until the change is done. It warns once of each outage. */
async function* pollChange(
  { io, signal }: Call,
  registry: RegistryClient,
  first: ConfigRollout,
): AsyncGenerator<ConfigRollout> {
  const { id, layers } = first;
  let rollout = first;
  let ifNoneMatch: string | undefined;
  let awaySinceMs: number | undefined;

  yield rollout;
  while (!rollout.done) {
    try {
      const request = configs.rollout(layers[0] as ConfigChangedLayer, {
        id,
        ifNoneMatch,
        wait: ifNoneMatch === undefined ? undefined : `${WAIT_MS}ms`,
      });
      const { status, body, header } = await registry.poll(request, WAIT_MS);
      if (status !== 304) rollout = body;
      ifNoneMatch = header('etag') ?? ifNoneMatch;
      awaySinceMs = undefined;
      yield rollout;
    } catch (error) {
      if (signal.aborted || !isOutage(error)) throw error;
      if (awaySinceMs === undefined) io.err(`Warning: ${errorText(error)}. Trying again\n`);

      awaySinceMs ??= performance.now();
      if (performance.now() - awaySinceMs > OUTAGE_MAX_MS)
        throw new Failure(
          `the end of the change is unknown, because the registry stays away: ${errorText(error)}`,
        );
      await pause(RETRY_MS, signal);
    }
  }
}

/** Returns `undefined` while there is nothing to tell. */
function describeProgress(rollout: ConfigRollout): string | undefined {
  const { state, done, readers, reason, step = 0, steps = [], every, services = [] } = rollout;
  if (done || readers.total === 0) return undefined;

  if (state === 'offered')
    return `Offered to ${count(readers.total, 'reader')}${reason ? `: ${reason}` : ''}`;
  if (state === 'trial') {
    const trials = abridgeList(services.map(describeTrial), '; ');
    return `Trial, step ${step + 1} of ${Math.max(1, steps.length)}, for ${every} s: ${trials}`;
  }
  const outcome = state === 'promoted' ? 'Promoted' : 'Ended';
  return `${outcome}, and waiting for the readers (${describeCounts(readers)})`;
}

function describeTrial({ service, trial, reason }: ConfigServiceTrial): string {
  return `${abridgeList(trial, ', ')}${service ? ` of ${service}` : ''}${reason ? ` (${reason})` : ''}`;
}

function abridgeList(items: readonly string[], separator: string): string {
  const more = items.length - NAMES_SHOWN;
  return `${items.slice(0, NAMES_SHOWN).join(separator)}${more > 0 ? ` and ${more} more` : ''}`;
}
