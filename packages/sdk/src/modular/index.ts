export { type ClientErrorCode, MusterError, type MusterErrorCode, type ProblemLike } from '../core/errors.ts';
export type { ConnectionStatus, Logger, Off } from '../core/events.ts';
export {
  bytesCodec,
  type Codec,
  type JsonFormat,
  jsonCodec,
  type RawValue,
  rawCodec,
  type StandardSchema,
  textCodec,
} from '../kv/codec.ts';
export type { Entry } from '../kv/entry.ts';
export type {
  Diff,
  Instance,
  InstanceFilter,
  RemovalReason,
  ServiceView,
  Stale,
} from '../services/service-view.ts';
export type { TokenAuth, TokenFunction } from '../transport/tokens.ts';
export type { Cursor } from '../watch/cursor.ts';
export type {
  Change,
  ChangeBatch,
  Watch,
  WatchOptions,
  WatchSelector,
  WatchStatus,
} from '../watch/kv-watch.ts';
export {
  bearer,
  createWatchClient,
  discover,
  eventStreams,
  get,
  type WatchClient,
  type WatchClientOptions,
  watch,
} from './watch-client.ts';
