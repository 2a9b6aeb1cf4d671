/** The contract between a transport, which moves bytes, and a session, which implements a streaming method. */

import type { Clock } from '@muster/base';
import type { ConcurrencyApi, EtcdApi, EtcdCallOptions } from '@muster/kv';
import type { GrpcStatus } from '../messages/status.ts';

/** The store that serves the calls, and the limits of its watch streams. */
export type Backend = {
  readonly api: EtcdApi;
  readonly concurrency: ConcurrencyApi;
  readonly clock: Clock;
  /** Further watches on a stream are refused. */
  readonly watchesPerStream: number;
  /** The protobuf size at which a response is split for a watch that allows fragments. */
  readonly fragmentBytes: number;
};

/** The transport's side of one streaming call. */
export interface CallStream<Out> {
  readonly options: EtcdCallOptions;
  /**
   * Sends one response; the same object may go to many streams. False signals backpressure: the response was accepted,
   * and the transport calls the session's `room` when it can take more.
   */
  send(response: Out): boolean;
  /** Ends the call, successfully or with an error. Nothing is sent afterwards. */
  end(error?: GrpcStatus): void;
  /** Tells the transport that the session has become `ready` again. */
  resumeInput(): void;
  /** Sets the bytes charged for what the session keeps, other than a single request. False means that this has ended the call. */
  retain(bytes: number): boolean;
}

/** The protocol's side of one streaming call. */
export interface StreamSession<In> {
  /** Takes one request; call it only while `ready`. Throws if the request cannot be decoded. */
  message(input: In): void;
  /** True for a server stream, which takes one request and ignores any others. */
  readonly single?: true;
  /** False while requests must wait, so that responses keep their order and do not pile up. */
  readonly ready: boolean;
  /** The client will send no more requests. */
  inputEnded(): void;
  /** The next request is invalid. A session that may owe responses has this, and ends the call once they are sent. */
  inputFailed?(error: GrpcStatus): void;
  /** The transport can take responses again. */
  room(): void;
  /** Releases everything and sends nothing more, because the call has ended or the client is gone. Idempotent. */
  close(): void;
}
