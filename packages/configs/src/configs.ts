import { onAbort } from '@muster/base';
import type { ConfigLayer, ConfigRollout, ConfigRolloutPatch } from '@muster/contract';
import { dropByteOrderMark, KvError, unless } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { type Registry, ServerSession } from '@muster/registry';
import { CopyKeeper } from './copies/keeper.ts';
import { Encryption } from './encryption/encryption.ts';
import { Harm } from './harm/harm.ts';
import type { TrialEvaluator } from './harm/trial.ts';
import { Following } from './readers/following.ts';
import { Readers } from './readers/readers.ts';
import { RegisteredInstances } from './readers/registered.ts';
import { ReturningReaders } from './readers/returning.ts';
import { type ReadVersion, SecretReads } from './readers/secret-reads.ts';
import { TableSource } from './readers/table-source.ts';
import { DryRuns } from './rollouts/dry-runs.ts';
import { Erasure } from './rollouts/erasure.ts';
import { findHiding } from './rollouts/hiding.ts';
import { type RolloutQuery, RolloutRequests, type WaitOptions } from './rollouts/requests.ts';
import { ConfigRollouts } from './rollouts/rollouts.ts';
import { ConfigAccess } from './store/access.ts';
import type { ApplyRequest } from './store/apply.ts';
import {
  type CommandHost,
  ConfigCommands,
  type DeleteOptions,
  type LayerText,
  type WriteOptions,
} from './store/drafting/commands.ts';
import { requireValid } from './store/history.ts';
import type { LayerId, LayerSelection } from './store/layer-id.ts';
import { maintain } from './store/maintenance.ts';
import { MergedValues } from './store/merged-values.ts';
import { diffNamespaces } from './store/namespace-diff.ts';
import { OwnStore, REMEDY } from './store/own-store.ts';
import type { StoreParts } from './store/parts.ts';
import { ConfigQueries, type ListQuery } from './store/queries.ts';
import { ConfigTable } from './store/table.ts';
import { Texts } from './store/texts.ts';
import { ConfigWriter } from './store/writer.ts';
import { hasDocuments, SEVERAL_DOCUMENTS } from './values/index.ts';
import type { ConfigWorker } from './worker/config-worker.ts';

/** The options of a write, which begins a change. */
export type ChangeOptions = WriteOptions & WaitOptions;

type ConfigsOptions = Pick<CommandHost, 'identify'> & {
  readonly registry: Registry;
  /** Parses, merges and compares. A server has that of `createConfigWorker`. */
  readonly worker: ConfigWorker;
  /** Evaluates trials in place of the callers' reports and the health checks, as in a simulator. */
  readonly evaluator?: TrialEvaluator;
  /** Whether the server listens beyond loopback. */
  readonly isReachable?: boolean;
  /** Whether the store refuses clients without credentials. A gateway cannot name every user. */
  readonly requiresLogin?: (() => boolean) | undefined;
  /** Makes a stand-alone gateway known to the other servers, so that they ask it about its readers. */
  readonly announce?: () => Promise<unknown> | undefined;
};

/**
 * Shared configuration on any `EtcdApi`. A server builds a single `Configs`, which all its protocols share.
 *
 * Each method that takes a `call` acts with its credentials, includes every write that was acknowledged before, and rejects with a
 * `KvError`. Names, namespaces and lanes must be valid already.
 */
export class Configs {
  /** All layers and changes, in memory. It is empty until the server has this `follow` the store. */
  readonly table: ConfigTable;
  /** Merges the table's layers. */
  readonly values: MergedValues;
  /** Moves changes from one state to the next. */
  readonly writer: ConfigWriter;
  /** Tells what a client may do. The table, the values and the writer check nothing. */
  readonly access: ConfigAccess;
  /** This server's readers with their answers, and the list of all servers' readers. It checks no permissions. */
  readonly readers: Readers;
  /** Follows, polls and lists readers, with a client's permissions. */
  readonly following: Following;
  /** The number of changes that this server has finished, by their last state. */
  readonly outcomes = new Map(['promoted', 'refused', 'rolled-back', 'replaced'].map((state) => [state, 0]));
  /** Parses, merges and compares, on other threads. */
  readonly worker: ConfigWorker;
  /** Keeps all stored secrets under the newest key. */
  readonly encryption: Encryption;
  readonly #parts: StoreParts;
  readonly #copies: CopyKeeper;
  readonly #queries: ConfigQueries;
  readonly #secretReads: SecretReads;
  readonly #commands: ConfigCommands;
  readonly #returning: ReturningReaders;
  readonly #rollouts: ConfigRollouts;
  readonly #requests: RolloutRequests;
  readonly #erasure: Erasure;

  constructor({
    registry,
    worker,
    identify,
    announce,
    evaluator,
    isReachable = false,
    requiresLogin,
  }: ConfigsOptions) {
    const store = new OwnStore(new ServerSession(registry.session.context, undefined, REMEDY));
    const texts = new Texts(store, registry.secretKeys);
    this.worker = worker;
    this.table = new ConfigTable(store);
    this.values = new MergedValues(this.table, texts, worker);
    this.writer = new ConfigWriter(store, this.table, texts);
    this.access = new ConfigAccess(registry.context, {
      isReachable,
      hasLogins: async (call) => requiresLogin?.() || (await identify(call)) !== undefined,
    });

    const { table, values, writer, access } = this;
    this.#parts = { store, texts, table, values, writer, access, worker };
    this.encryption = new Encryption(this.#parts, registry.secretKeys);
    this.#copies = new CopyKeeper(this.#parts, (name, error) => this.readers.endWaiting(name, error));
    this.#queries = new ConfigQueries(this.#parts, this.#copies);

    this.#returning = new ReturningReaders(store.clock, table);
    const source = new TableSource(this.#parts);
    this.readers = new Readers({
      clock: store.clock,
      source,
      peerQueries: registry.peerQueries,
      registered: new RegisteredInstances(store.session),
      isReconnecting: () => this.#returning.areExpected,
    });
    this.#secretReads = new SecretReads(registry, table, identify);
    this.following = new Following({
      registry,
      announce,
      table,
      access,
      source,
      queries: this.#queries,
      readers: this.readers,
      secretReads: this.#secretReads,
    });

    this.#commands = new ConfigCommands(this.#parts, this.#copies, {
      identify,
      findAhead: (ids) => this.following.findAhead(ids),
    });

    this.#rollouts = new ConfigRollouts({
      ...this.#parts,
      readers: this.readers,
      evaluator: evaluator ?? new Harm(registry),
      findHiding: ({ layers, progress }, readers) =>
        findHiding(this.#parts, layers, readers, { isUrgent: progress.plan.isKillSwitch === true }),
      onDone: (state) => this.outcomes.set(state, (this.outcomes.get(state) ?? 0) + 1),
    });
    const dryRuns = new DryRuns(this.#parts, this.readers);
    this.#requests = new RolloutRequests(this.#parts, this.#rollouts, dryRuns, identify);
    this.#erasure = new Erasure(this.#parts, this.readers, identify);
  }

  /** Follows the store until the signal fires, and advances the changes while this server `isElected`. */
  follow(isElected: () => boolean, signal: AbortSignal): void {
    onAbort(signal, () => this.readers.close());
    this.#rollouts.drive(isElected, signal);
    this.table.follow(signal);
    this.#copies.follow(signal);
    void maintain(this.#parts, signal);
    void this.encryption.run(isElected, signal);
  }

  /** Call this when a gateway has gone, so that changes wait for its readers to find another server. */
  expectReaders(): void {
    this.#returning.expect();
  }

  /** Call this for each new connection to a remote cluster. Nothing else shows that etcd has been replaced meanwhile. */
  reconnected(): void {
    this.table.reload();
    this.#copies.reload();
  }

  /**
   * Merges the layers of a selection. `value.json` is absent if none exists.
   *
   * @example
   * const { value } = await configs.read({ names: ['shared', 'orders'], ns: 'prod' }, { token });
   */
  read(selection: LayerSelection, call: EtcdCallOptions) {
    return this.#queries.read(selection, call);
  }

  /** Resolves with the value that readers had before that of `layers`. Rejects with NOT_FOUND. */
  readBefore(selection: LayerSelection, layers: readonly ConfigLayer[], call: EtcdCallOptions) {
    return this.#queries.readBefore(selection, layers, call);
  }

  /** Resolves with the value of one layer alone, by default in its current version. Rejects with NOT_FOUND. */
  async readVersion(id: LayerId, number: number | undefined, call: EtcdCallOptions) {
    const { version, source, json } = await this.#readVersion(id, number, call);
    if (hasDocuments({ format: version.format ?? 'json', source, json }))
      throw new KvError('INVALID_CONFIG', { detail: `${id.name}: ${SEVERAL_DOCUMENTS}` });
    return { version: requireValid(version), json };
  }

  /** Resolves with a layer's text as it was written, by default in its current version. Rejects with NOT_FOUND. */
  async readSource(id: LayerId, number: number | undefined, call: EtcdCallOptions) {
    const { version, source, json } = await this.#readVersion(id, number, call);
    const isJsonc = version.format === 'json' && json !== dropByteOrderMark(source);
    return { version, text: source, isJsonc };
  }

  #readVersion(id: LayerId, number: number | undefined, call: EtcdCallOptions) {
    return this.#audit(id, call, this.#queries.readVersion(id, number, call), ({ version }) => [version]);
  }

  /** Resolves like `reading`. Those of the versions that it shows which belong to a secret become events. */
  #audit<T>(
    id: LayerId,
    call: EtcdCallOptions,
    reading: Promise<T>,
    listShown: (result: T) => readonly ReadVersion[],
  ): Promise<T> {
    const isSecret = ({ name, secret }: ReadVersion) => secret || this.table.isSecret(name);
    return this.#secretReads.audit({ ...id, names: [id.name] }, call, reading, (result) =>
      listShown(result).filter(isSecret),
    );
  }

  /** Lists a layer's history, the newest version first. Rejects with NOT_FOUND. */
  listVersions(id: LayerId, call: EtcdCallOptions) {
    return this.#queries.listVersions(id, call);
  }

  /** Compares two versions of a layer. By default that is its last change. */
  diff(id: LayerId, versions: Parameters<ConfigQueries['diff']>[1], call: EtcdCallOptions) {
    return this.#audit(id, call, this.#queries.diff(id, versions, call), ({ from, to, hidden }) =>
      hidden ? [] : [from, to].filter(Boolean).map((version) => ({ ...id, version })),
    );
  }

  /** Compares the merged values that two layers of one name give their readers. */
  diffNamespaces(from: LayerId, to: LayerId, call: EtcdCallOptions) {
    return this.#audit(to, call, diffNamespaces(this.#parts, from, to, call), ({ hidden }) =>
      hidden ? [] : [from, to].flatMap((id) => this.table.select({ ...id, names: [id.name] })),
    );
  }

  /** Tells which layer each value of a selection comes from. */
  listOrigins(selection: LayerSelection, call: EtcdCallOptions) {
    const reading = this.#queries.listOrigins(selection, call);
    return this.#secretReads.audit(selection, call, reading, ({ layers, hidden }) =>
      hidden ? [] : layers.filter(({ name }) => this.table.isSecret(name)),
    );
  }

  /** Lists the configurations that the client may read. */
  list(query: ListQuery, call: EtcdCallOptions) {
    return this.#queries.list(query, call);
  }

  /** Writes a layer. Rejects with BAD_REQUEST, which has `mistakes`, if the text has no value. */
  async set(layer: LayerText, options: ChangeOptions, call: EtcdCallOptions) {
    return this.#requests.conclude(await this.#commands.set(layer, options, call), options, call);
  }

  /** Changes fields of a layer's text. `patch` is JSON: a merge patch, or a list of `ConfigFieldEdit`. Rejects like `set`. */
  async patch(
    id: LayerId,
    patch: string,
    options: ChangeOptions,
    call: EtcdCallOptions,
  ): Promise<ConfigRollout> {
    const written = await this.#commands.patch(id, patch, options, call, options.wait?.signal);
    return this.#requests.conclude(written, options, call);
  }

  /** Writes many layers as one change. Its `drift` has the layers that it leaves alone although they differ from the files. */
  async apply(request: ApplyRequest, options: ChangeOptions, call: EtcdCallOptions): Promise<ConfigRollout> {
    const { drift, ...written } = await this.#commands.apply(request, options, call);
    const rollout = await this.#requests.conclude(written, options, call);
    return drift.length > 0 ? { ...rollout, drift: [...drift] } : rollout;
  }

  /** Deletes a layer, and keeps its history unless it is to `purge` that. In a full store, the history goes in any case. */
  async delete(id: LayerId, options: DeleteOptions & WaitOptions, call: EtcdCallOptions) {
    const written = await unless('NO_SPACE', this.#commands.delete(id, options, call));
    if (written) return this.#requests.conclude(written, options, call);

    return this.#erasure.erase(id, options, call);
  }

  /** Writes an earlier version again. Without a number, it ends the layer's open change, or else writes the promoted version before the current one. */
  async rollback(id: LayerId, number: number | undefined, options: ChangeOptions, call: EtcdCallOptions) {
    // A precondition does not hold during a change, which the write below reports.
    const mayEndChange = number === undefined && !options.precondition;
    const ended = mayEndChange && (await this.#requests.rollBackOpen(id, options, call));
    if (ended) return ended;

    return this.#requests.conclude(await this.#commands.rollback(id, number, options, call), options, call);
  }

  /** Describes a change of a layer, by default its latest. Rejects with NOT_FOUND. */
  getRollout(id: LayerId, query: RolloutQuery, call: EtcdCallOptions) {
    return this.#requests.get(id, query, call);
  }

  /** Fits a change to what the client may read: it gets the reasons of a secret's readers, and no fields of other people's layers. */
  async disclose(rollout: ConfigRollout, call: EtcdCallOptions): Promise<ConfigRollout> {
    return this.#requests.concealFields(await this.following.revealReasons(rollout, call), call);
  }

  /** Promotes a change of a layer or rolls it back. Rejects with NOT_FOUND, or with CONFLICT if it has ended otherwise. */
  endRollout(
    id: LayerId,
    patch: ConfigRolloutPatch & Pick<RolloutQuery, 'id'>,
    options: WaitOptions,
    call: EtcdCallOptions,
  ) {
    return this.#requests.end(id, patch, options, call);
  }
}
