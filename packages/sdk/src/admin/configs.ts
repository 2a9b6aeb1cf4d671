/** The calls for shared configuration. They have the names of the commands of `musterd ctl config`. */
import type {
  ConfigApply,
  ConfigDiff,
  ConfigFormat,
  ConfigHistory,
  ConfigList,
  ConfigOrigins,
  ConfigPatch,
  ConfigReaderList,
  ConfigRollout,
} from '@muster/contract';
import { type Duration, durationMs } from '../core/duration.ts';
import { CONFIG_OFFER_TIMEOUT_MS } from '../core/limits.ts';
import type { ApiRequest } from './api-request.ts';
import { type Layer, locate, type Poll, poll, readRollout, toConditions } from './config-requests.ts';

type ListOptions = Omit<Layer, 'name'> & {
  /** Lists the layers of all namespaces. Default: false. */
  readonly all?: boolean | undefined;
  /** Also lists the deleted layers that have kept their history, as `deleted`. Default: false. */
  readonly deleted?: boolean | undefined;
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
  /** The number of calls that the trial must see, or the change is rolled back. With 0, even a busy service without metrics holds nothing. Default: none. */
  readonly minCalls?: number | undefined;
  /** Changes nothing, says what readers would get, and asks the running ones unless `force` is set. Default: false. */
  readonly dryRun?: boolean | undefined;
} & Patience;

type Patience = {
  /**
   * How long the call may wait until the change is `done`, such as `1m`. By default it waits for as long as that takes. With 0 it
   * resolves at once, and with `offer` when the readers have answered the offer, so the change may still fail afterwards.
   */
  readonly wait?: Duration | 'offer' | undefined;
};

type Conditions = {
  /** The number of the version at which the layer must be, or 0 if it must not exist. During a change it is the version of that change. Otherwise the write gets status 412. Default: none. */
  readonly ifVersion?: number | undefined;
  /** The `ETag` of `get` or `source`. The write is refused with status 412 unless that is still current. Default: none. */
  readonly ifMatch?: string | undefined;
  /** With `*`, the write is refused with status 412 if the layer exists. Default: none. */
  readonly ifNoneMatch?: '*' | undefined;
};

type Source = {
  /** The text or a file's bytes, which are kept as they are. */
  readonly text: string | Uint8Array;
  /** The format of the text. Default: `json` for a string, and `binary` for bytes. */
  readonly format?: ConfigFormat | undefined;
  /** Makes the configuration a secret, in all its layers. By default it stays what it is, and `false` makes a deleted secret public. */
  readonly secret?: boolean | undefined;
};

/** Adds to a write what all changes have in common. */
function change(request: ApiRequest, options: ChangeOptions & Conditions): ApiRequest<ConfigRollout> {
  const { note, by, now, force, steps, every, minCalls, dryRun } = options;
  const { wait, ifVersion, ifMatch, ifNoneMatch } = options;
  const waitMs = toWaitMs(wait);
  const prefer = waitMs ? `wait=${Math.ceil(waitMs / 1000)}` : 'respond-async';
  return {
    ...(request as ApiRequest<ConfigRollout>),
    query: {
      ...request.query,
      note,
      by,
      now,
      force,
      steps: steps?.map(String),
      every,
      minCalls,
      dryRun,
      ifVersion,
    },
    headers: { ...toConditions(ifMatch, ifNoneMatch), ...(wait !== 'offer' && { prefer }) },
    timeout: CONFIG_OFFER_TIMEOUT_MS + waitMs,
    ...(wait === undefined && { outcome: 'follow' }),
    ...(waitMs > 0 && { outcome: 'check' }),
  };
}

const toWaitMs = (wait: Patience['wait']): number =>
  wait === undefined || wait === 'offer' ? 0 : durationMs(wait, 'wait');

/**
 * Reads and changes shared configuration. `send` waits for the end of a change, and resolves only if every reader has it. It rejects
 * with `CONFIG_REFUSED` if the change does not stand, and otherwise with `CONFIG_UNCONFIRMED`. `problem.rollout` says why.
 *
 * @example
 * await send(muster, configs.set({ name: 'orders' }, { text: 'rate: 20', format: 'yaml' }));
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

  /** Works like `source`, but gives the bytes, which a binary file needs. */
  bytes(layer: Layer, { version }: Version = {}): ApiRequest<Uint8Array> {
    return { ...locate(layer, '', { source: true, version }), isBytes: true };
  },

  /** Says from which layer each value comes. */
  layers(layer: Layer, { over }: Over = {}): ApiRequest<ConfigOrigins> {
    return locate(layer, '/layers', { over });
  },

  /** Writes one layer. */
  set(layer: Layer, source: Source, options: ChangeOptions & Conditions = {}): ApiRequest<ConfigRollout> {
    const { text, format = typeof text === 'string' ? 'json' : 'binary', secret } = source;
    return change({ method: 'PUT', ...locate(layer, '', { format, secret }), body: text }, options);
  },

  /**
   * Changes fields of one layer, and keeps the rest of its text. It first waits for the end of a change of the layer that is under way.
   *
   * @example
   * configs.patch({ name: 'orders' }, { limits: { rate: 30 }, banner: null });
   * configs.patch({ name: 'orders' }, [{ path: 'mode', value: '0640' }]);
   */
  patch(
    layer: Layer,
    patch: ConfigPatch,
    options: ChangeOptions & Conditions = {},
  ): ApiRequest<ConfigRollout> {
    return change({ method: 'PATCH', ...locate(layer), body: patch }, options);
  },

  /**
   * Writes many layers in one change. With an `owner`, it also deletes that owner's layers which have no file. If it has to leave layers
   * alone that differ from the files, it writes the others, and `send` rejects with `CONFLICT`. `problem.rollout.drift` lists them.
   */
  apply(body: ConfigApply, options: ChangeOptions & Omit<Layer, 'name'> = {}): ApiRequest<ConfigRollout> {
    const query = { ns: options.ns, lane: options.lane };
    return change({ method: 'POST', path: '/v1/configs', query, body }, options);
  },

  /** Deletes one layer. Readers are asked first, as for any change. */
  delete(
    layer: Layer,
    options: ChangeOptions &
      Conditions & {
        /** Also drops the layer's history, which frees its room. Default: the history stays. */
        readonly purge?: boolean | undefined;
      } = {},
  ): ApiRequest<ConfigRollout> {
    const request = locate(layer, '', { purge: options.purge });
    return change({ method: 'DELETE', ...request }, options);
  },

  /** Lists the versions of one layer, newest first. */
  history: (layer: Layer): ApiRequest<ConfigHistory> => locate(layer, '/versions'),

  /** Compares two versions of one layer, or the merged values of two namespaces, each as `prod` or with a lane `prod/alice`. */
  diff(
    layer: Layer,
    versions: {
      /** The number of the older version, or a namespace. Default: the version before `to`, or the layer's namespace. */
      readonly from?: number | string | undefined;
      /** The number of the newer version, or a namespace. Default: the latest version, or the layer's namespace. */
      readonly to?: number | string | undefined;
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
  rollout: readRollout,

  /** Ends a rollout by hand: the one with this `id`, or else the layer's latest. */
  endRollout(
    layer: Layer,
    state: 'promoted' | 'rolled-back',
    id?: string,
    options: {
      /** With 0 the call resolves at once. By default it waits until the readers have followed. */
      readonly wait?: 0 | undefined;
      /** Why the operator ends it, which its outcome shows. Default: none. */
      readonly reason?: string | undefined;
    } = {},
  ): ApiRequest<ConfigRollout> {
    const body = { state, ...(options.reason && { reason: options.reason }) };
    const request = { method: 'PATCH', ...locate(layer, '/rollout', { id }), body } as const;
    return options.wait === 0 ? request : { ...request, outcome: 'follow' };
  },

  /** Returns to `version`. Without one, it ends a change under way, or else undoes the last change, which may be the layer's creation. */
  rollback(
    layer: Layer,
    options: ChangeOptions & Version & Pick<Conditions, 'ifMatch' | 'ifVersion'> = {},
  ): ApiRequest<ConfigRollout> {
    return change({ method: 'POST', ...locate(layer, '/rollback', { version: options.version }) }, options);
  },
};
