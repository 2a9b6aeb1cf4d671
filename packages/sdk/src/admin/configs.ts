/** The calls for shared configuration. They have the names of the commands of `musterd ctl config`. */
import type {
  ConfigApply,
  ConfigDiff,
  ConfigFormat,
  ConfigHistory,
  ConfigList,
  ConfigOrigins,
  ConfigReaderList,
  ConfigRollout,
} from '@muster/contract';
import { type Duration, durationMs } from '../core/duration.ts';
import { CALL_TIMEOUT_MS, CONFIG_OFFER_TIMEOUT_MS } from '../core/limits.ts';
import type { ApiRequest, Query } from './request.ts';

/** Names one layer of a configuration. */
type Layer = {
  /** The name of the configuration, such as `orders` or `tenants/acme`. */
  readonly name: string;
  /** The namespace. Default: that of the client. */
  readonly ns?: string | undefined;
  /** The lane within the namespace. Default: none. */
  readonly lane?: string | undefined;
};

type ListOptions = Omit<Layer, 'name'> & {
  /** Lists the layers of all namespaces. Default: false. */
  readonly all?: boolean | undefined;
  /** Lists only the names that begin with this text. Default: all. */
  readonly prefix?: string | undefined;
  /** The largest number of names in the response. Default: the server's. */
  readonly limit?: number | undefined;
  /** The `next` of an earlier response. By default the list begins with the first name. */
  readonly after?: string | undefined;
};

type Over = {
  /** The configurations that lie beneath this one, with the lowest first. Default: none. */
  readonly over?: readonly string[] | undefined;
};

type Version = {
  /** The number of a version of this layer. By default a read gets the current one, and a rollback the one before it. */
  readonly version?: number | undefined;
};

type Poll = {
  /** The `ETag` of an earlier response. The status is 304 if that is still current. Default: none. */
  readonly ifNoneMatch?: string | undefined;
  /** With `ifNoneMatch`, how long to wait for a change, such as `30s`. Default: no wait. */
  readonly wait?: Duration | undefined;
};

/** How a change is rolled out. */
type ChangeOptions = {
  /** Says in the history why the change was made. Default: none. */
  readonly note?: string | undefined;
  /** For whom the login acts. The author is always the login. Default: nobody. */
  readonly by?: string | undefined;
  /** Skips the trial. Default: false. */
  readonly now?: boolean | undefined;
  /** Overrules the readers' refusals. Default: false. */
  readonly force?: boolean | undefined;
  /** The percentages of each service's instances that have the value in the steps of the trial. Default: one small step. */
  readonly steps?: readonly number[] | undefined;
  /** How long each step lasts, such as `1m`. Default: 10 s. */
  readonly every?: string | undefined;
  /** The change is promoted only if its trial has seen this many calls. With 0, even a busy service without metrics holds nothing. Default: none. */
  readonly minCalls?: number | undefined;
  /** Changes nothing, and says what readers would get. Default: false. */
  readonly dryRun?: boolean | undefined;
  /**
   * How long the response may wait until the rollout is `done`, such as `1m`. With 0 it comes at once. By default it comes
   * when the readers have answered the offer.
   */
  readonly wait?: Duration | undefined;
};

type Conditions = {
  /** The `ETag` of `get` or `source`. The write is refused with status 412 unless that is still current. Default: none. */
  readonly ifMatch?: string | undefined;
  /** With `*`, the write is refused with status 412 if the layer exists. Default: none. */
  readonly ifNoneMatch?: '*' | undefined;
};

type Source = {
  /** The text, which is kept as it is written. */
  readonly text: string;
  /** The format of the text. Default: `json`. */
  readonly format?: ConfigFormat | undefined;
  /** Makes the configuration a secret, in all its layers. By default it stays what it is, and `false` makes a deleted secret public. */
  readonly secret?: boolean | undefined;
};

function locate({ name, ns, lane }: Layer, part = '', query: Query = {}) {
  return { path: `/v1/configs/${encodeURIComponent(name)}${part}`, query: { ns, lane, ...query } };
}

function toConditions(ifMatch: string | undefined, ifNoneMatch: string | undefined): Record<string, string> {
  return { ...(ifMatch && { 'if-match': ifMatch }), ...(ifNoneMatch && { 'if-none-match': ifNoneMatch }) };
}

/** Makes a read a long poll, if the options ask for one. */
function poll<T>(request: ApiRequest<T>, { ifNoneMatch, wait }: Poll): ApiRequest<T> {
  const headers = toConditions(undefined, ifNoneMatch);
  if (!wait) return { ...request, headers };
  const timeout = durationMs(wait, 'wait') + CALL_TIMEOUT_MS;
  return { ...request, headers, query: { ...request.query, wait }, timeout, isLongPoll: true };
}

/** Adds to a write what all changes have in common. */
function change(request: ApiRequest, options: ChangeOptions & Conditions): ApiRequest<ConfigRollout> {
  const { note, by, now, force, steps, every, minCalls, dryRun, wait, ifMatch, ifNoneMatch } = options;
  const waitMs = wait === undefined ? undefined : durationMs(wait, 'wait');
  const prefer = waitMs ? `wait=${Math.ceil(waitMs / 1000)}` : 'respond-async';
  return {
    ...(request as ApiRequest<ConfigRollout>),
    query: { ...request.query, note, by, now, force, steps: steps?.map(String), every, minCalls, dryRun },
    headers: { ...toConditions(ifMatch, ifNoneMatch), ...(wait !== undefined && { prefer }) },
    timeout: CONFIG_OFFER_TIMEOUT_MS + (waitMs ?? 0),
  };
}

/**
 * Reads and changes shared configuration. A change that readers refuse, or that is rolled back while the call waits, rejects with
 * `CONFIG_REFUSED`, and its `problem.rollout` says why.
 *
 * @example
 * await send(muster, configs.set({ name: 'orders' }, { text: 'rate: 20', format: 'yaml' }, { wait: '1m' }));
 */
export const configs = {
  /** Lists the configurations that the client may read, with their layers and the state of their readers. */
  list: (query: ListOptions = {}): ApiRequest<ConfigList> => ({ path: '/v1/configs', query }),

  /** Reads the merged value as the text of its JSON, so that long numbers keep their digits. With `version` it is that layer alone. */
  get(layer: Layer, { over, version, ...options }: Over & Version & Poll = {}): ApiRequest<string> {
    return poll({ ...locate(layer, '', { over, version }), isText: true }, options);
  },

  /** Reads the text of one layer as it was written. */
  source(layer: Layer, { version }: Version = {}): ApiRequest<string> {
    return { ...locate(layer, '', { source: true, version }), isText: true };
  },

  /** Says from which layer each value comes. */
  layers(layer: Layer, { over }: Over = {}): ApiRequest<ConfigOrigins> {
    return locate(layer, '/layers', { over });
  },

  /** Writes one layer. */
  set(layer: Layer, source: Source, options: ChangeOptions & Conditions = {}): ApiRequest<ConfigRollout> {
    const { text, format = 'json', secret } = source;
    return change({ method: 'PUT', ...locate(layer, '', { format, secret }), body: text }, options);
  },

  /** Writes many layers in one change. */
  apply(body: ConfigApply, options: ChangeOptions & Omit<Layer, 'name'> = {}): ApiRequest<ConfigRollout> {
    const query = { ns: options.ns, lane: options.lane };
    return change({ method: 'POST', path: '/v1/configs', query, body }, options);
  },

  /** Deletes one layer. Readers are asked first, as for any change. */
  delete(layer: Layer, options: ChangeOptions & Conditions = {}): ApiRequest<ConfigRollout> {
    return change({ method: 'DELETE', ...locate(layer) }, options);
  },

  /** Lists the versions of one layer, newest first. */
  history: (layer: Layer): ApiRequest<ConfigHistory> => locate(layer, '/versions'),

  /** Compares two versions of one layer. */
  diff(
    layer: Layer,
    versions: {
      /** The number of the older version. Default: the one before `to`. */
      readonly from?: number | undefined;
      /** The number of the newer version. Default: the latest. */
      readonly to?: number | undefined;
    } = {},
  ): ApiRequest<ConfigDiff> {
    return locate(layer, '/diff', versions);
  },

  /** Lists the programs that follow the configuration, with their versions and answers. */
  readers(
    layer: Layer,
    options: {
      /** The largest number of readers in the response. Default: the server's. */
      readonly limit?: number | undefined;
    } = {},
  ): ApiRequest<ConfigReaderList> {
    return locate(layer, '/readers', options);
  },

  /** Reads a rollout of the layer. */
  rollout(
    layer: Layer,
    options: Poll & {
      /** The `id` of the rollout. Default: the layer's latest. */
      readonly id?: string | undefined;
    } = {},
  ): ApiRequest<ConfigRollout> {
    return poll(locate(layer, '/rollout', { id: options.id }), options);
  },

  /** Ends a rollout by hand: the one with this `id`, or else the layer's latest. */
  endRollout(layer: Layer, state: 'promoted' | 'rolled-back', id?: string): ApiRequest<ConfigRollout> {
    return { method: 'PATCH', ...locate(layer, '/rollout', { id }), body: { state } };
  },

  /** Returns to `version`. Without one, it ends a change under way, or else returns to the promoted version before the current one. */
  rollback(
    layer: Layer,
    options: ChangeOptions & Version & Pick<Conditions, 'ifMatch'> = {},
  ): ApiRequest<ConfigRollout> {
    return change({ method: 'POST', ...locate(layer, '/rollback', { version: options.version }) }, options);
  },
};
