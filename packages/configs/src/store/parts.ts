import type { ConfigWorker } from '../worker/config-worker.ts';
import type { ConfigAccess } from './access.ts';
import type { LayerId } from './layer-id.ts';
import type { MergedValues } from './merged-values.ts';
import type { OwnStore } from './own-store.ts';
import type { ConfigTable } from './table.ts';
import type { Texts } from './texts.ts';
import type { ConfigWriter } from './writer.ts';

/** The parts of one server's store of configurations. */
export type StoreParts = {
  readonly store: OwnStore;
  readonly table: ConfigTable;
  readonly texts: Texts;
  readonly values: MergedValues;
  readonly writer: ConfigWriter;
  readonly access: ConfigAccess;
  readonly worker: ConfigWorker;
};

/** What the store needs from the follower of the keys `config/NAME`. See `DirectWrites`. */
export interface PlainKeys {
  reach(
    names: readonly string[],
    keyRevisions: readonly number[],
    revision: number,
  ): Promise<void> | undefined;
  catchUp(ids: readonly LayerId[]): Promise<void>;
  flush(): Promise<void>;
}
