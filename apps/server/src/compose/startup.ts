import type { Runtime } from '@muster/daemon/frontend';
import type { Logger } from '@muster/daemon/logger';
import type { Config } from '../config/config.ts';
import type { Arrival } from '../container/place.ts';
import type { OpenStorage } from './storage.ts';

export type ServerOptions = {
  readonly config: Config;
  readonly logger: Logger;
  readonly openStorage: OpenStorage;
  /** What must never happen did: the process is to end with this. */
  readonly onFatal: (error: Error) => void;
  /** Another process runs as this member, and this one came with a copy of its data, or with none. */
  readonly onTwin?: (reason: string) => void;
  /** This member was removed from the cluster: it is to be stopped, and not to be started again. */
  readonly onRemoved: () => void;
  /** Where the member is to look for its place in the cluster itself; default: where the flags put it. */
  readonly place?: ((arrival: Arrival) => Promise<Config>) | undefined;
};

/** The context of every step of the start. Each step adds to `undo` what closes its part if a later step fails. */
export type Startup = ServerOptions & { readonly runtime: Runtime; readonly undo: (() => Promise<void>)[] };
