/** Decides what an `apply` writes and deletes, and in which layers the store then still differs from its files. */
import type { ConfigApply, ConfigDrift } from '@muster/contract';
import type { RequestOp } from '@muster/kv';
import { inheritTokens } from './digests.ts';
import type { Edit } from './edits.ts';
import { omitUndefined } from './history.ts';
import { getScope, type LayerId, toConfigLayer, toLayerId, toLayerKey } from './layer-id.ts';
import { cut } from './own-store.ts';
import { areOtherOwners, findProvenance, type Provenance } from './owners.ts';
import type { StoreParts } from './parts.ts';
import { putRecord, toLiveKey } from './records.ts';
import type { ConfigTable } from './table.ts';

export type ApplyRequest = ConfigApply & {
  /** The lane in which the files of a namespace would be, if it had any. */
  readonly lane?: string | undefined;
};

export type ApplyPlan = {
  /** The files to write, also those that change nothing, and the deletions. */
  readonly edits: readonly Edit[];
  readonly drift: readonly ConfigDrift[];
};

/** What becomes of one layer. With `keep`, it is neither touched nor reported. */
type Fate = 'write' | 'delete' | 'keep' | ConfigDrift['cause'];

/** Other work runs after this many names of the store. */
const NAMES_PER_SLICE = 1000;

/** Compares the files of one request with the table, which must be current. */
export class ApplyPlanner {
  readonly #parts: StoreParts;
  readonly #table: ConfigTable;
  readonly #request: ApplyRequest;
  /** The parsed files, in the order of the request's. */
  readonly #files: readonly Edit[];
  readonly #keys: ReadonlySet<string>;
  readonly #names: ReadonlySet<string>;
  readonly #scopes: ReadonlySet<string>;
  readonly #namespaces: ReadonlySet<string>;

  constructor(parts: StoreParts, request: ApplyRequest, files: readonly Edit[]) {
    this.#parts = parts;
    this.#table = parts.table;
    this.#request = request;
    this.#files = files;
    this.#keys = new Set(files.map(toLayerKey));
    this.#names = new Set(files.map(({ name }) => name));
    this.#scopes = new Set(files.map(getScope));
    this.#namespaces = new Set(files.map(({ ns }) => ns));
  }

  /** `mayReadSecret` keeps a client that may not read a secret from testing a guess. */
  async plan(mayReadSecret: (id: LayerId) => Promise<boolean>): Promise<ApplyPlan> {
    const edits: Edit[] = [];
    const drift: ConfigDrift[] = [];

    const files = await inheritTokens(this.#parts, this.#files);
    for (const [at, file] of files.entries()) {
      const found = findProvenance(this.#table, file);
      const overwrites = this.#request.overwrite || this.#request.files[at]?.overwrite;
      const fate = !found || overwrites ? 'write' : await this.#decideFile(file, found, mayReadSecret);
      if (fate === 'write') edits.push({ ...file, applied: true });
      else if (found && fate !== 'keep') drift.push(toDrift(found, fate));
    }

    const origins = this.#listOrigins();
    for (const found of await this.#listWithoutFile()) {
      const fate = this.#decideWithoutFile(found, origins);
      if (fate === 'delete') edits.push({ ...toLayerId(found.latest), applied: true });
      else if (fate !== 'keep') drift.push(toDrift(found, fate));
    }
    return { edits: this.#holdsSecrets(edits) ? edits.map((edit) => this.#hideIfNew(edit)) : edits, drift };
  }

  /** Tells whether a new file may be a secret without saying so: the folder has had only secrets, or a secret's file may have been renamed. */
  #holdsSecrets(edits: readonly Edit[]): boolean {
    const isSecret = ({ name }: LayerId): boolean => this.#table.isSecret(name);
    if (edits.some((edit) => !edit.content && isSecret(edit))) return true;

    // A request for some names does not show the whole folder.
    if (this.#request.names) return false;
    const known = edits.filter((edit) => findProvenance(this.#table, edit)?.isApplied);
    return known.length > 0 && known.every(isSecret);
  }

  #hideIfNew(edit: Edit): Edit {
    const isNew = edit.content !== undefined && !this.#table.isConfig(edit.name);
    return isNew ? { ...edit, secret: edit.secret ?? true } : edit;
  }

  async #decideFile(
    file: Edit,
    { latest, owner, isByHand }: Provenance,
    mayReadSecret: (id: LayerId) => Promise<boolean>,
  ): Promise<Exclude<Fate, 'delete'>> {
    const isForeign = areOtherOwners(owner, this.#request.owner);
    if (!isForeign && !isByHand) return 'write';

    const mayCompare = !latest.secret || (await mayReadSecret(file));
    const isEqual = mayCompare && latest.hash === file.content?.hash;
    if (!isForeign) return isEqual ? 'write' : 'edited';

    const lacksSecrecy = file.secret && !latest.secret;
    return isEqual && !lacksSecrecy ? 'keep' : 'foreign';
  }

  #decideWithoutFile(found: Provenance, origins: ReadonlySet<Origin>): Exclude<Fate, 'write'> {
    const { latest, isApplied, owner, isByHand } = found;
    const isOwn = isApplied && owner === this.#request.owner;
    if (isOwn && (!isByHand || this.#request.overwrite)) return 'delete';
    if (latest.lane !== undefined) return 'keep';
    if (isOwn) return 'unfiled';
    if (this.#request.owner === undefined || areOtherOwners(owner, this.#request.owner)) return 'keep';

    const isCovered = this.#names.has(latest.name) && this.#scopes.has(getScope(latest));
    if (!isApplied) return isCovered ? 'unfiled' : 'keep';
    return isCovered || origins.has(getOrigin(found)) ? 'unclaimed' : 'keep';
  }

  /** Lists from where the layers of the files were last applied. */
  #listOrigins(): Set<Origin> {
    const found = this.#files.flatMap((file) => findProvenance(this.#table, file) ?? []);
    return new Set(found.filter(({ isApplied }) => isApplied).map(getOrigin));
  }

  /** Lists the layers that exist or are offered, and for which the request speaks although it has no file for them. */
  async #listWithoutFile(): Promise<Provenance[]> {
    const { owner, prune } = this.#request;
    if (owner === undefined && !prune) return [];

    const found: Provenance[] = [];
    for (const names of cut(this.#table.listNames(), NAMES_PER_SLICE)) {
      found.push(...names.flatMap((name) => this.#listOfName(name)));
      if (names.length === NAMES_PER_SLICE) await this.#parts.store.pause();
    }
    return found;
  }

  #listOfName(name: string): Provenance[] {
    const table = this.#table;
    const { names } = this.#request;
    if (names && !names.some((pattern) => matches(pattern, name))) return [];

    const layers = [...table.listVersions(name), ...table.listCandidates(name)];
    const lacking = layers.filter((id) => this.#isInScope(id) && !this.#keys.has(toLayerKey(id)));
    const distinct = new Map(lacking.map((id) => [getScope(id), id]));
    return [...distinct.values()].flatMap((id) => findProvenance(table, id) ?? []);
  }

  #isInScope(id: LayerId): boolean {
    const { owner, lane, namespaces } = this.#request;
    if (namespaces && !namespaces.includes(id.ns)) return false;
    if (this.#namespaces.has(id.ns)) return this.#scopes.has(getScope(id));

    // Without an owner, a namespace that has no file may be that of another pipeline.
    return owner !== undefined && id.lane === lane;
  }
}

/** The owner of a layer, or else the `sequence` that it shares with the layers of the same change. */
type Origin = string | number;

const getOrigin = ({ owner, latest }: Provenance): Origin => owner ?? latest.sequence ?? toLayerKey(latest);

const matches = (pattern: string, name: string): boolean =>
  pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern;

function toDrift({ latest, owner }: Provenance, cause: ConfigDrift['cause']): ConfigDrift {
  const { by, for: actsFor } = latest;
  return { ...toConfigLayer(latest), cause, ...omitUndefined({ by, for: actsFor, owner }) };
}

/** Gives an owner the layers that have the texts of its files already, which takes no new version. */
export function planClaims(table: ConfigTable, files: readonly Edit[], owner: string): RequestOp[] {
  return files.flatMap((file) => {
    const head = table.getHead(file);
    const isUnclaimed = head?.applied !== undefined && head.owner !== owner;
    if (!isUnclaimed || head.applied !== file.content?.sourceHash) return [];
    return putRecord(toLiveKey('heads', toLayerKey(file)), { ...head, owner });
  });
}
