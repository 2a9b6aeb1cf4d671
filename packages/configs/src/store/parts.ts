import type { ConfigWorker } from '../worker/config-worker.ts';
import type { ConfigAccess } from './access.ts';
import type { MergedValues } from './merged-values.ts';
import type { OwnStore } from './own-store.ts';
import type { ConfigTable } from './table.ts';
import type { Texts } from './texts.ts';
import type { ChangeDraft, ConfigWriter } from './writer.ts';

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

/** Keeps configurations and the plain keys under `config/` apart. */
export interface PlainKeys {
  /** Resolves when the table has what 1.0.0-rc.2 stored for these names, or for all. */
  awaitImport(names?: readonly string[]): Promise<void>;
  /** Rejects with INVALID_CONFIG if one of these names, for which a reader has found no layer, is a plain key. */
  refuseToRead(names: readonly string[]): Promise<void>;
  /** Rejects with CONFLICT if a draft would leave a name both a configuration and a plain key. */
  check(draft: ChangeDraft): Promise<void>;
  /** Works like `ConfigWriter.propose`, after `check`. What a plain key held becomes a version before a draft takes its name. */
  propose(plan: () => Promise<ChangeDraft | undefined>): Promise<void>;
}
