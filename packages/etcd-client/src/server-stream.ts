import type { ClientReadableStream, ServiceError } from '@grpc/grpc-js';
import type { Method } from '@muster/etcd';
import type { CallOptions } from '@muster/kv';
import { classifyFailure } from './call-failure.ts';
import type { CallSender } from './call-sender.ts';

/**
 * Yields the responses of a server stream, reading no faster than they are consumed. The stream opens on the first
 * `next()` and is retried on other endpoints until a response arrives. `return()` cancels it. Throws `KvError`s.
 */
export async function* streamed<Q, T>(
  sender: CallSender,
  method: Method<Q, T>,
  request: Q,
  options: CallOptions | undefined,
): AsyncGenerator<T, void, undefined> {
  const { stream, first, iterator } = await sender.attempt(
    method.repeatable(request),
    options,
    (channel, sending) => opened(channel.serverStream(method, request, sending), options?.signal),
  );
  const { signal } = options ?? {};
  const abort = () => stream.cancel();
  signal?.addEventListener('abort', abort, { once: true });
  try {
    for (let next = first; !next.done; next = await iterator.next()) yield next.value;
  } catch (error) {
    throw asServiceFailure(error);
  } finally {
    signal?.removeEventListener('abort', abort);
    stream.cancel();
  }
}

async function opened<M>(stream: ClientReadableStream<M>, signal: AbortSignal | undefined) {
  const abort = () => stream.cancel();
  signal?.addEventListener('abort', abort, { once: true });
  // An error after the last read, such as that of a cancellation, would otherwise be unhandled.
  stream.on('error', () => {});
  const iterator = stream[Symbol.asyncIterator]() as AsyncIterator<M, undefined>;
  try {
    return { stream, iterator, first: await iterator.next() };
  } catch (error) {
    throw classifyFailure(error as ServiceError);
  } finally {
    signal?.removeEventListener('abort', abort);
  }
}

function asServiceFailure(error: unknown): unknown {
  const isStatus = error instanceof Error && 'code' in error && 'details' in error;
  return isStatus ? classifyFailure(error as ServiceError).toKvError() : error;
}
