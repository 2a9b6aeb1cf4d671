/** Binds the table of methods to a store. A transport looks a route up by path and feeds it requests. */
import { LIMITS, Limiter } from '@muster/admission';
import { assert } from '@muster/base';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions, RangeRequest } from '@muster/kv';
import type { RpcEncoding } from './rpc/encoding.ts';
import { METHOD_ROWS, type Method, type MethodName } from './rpc/methods.ts';
import { KeepAliveSession } from './streams/keep-alive-session.ts';
import { rangeInParts } from './streams/range-stream.ts';
import { ServerStreamSession } from './streams/server-stream-session.ts';
import type { Backend, CallStream, StreamSession } from './streams/session.ts';
import { WatchStreamSession } from './streams/watch-session.ts';

export type UnaryRoute = {
  readonly type: 'unary';
  readonly method: Method;
  /** Takes and returns decoded messages. Pass a rejection to `toGrpcStatus`. */
  call(request: unknown, options: EtcdCallOptions): Promise<unknown>;
};

export type StreamRoute<In, Out, Row = Method> = {
  readonly type: 'stream';
  readonly method: Row;
  open(stream: CallStream<Out>): StreamSession<In>;
};

export type RpcRoute<In, Out> = UnaryRoute | StreamRoute<In, Out>;

type Call<Result = unknown> = (request: unknown, options: EtcdCallOptions) => Result;

/** Returns a route for each method that the store serves. `overrides` replace functions of the store. */
export function createRoutes<In, Out>(
  backend: Backend,
  encoding: RpcEncoding<In, Out>,
  overrides: Partial<Record<MethodName, Call>> = {},
): RpcRoute<In, Out>[] {
  const renewals = new Limiter(LIMITS.streamRenewals, backend.clock);
  return METHOD_ROWS.filter(([, { servedBy }]) => servedBy !== 'transport').map(([name, method]) => {
    const streaming = (open: StreamRoute<In, Out>['open']) => ({ type: 'stream', method, open }) as const;
    if (name === 'watch') return streaming((stream) => new WatchStreamSession(backend, encoding, stream));
    if (name === 'leaseKeepAlive')
      return streaming((stream) => new KeepAliveSession(backend.api, renewals, encoding, stream));
    assert(method.type !== 'bidi_stream', `${name} is bidirectional and needs a session of its own`);
    const call = overrides[name] ?? bind(backend, name, method);
    if (method.type === 'unary') return unaryRoute(method, call as UnaryRoute['call'], encoding);
    const responses = call as Call<AsyncIterable<unknown>>;
    return streaming((stream) => new ServerStreamSession(method, responses, encoding, stream, backend.clock));
  });
}

function bind({ api, concurrency }: Backend, name: MethodName, method: Method): Call {
  if (name === 'rangeStream')
    return (request, options) => rangeInParts(api, request as RangeRequest, options);
  // The table's type guarantees that the function exists and fits the row's codecs.
  const owner: object = method.servedBy === 'api' ? api : concurrency;
  const target = owner as Record<MethodName, (...args: unknown[]) => unknown>;
  return method.takesRequest
    ? (request, options) => target[name](request, options)
    : (_, options) => target[name](options);
}

function unaryRoute(
  method: Method,
  call: UnaryRoute['call'],
  encoding: RpcEncoding<unknown, unknown>,
): UnaryRoute {
  if (method.servedBy !== 'concurrency') return { type: 'unary', method, call };
  const reject = (thrown: unknown) =>
    Promise.reject(encoding.concurrencyStatus(KvError.from(thrown), method));
  return { type: 'unary', method, call: (request, options) => call(request, options).catch(reject) };
}
