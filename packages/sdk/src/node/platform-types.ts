/**
 * The types of `agent` and `dispatcher`. They import nothing, because a project for browsers reads the same declarations
 * without having Node's types. Node's classes come from the project's own `@types/node` instead, through the global `process`.
 */

declare const getBuiltinModule: typeof globalThis extends { process: { getBuiltinModule: infer Get } }
  ? Get
  : <Id>(id: Id) => undefined;

/** An instance of the class that a module exports as `Name`. It is a plain `object` in a project without Node's types. */
type InstanceOf<Module, Name extends string> =
  Module extends Record<Name, { prototype: infer Instance }> ? Instance : object;

type EventEmitter = InstanceOf<ReturnType<typeof getBuiltinModule<'node:events'>>, 'EventEmitter'>;

/** Node's `Agent`, as the project's `@types/node` declares it. Both `node:http` and `node:https` accept it. */
export type Agent = InstanceOf<ReturnType<typeof getBuiltinModule<'node:https'>>, 'Agent'>;

/** The part of undici's `ResponseData` that all its versions have. */
export type DispatcherResponse = {
  /** The HTTP status, such as 200. */
  readonly statusCode: number;
  /** The headers, by lowercase name. */
  readonly headers: Record<string, string | string[] | undefined>;
  /** Read the body, or discard it with `dump`, to free its connection. */
  readonly body: AsyncIterable<Uint8Array> &
    Pick<Response, 'arrayBuffer' | 'json' | 'text'> & { dump(): Promise<void> };
};

/**
 * What the `Dispatcher` classes of undici 6, 7 and 8 have in common. Their own types reject each other, and each accepts this one.
 * To call its methods with exact types, assign it to the `Dispatcher` of your undici.
 */
export interface Dispatcher extends EventEmitter {
  /** Sends a request, and reports its progress to `handler`. */
  dispatch(options: object, handler: object): boolean;
  /** Returns a dispatcher that passes each request through undici's interceptors first. */
  compose(...interceptors: object[]): Dispatcher;
  /** Sends a request, as `undici.request` does. */
  request<Result = DispatcherResponse>(options: object): Promise<Result>;
  /** Writes a response to the stream that `factory` returns, as `undici.stream` does. */
  stream<Result>(options: object, factory: object): Promise<Result>;
  /** Returns a duplex stream for a request and its response, as `undici.pipeline` does. */
  pipeline<Duplex>(options: object, handler: object): Duplex;
  /** Sends a `CONNECT` request, as `undici.connect` does. */
  connect<Result>(options: object): Promise<Result>;
  /** Upgrades a connection to another protocol, as `undici.upgrade` does. */
  upgrade<Result>(options: object): Promise<Result>;
  /** Returns the listeners of an event. This dispatcher emits no events. */
  listeners<Listener>(event: string | symbol): Listener[];
  /** Works like `listeners`, and includes the wrappers that `once` creates. */
  rawListeners<Listener>(event: string | symbol): Listener[];
  /** Does nothing, because the dispatcher lives as long as its client. */
  close(): Promise<void>;
  /** Does nothing, because the dispatcher lives as long as its client. */
  destroy(): Promise<void>;
}
