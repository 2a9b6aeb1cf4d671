/** What the readers' table needs from the store. */
import { type ConfigLayer, DEFAULT_NAMESPACE } from '@muster/contract';
import type { Progress } from '../rollouts/progress.ts';

export type LayerName = Omit<ConfigLayer, 'version'>;

/** The configurations that a reader names, lowest first, and where it runs. */
export type Selection = {
  readonly names: readonly string[];
  readonly ns: string;
  readonly lane?: string | undefined;
};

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
  /** One for each layer of `listLayers`, whether or not it exists. */
  readonly stamps: readonly Stamp[];
  /** One of the layers is a secret. */
  readonly isSecret: boolean;
  /** The keys that a client must be permitted to read, to get this value. */
  readonly guardedBy: readonly string[];
  /** Why the newest version of a layer is not used, as after a direct write of broken JSON. */
  readonly reason?: string | undefined;
};

/** A change that is offered or on trial. */
export type OpenChange = {
  readonly id: string;
  /** It rises with each change. */
  readonly order: number;
  readonly progress: Progress;
  readonly layers: readonly LayerName[];
};

/** A server's copy of the configurations. It moves from one whole revision of the store to the next. */
export interface ConfigSource {
  /** The revision that the copy reflects. */
  readonly revision: number;
  /** Resolves once the copy reflects at least this revision. Rejects if that takes too long, or the server may not read it. */
  reach(revision: number): Promise<void> | undefined;
  /** Merges the layers as they are at the time of the call, or as they would be if the change were promoted. */
  merge(selection: Selection, changeId?: string): MergedValue | Promise<MergedValue>;
  listOpenChanges(): readonly OpenChange[];
  /** Calls the listener after each revision, with the names whose layers or changes it has touched. `undefined` stands for all. */
  onChange(listener: (names: Iterable<string> | undefined) => void): void;
}

/** Lists the layers that a selection reads if they exist, lowest first. */
export function listLayers({ names, ns, lane }: Selection): LayerName[] {
  return names.flatMap((name) => [
    { name, ns: DEFAULT_NAMESPACE },
    ...(ns === DEFAULT_NAMESPACE ? [] : [{ name, ns }]),
    ...(lane === undefined ? [] : [{ name, ns, lane }]),
  ]);
}
