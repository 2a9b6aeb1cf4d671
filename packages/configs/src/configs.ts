import type { ConfigApply, ConfigLayer, ConfigRollout } from '@muster/contract';
import type { CallOptions } from '@muster/kv';
import { type Registry, Session } from '@muster/registry';
import { DirectWrites } from './plain-keys/direct-writes.ts';
import { Following } from './readers/following.ts';
import { Readers } from './readers/readers.ts';
import { RegisteredInstances } from './readers/registered.ts';
import { TableSource } from './readers/table-source.ts';
import { endProgress } from './rollouts/plan.ts';
import { ConfigAccess } from './store/access.ts';
import {
  type CommandHost,
  ConfigCommands,
  type LayerText,
  type WriteOptions,
  type Written,
} from './store/commands.ts';
import { omitUndefined, requireValid } from './store/history.ts';
import { type LayerId, type Selection, toConfigLayer } from './store/layer-id.ts';
import { MergedValues } from './store/merged-values.ts';
import { OwnStore, REMEDY } from './store/own-store.ts';
import type { StoreParts } from './store/parts.ts';
import { ConfigQueries, type ListQuery } from './store/queries.ts';
import type { Version } from './store/records.ts';
import { ConfigTable } from './store/table.ts';
import { Texts } from './store/texts.ts';
import { keepUp } from './store/upkeep.ts';
import { ConfigWriter } from './store/writer.ts';

export type ConfigsOptions = Pick<CommandHost, 'identify'> & {
  readonly registry: Registry;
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
  /** Makes versions of the writes of `config/NAME`. A server runs compactions after its `flush`. */
  readonly directWrites: DirectWrites;
  /** This server's readers with their answers, and the census of all servers' readers. It checks no permissions. */
  readonly readers: Readers;
  /** Follows, polls and lists readers, with a client's permissions. */
  readonly following: Following;
  readonly #parts: StoreParts;
  readonly #queries: ConfigQueries;
  readonly #commands: ConfigCommands;

  constructor({ registry, identify, announce }: ConfigsOptions) {
    const store = new OwnStore(new Session(registry.session.context, undefined, REMEDY));
    const texts = new Texts(store);
    this.table = new ConfigTable(store);
    this.values = new MergedValues(this.table, texts);
    this.writer = new ConfigWriter(store, this.table, texts);
    this.access = new ConfigAccess(registry.context);

    const { table, values, writer, access } = this;
    this.#parts = { store, texts, table, values, writer, access };
    this.directWrites = new DirectWrites(this.#parts, identify);
    this.#queries = new ConfigQueries(this.#parts, this.directWrites);

    const source = new TableSource(this.#parts);
    this.readers = new Readers({
      clock: store.clock,
      source,
      peerQueries: registry.peerQueries,
      isRegistered: new RegisteredInstances(store.session).has,
      isReconnecting: () => false,
    });
    this.following = new Following({
      registry,
      announce,
      table,
      access,
      source,
      queries: this.#queries,
      readers: this.readers,
    });

    this.#commands = new ConfigCommands(this.#parts, this.directWrites, {
      identify,
      findAhead: (ids) => this.following.findAhead(ids),
    });
  }

  /** Follows the store until the signal fires. */
  follow(signal: AbortSignal): void {
    this.table.follow(signal);
    this.directWrites.follow(signal);
    void keepUp(this.#parts, signal);
  }

  /** Call this for each new connection to a remote cluster. Nothing else shows that etcd has been replaced meanwhile. */
  reconnected(): void {
    this.table.reload();
    this.directWrites.reload();
  }

  /**
   * Merges the layers of a selection. `value.json` is absent if none exists.
   *
   * @example
   * const { value } = await configs.read({ names: ['shared', 'orders'], ns: 'prod' }, { token });
   */
  read(selection: Selection, call: CallOptions) {
    return this.#queries.read(selection, call);
  }

  /** Resolves with the value that readers had before that of `layers`. Rejects with NOT_FOUND. */
  readBefore(selection: Selection, layers: readonly ConfigLayer[], call: CallOptions) {
    return this.#queries.readBefore(selection, layers, call);
  }

  /** Resolves with the value of one layer alone, by default in its current version. Rejects with NOT_FOUND. */
  async readVersion(id: LayerId, number: number | undefined, call: CallOptions) {
    const { version, json } = await this.#queries.readVersion(id, number, call);
    return { version: requireValid(version), json };
  }

  /** Resolves with a layer's text as it was written, by default in its current version. Rejects with NOT_FOUND. */
  async readSource(id: LayerId, number: number | undefined, call: CallOptions) {
    const { version, source } = await this.#queries.readVersion(id, number, call);
    return { version, text: source };
  }

  /** Lists a layer's history, the newest version first. Rejects with NOT_FOUND. */
  listVersions(id: LayerId, call: CallOptions) {
    return this.#queries.listVersions(id, call);
  }

  /** Compares two versions of a layer. By default that is its last change. */
  diff(id: LayerId, versions: Parameters<ConfigQueries['diff']>[1], call: CallOptions) {
    return this.#queries.diff(id, versions, call);
  }

  /** Tells which layer each value of a selection comes from. */
  listOrigins(selection: Selection, call: CallOptions) {
    return this.#queries.listOrigins(selection, call);
  }

  /** Lists the configurations that the client may read. */
  list(query: ListQuery, call: CallOptions) {
    return this.#queries.list(query, call);
  }

  /** Writes a layer. Rejects with BAD_REQUEST, which has `mistakes`, if the text has no value. */
  async set(layer: LayerText, options: WriteOptions, call: CallOptions) {
    return this.#publish(await this.#commands.set(layer, options, call));
  }

  /** Writes many layers as one change. Rejects with CONFLICT, which has `layers`, if that would undo edits by hand. */
  async apply(request: ConfigApply, options: WriteOptions, call: CallOptions) {
    return this.#publish(await this.#commands.apply(request, options, call));
  }

  /** Deletes a layer, and keeps its history. */
  async delete(id: LayerId, options: WriteOptions, call: CallOptions) {
    return this.#publish(await this.#commands.delete(id, options, call));
  }

  /** Writes an earlier version again: by default the promoted one before the current one. */
  async rollback(id: LayerId, number: number | undefined, options: WriteOptions, call: CallOptions) {
    return this.#publish(await this.#commands.rollback(id, number, options, call));
  }

  async #publish(written: Written): Promise<ConfigRollout> {
    const wallMs = this.#parts.store.clock.wallMs();
    const at = new Date(wallMs).toISOString();
    const readers = { total: 0, taken: 0, accepted: 0, refused: 0, silent: 0, behind: 0, ahead: 0 };
    const common = { done: true, startedAt: at, changedAt: at, readers, attention: [] };
    const describe = ({ before, restores, deleted, secret, fields, ...layer }: Version) => ({
      ...toConfigLayer(layer),
      ...omitUndefined({ before, restores, deleted, secret }),
      fields: fields ?? { added: [], removed: [], changed: [] },
    });
    if (written.kind === 'unchanged')
      return { ...common, id: '', state: 'unchanged', layers: written.layers.map(describe) };

    const {
      id,
      by,
      for: actsFor,
      note,
      layers,
    } = written.kind === 'planned' ? written.proposal : written.change;
    const said = {
      ...common,
      id,
      ...omitUndefined({ by, for: actsFor, note }),
      layers: layers.map(describe),
    };
    if (written.kind === 'planned') return { ...said, state: 'planned', effects: written.effects };

    const progress = {
      ...endProgress(written.change.progress, 'promoted', undefined, wallMs),
      done: true,
    } as const;
    return {
      ...said,
      state: (await this.writer.advance(written.change, progress)) ? 'promoted' : 'replaced',
    };
  }
}
