import type { ClientReadableStream, ServiceError } from '@grpc/grpc-js';
import { onAbort } from '@muster/base';
import type { Method } from '@muster/etcd';
import type { EtcdCallOptions } from '@muster/kv';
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
  options: EtcdCallOptions | undefined,
): AsyncGenerator<T, void, undefined> {
  let stream: ClientReadableStream<T> | undefined;
  const stopListening = onAbort(options?.signal, () => stream?.cancel());
  try {
    const { first, iterator } = await sender.attempt(
      method.repeatable(request),
      options,
      (channel, sending) => {
        stream = channel.serverStream(method, request, sending);
        return readFirst(stream);
      },
    );
    for (let next = first; !next.done; next = await iterator.next()) yield next.value;
  } catch (error) {
    const isStatus = error instanceof Error && 'code' in error && 'details' in error;
    throw isStatus ? classifyFailure(error as ServiceError).toKvError() : error;
  } finally {
    stopListening();
    stream?.cancel();
  }
}

async function readFirst<T>(stream: ClientReadableStream<T>) {
  // An error after the last read, such as that of a cancellation, would otherwise be unhandled.
  stream.on('error', () => {});
  const iterator = stream[Symbol.asyncIterator]() as AsyncIterator<T, undefined>;
  try {
    return { iterator, first: await iterator.next() };
  } catch (error) {
    throw classifyFailure(error as ServiceError);
  }
}
