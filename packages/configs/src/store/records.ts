/** What is stored under `/muster-configs/`. The package's README describes the format. */
import { isObject, orElse, toSpan, utf8, utf8Text } from '@muster/base';
import {
  CONFIG_RECORDS_PREFIX,
  CONFIG_STORE_PREFIX,
  type ConfigFields,
  type ConfigFormat,
  type ConfigVersion,
} from '@muster/contract';
import type { RequestOp } from '@muster/kv';
import type { ChangeProgress } from '../progress/progress.ts';
import { type LayerId, toLayerKey } from './layer-id.ts';

/** The author of a version or a change, and the reason for it. */
export type Authorship = {
  /** The login. */
  readonly by?: string | undefined;
  /** For whom the login says that it acts. */
  readonly for?: string | undefined;
  readonly note?: string | undefined;
  /** The folder that an `apply` has named. */
  readonly owner?: string | undefined;
};

/** One version of a layer, without its text. */
export type LayerVersion = LayerId &
  Authorship & {
    readonly version: number;
    /** How the version has ended. It is absent while that is up to its change. */
    readonly state?: ConfigVersion['state'] | undefined;
    /** Why it was not promoted. */
    readonly reason?: string | undefined;
    /** The time of its writing, in ISO 8601. */
    readonly at?: string | undefined;
    /** The version deletes its layer, so it has no format, hashes or text. */
    readonly deleted?: true | undefined;
    /** The deletion drops all earlier versions from the history. */
    readonly purges?: true | undefined;
    readonly secret?: true | undefined;
    readonly format?: ConfigFormat | undefined;
    /** Equal values have equal hashes, however they are written. A secret has the tokens of `digests.ts` instead. A broken text that 1.0.0-rc.3 has kept has none. */
    readonly hash?: string | undefined;
    /** The hash of the format and the text as written. */
    readonly sourceHash?: string | undefined;
    /** Names the keys of the text and of the value. */
    readonly textId?: string | undefined;
    /** The size of these keys' values. */
    readonly bytes?: number | undefined;
    /** The version that was the promoted one when this one was written. */
    readonly before?: number | undefined;
    /** The version that a rollback has written again as this one. */
    readonly restores?: number | undefined;
    /** The version to which a rollback from this one returns. */
    readonly fallback?: number | undefined;
    /** How the value differs from that of `before`. */
    readonly fields?: ConfigFields | undefined;
    /** `apply` wrote the version. */
    readonly applied?: true | undefined;
    /** The revision of `config/NAME`, if the version was found in that key and not published. */
    readonly revision?: number | undefined;
    /** The version was there before its name became a configuration, so it causes no event. */
    readonly imported?: true | undefined;
    /** It was imported from the key `config/NAME@N`. */
    readonly copied?: true | undefined;
    /** The key held a text that the layer has already. This is noted in the head, and is no version. */
    readonly repeats?: true | undefined;
    /** The services that read it, each as `NS/SERVICE`, for its event. */
    readonly services?: readonly string[] | undefined;
    /** Orders the versions of all layers by their ends. Those of one change have the same. */
    readonly sequence?: number | undefined;
  };

/** What every server keeps in memory about a layer. */
export type LayerHead = LayerId & {
  /** The highest number that a version has had. */
  readonly last: number;
  /** The `sequence` of the versions that were settled last. */
  readonly sequence?: number | undefined;
  /** The version that was promoted last, which may be a deletion. */
  readonly current?: LayerVersion | undefined;
  /** The number of versions in the history, and the size of their texts. */
  readonly kept: { readonly count: number; readonly bytes: number };
  /** The `sourceHash` of what `apply` wrote last. */
  readonly applied?: string | undefined;
  /** The folder from which that text was applied last, if it was named. */
  readonly owner?: string | undefined;
  /** The `modRevision` that `config/NAME` had after the last write that is accounted for, or 0 if the key was absent. */
  readonly keyRevision: number;
  /** The writes of `config/NAME` up to this revision are accounted for. */
  readonly seenRevision: number;
  /** 1.0.0-rc.3 has left a broken text in `config/NAME`. It is absent once the key is restored. */
  readonly invalid?: object | undefined;
  /** The layer has been published. 1.0.0-rc.3 named the field, because it then copied the versions to `config/NAME@N`. */
  readonly hasCopies?: true | undefined;
};

/** Stands for the revision of the transaction that writes the head. */
export const OWN_REVISION = -1;

/** The part of a change that is written once. */
export type Proposal = Authorship & {
  readonly id: string;
  /** The time of its writing, in ISO 8601. */
  readonly startedAt: string;
  /** The new versions. Only an import gives a layer more than one. */
  readonly layers: readonly LayerVersion[];
  /** The open changes that this one has ended. */
  readonly replaces?: readonly string[] | undefined;
  /** It was written with the keys of `fuses.ts`, which a change of an earlier release lacks. */
  readonly hasFuses?: true | undefined;
};

/** One `set`, `apply`, `rollback` or `delete`. All its versions become current in the revision in which its state becomes `promoted`. */
export type ChangeRecord = Proposal & {
  readonly progress: ChangeProgress;
  /** The record that is still stored, if `progress` has moved on by a fuse. */
  readonly outdated?: ChangeProgress | undefined;
  /** The revision that wrote the record of its progress. */
  readonly modRevision: number;
  /** The revision that began the change. */
  readonly order: number;
};

/** Versions that readers are to check, and that are never made. They are the value of their texts' key under `staging`. */
export type DryRun = Pick<ChangeRecord, 'id' | 'layers' | 'progress' | 'order'>;

/** How a change has ended. */
export type ChangeOutcome = {
  /** The id of the change. */
  readonly id: string;
  readonly state: ChangeProgress['state'];
  readonly reason?: string | undefined;
  /** Gives the `services` of its versions. */
  readonly affected?: ChangeProgress['affected'] | undefined;
  /** The `sequence` of its versions. */
  readonly sequence: number;
};

/** The one key that every write of a head or a change compares and puts, which orders the writes of all servers. */
export type Marker = {
  /** The store in which it was written. Another one was restored from a backup. */
  readonly epoch: string;
  /** The time of its writing, in milliseconds since 1970. */
  readonly atMs: number;
  /** New versions get higher numbers than this. */
  readonly floor: number;
  /** The changes that have ended, and whose versions are not yet in all heads, histories and copies. */
  readonly unsettled: readonly ChangeOutcome[];
};

/** Every server follows the keys under this prefix. */
export const LIVE_PREFIX = `${CONFIG_STORE_PREFIX}live/`;
export const MARKER_KEY = utf8(`${LIVE_PREFIX}marker`);

type LiveKind = 'heads' | 'changes' | 'progress' | 'staging' | 'fuses';

export const toLiveKey = (kind: LiveKind, id: string): Uint8Array => utf8(`${LIVE_PREFIX}${kind}/${id}`);

export const toHistorySpan = (id: LayerId) => toSpan(`${CONFIG_RECORDS_PREFIX}${toLayerKey(id)}@`);

export const toVersionKey = (id: LayerId, version: number): Uint8Array =>
  utf8(`${CONFIG_RECORDS_PREFIX}${toLayerKey(id)}@${String(version).padStart(16, '0')}`);

/** The id of a version's texts begins with that of its change, so this also covers all texts of a change. */
export const toTextsPrefix = (id: string): string => `${CONFIG_STORE_PREFIX}texts/${id}/`;

export const put = (key: Uint8Array, value: Uint8Array): RequestOp => ({ type: 'put', put: { key, value } });

export const putRecord = (key: Uint8Array, record: object): RequestOp =>
  put(key, utf8(JSON.stringify(record)));

export const remove = (deleteRange: { key: Uint8Array; rangeEnd?: Uint8Array }): RequestOp => ({
  type: 'deleteRange',
  deleteRange,
});

/** Returns `undefined` for a value that no server has written. */
export function decodeRecord<T>(value: Uint8Array): T | undefined {
  const record: unknown = orElse(() => JSON.parse(utf8Text(value)), undefined);
  return isObject(record) ? (record as T) : undefined;
}

/** A change's author is stored once, and each of its versions gets it here. */
export function signVersions(proposal: Proposal): Proposal {
  const { by, for: actsFor, note, owner, startedAt: at } = proposal;
  const sign = (version: LayerVersion) =>
    version.revision === undefined ? { ...version, by, for: actsFor, note, owner, at } : version;
  return { ...proposal, layers: proposal.layers.map(sign) };
}

/** Returns the versions of a change as its end leaves them. */
export function endVersions(
  { layers }: Proposal,
  { state, reason, affected = [], sequence }: ChangeOutcome,
): LayerVersion[] {
  const byName = Map.groupBy(affected, ({ name }) => name);
  return layers.map(renameState).map((version) => ({
    ...version,
    ...(!version.state && { state, reason }),
    services: byName.get(version.name)?.map(({ ns, service }) => `${ns}/${service}`),
    sequence,
  }));
}

export const isPromoted = ({ state, repeats }: LayerVersion) => state === 'promoted' && !repeats;

/** 1.0.0-rc.3 had a state of its own for a broken text in `config/NAME`. */
export const renameState = (version: LayerVersion): LayerVersion =>
  (version.state as string) === 'invalid' ? { ...version, state: 'refused' } : version;

/** Returns `undefined` for a deletion. */
export const ifExists = (version: LayerVersion | undefined) => (version?.deleted ? undefined : version);

/** Returns the `fallback` of a version that follows `previous`. Deletions and repetitions of a text are no targets of a rollback. */
export function findFallback(
  previous: LayerVersion | undefined,
  sourceHash: string | undefined,
): number | undefined {
  return previous?.deleted || previous?.sourceHash === sourceHash ? previous?.fallback : previous?.version;
}
