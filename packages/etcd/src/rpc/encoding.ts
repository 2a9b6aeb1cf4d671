/** The two encodings of a stream, and the points at which the shared code treats their clients differently. */

import type { Steps } from '@muster/base';
import { grpcCodeOfRecipe, type KvError } from '@muster/contract';
import type { ResponseHeader, WatchBatch } from '@muster/kv';
import {
  type JsonLine,
  longWatchLine,
  resultLine,
  watchBatchLine,
  watchFragmentLines,
} from '../json/responses.ts';
import type { JsonValue } from '../json/values.ts';
import { GrpcStatus, toGrpcStatus } from '../messages/status.ts';
import { encodeFramed } from '../protobuf/codec.ts';
import { batchFrame, fragmentFrames, longWatchFrame, type WatchMessage } from '../protobuf/watch.ts';
import type { RequestCodec, ResponseCodec } from './derived-codec.ts';
import type { GrpcMethod } from './methods.ts';

/** `In` is one request as the transport received it; `Out` is one response, ready to be written. */
export interface RpcEncoding<In, Out> {
  decode<T>(codec: RequestCodec<T>, input: In): T;
  encode<T>(codec: ResponseCodec<T>, value: T): Out;
  /** Encodes a batch's events once, however many streams they go to. */
  encodeBatch(batch: WatchBatch, header: ResponseHeader, watchId: bigint): Out;
  /** Splits a batch between events, wherever its protobuf form would reach `maxBytes`. */
  encodeFragments(
    batch: WatchBatch,
    header: ResponseHeader,
    watchId: bigint,
    maxBytes: number,
  ): readonly Out[];
  /** Encodes a message with very many or very large events, in steps. */
  encodeLong(message: WatchMessage): Steps<Out>;
  /** The status of a failed lock or election call. etcd reports most of these as UNKNOWN. */
  concurrencyStatus(error: KvError, method: GrpcMethod): GrpcStatus;
  /** Stands in when a server stream's input ends without a request. Where it is absent, that is an error. */
  readonly emptyRequest?: In;
  /** Which reason a watch is refused with when its id is taken and its stream is at the limit too. */
  readonly firstRefusal: 'duplicate' | 'limit';
  /**
   * Whether a watch stream asks for the store's header with the client's token and deadline. A gateway in front of a
   * remote cluster needs that. Such a request can fail, so the stream then falls back on the last header it saw.
   */
  readonly asksAsClient: boolean;
}

/** gRPC: protobuf messages, each behind a five-byte prefix. */
export const PROTOBUF_FRAMES: RpcEncoding<Uint8Array, Buffer> = {
  decode: (codec, bytes) => codec.read(bytes),
  encode: encodeFramed,
  encodeBatch: batchFrame,
  encodeFragments: fragmentFrames,
  encodeLong: longWatchFrame,
  concurrencyStatus: (error) =>
    new GrpcStatus(grpcCodeOfRecipe(error), error.message, toGrpcStatus(error).fault),
  firstRefusal: 'duplicate',
  asksAsClient: false,
};

/** HTTP and WebSocket: one line of JSON per response. */
export const JSON_LINES: RpcEncoding<JsonValue, JsonLine> = {
  decode: (codec, json) => codec.fromJson(json),
  encode: (codec, value) => resultLine(codec.toJson(value)),
  encodeBatch: watchBatchLine,
  encodeFragments: watchFragmentLines,
  encodeLong: longWatchLine,
  concurrencyStatus(error, { type }) {
    const status = toGrpcStatus(error);
    if (error.code === 'INTERNAL' && type === 'unary') return status;
    return new GrpcStatus(grpcCodeOfRecipe(error), status.message, status.fault);
  },
  emptyRequest: {},
  firstRefusal: 'limit',
  asksAsClient: true,
};
