/** The reports in which servers tell each other about their readers, and their sum. */

import { type LayerId, listLayers, toLayerId, toLayerKey } from '../store/layer-id.ts';
import type { ReaderFacts, ReaderList } from './facts.ts';

/** Stands for a reader's reason that could quote a secret, or name one of its fields. */
export const HIDDEN_REASON = 'its reason is shown only to those who may read its secret';

export type ReaderListQuestion = {
  /** The list covers the readers of any of these layers. */
  readonly layers: readonly LayerId[];
  /** The id of the change about which the readers' answers are wanted. */
  readonly rollout?: string | undefined;
  /** The question comes from the server that watches that change, and renews the lease of its trial. */
  readonly isWatching?: boolean | undefined;
  /** Each server answers as of this revision or a later one. */
  readonly revision: number;
};

/** Without `layers`, it asks for all readers. */
export type PeerQuestion = Omit<ReaderListQuestion, 'layers'> & Partial<Pick<ReaderListQuestion, 'layers'>>;

/** A message between servers has several questions, and at most 64 KiB. */
const NAMED_CHARS_MAX = 2000;
const LAYER_CHARS = 30;

/** A question about many layers names none, and the server that asks drops the readers that it did not want. */
export function toPeerQuestion({ layers, ...question }: ReaderListQuestion): PeerQuestion {
  const chars = layers.reduce((sum, layer) => sum + toLayerKey(layer).length + LAYER_CHARS, 0);
  return chars > NAMED_CHARS_MAX ? question : { ...question, layers: layers.map(toLayerId) };
}

export type ReaderRow = ReaderFacts & {
  /** Its user, while logins are on. */
  readonly login?: string;
  /** The last reason of a reader of a secret, with the secrets that one must be permitted to read to see it. */
  readonly hidden?: { readonly reason: string; readonly secrets: readonly LayerId[] };
  /** The layers in which its value is newer than the store's, each as `toLayerKey` names it. */
  readonly aheadIn?: readonly string[];
  /** It is an HTTP reader between two polls, whose next poll may be at another server. */
  readonly isResting?: true;
};

export type ReaderRowList = Omit<ReaderList, 'readers'> & { readonly readers: readonly ReaderRow[] };

/** What tells readers apart that otherwise stand alike. An unknown address or login is empty. */
export type ReaderIdentity = readonly [
  id: string,
  instances: ReaderFacts['instances'],
  address: string,
  login: string,
];
export type ReaderSummary = Omit<ReaderRow, 'id' | 'instances' | 'address' | 'login'>;

/** One server's readers. Those that stand alike share one entry, so that a report on thousands of them stays short. */
export type ReaderReport = {
  readonly groups: readonly (readonly [ReaderSummary, readonly ReaderIdentity[]])[];
  readonly isReconnecting: boolean;
  readonly isUnwatched?: boolean;
};

/** Lists the readers of a report that read one of the layers. */
export function listRows({ groups }: ReaderReport, layers: readonly LayerId[]): ReaderRow[] {
  const wanted = new Set(layers.map(toLayerKey));
  const rows: ReaderRow[] = [];
  for (const [summary, identities] of groups) {
    if (!listLayers(summary).some((layer) => wanted.has(toLayerKey(layer)))) continue;

    for (const [id, instances, address, login] of identities)
      rows.push({ id, instances, ...(address && { address }), ...(login && { login }), ...summary });
  }
  return rows;
}

/** Adds up the rows of all servers. A reader that has moved is known to several, and counts where it is now. */
export function mergeRows(rowsByServer: readonly (readonly ReaderRow[])[]): ReaderRow[] {
  const places = new Map<string, { server: number; rank: number; rows: ReaderRow[] }>();
  for (const [server, rows] of rowsByServer.entries()) {
    for (const row of rows) {
      const key = `${row.id} ${row.login} ${row.ns} ${row.lane} ${row.names.join(' ')}`;
      const known = places.get(key);
      const rank = rankRow(row);
      // One process may follow the same names twice, with different checks.
      if (known?.server === server) known.rows.push(row);
      else if (known === undefined || rank > known.rank) places.set(key, { server, rank, rows: [row] });
    }
  }
  return dropSuperseded([...places.values()].flatMap(({ rows }) => rows));
}

const PRESENCE_RANKS = { lost: 0, left: 1, connected: 2 };

/** A server may take a dead connection for a live one. The reader's answers show where it really is. */
function rankRow({ presence, isResting, wasCutOff, current, proposed }: ReaderRow): number {
  if (wasCutOff) return PRESENCE_RANKS[presence] * 10 - 1;

  const answers = Number(current !== 'pending') + Number(proposed !== 'pending');
  const isListening = presence === 'connected' && !isResting;
  return PRESENCE_RANKS[presence] * 10 + answers * 2 + Number(isListening);
}

/** Drops the lost readers whose instances have restarted, and read under a new id. A crash on a trial value must still be seen. */
function dropSuperseded(rows: ReaderRow[]): ReaderRow[] {
  const mayBeSuperseded = ({ presence, instances, trial }: ReaderRow) =>
    presence === 'lost' && instances.length > 0 && !trial;
  if (!rows.some(mayBeSuperseded)) return rows;

  const nameInstances = ({ ns, lane, instances }: ReaderRow) =>
    instances.map(({ service, id }) => `${ns} ${lane} ${service} ${id}`);
  const claimed = new Set(rows.filter(({ presence }) => presence === 'connected').flatMap(nameInstances));
  return rows.filter(
    (row) => !mayBeSuperseded(row) || !nameInstances(row).every((name) => claimed.has(name)),
  );
}
