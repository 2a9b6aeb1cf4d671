/**
 * Makes all writes of heads and changes. Each transaction compares and puts the marker, so it was planned on exactly the state that
 * it changes, whichever servers write. A change ends with one put, and is then settled, in that transaction if it is small enough.
 */
import { backoffDelayMs, sleep, toSpan } from '@muster/base';
import { formatEpoch, ifModRevision, KvError } from '@muster/contract';
import type { Compare, RequestOp, ResponseHeader } from '@muster/kv';
import { endProgress } from '../progress/plan.ts';
import { type ChangeProgress, isOpen } from '../progress/progress.ts';
import { listFusesFor, putFuses, removeFuses, toFuseKey } from './fuses.ts';
import type { LayerId } from './layer-id.ts';
import { alone, measure, type OwnStore, pack, type Unit } from './own-store.ts';
import {
  type ChangeOutcome,
  type ChangeRecord,
  endVersions,
  MARKER_KEY,
  type Marker,
  type Proposal,
  putRecord,
  remove,
  signVersions,
  toLiveKey,
  toTextsPrefix,
} from './records.ts';
import { planSettling } from './settle.ts';
import { type ConfigTable, hasMoved } from './table.ts';
import type { ConfigText, Texts } from './texts.ts';

/** The newest changes that are done are kept up to these bounds. One transaction drops only a few. */
const KEPT = { changes: 1000, bytes: 16 * 1024 * 1024, droppedAtOnce: 5 };
/** The record of a change has to fit into one request. */
const PROPOSAL_BYTES_MAX = 1150 * 1024;
/** A change with more versions is never settled in the transaction that ends it. */
const SETTLED_AT_ONCE_MAX = 100;
/** The limit on this server's writes that wait. */
const WAITING_MAX = 10_000;
/** A write that loses against other servers for this long fails. */
const CONTENTION_MS = 30_000;
const BACKOFF = { firstMs: 2, maxMs: 50 };
/** After a restore, numbers skip those that may have been used since the backup's last write. */
const SKIPPED_NUMBERS = { atLeast: 1000, perSecond: 10 };

/** A change that is about to be written. */
export type ChangeDraft = {
  readonly proposal: Proposal;
  /** The texts of its versions, by their ids. */
  readonly texts: ReadonlyMap<string, ConfigText>;
  /** What the servers have found in keys has none, because its versions have ended already. */
  readonly progress?: ChangeProgress | undefined;
  /** The open changes that it ends. */
  readonly replaced: readonly ChangeRecord[];
};

type Move = { readonly change: ChangeRecord; readonly progress: ChangeProgress };

/** What one attempt writes. */
type Write = {
  readonly draft?: ChangeDraft;
  readonly moves?: readonly Move[];
  readonly ops?: readonly RequestOp[];
};

/** The marker that an attempt writes, and the revision of the one that it has read. */
type Attempt = { readonly marker: Marker; readonly revision: number };

export class ConfigWriter {
  readonly #parts: { readonly store: OwnStore; readonly table: ConfigTable; readonly texts: Texts };
  #idle: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  #floor = 0;

  constructor(store: OwnStore, table: ConfigTable, texts: Texts) {
    this.#parts = { store, table, texts };
  }

  /** Returns the number for a layer's next version. It holds only while a write is being planned. */
  findNextNumber(id: LayerId): number {
    const { records } = this.#parts.table;
    const layer = records.getLayer(id);
    return (
      Math.max(
        this.#floor,
        records.marker?.floor ?? 0,
        layer?.head?.last ?? 0,
        layer?.latest?.version.version ?? 0,
      ) + 1
    );
  }

  /**
   * Writes the change that `plan` returns, if any. `plan` runs on a current table, and again whenever another server was faster.
   * If it then returns a draft with the same id, the texts are not written again.
   */
  async propose(plan: () => Promise<ChangeDraft | undefined>): Promise<void> {
    await this.#write(async () => {
      const draft = await plan();
      if (!draft) return undefined;

      const reason = `replaced by the change ${draft.proposal.id}`;
      const wallMs = this.#parts.store.clock.wallMs();
      const end = (change: ChangeRecord) => ({
        change,
        progress: endProgress(change.progress, 'replaced', reason, wallMs),
      });
      return { draft, moves: draft.replaced.map(end) };
    });
  }

  /**
   * Writes a change's progress. If that ends the change, its versions end in the same revision, and with `promoted` all of them
   * become current. Resolves with false if the change has moved since it was read. Even a full store lets a change be stopped, and be done.
   */
  async advance(change: ChangeRecord, progress: ChangeProgress): Promise<boolean> {
    const { store, table } = this.#parts;
    try {
      return await this.#write(async () =>
        hasMoved(table, change) ? undefined : { moves: [{ change, progress }] },
      );
    } catch (error) {
      const fuses = change.hasFuses ? listFusesFor(change.progress, progress) : [];
      if (KvError.from(error).code !== 'NO_SPACE' || fuses.length === 0) throw error;

      const ops = fuses.map((fuse) => remove({ key: toFuseKey(change.id, fuse) }));
      const compare = [ifModRevision(toLiveKey('progress', change.id), change.modRevision)];
      return (await store.txn({ ops, compare })).succeeded;
    }
  }

  /** Brings the records of changes in line with their fuses. Rejects while the store is still full. */
  async followFuses(): Promise<void> {
    if (this.#parts.table.records.outdated.size > 0) await this.#write(async () => undefined);
  }

  /** Writes a few records that `plan` has made from the current state. */
  async amend(plan: () => Promise<readonly RequestOp[]>): Promise<void> {
    await this.#write(async () => {
      const ops = await plan();
      return ops.length > 0 ? { ops } : undefined;
    });
  }

  /** Resolves when all changes that have ended are in the heads, the histories and the copies. */
  async settle(): Promise<void> {
    if (this.#parts.table.records.marker?.unsettled.length) await this.#write(async () => undefined);
  }

  /** Lets the readers at all servers check a draft. If `endDryRun` never follows, it is discarded like any staged texts. */
  async beginDryRun(draft: ChangeDraft): Promise<void> {
    const { id, layers } = draft.proposal;
    const record = requireFit(putRecord(toLiveKey('staging', id), { layers }), draft.proposal);
    await this.#stage(id, await this.#putTexts(draft), new Set());
    await this.amend(async () => [record]);
  }

  async endDryRun(id: string): Promise<void> {
    await this.amend(async () => removeStaged(id));
  }

  /** Deletes the texts of a change that was never written. */
  async discard(id: string): Promise<void> {
    await this.#parts.store.txn({ ops: removeStaged(id), compare: [ifPresent(toLiveKey('staging', id))] });
  }

  #write(plan: () => Promise<Write | undefined>): Promise<boolean> {
    if (this.#waiting >= WAITING_MAX)
      throw new KvError('RATE_LIMITED', { detail: 'too many changes of configurations wait at this server' });

    this.#waiting++;
    const written = this.#idle.then(() => this.#writeUntilWon(plan)).finally(() => this.#waiting--);
    this.#idle = written.catch(() => {});
    return written;
  }

  async #writeUntilWon(plan: () => Promise<Write | undefined>): Promise<boolean> {
    const { store, table } = this.#parts;
    const { clock, prng } = store.session.context;
    const endMs = clock.nowMs() + CONTENTION_MS;
    const staged = new Set<string>();
    let isWritten = false;

    for (let losses = 0; ;) {
      const attempt = this.#beginAttempt(await table.sync());
      const [outdated] = table.records.outdated.values();
      let hasWon: boolean;
      if (attempt.marker.unsettled.length > 0) hasWon = await this.#settle(attempt);
      else if (outdated) hasWon = await this.#commit(attempt, planRewrite(outdated), staged);
      else {
        const write = isWritten ? undefined : await plan();
        if (!write) return isWritten;
        hasWon = isWritten = await this.#commit(attempt, write, staged);
      }
      if (hasWon) continue;

      if (clock.nowMs() >= endMs && isWritten) return true;
      if (clock.nowMs() >= endMs)
        throw new KvError('RATE_LIMITED', {
          detail: 'other servers keep changing configurations: try again',
        });
      await sleep(clock, backoffDelayMs(BACKOFF, losses++, prng));
    }
  }

  #beginAttempt(header: ResponseHeader): Attempt {
    const { store, table } = this.#parts;
    const { marker, markerRevision } = table.records;
    const epoch = formatEpoch(header);
    const atMs = Math.round(store.clock.wallMs());

    this.#floor = marker?.floor ?? 0;
    if (marker && marker.epoch !== epoch) {
      const seconds = Math.max(0, Math.ceil((atMs - marker.atMs) / 1000));
      const layers = [...table.records.names.values()].flatMap((scopes) => [...scopes.values()]);
      const numbers = layers.map(({ head, latest }) =>
        Math.max(head?.last ?? 0, latest?.version.version ?? 0),
      );
      const highest = numbers.reduce((a, b) => Math.max(a, b), this.#floor);
      this.#floor = highest + SKIPPED_NUMBERS.atLeast + seconds * SKIPPED_NUMBERS.perSecond;
    }
    return {
      marker: { epoch, atMs, floor: this.#floor, unsettled: marker?.unsettled ?? [] },
      revision: markerRevision,
    };
  }

  /** Resolves with false if another server has written first. `staged` has the ids of the drafts whose texts are in the store. */
  async #commit(
    attempt: Attempt,
    { draft, moves = [], ops = [] }: Write,
    staged: Set<string>,
  ): Promise<boolean> {
    const ends = listEnds({ moves, ...(draft && { draft }) }, attempt.revision + 1);
    const common = {
      ops: [...ops, ...moves.flatMap(putProgress), ...this.#dropOldChanges(draft)],
      compare: moves.flatMap(guardPromotion),
    };
    const record = draft ? putProposal(draft) : [];
    const texts = draft && !staged.has(draft.proposal.id) ? await this.#putTexts(draft) : [];
    const isSmall = pack([common, { ops: record }, ...texts]).length === 1;

    if (draft && !isSmall && texts.length > 0) {
      await this.#stage(draft.proposal.id, texts, staged);
      texts.length = 0;
    }
    const id = draft?.proposal.id ?? '';
    const key = toLiveKey('staging', id);
    const claim = staged.has(id) ? [{ ops: [remove({ key })], compare: [ifPresent(key)] }] : [];

    // Findings that are settled at once need no record.
    const settling = await this.#planSmallSettling(ends);
    const kept = draft?.progress ? [{ ops: record }] : [];
    const atOnce = settling && pack([common, ...claim, ...texts, ...kept, ...settling]);
    if (atOnce?.length === 1) return (await this.#send(attempt, atOnce[0] as Unit)) !== undefined;

    const units = [common, ...claim, ...texts, { ops: record }];
    const whole = {
      ops: units.flatMap((unit) => unit.ops),
      compare: [common, ...claim].flatMap((unit) => unit.compare),
    };
    const marker = { ...attempt.marker, unsettled: ends.map(({ outcome }) => outcome) };
    return (await this.#send({ ...attempt, marker }, whole)) !== undefined;
  }

  async #putTexts({ proposal, texts }: ChangeDraft): Promise<Unit[]> {
    return (await this.#parts.texts.planPuts(proposal.layers, texts)).map(alone);
  }

  /** Writes texts ahead of their change. The key under `staging` lets any server delete them if the change never follows. */
  async #stage(id: string, texts: readonly Unit[], staged: Set<string>): Promise<void> {
    const { store } = this.#parts;
    for (const former of staged) await this.discard(former);
    staged.clear();

    const key = toLiveKey('staging', id);
    await store.txn(alone(putRecord(key, {})));
    for (const { ops } of pack(texts)) {
      const { succeeded } = await store.txn({ ops, compare: [ifPresent(key)] });
      if (!succeeded)
        throw new KvError('DEADLINE', { detail: 'the texts took too long to write: try again' });
    }
    staged.add(id);
  }

  async #planSmallSettling(ends: ReturnType<typeof listEnds>): Promise<Unit[] | undefined> {
    const versions = ends.flatMap(({ proposal, outcome }) => endVersions(proposal, outcome));
    if (versions.length > SETTLED_AT_ONCE_MAX) return undefined;

    const units: Unit[] = [];
    for await (const some of planSettling(this.#parts, versions)) units.push(...some);
    return units;
  }

  /** Resolves with false if another server has written meanwhile. */
  async #settle(attempt: Attempt): Promise<boolean> {
    const { table } = this.#parts;
    let revision: number | undefined = attempt.revision;
    for await (const units of planSettling(this.#parts, table.records.listUnsettled()))
      for (const unit of pack(units)) {
        revision = await this.#send({ ...attempt, revision }, unit);
        if (revision === undefined) return false;
      }

    const findings = attempt.marker.unsettled.filter(({ id }) => !table.getChange(id));
    const ops = findings.map(({ id }) => remove({ key: toLiveKey('changes', id) }));
    return (
      (await this.#send({ revision, marker: { ...attempt.marker, unsettled: [] } }, { ops })) !== undefined
    );
  }

  /** Resolves with the new revision, or with `undefined` if a compare has failed. */
  async #send({ marker, revision }: Attempt, { ops, compare = [] }: Unit): Promise<number | undefined> {
    const { succeeded, header } = await this.#parts.store.txn({
      compare: [ifModRevision(MARKER_KEY, revision), ...compare],
      ops: [putRecord(MARKER_KEY, marker), ...ops],
    });
    return succeeded ? header.revision : undefined;
  }

  #dropOldChanges(draft: ChangeDraft | undefined): RequestOp[] {
    if (!draft?.progress) return [];

    const { table } = this.#parts;
    const getBytes = ({ id }: ChangeRecord) => table.records.proposals.get(id)?.bytes ?? 0;
    const done = table.listChanges().filter(({ progress }) => progress.done);
    let bytes = done.reduce((sum, change) => sum + getBytes(change), 0);
    const dropped = done.slice(0, KEPT.droppedAtOnce).filter((change, at) => {
      const isSurplus = done.length - at >= KEPT.changes || bytes > KEPT.bytes;
      bytes -= getBytes(change);
      return isSurplus;
    });
    return dropped.flatMap(({ id }) => [
      remove({ key: toLiveKey('changes', id) }),
      remove({ key: toLiveKey('progress', id) }),
    ]);
  }
}

const ifPresent = (key: Uint8Array): Compare => ({ ...ifModRevision(key, 0), result: 'greater' });

function planRewrite(change: ChangeRecord): Write {
  return {
    moves: [
      { change: { ...change, progress: change.outdated as ChangeProgress }, progress: change.progress },
    ],
  };
}

function putProgress({ change: { id }, progress }: Move): RequestOp[] {
  return [putRecord(toLiveKey('progress', id), progress), ...(progress.done ? [removeFuses(id)] : [])];
}

/** The deletion of a fuse cannot put the marker, so the marker does not show that the change was stopped. */
function guardPromotion({ change, progress }: Move): Compare[] {
  const isPromotion = isOpen(change.progress) && progress.state === 'promoted';
  return isPromotion && change.hasFuses ? [ifPresent(toFuseKey(change.id, 'open'))] : [];
}

function removeStaged(id: string): RequestOp[] {
  return [remove({ key: toLiveKey('staging', id) }), remove(toSpan(toTextsPrefix(id)))];
}

function requireFit(record: RequestOp, { layers }: Proposal): RequestOp {
  if (measure(record) <= PROPOSAL_BYTES_MAX) return record;

  const detail = `the ${layers.length} changed layers are too many for one change: apply them in parts`;
  throw new KvError('PAYLOAD_TOO_LARGE', { detail });
}

function putProposal({ proposal, progress }: ChangeDraft): RequestOp[] {
  const { id } = proposal;
  const record = putRecord(toLiveKey('changes', id), { ...proposal, ...(progress && { hasFuses: true }) });
  requireFit(record, proposal);
  return progress ? [record, putRecord(toLiveKey('progress', id), progress), ...putFuses(id)] : [record];
}

/** Lists the changes that a write ends. */
function listEnds(
  { draft, moves = [] }: Write,
  sequence: number,
): { proposal: Proposal; outcome: ChangeOutcome }[] {
  const toEnd = (proposal: Proposal, progress: ChangeProgress | undefined) => {
    const { state = 'promoted', reason, affected } = progress ?? {};
    return { proposal, outcome: { id: proposal.id, state, reason, affected, sequence } };
  };
  const ending = moves.filter(({ change, progress }) => isOpen(change.progress) && !isOpen(progress));
  const ends = ending.map(({ change, progress }) => toEnd(change, progress));
  if (!draft || (draft.progress && isOpen(draft.progress))) return ends;

  return [...ends, toEnd(signVersions(draft.proposal), draft.progress)];
}
