/** Asks the store what a client may do with configurations, by trying keys with the client's credentials. */
import { toSpan, utf8 } from '@muster/base';
import {
  CONFIG_PREFIX,
  KvError,
  permitted,
  toConfigHistoryPrefix,
  toConfigLayerKey,
  toConfigSecretKey,
} from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, RangeRequest, RequestOp, ResponseHeader } from '@muster/kv';
import type { StoreContext } from '@muster/store-access';
import {
  describeLayer,
  getScope,
  isDefaultLayer,
  type LayerId,
  type LayerSelection,
  toDefaultLayer,
} from './layer-id.ts';
import { cut } from './own-store.ts';
import { type LayerVersion, remove } from './records.ts';

const PROBES_PER_CALL = 100;
const ALL_LAYERS = toSpan(CONFIG_PREFIX);

/** A read that gets no data, and what to tell a client that may not make it. */
type Probe = { readonly range: RangeRequest; readonly explain: () => string };

const toKey = (id: LayerId) => utf8(toConfigLayerKey(id.name, getScope(id)));
const count = (span: RangeRequest): RangeRequest => ({ ...span, countOnly: true, uncounted: true });

const suggest = (field: string, id: LayerId) =>
  id.lane === undefined
    ? `: the access file permits it with ${field}: { ${id.ns}: [${JSON.stringify(id.name)}] }`
    : '';

const probeValue = (id: LayerId): Probe => ({
  range: { key: toKey(id), keysOnly: true },
  explain: () => `this login may not read the configuration ${describeLayer(id)}${suggest('config', id)}`,
});

const probeHistory = (id: LayerId): Probe => ({
  range: count(toSpan(toConfigHistoryPrefix(id.name, getScope(id)))),
  explain: () => `this login may not read the history of ${describeLayer(id)}${suggest('config', id)}`,
});

const probeSecret = (id: LayerId): Probe => ({
  range: count({ key: utf8(toConfigSecretKey(id.name, getScope(id))) }),
  explain: () => `${describeLayer(id)} is a secret, whose values only its services and an admin may read`,
});

/** Rejects unless the client may write all these keys. The deletions are in the branch that never runs. */
export function probeWrites(
  api: EtcdApi,
  spans: readonly Parameters<typeof remove>[0][],
  call: EtcdCallOptions,
) {
  return api.txn({ compare: [], success: [], failure: spans.map(remove) }, call);
}

/** Tells who can reach a server. */
type Exposure = {
  /** Resolves with whether logins are on. */
  readonly hasLogins: (call: EtcdCallOptions) => Promise<boolean>;
  /** Whether other machines can connect. */
  readonly isReachable: boolean;
};

const NO_PAGES =
  'this registry has no logins, so it gives no secret to a web page: use `musterd ctl config get`, or turn logins on';
const NO_SECRETS =
  'this registry has no logins and listens beyond loopback, so anybody on its network could read a secret: turn logins on, or let it listen on 127.0.0.1 alone';

/** Each check rejects as the store does for a bad login, and with PERMISSION_DENIED for a missing permission. */
export class ConfigAccess {
  readonly #context: StoreContext;
  readonly #exposure: Exposure;

  constructor(context: StoreContext, exposure: Exposure) {
    this.#context = context;
    this.#exposure = exposure;
  }

  /** Checks that the client may read the value that is merged from `layers`. The default layers count even if they do not exist. */
  async checkValue(
    selection: LayerSelection,
    layers: readonly LayerVersion[],
    call: EtcdCallOptions,
  ): Promise<ResponseHeader> {
    const { names } = selection;
    const others = layers.filter((layer) => !isDefaultLayer(layer));
    const secrets = layers.filter(({ secret }) => secret);
    const ids = [...names.map(toDefaultLayer), ...others];
    const probes = ids.map(probeValue);

    const header = await this.#read([...probes, ...secrets.map(probeSecret)], call);
    if (secrets.length > 0) await this.#refusePages(call);
    // A file has the comments of its layers.
    if (selection.format && selection.format !== 'variables') await this.checkHistory(ids, call);
    return header;
  }

  /** Checks that the client may read the history, the source, the readers and the rollouts of layers. */
  async checkHistory(ids: LayerId | readonly LayerId[], call: EtcdCallOptions): Promise<void> {
    for (const some of cut([ids].flat(), PROBES_PER_CALL)) await this.#read(some.map(probeHistory), call);
  }

  /** Checks that the client may read every configuration that is no secret. */
  async checkAllValues(call: EtcdCallOptions): Promise<void> {
    await this.#context.refuseScopedToken(call);
    await this.#context.api.range({ ...ALL_LAYERS, keysOnly: true, limit: 1, uncounted: true }, call);
  }

  /** Rejects for a client that has to log in, and for a scoped token. */
  async checkLogin(call: EtcdCallOptions): Promise<void> {
    const { api } = this.#context;
    await this.#context.refuseScopedToken(call);
    await api
      .range({ key: ALL_LAYERS.key, countOnly: true, serializable: true }, call)
      .catch(ifDenied(undefined));
  }

  /** Checks that the client may read the values of a secret's layer. */
  async checkSecret(id: LayerId, call: EtcdCallOptions): Promise<void> {
    await this.#read([probeSecret(id)], call);
    await this.#refusePages(call);
  }

  /** Rejects with UNPROCESSABLE if this server could not keep a secret. */
  async checkSecrecy(call: EtcdCallOptions): Promise<void> {
    const { isReachable, hasLogins } = this.#exposure;
    if (isReachable && !(await hasLogins(call))) throw new KvError('UNPROCESSABLE', { detail: NO_SECRETS });
  }

  async mayReadSecret(id: LayerId, call: EtcdCallOptions): Promise<boolean> {
    return (await permitted(this.checkSecret(id, call).then(() => true))) ?? false;
  }

  /** Returns the layers whose values the client may read unless they are secret. It rejects only for a bad login. */
  async filterReadable<Id extends LayerId>(ids: readonly Id[], call: EtcdCallOptions): Promise<Id[]> {
    const { api } = this.#context;
    const mayRead = (span: RangeRequest) =>
      api.range({ ...count(span), serializable: true }, call).then(() => true, ifDenied(false));
    if (await mayRead(ALL_LAYERS)) return [...ids];

    const readable: Id[] = [];
    for (const some of cut(ids, PROBES_PER_CALL / 4)) {
      const answers = await Promise.all(some.map((id) => mayRead({ key: toKey(id) })));
      readable.push(...some.filter((_, at) => answers[at]));
      await this.#context.scheduler.yield(call.caller);
    }
    return readable;
  }

  /** Checks that the client may publish all these layers. */
  async checkPublish(ids: readonly LayerId[], call: EtcdCallOptions): Promise<void> {
    const { api } = this.#context;
    const mayWrite = (spans: Parameters<typeof probeWrites>[1]) =>
      probeWrites(api, spans, call).then(() => true, ifDenied(false));
    if (ids.length > PROBES_PER_CALL && (await mayWrite([ALL_LAYERS]))) return;

    for (const some of cut(ids, PROBES_PER_CALL)) {
      if (some.length > 1 && (await mayWrite(some.map((id) => ({ key: toKey(id) }))))) continue;
      for (const id of some) {
        const detail = `this login may not publish ${describeLayer(id)}${suggest('publish', id)}`;
        if (!(await mayWrite([{ key: toKey(id) }]))) throw new KvError('PERMISSION_DENIED', { detail });
      }
    }
  }

  /** A page gets a secret only with a user's own login. */
  async #refusePages(call: EtcdCallOptions): Promise<void> {
    await this.#context.refuseScopedToken(call);
    if (call.isPage && !(await this.#exposure.hasLogins(call)))
      throw new KvError('PERMISSION_DENIED', { detail: NO_PAGES });
  }

  /** Makes the reads at one revision. If they are denied, it makes each alone: a token may stand for several users. */
  async #read(probes: readonly Probe[], call: EtcdCallOptions) {
    const { api } = this.#context;
    const success = probes.map(({ range }): RequestOp => ({ type: 'range', range }));
    const together =
      probes.length > 1 &&
      (await api.txn({ compare: [], success, failure: [] }, call).catch(ifDenied(undefined)));
    if (together) return together.header;

    const results = [];
    for (const { range, explain } of probes) {
      const result = await api.range(range, call).catch(ifDenied(undefined));
      if (!result) throw new KvError('PERMISSION_DENIED', { detail: explain() });
      results.push(result);
    }
    return (results.at(-1) as { readonly header: ResponseHeader }).header;
  }
}

function ifDenied<T>(result: T): (error: unknown) => T {
  return (error) => {
    if (KvError.from(error).code === 'PERMISSION_DENIED') return result;
    throw error;
  };
}
