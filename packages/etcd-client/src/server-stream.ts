import { on } from 'node:events';
import { onAbort } from '@muster/base';
import type { Method } from '@muster/etcd';
import type { EtcdCallOptions } from '@muster/kv';
import type { CallSender } from './call-sender.ts';
import type { GrpcCall } from './grpc/call.ts';
import { CallFailure } from './grpc/call-failure.ts';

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
  let stream: GrpcCall<Q, T> | undefined;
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
    for (let next = first; !next.done; next = await iterator.next()) yield next.value[0];
  } catch (error) {
    throw error instanceof CallFailure ? error.toKvError() : error;
  } finally {
    stopListening();
    stream?.cancel();
  }
}

async function readFirst<Q, T>(stream: GrpcCall<Q, T>) {
  // An error after the last read, such as that of a cancellation, would otherwise be unhandled.
  stream.on('error', () => {});
  const iterator = on(stream, 'data', { close: ['end'], highWaterMark: 1 }) as AsyncIterator<[T], undefined>;
  return { iterator, first: await iterator.next() };
}
