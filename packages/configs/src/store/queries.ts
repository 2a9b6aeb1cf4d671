/** Answers a client's questions about configurations. Each answer includes every write that was acknowledged before the call. */

import type { LaneScope } from '@muster/contract';
import {
  type ConfigDiff,
  type ConfigHistory,
  type ConfigLayer,
  type ConfigLayerSummary,
  type ConfigOrigins,
  type ConfigSummary,
  DEFAULT_NAMESPACE,
  KvError,
} from '@muster/contract';
import type { EtcdCallOptions, ResponseHeader } from '@muster/kv';
import { HIDDEN_NAME } from '../values/index.ts';
import {
  findPromoted,
  getVersion,
  listEarlierSelections,
  noSuchLayer,
  omitUndefined,
  readHistory,
  requireValid,
  toConfigVersion,
} from './history.ts';
import {
  describeLayer,
  getScope,
  isDefaultLayer,
  type LayerId,
  type LayerSelection,
  listLayers,
  toConfigLayer,
  toDefaultLayer,
} from './layer-id.ts';
import type { Value } from './merged-values.ts';
import { cut } from './own-store.ts';
import type { PlainKeys, StoreParts } from './parts.ts';
import type { ChangeRecord, LayerVersion } from './records.ts';

/** The fields are those of `GET /v1/configs`. */
export type ListQuery = LaneScope & {
  readonly all?: boolean | undefined;
  readonly deleted?: boolean | undefined;
  readonly prefix?: string | undefined;
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
};

const PAGE_NAMES = 1000;
/** What a secret's layer looks like to a client that may not read it. */
const SECRET_STAND_IN = JSON.stringify({ [HIDDEN_NAME]: null });

export class ConfigQueries {
  readonly #parts: StoreParts;
  readonly #plainKeys: PlainKeys;

  constructor(parts: StoreParts, plainKeys: PlainKeys) {
    this.#parts = parts;
    this.#plainKeys = plainKeys;
  }

  /** Resolves with a reader's value. Its `json` is absent if no layer exists. */
  async read(
    selection: LayerSelection,
    call: EtcdCallOptions,
  ): Promise<{ header: ResponseHeader; value: Value }> {
    const { table, access, values } = this.#parts;
    const guessed = table.select(selection);
    // The guess may name a layer that is gone.
    const header = await access
      .checkValue(selection, guessed, call)
      .catch((error) => this.#ifLayersMoved(selection, guessed, error, call));

    await table.sync(header);
    await this.#plainKeys.awaitImport(selection.names);
    const value = await values.resolve(selection);

    // The permission may have been revoked before a change that came after the check.
    if (!areSame(value.layers, guessed)) await access.checkValue(selection, value.layers, call);
    await this.#plainKeys.refuseToRead(
      selection.names.filter((name) => !value.layers.some((layer) => layer.name === name)),
    );
    return { header, value };
  }

  /** Resolves with the last value that differs from that of `layers`, and that readers had before it. Rejects with NOT_FOUND. */
  async readBefore(
    selection: LayerSelection,
    layers: readonly ConfigLayer[],
    call: EtcdCallOptions,
  ): Promise<Value> {
    const { store, table, access, values } = this.#parts;
    await this.#begin(selection.names.map(toDefaultLayer), call);
    const ids = listLayers(selection).filter((id) => table.getPromoted(id));
    await access.checkHistory(
      ids.filter((id) => !isDefaultLayer(id)),
      call,
    );

    const histories = await Promise.all(ids.map((id) => readHistory(store, table, id)));
    const [given, ...earlier] = listEarlierSelections(selection, histories, layers);
    const hash = given && (await values.merge(given)).hash;
    for (const versions of earlier) {
      const value = await values.merge(versions);
      if (value.json === undefined || value.hash === hash) continue;

      await access.checkValue(selection, [...(given ?? []), ...versions], call);
      return value;
    }
    throw new KvError('NOT_FOUND', { detail: `no earlier value of ${selection.names.join(', ')} is kept` });
  }

  /** Resolves with one version of one layer, by default the current one, with its text as written and its value. */
  async readVersion(id: LayerId, number: number | undefined, call: EtcdCallOptions) {
    const { store, table, access, texts } = this.#parts;
    await this.#begin([id], call);
    const version =
      number === undefined
        ? table.getCurrent(id)
        : getVersion(await readHistory(store, table, id), id, number);
    if (!version) throw noSuchLayer(id);
    if (version.deleted)
      throw new KvError('NOT_FOUND', { detail: `version ${number} has deleted ${describeLayer(id)}` });

    if (this.#isSecret(version)) await access.checkSecret(id, call);
    return { version, ...(await texts.load(version)) };
  }

  async listVersions(id: LayerId, call: EtcdCallOptions): Promise<ConfigHistory> {
    const history = await this.#readHistory(id, call);
    const current = this.#parts.table.getPromoted(id) && findPromoted(history);
    return { versions: history.map((version) => toConfigVersion(version, version === current)).reverse() };
  }

  /** Compares two versions of a layer: by default the current one, and the one that it followed. `from` is 0 if there was none. */
  async diff(
    id: LayerId,
    asked: { from?: number | undefined; to?: number | undefined },
    call: EtcdCallOptions,
  ): Promise<ConfigDiff> {
    const { access, texts, worker } = this.#parts;
    const history = await this.#readHistory(id, call);
    const newer = asked.to === undefined ? findPromoted(history) : getVersion(history, id, asked.to);
    if (!newer) throw noSuchLayer(id);

    const from = asked.from ?? newer.before ?? 0;
    const versions = [from === 0 ? undefined : getVersion(history, id, from), newer];
    const load = (version: LayerVersion | undefined) => texts.loadLayers([version && requireValid(version)]);
    const [before, after] = await Promise.all([load(versions[0]), load(newer)]);

    const isSecret = versions.some((version) => version && this.#isSecret(version));
    const isHidden = isSecret && !(await access.mayReadSecret(id, call));
    const compared = await worker.run(call, 'compare', before, after, {
      shows: isHidden ? 'kinds' : 'values',
    });
    return { from, to: newer.version, ...(isHidden && { hidden: true }), ...compared };
  }

  /** Tells which layer each value comes from. */
  async listOrigins(selection: LayerSelection, call: EtcdCallOptions): Promise<ConfigOrigins> {
    const { table, access, texts, worker } = this.#parts;
    await this.#begin(selection.names.map(toDefaultLayer), call);
    const layers = table.select(selection);
    if (layers.length === 0) throw noSuchLayer({ ...selection, name: selection.names.at(-1) ?? '' });
    await access.checkHistory(
      layers.filter((id) => !isDefaultLayer(id)),
      call,
    );

    const secrets = layers.filter(({ secret }) => secret);
    const permissions = await Promise.all(secrets.map((id) => access.mayReadSecret(id, call)));
    const isHidden = permissions.includes(false);
    const jsons = await texts.loadLayers(layers);
    const shown = jsons.map((json, at) => (isHidden && layers[at]?.secret ? SECRET_STAND_IN : json));
    return {
      layers: layers.map(summarizeLayer),
      ...(secrets.length > 0 && { secret: true }),
      ...(isHidden && { hidden: true }),
      ...(await worker.run(call, 'findOrigins', shown, { isHidden })),
    };
  }

  /** Lists the names in their order, each with the layers that the client may read. Without `all`, these are the layers that a reader in `ns` gets. */
  async list(
    query: ListQuery,
    call: EtcdCallOptions,
  ): Promise<{ configs: Omit<ConfigSummary, 'readers'>[]; next?: string }> {
    const { table, access } = this.#parts;
    const { all, deleted, prefix = '', after = '', limit = PAGE_NAMES } = query;
    await access.checkLogin(call);
    await table.sync();
    await this.#plainKeys.awaitImport();

    const scopes = new Set(listLayers({ ...query, names: [''] }).map(getScope));
    const isListed = (id: LayerId) => all || scopes.has(getScope(id));
    const configs: Omit<ConfigSummary, 'readers'>[] = [];
    for (const names of cut(
      table
        .listNames()
        .filter((name) => name > after && name.startsWith(prefix))
        .sort(),
      PAGE_NAMES,
    )) {
      const layers = names.flatMap((name) => [
        ...table.records.listPromoted(name).filter((layer) => !layer.deleted || (deleted && !layer.purges)),
        ...table.listCandidates(name),
      ]);
      const readable = await access.filterReadable(layers.filter(isListed), call);
      for (const [name, versions] of Map.groupBy(readable, (layer) => layer.name)) {
        if (configs.length === limit) return { configs, next: configs.at(-1)?.name ?? '' };
        configs.push(this.#summarize(name, versions));
      }
    }
    return { configs };
  }

  /** `versions` are promoted or offered. */
  #summarize(name: string, versions: readonly LayerVersion[]): Omit<ConfigSummary, 'readers'> {
    const { table } = this.#parts;
    const promoted = versions.filter(({ state }) => state === 'promoted').sort(byPlace);
    const deleted = promoted.filter((layer) => layer.deleted);
    const changes = versions.flatMap((id) => table.findNewest(id) ?? []).sort((a, b) => a.order - b.order);
    const change = changes.findLast(({ progress }) => !progress.done) ?? changes.at(-1);
    const summarize = (layer: LayerVersion) => ({
      ...summarizeLayer(layer),
      ...(table.getHead(layer)?.applied !== undefined && { applied: true }),
    });
    return {
      name,
      ...(table.isSecret(name) && { secret: true }),
      layers: promoted.filter((layer) => !layer.deleted).map(summarize),
      ...(deleted.length > 0 && { deleted: deleted.map(toConfigLayer) }),
      ...(change && { rollout: summarizeChange(change) }),
    };
  }

  async #ifLayersMoved(
    selection: LayerSelection,
    guessed: readonly LayerVersion[],
    error: unknown,
    call: EtcdCallOptions,
  ) {
    const { table, access } = this.#parts;
    if (KvError.from(error).code !== 'PERMISSION_DENIED' || guessed.length === 0) throw error;

    await table.sync();
    const layers = table.select(selection);
    if (areSame(layers, guessed)) throw error;
    return access.checkValue(selection, layers, call);
  }

  async #begin(ids: readonly LayerId[], call: EtcdCallOptions): Promise<void> {
    await this.#parts.access.checkHistory(ids, call);
    await this.#parts.table.sync();
    await this.#plainKeys.awaitImport(ids.map(({ name }) => name));
  }

  async #readHistory(id: LayerId, call: EtcdCallOptions): Promise<LayerVersion[]> {
    await this.#begin([id], call);
    const history = await readHistory(this.#parts.store, this.#parts.table, id);
    if (history.length === 0) throw noSuchLayer(id);
    return history;
  }

  #isSecret({ name, secret }: LayerVersion): boolean {
    return secret === true || this.#parts.table.isSecret(name);
  }
}

const areSame = (a: readonly LayerVersion[], b: readonly LayerVersion[]) =>
  a.length === b.length && a.every(({ textId }, at) => textId === b[at]?.textId);

/** The default layer comes first, and a namespace before its lanes. */
function byPlace(a: LayerId, b: LayerId): number {
  const toRank = (id: LayerId) => `${id.ns === DEFAULT_NAMESPACE ? '' : id.ns} ${id.lane ?? ''}`;
  return toRank(a) < toRank(b) ? -1 : 1;
}

function summarizeChange({
  id,
  progress,
  startedAt,
  by,
  for: actsFor,
}: ChangeRecord): NonNullable<ConfigSummary['rollout']> {
  return { id, state: progress.state, startedAt, ...omitUndefined({ by, for: actsFor }) };
}

function summarizeLayer(version: LayerVersion): ConfigLayerSummary {
  const { format = 'json', at, by } = version;
  return { ...toConfigLayer(version), format, ...omitUndefined({ at, by }) };
}
