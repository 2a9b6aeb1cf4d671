/** What the protocols do with readers: follow, poll and list them, each with the client's permissions. */
import { onAbort, waitAtMost } from '@muster/base';
import {
  type ConfigReader,
  type ConfigReaderList,
  type ConfigRollout,
  KvError,
  type ReaderCounts,
} from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import type { Registry } from '@muster/registry';
import { type LayerId, type LayerSelection, toLayerId, toLayerKey } from '../store/layer-id.ts';
import type { Value } from '../store/merged-values.ts';
import type { StoreParts } from '../store/parts.ts';
import type { ConfigQueries } from '../store/queries.ts';
import { admitReader } from './admission.ts';
import type { Instruction } from './desired-state.ts';
import { Follower, type FollowerDeps, type FollowerSink, type FollowRequest } from './follower.ts';
import { Guards } from './guards.ts';
import type { Readers } from './readers.ts';
import { HIDDEN_REASON, type ReaderRow } from './reports.ts';
import type { SecretReads } from './secret-reads.ts';
import { SharedReads } from './shared-reads.ts';
import type { MergedValue } from './source.ts';
import { countReaders, describeReader, hasLeft } from './status.ts';
import type { TableSource } from './table-source.ts';
import { createTag, identifySelection, parseTag } from './tag.ts';

const LISTED_DEFAULT = 1000;
/** The readers that need attention come first. */
const STATE_ORDER: readonly ConfigReader['state'][] = [
  'refused',
  'ahead',
  'silent',
  'behind',
  'checking',
  'taking',
  'accepted',
  'taken',
];

type FollowingParts = Pick<StoreParts, 'table' | 'access'> & {
  readonly registry: Registry;
  /** See `ConfigsOptions.announce`. */
  readonly announce: (() => Promise<unknown> | undefined) | undefined;
  readonly queries: ConfigQueries;
  readonly source: TableSource;
  readonly readers: Readers;
  readonly secretReads: SecretReads;
};

/** A selection's newest value, as the store has it and as readers see it. */
type Reading = { readonly value: Value; readonly merged: MergedValue; readonly tag: string };

type PollResult = {
  /** What the client should have now. It is absent if that is exactly what its tag names. */
  readonly instruction: Instruction | undefined;
  /** The client has to check or to take a value. */
  readonly isNews: boolean;
};

export class Following {
  readonly #parts: FollowingParts;
  readonly #followerDeps: FollowerDeps;
  readonly #reads = new SharedReads<Reading>();

  constructor(parts: FollowingParts) {
    this.#parts = parts;
    const { registry, readers, access, secretReads } = parts;
    this.#followerDeps = {
      readers,
      guards: new Guards(registry.context),
      secretReads,
      // A follower records a secret when it sends the value, which its client may have already.
      read: async (selection, call) =>
        (await secretReads.audit(selection, call, this.#readShared(selection, call), () => [])).merged,
      check: async (selection, { versions }, call) =>
        void (await access.checkValue(selection, versions, call)),
      async admit(request, call) {
        const reader = await admitReader(registry, request, call);
        if (reader) await parts.announce?.();
        return reader;
      },
    };
  }

  /** Creates a subscription, which the caller has to start and to close. */
  follow(request: FollowRequest, sink: FollowerSink): Follower {
    return new Follower(this.#followerDeps, request, sink);
  }

  /** Merges a selection's layers, and gives the value its tag. */
  read(selection: LayerSelection, call: EtcdCallOptions): Promise<Reading> {
    const reading = this.#readShared(selection, call);
    return this.#parts.secretReads.audit(selection, call, reading, ({ value }) => listSecrets(value));
  }

  #readShared(selection: LayerSelection, call: EtcdCallOptions): Promise<Reading> {
    const { queries, source } = this.#parts;
    return this.#reads.read(identifySelection(selection), call, async (shared) => {
      const { value } = await queries.read(selection, shared);
      const merged = source.describe(selection, value);
      return { value, merged, tag: createTag(selection, merged).text };
    });
  }

  /** Works like `read`, for the value that readers had before the one with this tag. */
  async readBefore(selection: LayerSelection, tag: string, call: EtcdCallOptions) {
    const layers = parseTag(selection, tag)?.layers;
    const detail =
      'query /before: expected the ETag of a value of these configurations, in this namespace and lane';
    if (layers === undefined) throw new KvError('BAD_REQUEST', { detail });

    const { queries, secretReads } = this.#parts;
    const value = await secretReads.audit(
      selection,
      call,
      queries.readBefore(selection, layers, call),
      listSecrets,
    );
    return { value, tag: createTag(selection, this.#parts.source.describe(selection, value)).text };
  }

  /** Waits up to `ms` for news, or until the signal fires. `gone` tells that the client has left, which makes a reader silent. */
  async poll(
    request: FollowRequest,
    call: EtcdCallOptions,
    {
      ms,
      signal,
      gone,
    }: { readonly ms: number; readonly signal: AbortSignal; readonly gone: AbortSignal | undefined },
  ): Promise<PollResult> {
    let result: PollResult = { instruction: undefined, isNews: false };
    let failure: KvError | undefined;
    const over = Promise.withResolvers<void>();
    const follower = this.follow(request, {
      call: () => call,
      hasRoom: () => !result.isNews,
      tell: (instruction) => {
        result = { instruction, isNews: isNews(request, instruction) };
        if (result.isNews) over.resolve();
      },
      end: (error) => {
        failure = error;
        over.resolve();
      },
    });

    const stopListening = onAbort(signal, () => over.resolve());
    try {
      await follower.start();
      if (ms > 0) await waitAtMost(this.#parts.registry.context.clock, ms, over.promise);
      if (failure) throw failure;
      return result;
    } finally {
      stopListening();
      if (failure) follower.close('dropped');
      else follower.close(gone?.aborted ? 'lost' : 'resting');
    }
  }

  /** Lists the readers of a layer at all servers, with their answers to its open change. */
  async listReaders(
    id: LayerId,
    limit: number | undefined,
    call: EtcdCallOptions,
  ): Promise<ConfigReaderList> {
    const { table, access, readers } = this.#parts;
    await access.checkHistory(id, call);
    await table.sync();

    const question = {
      layers: [id],
      rollout: table.findOpen(id)?.id,
      revision: this.#parts.source.changedAt,
    };
    const readerList = await readers.gather(question, call.caller);
    const present = await this.#reveal(
      readerList.readers.filter((row) => !hasLeft(row)),
      call,
    );
    const described = present.map((row) => describeReader(row, [toLayerId(id)])).sort(byUrgency);

    const listed = described.slice(0, limit ?? LISTED_DEFAULT);
    return {
      counts: countReaders(present),
      readers: listed,
      ...(described.length > listed.length && { more: described.length - listed.length }),
      ...(readerList.unknown.length > 0 && { unknown: [...readerList.unknown] }),
    };
  }

  /** Adds the counts of their readers to configurations whose layers the client may read. */
  async addCounts<Config extends { readonly name: string; readonly layers: readonly LayerId[] }>(
    configs: readonly Config[],
    call: EtcdCallOptions,
  ): Promise<(Config & { readers: ReaderCounts })[]> {
    const layers = configs.flatMap((config) => config.layers);
    const readerList =
      layers.length > 0
        ? await this.#parts.readers.gather({ layers, revision: this.#parts.source.changedAt }, call.caller)
        : undefined;

    const pairs = (readerList?.readers ?? []).flatMap((row) =>
      [...new Set(row.names)].map((name) => ({ name, row })),
    );
    const byName = Map.groupBy(pairs, ({ name }) => name);
    return configs.map((config) => ({
      ...config,
      readers: countReaders(byName.get(config.name)?.map(({ row }) => row) ?? []),
    }));
  }

  /** Puts the reasons of a secret's readers into a change, as far as the client may read that secret. No record has them. */
  async revealReasons(rollout: ConfigRollout, call: EtcdCallOptions): Promise<ConfigRollout> {
    const hasHidden =
      rollout.reason?.includes(HIDDEN_REASON) ||
      rollout.attention.some(({ reason }) => reason === HIDDEN_REASON);
    if (!hasHidden) return rollout;

    const { readers } = await this.#parts.readers.gather(
      { layers: rollout.layers, revision: 0 },
      call.caller,
    );
    const withReasons = readers
      .filter(({ hidden }) => hidden)
      .map((row) => ({ ...row, reason: HIDDEN_REASON }));
    const reasons = new Map(
      (await this.#reveal(withReasons, call)).map(({ id, reason }) => [id, reason as string]),
    );

    const attention = rollout.attention.map((reader) =>
      reader.reason === HIDDEN_REASON
        ? { ...reader, reason: reasons.get(reader.id) ?? HIDDEN_REASON }
        : reader,
    );
    const words = [...new Set(reasons.values())].join('; ') || HIDDEN_REASON;
    return {
      ...rollout,
      attention,
      ...(rollout.reason && { reason: rollout.reason.replace(HIDDEN_REASON, () => words) }),
    };
  }

  /** Returns those of the layers for which some reader keeps a newer value than the store's. */
  async findAhead(ids: readonly LayerId[]): Promise<LayerId[]> {
    const { readers } = this.#parts;
    const readerList = await readers.gather({ layers: ids, revision: this.#parts.source.changedAt });
    const keys = new Set(readerList.readers.flatMap((row) => (hasLeft(row) ? [] : (row.aheadIn ?? []))));
    return ids.filter((id) => keys.has(toLayerKey(id)));
  }

  async #reveal(rows: readonly ReaderRow[], call: EtcdCallOptions): Promise<ReaderRow[]> {
    const revealed: ReaderRow[] = [];
    const known = new Map<string, boolean>();
    for (const row of rows) {
      const { hidden, reason } = row;
      const mayRead =
        reason === HIDDEN_REASON && hidden && (await this.#mayReadSecrets(hidden.secrets, known, call));
      revealed.push(mayRead ? { ...row, reason: hidden.reason } : row);
    }
    return revealed;
  }

  async #mayReadSecrets(
    ids: readonly LayerId[],
    known: Map<string, boolean>,
    call: EtcdCallOptions,
  ): Promise<boolean> {
    for (const id of ids) {
      const key = toLayerKey(id);
      if (!known.has(key)) known.set(key, await this.#parts.access.mayReadSecret(id, call));
      if (!known.get(key)) return false;
    }
    return true;
  }
}

const listSecrets = ({ layers }: Value) => layers.filter(({ secret }) => secret);

/** New versions of the same promoted value are no news, and neither is a missing value for a client that has none. */
function isNews(request: FollowRequest, { step, value, isTrial }: Instruction): boolean {
  if (step !== 'take') return step === 'offer';
  if (request.poll === undefined) return value.json !== undefined;

  const known = parseTag(request, request.poll.tag);
  return known === undefined || known.isTrial !== isTrial || known.hash !== value.hash;
}

const byUrgency = (a: ConfigReader, b: ConfigReader) =>
  STATE_ORDER.indexOf(a.state) - STATE_ORDER.indexOf(b.state) || (a.id < b.id ? -1 : 1);
