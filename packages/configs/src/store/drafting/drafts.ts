/** Turns a client's edits into a change: it checks permissions, spreads secrecy, leaves out what is unchanged, and numbers the rest. */
import type { Prng } from '@muster/base';
import { type ConfigFields, KvError, unless } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { OPEN_CHANGES_MAX } from '../../progress/plan.ts';
import type { ChangeProgress } from '../../progress/progress.ts';
import { hideDigests, inheritTokens } from '../digests.ts';
import { type Edit, loadContent } from '../edits.ts';
import { describeLayer, type LayerId, toLayerId, toLayerKey } from '../layer-id.ts';
import { cut } from '../own-store.ts';
import type { StoreParts } from '../parts.ts';
import { type Authorship, type ChangeRecord, findFallback, type LayerVersion } from '../records.ts';
import { measureText } from '../texts.ts';
import type { ChangeDraft } from '../writer.ts';
import { refuseExposedSecrets } from './exposure.ts';
import { checkDraft } from './stacks.ts';

/** The names of fields may take this much of a change's record. */
const FIELDS_CHARS_MAX = 200_000;
/** Clients cannot add layers beyond this number. Each takes about a kilobyte of every server's memory. */
const LAYERS_MAX = 50_000;
const LOADED_AT_ONCE = 50;

/** What a client asks for. */
export type Intent = Authorship & {
  readonly call: EtcdCallOptions;
  /** The progress with which the change begins. */
  readonly progress: ChangeProgress;
  /** Lists the edits for the table's present state. */
  readonly listEdits: () => readonly Edit[] | Promise<readonly Edit[]>;
  /** Throws if the edits must not be made. `isHidden` tells the secrets whose values the client may not read. */
  readonly check?: (edits: readonly Edit[], isHidden: (id: LayerId) => boolean) => void;
  /** Returns those of the layers that readers hold in a newer version than the store, so that even the same text is a change. */
  readonly findAhead: (ids: readonly LayerId[]) => Promise<readonly LayerId[]>;
};

export const createChangeId = (prng: Prng): string => prng.uint64().toString(16).padStart(16, '0');

/** Drafts one request's change, and drafts it again if its layers move before it is written. */
export class Drafter {
  /** The edits of the latest draft, also those that change nothing. */
  edits: readonly Edit[] = [];
  readonly #parts: StoreParts;
  readonly #intent: Intent;
  readonly #permitted = new Set<string>();
  /** For the layers of secrets, whether the client may not read their values. */
  readonly #hidden = new Map<string, boolean>();
  /** The keys of the layers whose present texts have to be written again. */
  #ahead: ReadonlySet<string> | undefined;
  #latest: { readonly basis: string; readonly draft: ChangeDraft } | undefined;

  /** The client's permission to publish `permitted` has been checked. */
  constructor(parts: StoreParts, intent: Intent, permitted: readonly LayerId[]) {
    this.#parts = parts;
    this.#intent = intent;
    for (const id of permitted) this.#permitted.add(toLayerKey(id));
  }

  /** Resolves with `undefined` if nothing would change. The table must be current. */
  async draft(): Promise<ChangeDraft | undefined> {
    const { table, writer } = this.#parts;
    const asked = await inheritTokens(this.#parts, await this.#intent.listEdits());
    await this.#pauseAfter(asked);
    const { edits, marked } = await this.#spreadSecrecy(asked);
    await this.#pauseAfter(edits);
    await this.#checkAccess(edits);
    this.#intent.check?.(asked, this.#isHidden);
    this.edits = edits;

    await this.#pauseAfter(edits);
    const same = edits.filter((edit) => this.#isSame(edit));
    this.#ahead ??= new Set(same.length === 0 ? [] : (await this.#intent.findAhead(same)).map(toLayerKey));

    const changing = edits.filter((edit) => !this.#isSame(edit) || this.#ahead?.has(toLayerKey(edit)));
    if (changing.length === 0) return undefined;
    await this.#pauseAfter(edits);
    this.#checkRoom(changing);

    // An open change of any layer of a new secret would publish its value.
    const affected = [...changing, ...marked.flatMap((name) => table.listCandidates(name))];
    const replaced = [...new Set(affected.flatMap((id) => table.findOpen(id) ?? []))];
    const describe = (edit: Edit) =>
      [
        toLayerKey(edit),
        writer.findNextNumber(edit),
        table.getPromoted(edit)?.version,
        edit.secret,
        edit.content?.sourceHash,
      ].join();
    const basis = [...changing.map(describe), ...replaced.map(({ id }) => id)].join();
    if (this.#latest?.basis !== basis) this.#latest = { basis, draft: await this.#build(changing, replaced) };
    await this.#pauseAfter(changing);
    return { ...this.#latest.draft, replaced };
  }

  /** One pass over the thousands of layers of an apply takes a time slice of its own. */
  async #pauseAfter(edits: readonly Edit[]): Promise<void> {
    if (edits.length > LOADED_AT_ONCE) await this.#parts.store.pause();
  }

  readonly #isHidden = (id: LayerId): boolean => this.#hidden.get(toLayerKey(id)) === true;

  /** Secrecy belongs to a name, so a secret's other layers are written again as secrets. `marked` has the names that become secrets. */
  async #spreadSecrecy(asked: readonly Edit[]) {
    const { table, texts } = this.#parts;
    const isSecret = ({ name, secret }: Edit) =>
      table.isSecret(name) || (secret ?? table.isDeletedSecret(name));
    const secrets = new Set(asked.filter(isSecret).map(({ name }) => name));
    const keys = new Set(asked.map(toLayerKey));
    const edits = asked.map((edit): Edit => ({ ...edit, secret: secrets.has(edit.name) }));

    const isPublic = ({ secret }: LayerVersion) => !secret;
    for (const version of [...secrets].flatMap((name) => table.listVersions(name).filter(isPublic)))
      if (!keys.has(toLayerKey(version)))
        edits.push({
          ...toLayerId(version),
          content: await loadContent(texts, version),
          secret: true,
          follows: true,
        });

    const marked = [...secrets].filter((name) => table.listCandidates(name).some(isPublic));
    return { edits, marked };
  }

  async #checkAccess(edits: readonly Edit[]): Promise<void> {
    const { access, table } = this.#parts;
    const { call } = this.#intent;
    const unchecked = edits.filter((edit) => !this.#permitted.has(toLayerKey(edit)));
    await access.checkPublish(unchecked, call);
    for (const edit of unchecked) this.#permitted.add(toLayerKey(edit));

    for (const edit of edits)
      if (table.getCurrent(edit)?.secret && !this.#hidden.has(toLayerKey(edit)))
        this.#hidden.set(toLayerKey(edit), !(await access.mayReadSecret(edit, call)));
  }

  #isSame(edit: Edit): boolean {
    const { table } = this.#parts;
    const current = table.getCurrent(edit);
    const head = table.getHead(edit);
    if (edit.purges || table.findOpen(edit) || this.#isHidden(edit)) return false;

    const isOwned = !edit.applied || head?.applied === current?.sourceHash;
    const isAsSecret = !current || Boolean(current.secret) === edit.secret;
    return current?.sourceHash === edit.content?.sourceHash && isOwned && isAsSecret;
  }

  #checkRoom(edits: readonly Edit[]): void {
    const { table } = this.#parts;
    if (table.records.pending.size >= OPEN_CHANGES_MAX) {
      const detail = `${OPEN_CHANGES_MAX} changes of configurations are under way: try again when some have ended`;
      throw new KvError('RATE_LIMITED', { detail });
    }

    const added = edits.filter((edit) => !table.getHead(edit));
    if (added[0] && table.records.headCount + added.length > LAYERS_MAX) {
      const detail = `there is no room for ${describeLayer(added[0])}: a store holds at most ${LAYERS_MAX} layers, deleted ones included`;
      throw new KvError('UNPROCESSABLE', { detail });
    }
  }

  async #build(edits: readonly Edit[], replaced: readonly ChangeRecord[]): Promise<ChangeDraft> {
    const { store } = this.#parts;
    const { by, for: actsFor, note, owner, progress, call } = this.#intent;
    await refuseExposedSecrets(this.#parts, edits, call);

    const id = createChangeId(store.session.context.prng);
    const layers: LayerVersion[] = [];
    const charsMax = FIELDS_CHARS_MAX / Math.max(edits.length, 100);
    for (const some of cut(edits, LOADED_AT_ONCE)) {
      const fields = await Promise.all(some.map((edit) => this.#summarize(edit, charsMax)));
      for (const [at, edit] of some.entries())
        layers.push({ ...hideDigests(this.#toVersion(edit, `${id}/${layers.length}`)), fields: fields[at] });
    }

    const startedAt = new Date(store.clock.wallMs()).toISOString();
    const replaces = replaced.length > 0 ? replaced.map((change) => change.id) : undefined;
    const proposal = { id, startedAt, by, for: actsFor, note, owner, replaces, layers };
    const contents = edits.flatMap(({ content }, at) => (content ? [[`${id}/${at}`, content] as const] : []));
    const draft = { proposal, texts: new Map(contents), progress, replaced };
    await checkDraft(this.#parts, draft, call);
    return draft;
  }

  async #summarize(edit: Edit, charsMax: number): Promise<ConfigFields> {
    const { table, texts, worker } = this.#parts;
    // A secret whose key is lost can still be deleted.
    const before = (await unless('NOT_CAPABLE', texts.loadLayers([table.getCurrent(edit)]))) ?? [];
    const after = edit.content ? [edit.content.json] : [];
    const shows = this.#isHidden(edit) ? 'existence' : edit.secret ? 'kinds' : 'values';
    return worker.run(this.#intent.call, 'summarize', before, after, { shows, charsMax });
  }

  #toVersion(edit: Edit, textId: string): LayerVersion {
    const { table, writer } = this.#parts;
    const { content, restores, applied, purges } = edit;
    const previous = table.getPromoted(edit);
    const { format, hash, sourceHash } = content ?? {};
    return {
      ...toLayerId(edit),
      version: writer.findNextNumber(edit),
      ...(content ? { format, hash, sourceHash, textId, bytes: measureText(content) } : { deleted: true }),
      purges: purges ?? (edit.secret && !content ? true : undefined),
      secret: edit.secret || undefined,
      before: previous?.version,
      restores: restores?.version,
      fallback: restores ? restores.fallback : findFallback(previous, sourceHash),
      applied,
    };
  }
}
