import {
  createContext,
  createElement,
  type ReactElement,
  type ReactNode,
  useContext,
  useInsertionEffect,
  useMemo,
  useRef,
  useSyncExternalStore,
} from 'react';
import { connect } from '../browser/connect.ts';
import { type Client, type ConnectOptions, checkConnectOptions } from '../client.ts';
import { MusterError, toMusterError } from '../core/errors.ts';
import { checkOptions, omitUndefined } from '../core/options.ts';
import { type Codec, chooseCodec, type RawValue } from '../kv/codec.ts';
import type { Entry } from '../kv/entry.ts';
import type { WatchClient } from '../modular/watch-client.ts';
import { type DiscoverOptions, FILTER_OPTIONS, type Instance } from '../services/service-view.ts';
import type { TokenAuth, TokenFunction } from '../transport/tokens.ts';
import { SOCKET_CONTEXTS } from '../watch/socket-context.ts';
import { keepData, type LiveResult, LiveStore, LOADING, type Open } from './live-store.ts';
import { keySource, serviceSource } from './sources.ts';

/** Without a provider, hooks connect to the page's origin. */
const StoreContext = /* @__PURE__ */ createContext(/* @__PURE__ */ new LiveStore(() => connect()));

export type MusterProviderProps = {
  /** The components whose hooks use this provider. Default: none. */
  readonly children?: ReactNode;
} & (
  | {
      /** A client from `connect` or `createWatchClient`. The provider never closes it. */
      readonly client: Client | WatchClient;
      readonly options?: undefined;
    }
  | {
      /**
       * The options of `connect`. The provider is connected while a hook below it is mounted. It starts over when a value changes,
       * but not for a new function, so give it a `key` to start over for another user. By default it connects to the page's origin.
       */
      readonly options?: ConnectOptions;
      readonly client?: undefined;
    }
);

/** Gives the hooks below it one client, and so one socket. Throws `BAD_REQUEST` on an unknown option. */
export function MusterProvider(props: MusterProviderProps): ReactElement {
  const { client, options = {}, children, ...others } = props;
  const [stray] = Object.keys(others);
  if (stray || (client && (props.options || !SOCKET_CONTEXTS.has(client)))) {
    const expected = `either client={connect(…)} from this package, or options={{ ${stray ?? 'endpoints'}: … }}`;
    throw new MusterError('BAD_REQUEST', `MusterProvider: expected ${expected}`);
  }
  checkConnectOptions(options);
  const latest = useRef(options);
  // This runs before the effects of the children, in which they subscribe.
  useInsertionEffect(() => {
    latest.current = options;
  });
  const values = JSON.stringify({ ...options, logger: undefined });
  // biome-ignore lint/correctness/useExhaustiveDependencies: `values` stands for the options.
  const store = useMemo(() => new LiveStore(client ?? (() => connectLatest(latest))), [client, values]);
  return createElement(StoreContext.Provider, { value: store }, children);
}

/** The client calls the token function of the latest render, which sees the latest props and state. */
function connectLatest(latest: { readonly current: ConnectOptions }): Client {
  const supply = () => (latest.current.auth as Partial<TokenAuth> | undefined)?.token;
  if (typeof supply() !== 'function') return connect(latest.current);
  return connect({ ...latest.current, auth: { token: () => (supply() as TokenFunction)() } });
}

const IDLE: LiveResult<never> = { ...LOADING, isLoading: false };

/** Hooks with the same `id` share a subscription. Without an `id` there is none. */
export function useLive<T>(id: string | undefined, open: Open<T>): LiveResult<T> {
  const store = useContext(StoreContext);
  // biome-ignore lint/correctness/useExhaustiveDependencies: `id` stands for `open`.
  const subscribe = useMemo(
    () => (listener: () => void) => (id === undefined ? () => {} : store.subscribe(id, open, listener)),
    [store, id],
  );
  // biome-ignore lint/correctness/useExhaustiveDependencies: data is kept only for the same store and `id`.
  const keep = useMemo(() => keepData<T>(), [store, id]);
  return useSyncExternalStore(
    subscribe,
    () => (id === undefined ? IDLE : keep(store.result<T>(id))),
    () => (id === undefined ? IDLE : LOADING),
  );
}

/** The filter of `discover`. */
export type ServiceOptions = {
  readonly [Name in Exclude<keyof DiscoverOptions, 'signal'>]?: DiscoverOptions[Name] | undefined;
};

/** `data` has the instances to call, or those that match the `status` filter, sorted by service and id. */
export type ServiceResult = LiveResult<readonly Instance[]> & {
  /** This also has the instances that are starting, draining, down or in maintenance. */
  readonly all: readonly Instance[] | undefined;
};

/**
 * Follows the instances of a service, or of all with a prefix such as `payments-*`. With `null` or `undefined` it does nothing. Throws
 * `BAD_REQUEST` on an unknown option.
 */
export function useService(name: string | null | undefined, options: ServiceOptions = {}): ServiceResult {
  checkOptions('useService', options, { ...FILTER_OPTIONS, calls: 1 });
  const { status, health, zone, cluster, version, tag, metadata, calls } = options;
  const filter = omitUndefined({ status, health, zone, cluster, version, tag, metadata, calls });
  const id = name === null || name === undefined ? undefined : JSON.stringify([name, filter]);
  const result = useLive(id, serviceSource(name as string, filter));
  return useMemo(() => ({ ...result, data: result.data?.instances, all: result.data?.all }), [result]);
}

export type KeyOptions<T> = {
  /** Decodes the value. Default: text. If it throws, the result has that `error` and no `data`. */
  readonly codec?: Codec<T> | undefined;
};

/** `data` is the key's value, or `null` if the key does not exist. */
export type KeyResult<T> = LiveResult<T | null> & {
  /** The value with its revisions, as `kv.get` returns it. */
  readonly entry: Entry<T> | null | undefined;
};

/** Follows one key. With `null` or `undefined` it does nothing. Throws `BAD_REQUEST` on an unknown option. */
export function useKey<T = string>(
  key: string | null | undefined,
  options: KeyOptions<T> = {},
): KeyResult<T> {
  checkOptions('useKey', options, { codec: 1 });
  const codec = chooseCodec(options.codec);
  const id = key === null || key === undefined ? undefined : JSON.stringify(key);
  const result = useLive(id, keySource(key as string));
  const raw = result.data;
  const fresh = useMemo(() => decode(raw, codec), [raw, codec]);
  // A codec that is written inline is new in each render, but what it decodes must keep its identity.
  // biome-ignore lint/correctness/useExhaustiveDependencies: `text` stands for the decoded value.
  const { entry, error } = useMemo(() => fresh, [raw, fresh.text]);
  return useMemo(
    () => ({ ...result, data: entry ? entry.value : entry, entry, error: result.error ?? error }),
    [result, entry, error],
  );
}

/** `text` tells the results of different codecs for one entry apart. */
type Decoded<T> = { entry?: Entry<T> | null | undefined; error?: MusterError; text?: string };

function decode<T>(raw: Entry<RawValue> | null | undefined, codec: Codec<T>): Decoded<T> {
  if (!raw) return { entry: raw };
  try {
    const value = codec.decode(raw.value, raw.key);
    return { entry: { ...raw, value }, text: toText(value) };
  } catch (thrown) {
    const error = toMusterError(thrown);
    return { error, text: error.message };
  }
}

function toText(value: unknown): string {
  try {
    return value instanceof Uint8Array ? 'bytes' : JSON.stringify(value);
  } catch {
    // The value has a cycle or a bigint.
    return typeof value;
  }
}
