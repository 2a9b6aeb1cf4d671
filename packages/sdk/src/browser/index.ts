export type { Client, ConnectOptions } from '../client.ts';
export { MusterError } from '../core/errors.ts';
export { bytesCodec, jsonCodec, rawCodec, textCodec } from '../kv/codec.ts';
export type * from '../public-types.ts';
export type { ServiceView } from '../services/service-view.ts';
export type { RegisterOptions, Registration, Services } from '../services/services.ts';
export { connect } from './connect.ts';
