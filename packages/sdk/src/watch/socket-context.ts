import type { Clock } from '@muster/base';
import type { Logger } from '../core/events.ts';
import type { FirstReads } from '../core/first-reads.ts';
import type { Connection } from '../transport/connection.ts';
import type { RestClient } from '../transport/rest-client.ts';
import type { SlowCallWarnings } from '../transport/slow-call-warnings.ts';

/** What the entry points that take a client as an argument need of it. */
export type SocketContext = {
  readonly connection: Connection;
  /** A client of `createWatchClient` has none. */
  readonly restClient?: RestClient;
  readonly clock: Clock;
  readonly namespace: string | undefined;
  readonly firstReads: FirstReads;
  readonly warnings?: Logger | undefined;
  readonly slowCalls?: SlowCallWarnings;
};

/** Maps each client to its context. */
export const SOCKET_CONTEXTS = /* @__PURE__ */ new WeakMap<object, SocketContext>();
