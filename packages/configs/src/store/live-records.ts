/** The decoded keys under `LIVE_PREFIX`, and what follows from them. It knows no store and no clock. */
import { utf8Text } from '@muster/base';
import { isOnlyAdopted } from '@muster/contract';
import type { KeyValue } from '@muster/kv';
import { type ChangeProgress, DRY_RUN_PROGRESS, isOpen } from '../progress/progress.ts';
import { applyFuses } from './fuses.ts';
import { getScope, type LayerId, toLayerKey } from './layer-id.ts';
import {
  type ChangeRecord,
  type DryRun,
  decodeRecord,
  endVersions,
  isPromoted,
  type LayerHead,
  type LayerVersion,
  LIVE_PREFIX,
  type Marker,
  OWN_REVISION,
  type Proposal,
  signVersions,
} from './records.ts';

/** What some revisions have moved. */
export type News = {
  /** The keys of the layers that have another promoted version, or whose change has moved. */
  readonly layers: ReadonlySet<string>;
  /** The changes that began or moved. */
  readonly changes: readonly ChangeRecord[];
};

type Stored<T> = { readonly record: T; readonly revision: number; readonly bytes: number };

/** One layer as of the latest revision. */
type Layer = {
  head?: LayerHead | undefined;
  /** The version of a change that is promoted and not yet settled. It goes before the head's. */
  promoted?: LayerVersion | undefined;
  /** Its latest change, with the version that this change has for it. */
  latest?: { readonly id: string; readonly order: number; readonly version: LayerVersion } | undefined;
};

export class LiveRecords {
  marker: Marker | undefined;
  /** The marker's `modRevision`, or 0 if there is none. */
  markerRevision = 0;
  headCount = 0;
  /** Whether a head or a change has named a secret. */
  hasHadSecret = false;
  /** The layers by name and then by `getScope`. */
  readonly names = new Map<string, Map<string, Layer>>();
  readonly proposals = new Map<string, Stored<Proposal>>();
  readonly changes = new Map<string, ChangeRecord>();
  /** The changes that are not done. */
  readonly pending = new Map<string, ChangeRecord>();
  /** The ids of changes whose texts are being written. */
  readonly staging = new Set<string>();
  /** The dry runs that readers are checking, by their ids. */
  readonly dryRuns = new Map<string, DryRun>();
  /** The changes whose records have yet to follow their fuses. */
  readonly outdated = new Map<string, ChangeRecord>();
  /** The fuses that exist, each as `ID/FUSE`. */
  readonly #fuses = new Set<string>();
  readonly #progress = new Map<string, Stored<ChangeProgress>>();
  #promoted: readonly LayerVersion[] = [];
  #unsettledIds = '';
  /** What has been touched since the last `conclude`. */
  #touched = { layers: new Map<string, string>(), changes: new Set<string>() };

  getLayer(id: LayerId): Layer | undefined {
    return this.names.get(id.name)?.get(getScope(id));
  }

  /** Returns the version that was promoted last, which may be a deletion. A name that 1.0.0-rc.3 has only adopted is a plain key, and has none. */
  getPromoted(id: LayerId): LayerVersion | undefined {
    return this.#findPromoted(this.getLayer(id));
  }

  /** Works like `getPromoted`, for all layers of a name. */
  listPromoted(name: string): LayerVersion[] {
    return [...(this.names.get(name)?.values() ?? [])].flatMap((layer) => this.#findPromoted(layer) ?? []);
  }

  #findPromoted(layer: Layer | undefined): LayerVersion | undefined {
    const version = getLastPromoted(layer);
    if (!version || !isOnlyAdopted(version, layer?.head)) return version;

    const layers = [...(this.names.get(version.name)?.values() ?? [])];
    return layers.some((other) => other !== layer && getLastPromoted(other)) ? version : undefined;
  }

  /** Takes a key's new state. A deleted key has the version 0. */
  take({ key, value, version, modRevision: revision }: KeyValue): void {
    const [, kind, id = ''] = /^(\w+)\/?(.*)$/s.exec(utf8Text(key).slice(LIVE_PREFIX.length)) ?? [];
    const record = version === 0 ? undefined : decodeRecord<never>(value);
    const stored = record && { record, revision, bytes: value.length };

    if (kind === 'marker') this.#takeMarker(record, version === 0 ? 0 : revision);
    else if (kind === 'heads') this.#takeHead(id, stored);
    else if (kind === 'changes') this.#takeProposal(id, stored);
    else if (kind === 'progress') this.#takeProgress(id, stored);
    else if (kind === 'fuses') this.#takeFuse(id, record !== undefined);
    else if (kind === 'staging') this.#takeStaging(id, stored);
  }

  /** Call this after the last key of a revision. */
  conclude(): News {
    this.#layOverUnsettled();
    const changes = [...this.#touched.changes].flatMap((id) => this.#joinChange(id) ?? []);

    const layers = new Set(changes.flatMap((change) => change.layers.map(toLayerKey)));
    for (const [key, before] of this.#touched.layers) {
      const layer = this.#findByKey(key);
      if (identifyState(layer) !== before) layers.add(key);
      if (layer && !layer.head && !layer.promoted && !layer.latest) this.#forget(key);
    }

    this.#touched = { layers: new Map(), changes: new Set() };
    return { layers, changes };
  }

  findOpen(id: LayerId): ChangeRecord | undefined {
    const change = this.pending.get(this.getLayer(id)?.latest?.id ?? '');
    return change && isOpen(change.progress) ? change : undefined;
  }

  #takeMarker(marker: Marker | undefined, revision: number): void {
    this.marker = Array.isArray(marker?.unsettled) ? marker : undefined;
    this.markerRevision = revision;
  }

  #takeHead(key: string, stored: Stored<LayerHead> | undefined): void {
    const layer = this.#touch(key);
    const head = stored?.record.kept && toLayerKey(stored.record) === key ? placeHead(stored) : undefined;
    this.headCount += Number(head !== undefined) - Number(layer.head !== undefined);
    layer.head = head;
    this.hasHadSecret ||= head?.current?.secret === true;
  }

  #takeProposal(id: string, stored: Stored<Proposal> | undefined): void {
    for (const version of this.proposals.get(id)?.record.layers ?? []) {
      const layer = this.#touch(toLayerKey(version));
      if (layer.latest?.id === id) layer.latest = undefined;
    }

    this.#touched.changes.add(id);
    if (stored && Array.isArray(stored.record.layers))
      this.proposals.set(id, { ...stored, record: signVersions(stored.record) });
    else this.proposals.delete(id);
    this.hasHadSecret ||= this.proposals.get(id)?.record.layers.some(({ secret }) => secret) === true;
  }

  #takeProgress(id: string, stored: Stored<ChangeProgress> | undefined): void {
    this.#touched.changes.add(id);
    if (stored?.record.plan) this.#progress.set(id, stored);
    else this.#progress.delete(id);
  }

  #takeStaging(id: string, stored: Stored<Partial<Pick<DryRun, 'layers'>>> | undefined): void {
    if (stored) this.staging.add(id);
    else this.staging.delete(id);

    const layers = Array.isArray(stored?.record.layers) ? stored.record.layers : undefined;
    // No layer has the empty state, so the readers of these are told.
    for (const version of layers ?? this.dryRuns.get(id)?.layers ?? [])
      this.#touched.layers.set(toLayerKey(version), '');

    if (stored && layers)
      this.dryRuns.set(id, { id, layers, progress: DRY_RUN_PROGRESS, order: stored.revision });
    else this.dryRuns.delete(id);
  }

  #takeFuse(path: string, exists: boolean): void {
    this.#touched.changes.add(path.slice(0, path.lastIndexOf('/')));
    if (exists) this.#fuses.add(path);
    else this.#fuses.delete(path);
  }

  /** What the servers have found in keys has no progress, and makes no `ChangeRecord`. */
  #joinChange(id: string): ChangeRecord | undefined {
    const proposal = this.proposals.get(id);
    const stored = this.#progress.get(id);
    this.outdated.delete(id);
    if (!proposal || !stored) {
      const dropped = this.pending.get(id);
      this.changes.delete(id);
      this.pending.delete(id);
      return dropped;
    }

    const order = proposal.revision;
    const { hasFuses } = proposal.record;
    const progress = applyFuses(stored.record, (fuse) => !hasFuses || this.#fuses.has(`${id}/${fuse}`));
    const outdated = progress === stored.record ? undefined : stored.record;
    const change = { ...proposal.record, progress, outdated, modRevision: stored.revision, order };
    if (outdated) this.outdated.set(id, change);

    for (const version of change.layers) {
      const layer = this.#touch(toLayerKey(version));
      if (order >= (layer.latest?.order ?? 0)) layer.latest = { id, order, version };
    }

    this.changes.set(id, change);
    if (change.progress.done) this.pending.delete(id);
    else this.pending.set(id, change);
    return change;
  }

  #layOverUnsettled(): void {
    const unsettled = this.marker?.unsettled ?? [];
    const ids = unsettled.map(({ id }) => id).join();
    if (ids === this.#unsettledIds) return;
    this.#unsettledIds = ids;

    for (const version of this.#promoted) this.#touch(toLayerKey(version)).promoted = undefined;
    this.#promoted = this.listUnsettled().filter(isPromoted);
    for (const version of this.#promoted) this.#touch(toLayerKey(version)).promoted = version;
  }

  /** Lists the versions of the changes that have ended and are not yet settled. */
  listUnsettled(): LayerVersion[] {
    return (this.marker?.unsettled ?? []).flatMap((outcome) => {
      const proposal = this.proposals.get(outcome.id)?.record;
      return proposal ? endVersions(proposal, outcome) : [];
    });
  }

  /** Returns a layer that is about to be changed. */
  #touch(key: string): Layer {
    const [scope, name] = splitLayerKey(key);
    const scopes = this.names.get(name) ?? new Map<string, Layer>();
    const layer = scopes.get(scope) ?? {};
    this.names.set(name, scopes.set(scope, layer));
    if (!this.#touched.layers.has(key)) this.#touched.layers.set(key, identifyState(layer));
    return layer;
  }

  #findByKey(key: string): Layer | undefined {
    const [scope, name] = splitLayerKey(key);
    return this.names.get(name)?.get(scope);
  }

  #forget(key: string): void {
    const [scope, name] = splitLayerKey(key);
    const scopes = this.names.get(name);
    scopes?.delete(scope);
    if (scopes?.size === 0) this.names.delete(name);
  }
}

const getLastPromoted = (layer: Layer | undefined) => layer?.promoted ?? layer?.head?.current;

/** A version that was only adopted comes into use when its layer is first published, which 1.0.0-rc.3 may also do by a refused change. */
const identifyState = (layer: Layer | undefined) =>
  `${getLastPromoted(layer)?.version} ${layer?.head?.hasCopies}`;

function splitLayerKey(key: string): [scope: string, name: string] {
  const at = key.indexOf('/');
  return [key.slice(0, at), key.slice(at + 1)];
}

/** A head that was copied from another store names revisions that this store has not reached. */
function placeHead({ record: head, revision }: Stored<LayerHead>): LayerHead {
  const place = (named: number) => (named === OWN_REVISION ? revision : Math.min(named, revision));
  return { ...head, keyRevision: place(head.keyRevision), seenRevision: place(head.seenRevision) };
}
