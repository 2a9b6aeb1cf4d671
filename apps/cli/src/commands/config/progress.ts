/** Follows a change to its end, and tells its steps on standard error. The servers run it, so it goes on without the command. */

import { printable } from '@muster/base';
import type { ConfigChangedLayer, ConfigRollout, ConfigServiceTrial } from '@muster/contract';
import { pollChange } from '@muster/sdk/config-change';
import { foregroundClock } from '@muster/sdk/node-clock';
import type { RegistryClient } from '../../client/registry.ts';
import type { VerbCall } from '../../parser/command.ts';
import { count, describeCounts, toScopeFlags } from '../../print/config-words.ts';
import { errorText } from '../../process/failure.ts';

/** Within a step, news is printed at most this often. */
const REPEAT_MS = 10_000;
const NAMES_SHOWN = 5;

/** Resolves with the change when it is done. */
export async function followChange(
  call: VerbCall,
  registry: RegistryClient,
  first: ConfigRollout,
): Promise<ConfigRollout> {
  let last = first;
  let shownStep: string | undefined;
  let shownText: string | undefined;
  let shownAtMs = 0;

  const onOutage = (error: unknown) => call.io.err(`Warning: ${errorText(error)}. Trying again\n`);
  const follower = { poll: registry.poll, clock: foregroundClock, signal: call.signal, onOutage };
  try {
    for await (last of pollChange(first, follower)) {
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
