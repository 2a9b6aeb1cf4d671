/** Answers clients about changes, with their permissions. */
import { type ConfigHiding, type ConfigRollout, type ConfigRolloutPatch, KvError } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { hasLeft, summarizeFinally } from '../readers/status.ts';
import type { CommandHost, WriteOptions, WriteOutcome } from '../store/drafting/commands.ts';
import { describeLayer, type LayerId } from '../store/layer-id.ts';
import type { StoreParts } from '../store/parts.ts';
import type { ChangeRecord } from '../store/records.ts';
import { findCandidate } from '../store/table.ts';
import { describePlan, describeUnchanged, NO_READERS } from './describe.ts';
import type { DryRuns } from './dry-runs.ts';
import { findHidingOfRepetition } from './hiding.ts';
import { describeEndByHand } from './reasons.ts';
import type { ConfigRollouts, Patience } from './rollouts.ts';

export type WaitOptions = {
  /** The answer comes when the change is `offered`, when its offer is `decided` or when it is `done`. Default: `decided`, for 30 s. */
  readonly wait?: (Patience & { readonly until: 'offered' | 'decided' | 'done' }) | undefined;
};

export type RolloutQuery = {
  /** The id of a change of the layer. Default: its latest. */
  readonly id?: string | undefined;
  /** Makes the answer wait until the change is done, or is no longer as the client `knows` it. */
  readonly wait?: (Patience & { knows(rollout: ConfigRollout): boolean }) | undefined;
};

const DEFAULT_WAIT: NonNullable<WaitOptions['wait']> = { until: 'decided', ms: 30_000 };

export class RolloutRequests {
  readonly #parts: StoreParts;
  readonly #rollouts: ConfigRollouts;
  readonly #dryRuns: DryRuns;
  readonly #identify: CommandHost['identify'];

  constructor(
    parts: StoreParts,
    rollouts: ConfigRollouts,
    dryRuns: DryRuns,
    identify: CommandHost['identify'],
  ) {
    this.#parts = parts;
    this.#rollouts = rollouts;
    this.#dryRuns = dryRuns;
    this.#identify = identify;
  }

  /** Waits for what a write has begun, and describes it. */
  async conclude(
    written: WriteOutcome,
    options: WriteOptions & WaitOptions,
    call: EtcdCallOptions,
  ): Promise<ConfigRollout> {
    if (written.kind === 'planned') return this.#concludeDryRun(written, options, call);
    if (written.kind === 'offered') return this.#follow(written.change, options);

    const { table, store } = this.#parts;
    if (written.layers.length === 0) return describeUnchanged([], NO_READERS, store.clock.wallMs());

    // The client cannot ask later about a change that does not exist, so even one that wants no wait gets the readers' answers.
    const { until, ...patience } = options.wait ?? DEFAULT_WAIT;
    const ms = until === 'offered' ? DEFAULT_WAIT.ms : patience.ms;
    const revision = table.records.markerRevision;
    const readerList = await this.#rollouts.confirm(
      written.layers,
      revision,
      { ...patience, ms },
      call.caller,
    );
    const rollout = describeUnchanged(
      written.layers,
      summarizeFinally(readerList, written.layers),
      store.clock.wallMs(),
    );
    if (!options.now) return rollout;

    // A kill switch that has failed because it is hidden must fail again.
    const running = readerList.readers.filter((reader) => !hasLeft(reader));
    const hidden = await findHidingOfRepetition(this.#parts, written.layers, running);
    return { ...rollout, now: true, ...(hidden.length > 0 && { hidden }) };
  }

  /** With `force` no answer would matter, so nobody is asked. */
  async #concludeDryRun(
    { draft, effects }: Extract<WriteOutcome, { kind: 'planned' }>,
    { force, wait }: WriteOptions & WaitOptions,
    call: EtcdCallOptions,
  ): Promise<ConfigRollout> {
    const plan = describePlan(draft.proposal, effects);
    return force ? plan : { ...plan, ...(await this.#dryRuns.ask(draft, call, wait?.signal)) };
  }

  /** Names the hidden fields only for the higher layers that the client may read. */
  async concealFields(rollout: ConfigRollout, call: EtcdCallOptions): Promise<ConfigRollout> {
    if (!rollout.hidden) return rollout;

    const readable = await this.#parts.access.filterReadable(rollout.hidden, call);
    const hidden = rollout.hidden.map((hiding) => (readable.includes(hiding) ? hiding : omitFields(hiding)));
    return { ...rollout, hidden };
  }

  /** See `Configs.getRollout`. */
  async get(layer: LayerId, { id, wait }: RolloutQuery, call: EtcdCallOptions): Promise<ConfigRollout> {
    const { access } = this.#parts;
    await access.checkHistory(layer, call);
    const change = await this.#find(layer, id);

    const readable =
      change.layers.length > 1 ? await access.filterReadable(change.layers, call) : change.layers;
    const show = (rollout: ConfigRollout) => hideOtherLayers(rollout, change, readable);
    if (!wait?.ms) return show(await this.#rollouts.describe(change));

    const rollout = await this.#rollouts.poll(
      change,
      (found) => !found.done && wait.knows(show(found)),
      wait,
    );
    // The client may have lost the permission while waiting.
    await access.checkHistory(layer, call);
    await this.#awaitCopies(rollout);
    return show(rollout);
  }

  /** See `Configs.endRollout`. */
  async end(
    layer: LayerId,
    patch: ConfigRolloutPatch & Pick<RolloutQuery, 'id'>,
    options: WaitOptions,
    call: EtcdCallOptions,
  ): Promise<ConfigRollout> {
    await this.#parts.access.checkPublish([layer], call);
    return this.#end(await this.#find(layer, patch.id), patch, options, call);
  }

  /** Ends the open change of a layer. Resolves with `undefined` if there is none. */
  async rollBackOpen(layer: LayerId, options: WriteOptions & WaitOptions, call: EtcdCallOptions) {
    const { access, table } = this.#parts;
    await access.checkPublish([layer], call);
    await table.sync();

    const change = table.findOpen(layer);
    if (!change) return undefined;
    if (!options.dryRun)
      return this.#end(change, { state: 'rolled-back', reason: options.note }, options, call);

    await access.checkPublish(change.layers, call);
    return describePlan(
      { id: '', startedAt: change.startedAt, replaces: [change.id], layers: [] },
      { effects: [] },
    );
  }

  async #end(
    change: ChangeRecord,
    { state, reason }: { readonly state: ConfigRolloutPatch['state']; readonly reason?: string | undefined },
    options: WaitOptions,
    call: EtcdCallOptions,
  ): Promise<ConfigRollout> {
    const { access, store } = this.#parts;
    await access.checkPublish(change.layers, call);

    const user = await this.#identify(call);
    const ended = await this.#rollouts.end(change, state, describeEndByHand(state, user, reason));
    store.session.context.log.info({ user, change: change.id, state, reason }, 'an operator ended a change');

    return this.#follow(ended, options);
  }

  async #follow(first: ChangeRecord, { wait = DEFAULT_WAIT }: WaitOptions): Promise<ConfigRollout> {
    const change = wait.until === 'offered' ? first : await this.#rollouts.wait(first, wait.until, wait);
    const rollout = await this.#rollouts.describe(change);
    await this.#awaitCopies(rollout);
    return rollout;
  }

  /** The keys `config/NAME` of a large change are written after its promotion. */
  async #awaitCopies({ state }: ConfigRollout): Promise<void> {
    if (state === 'promoted') await this.#parts.writer.settle();
  }

  async #find(layer: LayerId, id: string | undefined): Promise<ChangeRecord> {
    const { table } = this.#parts;
    await table.sync();

    const change = id === undefined ? table.findNewest(layer) : table.getChange(id);
    if (change && findCandidate(change, layer)) return change;

    const which = id === undefined ? 'no recent change' : `no recent change with the id ${id}`;
    throw new KvError('NOT_FOUND', { detail: `${describeLayer(layer)} has ${which}` });
  }
}

const omitFields = ({ fields: _, ...hiding }: ConfigHiding): ConfigHiding => hiding;

/** One `apply` can change configurations that the client may not read. */
function hideOtherLayers(
  rollout: ConfigRollout,
  change: ChangeRecord,
  readable: ChangeRecord['layers'],
): ConfigRollout {
  if (readable.length === change.layers.length) return rollout;

  const isReadable = (layer: LayerId) => findCandidate({ layers: readable }, layer) !== undefined;
  const { ignored: _, services: _services, ...rest } = rollout;
  const attention = rollout.attention.filter(({ layers }) => layers.some(isReadable));
  const hidden = rollout.hidden?.map(omitFields);
  return { ...rest, layers: rollout.layers.filter(isReadable), attention, ...(hidden && { hidden }) };
}
