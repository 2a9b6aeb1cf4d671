import type { Runtime } from '@muster/daemon/assemble-server';
import type { Logger } from '@muster/daemon/logger';
import type { AuthPorts } from '@muster/member';
import type { Config } from '../config/config.ts';
import type { JoinContext } from '../container/auto-join.ts';
import type { OpenStorage } from './storage.ts';

export type StartupOptions = {
  readonly config: Config;
  readonly logger: Logger;
  readonly openStorage: OpenStorage;
  /** Called on an unrecoverable error. It must end the process. */
  readonly onFatal: (error: Error) => void;
  /** Called if another process runs as this member, and this process started with copied or no data. */
  readonly onDuplicateId?: (reason: string) => void;
  /** Called when the member is removed from the cluster. It should then be stopped for good. */
  readonly onRemoved: () => void;
  readonly isAboutToEnable?: AuthPorts['isAboutToEnable'];
  /** Adjusts the bootstrap configuration to the running cluster. By default the flags apply unchanged. */
  readonly adjustConfig?: ((context: JoinContext) => Promise<Config>) | undefined;
};

/** The context of every step of the start. Each step adds to `undo` what closes its part if a later step fails. */
export type Startup = StartupOptions & { readonly runtime: Runtime; readonly undo: (() => Promise<void>)[] };
