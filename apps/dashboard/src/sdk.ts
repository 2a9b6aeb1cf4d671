/** The browser build of the SDK, which members serve as `/sdk.js`. */
import { type Client, type ConnectOptions, connect as connectFrom } from '@muster/sdk/browser';

export { bytesCodec, jsonCodec, MusterError, rawCodec, textCodec } from '@muster/sdk/browser';

/** `endpoints` defaults to the server of this script, including any path prefix of a proxy. */
export function connect(options: ConnectOptions = {}): Client {
  return connectFrom({ endpoints: new URL(/* @vite-ignore */ '.', import.meta.url).href, ...options });
}
