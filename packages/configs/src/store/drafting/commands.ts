/** Writes the changes that clients ask for. A change begins as an offer, and its rollout decides the rest. */
import { type ConfigDrift, type ConfigFormat, KvError, toBase64 } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { type PlanOptions, startProgress } from '../../progress/plan.ts';
import { type ApplyPlan, ApplyPlanner, type ApplyRequest, planClaims } from '../apply.ts';
import { type Edit, findRollbackTarget, getLayerOfFile, loadContent, parseFiles } from '../edits.ts';
import { noSuchLayer, readHistory } from '../history.ts';
import { describeLayer, type LayerId, toLayerId, toLayerKey } from '../layer-id.ts';
import { cut } from '../own-store.ts';
import type { PlainKeys, StoreParts } from '../parts.ts';
import { createPatcher, writeQueued } from '../patches.ts';
import { type ChangeRecord, type LayerVersion, signVersions } from '../records.ts';
import { findCandidate } from '../table.ts';
import type { ChangeDraft } from '../writer.ts';
import { Drafter, type Intent } from './drafts.ts';
import { type Effects, listEffects } from './effects.ts';

/** The options of every write. */
export type WriteOptions = PlanOptions & {
  readonly note?: string | undefined;
  /** For whom the login acts. */
  readonly for?: string | undefined;
  /** The readers are asked, and no version is made. */
  readonly dryRun?: boolean | undefined;
  /**
   * The write of one layer fails unless this accepts the version that it would replace: that of the change under way, or else the
   * current one. The version has no hashes if the client may not read its value.
   */
  readonly precondition?: ((latest: LayerVersion | undefined, isUnderWay: boolean) => boolean) | undefined;
};

export type DeleteOptions = WriteOptions & {
  /** The layer's history goes too, also if the layer is deleted already. */
  readonly purge?: boolean | undefined;
};

export type LayerText = LayerId & {
  readonly format: ConfigFormat;
  /** Bytes must be UTF-8, unless the format is `binary`. */
  readonly text: string | Uint8Array;
  readonly secret?: boolean | undefined;
};

/** What a write has led to. */
export type WriteOutcome =
  | { readonly kind: 'offered'; readonly change: ChangeRecord }
  | { readonly kind: 'planned'; readonly draft: ChangeDraft; readonly effects: Effects }
  /** `layers` are the current versions of the layers that were named. */
  | { readonly kind: 'unchanged'; readonly layers: readonly LayerVersion[] };

export type CommandHost = Pick<Intent, 'findAhead'> & {
  /** Resolves with the login that makes a call, or with `undefined` if there are no users. */
  readonly identify: (call: EtcdCallOptions) => Promise<string | undefined>;
};

type Request = Pick<Intent, 'listEdits' | 'owner'> & {
  readonly action: string;
  readonly ids: readonly LayerId[];
};

/** A line of the log names this many layers. */
const LOGGED_MAX = 20;
/** This many heads fit into one transaction. */
const CLAIMED_AT_ONCE = 100;

export class ConfigCommands {
  readonly #parts: StoreParts;
  readonly #plainKeys: PlainKeys;
  readonly #host: CommandHost;

  constructor(parts: StoreParts, plainKeys: PlainKeys, host: CommandHost) {
    this.#parts = parts;
    this.#plainKeys = plainKeys;
    this.#host = host;
  }

  async set(
    { format, text, secret, ...layer }: LayerText,
    options: WriteOptions,
    call: EtcdCallOptions,
  ): Promise<WriteOutcome> {
    const id = toLayerId(layer);
    await this.#parts.access.checkPublish([id], call);
    const content = typeof text === 'string' ? { text } : { textBase64: toBase64(text) };
    const file = { ...id, format, ...content, ...(secret !== undefined && { secret }) };
    const edits = await parseFiles([file], this.#parts, call);
    return this.#write({ action: 'set', ids: [id], listEdits: () => edits }, options, call);
  }

  /** Waits for the end of the layer's open change, unless it is a kill switch and that change is none. The signal ends the wait. */
  async patch(
    id: LayerId,
    patch: string,
    options: WriteOptions,
    call: EtcdCallOptions,
    signal?: AbortSignal,
  ): Promise<WriteOutcome> {
    const { now, dryRun, precondition } = options;
    await this.#parts.access.checkPublish([id], call);

    const patchLayer = createPatcher(this.#parts, id, patch, call);
    const mayWait = !dryRun && !precondition;
    const yieldsTo = ({ progress }: ChangeRecord): boolean => mayWait && (!now || progress.plan.now === true);
    return writeQueued(this.#parts, id, { yieldsTo, signal }, (requireFree) => {
      const listEdits = (): Promise<Edit[]> => {
        requireFree();
        return patchLayer();
      };
      return this.#write({ action: 'patch', ids: [id], listEdits }, options, call);
    });
  }

  /** Leaves the layers alone that somebody else has written, and lists them as `drift`. */
  async apply(
    request: ApplyRequest,
    options: WriteOptions,
    call: EtcdCallOptions,
  ): Promise<WriteOutcome & Pick<ApplyPlan, 'drift'>> {
    const { access } = this.#parts;
    const { owner } = request;
    const ids = request.files.map(getLayerOfFile);
    await (ids.length === 0 ? access.checkLogin(call) : access.checkPublish(ids, call));
    const files = await parseFiles(request.files, this.#parts, call);

    const planner = new ApplyPlanner(this.#parts, request, files);
    let plan: ApplyPlan = { edits: [], drift: [] };
    const listEdits = async (): Promise<readonly Edit[]> => {
      plan = await planner.plan((id) => access.mayReadSecret(id, call));
      return plan.edits;
    };
    const written = await this.#write({ action: 'apply', ids, owner, listEdits }, options, call);

    if (owner !== undefined && !options.dryRun) await this.#claim(plan, owner);
    return { ...written, drift: await this.#filterVisible(plan.drift, ids, call) };
  }

  /** An unclaimed layer is found by the former owner of the others, so they keep it until that layer is dealt with. */
  async #claim({ edits, drift }: ApplyPlan, owner: string): Promise<void> {
    const { table, writer } = this.#parts;
    if (drift.some(({ cause }) => cause === 'unclaimed')) return;

    const unclaimed = edits.filter((edit) => planClaims(table, [edit], owner).length > 0);
    for (const some of cut(unclaimed, CLAIMED_AT_ONCE))
      await writer.amend(async () => planClaims(table, some, owner));
  }

  /** A client learns of the layers that it has named itself, and of those that it may read. */
  async #filterVisible(
    drift: readonly ConfigDrift[],
    named: readonly LayerId[],
    call: EtcdCallOptions,
  ): Promise<ConfigDrift[]> {
    if (drift.length === 0) return [];

    const readable = await this.#parts.access.filterReadable(drift, call);
    const keys = new Set([...named, ...readable].map(toLayerKey));
    return drift.filter((layer) => keys.has(toLayerKey(layer)));
  }

  async delete(id: LayerId, options: DeleteOptions, call: EtcdCallOptions): Promise<WriteOutcome> {
    const { table, access } = this.#parts;
    await access.checkPublish([id], call);

    const listEdits = (): Edit[] => {
      const found = options.purge ? table.getHead(id) : undefined;
      if (!found && !table.getCurrent(id) && !table.findOpen(id)) throw noSuchLayer(id);
      return [{ ...toLayerId(id), purges: options.purge || undefined }];
    };
    return this.#write({ action: 'delete', ids: [id], listEdits }, options, call);
  }

  /** Writes an earlier version again: by default the promoted one before the current one, or none for a layer's first. */
  async rollback(
    id: LayerId,
    number: number | undefined,
    options: WriteOptions,
    call: EtcdCallOptions,
  ): Promise<WriteOutcome> {
    const { store, table, texts, access } = this.#parts;
    await access.checkPublish([id], call);

    const listEdits = async (): Promise<Edit[]> => {
      const restores = findRollbackTarget(
        await readHistory(store, table, id),
        id,
        table.getPromoted(id),
        number,
      );
      if (!restores) return [toLayerId(id)];

      return [
        { ...toLayerId(id), content: await loadContent(texts, restores), secret: restores.secret, restores },
      ];
    };
    return this.#write({ action: 'rollback', ids: [id], listEdits }, { ...options, skipsTrial: true }, call);
  }

  async #write(request: Request, options: WriteOptions, call: EtcdCallOptions): Promise<WriteOutcome> {
    const { store, table } = this.#parts;
    const progress = startProgress(options, store.clock.wallMs());
    const by = await this.#host.identify(call);
    await table.sync();
    await this.#plainKeys.awaitImport(request.ids.map(({ name }) => name));

    const check: Intent['check'] = (edits, isHidden) => {
      for (const edit of edits) this.#checkPrecondition(edit, options, isHidden(edit));
    };
    const said = {
      by,
      for: (options.for !== by && options.for) || undefined,
      note: options.note || undefined,
      owner: request.owner,
    };
    const intent = {
      ...said,
      call,
      progress,
      listEdits: request.listEdits,
      check,
      findAhead: this.#host.findAhead,
    };
    const drafter = new Drafter(this.#parts, intent, request.ids);

    // A write drafts here too, so that the server's other writes do not wait while it waits for the worker.
    let draft = await drafter.draft();
    if (draft && options.dryRun) await this.#plainKeys.check(draft);
    if (draft && options.dryRun)
      return {
        kind: 'planned',
        draft: { ...draft, proposal: signVersions(draft.proposal) },
        effects: await listEffects(this.#parts, draft, call),
      };
    if (!options.dryRun) await this.#plainKeys.propose(async () => (draft = await drafter.draft()));
    if (!draft)
      return { kind: 'unchanged', layers: drafter.edits.flatMap((edit) => table.getCurrent(edit) ?? []) };

    const change = table.getChange((draft as ChangeDraft).proposal.id);
    if (!change)
      throw new KvError('CONFLICT', {
        detail: 'the store was restored or wiped, and no longer has this change',
      });
    this.#log(request.action, change, call);
    return { kind: 'offered', change };
  }

  /** A version that the client has seen is also outdated by a change under way, which the write would replace. */
  #checkPrecondition(id: LayerId, { precondition }: WriteOptions, isHidden: boolean): void {
    if (!precondition) return;

    const { table } = this.#parts;
    const open = table.findOpen(id);
    const latest = open ? findCandidate(open, id) : table.getCurrent(id);
    const shown = latest && isHidden ? { ...latest, hash: undefined, sourceHash: undefined } : latest;
    if (precondition(shown, open !== undefined)) return;

    const detail = `${describeLayer(id)} ${describeLatest(latest, open)}`;
    throw new KvError('PRECONDITION_FAILED', { detail });
  }

  #log(
    action: string,
    { id, by, for: actsFor, note, layers, order }: ChangeRecord,
    { source }: EtcdCallOptions,
  ): void {
    const named = layers.slice(0, LOGGED_MAX).map((layer) => `${toLayerKey(layer)}@${layer.version}`);
    const more = layers.length - named.length || undefined;
    const address = source?.replace(/^::ffff:(?=.*\.)/, '');
    const fields = {
      user: by,
      for: actsFor,
      address,
      action,
      change: id,
      layers: named,
      more,
      reason: note,
      revision: order,
    };
    this.#parts.store.session.context.log.info(fields, 'an operator changed a configuration');
  }
}

/** Completes a sentence about a layer whose precondition has failed. */
function describeLatest(latest: LayerVersion | undefined, open: ChangeRecord | undefined): string {
  if (!latest) return 'does not exist';

  const { by, for: actsFor } = open ?? latest;
  const author = by ?? actsFor;
  const version = `version ${latest.version}${author ? `, by ${author}` : ''}`;
  if (!open) return `is at ${version}`;
  return `has a change under way (${version}): wait for its end, or roll it back`;
}
