/** What the readers' table needs from the store. */
import type { ConfigLayer } from '@muster/contract';
import type { ChangeProgress } from '../progress/progress.ts';

import type { LayerSelection } from '../store/layer-id.ts';
import type { LayerVersion } from '../store/records.ts';

/** Dates the promoted version of a layer, also if that is a deletion. Both numbers are 0 if the store knows none. */
export type Stamp = {
  readonly version: number;
  /** When the version was made, in milliseconds since 1970. */
  readonly atMs: number;
};

/** The value of a selection at one revision. */
export type MergedValue = {
  /** The JSON text. It is absent if no layer exists. */
  readonly json: string | undefined;
  /** Equal values have equal hashes. It has only letters, digits, `_` and `-`. */
  readonly hash: string;
  /** The layers that exist, lowest first. */
  readonly layers: readonly ConfigLayer[];
  /** The same layers, as the store has them. */
  readonly versions: readonly LayerVersion[];
  /** One for each layer of `listLayers`, whether or not it exists. */
  readonly stamps: readonly Stamp[];
  /** One of the layers is a secret. */
  readonly isSecret: boolean;
  /** For a secret, the JSON of the public layers that it is merged with. */
  readonly publicJsons?: readonly string[] | undefined;
  /** The keys that a client must be permitted to read, to get this value. */
  readonly guardedBy: readonly string[];
  /** Why the selection would have no value after a change. The server then refuses that change for its readers. It names no field of a secret. */
  readonly mistake?: string;
};

/** A change that is offered or on trial, or a dry run. */
export type OpenChange = {
  readonly id: string;
  /** It rises with each change. */
  readonly order: number;
  readonly progress: ChangeProgress;
};

/** A server's copy of the configurations. It moves from one whole revision of the store to the next. */
export interface ConfigSource {
  /** The revision that the copy reflects. */
  readonly revision: number;
  /** Resolves once the copy reflects at least this revision. Rejects if that takes too long, or the server may not read it. */
  reach(revision: number): Promise<void>;
  /** Merges the layers as they are at the time of the call, or as they would be if the change were promoted. */
  merge(selection: LayerSelection, changeId?: string): Promise<MergedValue>;
  /** Lists the open changes and the dry runs of a selection's layers, in the order in which readers deal with them. */
  listOpenChanges(selection: LayerSelection): OpenChange[];
  /** Calls the listener after revisions that have moved a layer of the selection, or a change of one. Returns the function that stops it. */
  subscribe(selection: LayerSelection, listener: () => void): () => void;
}
