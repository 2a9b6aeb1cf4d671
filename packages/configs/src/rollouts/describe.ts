/** Gives a change the form that clients see. */
import type { ConfigChangedLayer, ConfigRollout, ConfigServiceTrial } from '@muster/contract';
import type { Summary, TrialGroup } from '../progress/progress.ts';
import type { ReaderList } from '../readers/facts.ts';
import { countReaders, summarize, summarizeFinally } from '../readers/status.ts';
import type { Effects } from '../store/drafting/effects.ts';
import { omitUndefined, showFields } from '../store/history.ts';
import { type LayerId, toConfigLayer } from '../store/layer-id.ts';
import type { ChangeRecord, LayerVersion, Proposal } from '../store/records.ts';
import { omitUnaltered } from './affected.ts';
import { describeWaits, UNWATCHED } from './reasons.ts';
import { listWaits } from './waits.ts';

export const NO_READERS: Summary = { readers: countReaders([]), attention: [] };

export function describeChange(change: ChangeRecord, summary: Summary): ConfigRollout {
  const { progress } = change;
  const { state, done = false, plan, step, trial, changedAtMs } = progress;
  const { reason, held, evidence, hidden, ignored } = progress;

  return {
    ...describeProposal(change),
    state,
    done,
    ...omitUndefined({ reason, held, evidence, minCalls: plan.minCalls, now: plan.isKillSwitch }),
    changedAt: new Date(changedAtMs).toISOString(),
    ...(step > 0 && { step: step - 1 }),
    ...(plan.steps.length > 0 && { steps: [...plan.steps], every: plan.every }),
    ...summary,
    ...(hidden && { hidden: [...hidden] }),
    ...(ignored && { ignored: [...ignored] }),
    ...(trial.length > 0 && { services: trial.map(describeGroup) }),
  };
}

/** Describes a dry run, without the readers' answers. */
export function describePlan(proposal: Proposal, effects: Effects): ConfigRollout {
  return {
    ...describeProposal(proposal),
    state: 'planned',
    dryRun: true,
    done: true,
    ...NO_READERS,
    ...effects,
  };
}

/** Describes a deletion that a full store could not record. */
export function describeErasure(
  layer: LayerId & Pick<LayerVersion, 'version'>,
  wallMs: number,
): ConfigRollout {
  const startedAt = new Date(wallMs).toISOString();
  const layers = [{ ...layer, deleted: true, purges: true } as const];
  return { ...describeProposal({ id: '', startedAt, layers }), state: 'promoted', done: true, ...NO_READERS };
}

/** Describes a write that has left the layers as they were. */
export function describeUnchanged(
  layers: readonly LayerVersion[],
  summary: Summary,
  wallMs: number,
): ConfigRollout {
  const startedAt = new Date(wallMs).toISOString();
  const unmoved = layers.map((version) => ({
    ...version,
    before: version.version,
    restores: undefined,
    fields: undefined,
  }));
  return {
    ...describeProposal({ id: '', startedAt, layers: unmoved }),
    state: 'unchanged',
    done: true,
    ...summary,
  };
}

/** Describes a change that has no stored outcome. Unless it has a reason for its end, its reason says what it waits for. */
export function describeLive(change: ChangeRecord, readerList: ReaderList): ConfigRollout {
  const { progress, layers } = change;
  const altered = omitUnaltered(progress, readerList);
  if (progress.done) return describeChange(change, summarizeFinally(altered, layers));

  const waiting = readerList.isUnwatched
    ? UNWATCHED
    : describeWaits(progress, listWaits(progress, readerList));
  const reason = progress.reason ?? waiting;
  return { ...describeChange(change, summarize(altered, layers)), ...(reason !== undefined && { reason }) };
}

function describeProposal({ id, startedAt, by, for: actsFor, note, replaces, layers }: Proposal) {
  return {
    id,
    ...omitUndefined({ by, for: actsFor, note, replaces: replaces && [...replaces] }),
    startedAt,
    changedAt: startedAt,
    layers: layers.map(describeLayer),
  };
}

function describeLayer({
  before,
  restores,
  deleted,
  purges,
  secret,
  fields,
  ...layer
}: LayerVersion): ConfigChangedLayer {
  return {
    ...toConfigLayer(layer),
    ...omitUndefined({ before, restores, deleted, purged: purges, secret }),
    fields: showFields({ secret, fields }) ?? { added: [], removed: [], changed: [] },
  };
}

function describeGroup(group: TrialGroup): ConfigServiceTrial {
  const { ns, service, names, tried, instances, calls, errors, reason } = group;
  return { ns, trial: [...names], ...omitUndefined({ service, tried, instances, calls, errors, reason }) };
}
