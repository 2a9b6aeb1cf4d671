/**
 * A connection of gRPC that does as little as it can. A full client shares the cores with the members and feeds them more slowly, so
 * they flush their logs in smaller batches, and spend more CPU time on each call.
 */
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';

const PREFIX_BYTES = 5;

function frame(message: Uint8Array): Buffer {
  const framed = Buffer.alloc(PREFIX_BYTES + message.length);
  framed.writeUInt32BE(message.length, 1);
  framed.set(message, PREFIX_BYTES);
  return framed;
}

/** It carries one call at a time, without a deadline or metadata. A method looks like `etcdserverpb.KV/Put`. */
export class GrpcConnection {
  readonly #session: ClientHttp2Session;
  readonly #streams = new Map<string, ClientHttp2Stream>();

  constructor(url: string) {
    // An error of the session also ends its streams, which report it.
    this.#session = connect(url).on('error', () => {});
  }

  /** Makes a unary call, and drops its response. Rejects unless the status is OK. */
  call(method: string, message: Uint8Array): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const stream = this.#open(method);
    let failure: string | undefined = 'no status';
    const readStatus = (headers: NodeJS.Dict<unknown>): void => {
      if (headers['grpc-status'] === '0') failure = undefined;
      else if (headers['grpc-status']) failure = `${headers['grpc-message']}`;
    };

    stream.on('response', readStatus).on('trailers', readStatus).on('error', reject);
    stream.on('close', () => (failure ? reject(new Error(`${method}: ${failure}`)) : resolve()));
    stream.resume().end(frame(message));
    return promise;
  }

  /** Sends a message on the method's stream, which stays open. Resolves with the response, which must fit into one frame of HTTP/2. */
  exchange(method: string, message: Uint8Array): Promise<Uint8Array> {
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
    const stream = this.#streams.get(method) ?? this.#open(method).on('error', () => {});
    this.#streams.set(method, stream);
    const fail = (): void => reject(new Error(`the stream of ${method} has ended`));
    if (stream.readableEnded || stream.destroyed) fail();

    stream.once('end', fail).once('close', fail);
    stream.once('data', (data: Buffer) => {
      stream.off('end', fail).off('close', fail);
      resolve(data.subarray(PREFIX_BYTES));
    });
    stream.write(frame(message));
    return promise;
  }

  close(): void {
    this.#session.destroy();
  }

  #open(method: string): ClientHttp2Stream {
    const headers = {
      ':method': 'POST',
      ':path': `/${method}`,
      'content-type': 'application/grpc',
      te: 'trailers',
    };
    return this.#session.request(headers);
  }
}
