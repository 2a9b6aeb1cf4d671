/** Runs the changes of configurations. The elected server drives them, and every server can describe them and wait for them. */
import type { ClientId } from '@muster/admission';
import { onAbort, sleep, waitAtMost } from '@muster/base';
import { type ConfigRollout, KvError } from '@muster/contract';
import { endProgress } from '../progress/plan.ts';
import { type ChangeProgress, isOpen } from '../progress/progress.ts';
import type { LayerId } from '../store/layer-id.ts';
import type { ChangeRecord } from '../store/records.ts';
import { hasMoved } from '../store/table.ts';
import { describeChange, describeLive } from './describe.ts';
import { Driver, type RolloutHost } from './driver.ts';
import { listWaits, PATIENCE_MS } from './waits.ts';

/** How often a server asks whether it is elected while a change is under way. The first pause covers a gateway's entry into the election. */
const ELECTION_PAUSE_MS = { first: 5, most: 250 };
const RETRY_MS = 500;
/** A long poll looks at the readers' answers this often. */
const POLL_MS = 250;
const END_ATTEMPTS = 5;

/** The longest time for which a request waits. It also ends when the signal fires. */
export type Patience = { readonly ms: number; readonly signal?: AbortSignal | undefined };

/** A task that waits for a record to differ from the one that it has seen. */
type Sleeper = { readonly seen: ChangeRecord; readonly wake: () => void };

export class ConfigRollouts {
  readonly #host: RolloutHost;
  readonly #sleepers = new Set<Sleeper>();
  /** The ids of the changes that have a task on this server. */
  readonly #followed = new Set<string>();
  /** The descriptions that are being made. Requests share them, so that their number does not load the other servers. */
  readonly #describing = new WeakMap<ChangeRecord, Promise<ConfigRollout>>();

  constructor(host: RolloutHost) {
    this.#host = host;
    host.table.onChange(() => this.#wakeSleepers());
  }

  /** Follows the changes until the signal fires, and advances them while this server `isElected`. */
  drive(isElected: () => boolean, signal: AbortSignal): void {
    const { table } = this.#host;
    table.onChange(({ changes }) => {
      for (const { id, progress } of changes)
        if (!progress.done && !this.#followed.has(id)) void this.#follow(id, isElected, signal);
    });
  }

  /** Waits until the offer of a change is decided, or until the change is done. Resolves with its latest record. */
  async wait(
    first: ChangeRecord,
    until: 'decided' | 'done',
    { ms, signal }: Patience,
  ): Promise<ChangeRecord> {
    const { clock } = this.#host.store;
    const endMs = clock.nowMs() + ms;
    const isReached = ({ state, done }: ChangeProgress) =>
      done || (until === 'decided' && state !== 'offered');

    let change = this.#reread(first);
    while (!isReached(change.progress) && clock.nowMs() < endMs && !signal?.aborted) {
      await this.#sleep(change, endMs - clock.nowMs(), signal);
      change = this.#reread(change);
    }
    return change;
  }

  /** Describes a change with its readers' present answers, or with their last ones if it is done. */
  async describe(change: ChangeRecord): Promise<ConfigRollout> {
    const { outcome } = change.progress;
    if (outcome) return describeChange(change, outcome);

    const describing = this.#describing.get(change) ?? this.#describeLive(change);
    this.#describing.set(change, describing);
    return describing.finally(() => this.#describing.delete(change));
  }

  /** Describes a change once its description is no longer one that the client `knows`, or when the time is up. */
  async poll(first: ChangeRecord, knows: (rollout: ConfigRollout) => boolean, { ms, signal }: Patience) {
    const { clock } = this.#host.store;
    const endMs = clock.nowMs() + ms;

    for (let change = first; ; change = this.#reread(change)) {
      const rollout = await this.describe(change);
      const leftMs = endMs - clock.nowMs();
      if (!knows(rollout) || leftMs <= 0 || signal?.aborted) return rollout;

      await this.#sleep(change, rollout.done ? leftMs : Math.min(leftMs, POLL_MS), signal);
    }
  }

  /**
   * Gathers a list that shows whether the readers of layers have their promoted values, for a write that changes nothing. It waits a bounded time for
   * readers that are about to confirm them.
   */
  async confirm(layers: readonly LayerId[], revision: number, { ms, signal }: Patience, client?: ClientId) {
    const { clock } = this.#host.store;
    const startMs = clock.nowMs();

    for (;;) {
      const readerList = await this.#host.readers.gather({ layers, revision }, client);
      const { readers } = listWaits(PROMOTED, readerList);
      const isComing =
        readerList.isReconnecting || readers.some(({ reader }) => reader.presence === 'connected');
      const isSlow = readers.some(({ kind }) => kind === 'slow');

      const waitedMs = clock.nowMs() - startMs;
      const leftMs = (isSlow ? ms : Math.min(ms, PATIENCE_MS.silent)) - waitedMs;
      if (!isComing || leftMs <= 0 || signal?.aborted) return readerList;

      await sleep(clock, Math.min(leftMs, POLL_MS, 1 + waitedMs), signal);
    }
  }

  /** Ends a change by hand, and resolves with its record. Rejects with CONFLICT if it has ended otherwise. */
  async end(first: ChangeRecord, state: 'promoted' | 'rolled-back', reason: string): Promise<ChangeRecord> {
    for (let attempt = 0; attempt < END_ATTEMPTS; attempt++) {
      const change = this.#reread(first);
      if (change.progress.state === state) return change;
      if (!isOpen(change.progress))
        throw new KvError('CONFLICT', {
          detail: `the change has ended already, as ${change.progress.state}`,
        });

      await this.#host.writer.advance(
        change,
        endProgress(change.progress, state, reason, this.#host.store.clock.wallMs()),
      );
      await this.#sleep(change, RETRY_MS);
    }
    throw new KvError('TIMEOUT', { detail: 'this server has not yet seen whether the change has ended' });
  }

  /** Runs the rounds of one change while this server is elected, until the change is done. */
  async #follow(id: string, isElected: () => boolean, signal: AbortSignal): Promise<void> {
    let driver: Driver | undefined;
    let idleMs = ELECTION_PAUSE_MS.first;

    this.#followed.add(id);
    for (;;) {
      const change = this.#host.table.getChange(id);
      if (!change || change.progress.done || signal.aborted) break;

      driver = isElected() ? (driver ?? new Driver(this.#host)) : undefined;
      const pauseMs = driver ? await this.#runRound(driver, change) : idleMs;
      idleMs = Math.min(2 * idleMs, ELECTION_PAUSE_MS.most);
      await this.#sleep(change, pauseMs, signal);
    }
    this.#followed.delete(id);
  }

  async #runRound(driver: Driver, change: ChangeRecord): Promise<number> {
    const { table, store } = this.#host;
    try {
      // With many changes under way, each gets fewer rounds.
      return Math.max(await driver.runRound(change), table.records.pending.size);
    } catch (error) {
      store.session.failed('cannot advance a change of a configuration', error);
      return RETRY_MS;
    }
  }

  async #describeLive(change: ChangeRecord): Promise<ConfigRollout> {
    const { id, layers, modRevision } = change;
    const readerList = await this.#host.readers.gather({ layers, rollout: id, revision: modRevision });
    return describeLive(change, readerList);
  }

  /** Throws CONFLICT if the record is gone, although the change was not done. */
  #reread(change: ChangeRecord): ChangeRecord {
    const latest = this.#host.table.getChange(change.id);
    if (latest || change.progress.done) return latest ?? change;

    throw new KvError('CONFLICT', {
      detail: 'the store was restored or wiped, and no longer has this change',
    });
  }

  /** Resolves when the record is no longer the one that was seen, after `ms`, or when the signal fires. */
  async #sleep(seen: ChangeRecord, ms: number, signal?: AbortSignal): Promise<void> {
    if (hasMoved(this.#host.table, seen)) return;

    const woken = Promise.withResolvers<void>();
    const sleeper = { seen, wake: () => woken.resolve() };
    const stopListening = onAbort(signal, sleeper.wake);
    this.#sleepers.add(sleeper);

    await waitAtMost(this.#host.store.clock, ms, woken.promise);
    this.#sleepers.delete(sleeper);
    stopListening();
  }

  #wakeSleepers(): void {
    for (const { seen, wake } of this.#sleepers) if (hasMoved(this.#host.table, seen)) wake();
  }
}

/** The readers of a value that stays are treated like those of one that has just been promoted. */
const PROMOTED: ChangeProgress = {
  state: 'promoted',
  plan: { steps: [], every: 0 },
  changedAtMs: 0,
  step: 0,
  trial: [],
};
