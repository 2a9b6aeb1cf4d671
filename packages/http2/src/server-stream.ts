import type { Http2Connection } from './connection.ts';
import { Http2Code } from './protocol.ts';
import type { Http2RequestHead, Http2RequestHeaders } from './request-head.ts';
import { Http2Stream, type StreamListener } from './stream.ts';

/** A `ServerConnection`, as its streams and their handlers see it. */
export type ServerStreamHost = Http2Connection<ServerStream> & { readonly responseFrames: number };

/** Receives the body of a request. */
export type RequestListener = StreamListener & {
  /** The response is complete, but the client has not ended its request. The stream stays open until then or a reset. */
  onEarlyResponse(): void;
};

/**
 * A request that has arrived, and its response. Set the listener before the handler returns. Without a listener the body is dropped,
 * and the stream is reset after the response.
 */
export class ServerStream extends Http2Stream<ServerStreamHost, RequestListener> {
  readonly headers: Http2RequestHeaders;
  /** The headers as alternating names and values. */
  readonly rawHeaders: readonly string[];

  constructor(connection: ServerStreamHost, id: number, head: Http2RequestHead, isRequestComplete: boolean) {
    super(connection, id, { isInputComplete: isRequestComplete, isOutputComplete: false });
    this.headers = head.headers;
    this.rawHeaders = head.rawHeaders;
    this.expectedBytes = head.contentLength;
  }

  /** Sends a block from `encodeFields`: the response's headers, or an interim response before them. */
  respond(fields: Buffer): void {
    if (!this.closed) this.connection.sender.writer.writeFields(this.id, fields, false);
  }

  /** @internal The rest of a request is of no use once nothing can be answered. */
  override detach(): void {
    this.close();
  }

  protected override noteEarlyEnd(): void {
    if (this.listener === undefined) this.reset(Http2Code.NO_ERROR);
    else this.listener.onEarlyResponse();
  }
}
