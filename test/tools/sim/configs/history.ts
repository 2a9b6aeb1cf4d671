/** What has happened to each change, as the store's events show it. */
import { utf8Text } from '@muster/base';
import type { ConfigLayer } from '@muster/contract';
import type { Event } from '@muster/kv';
import { type ChangeProgress, isOpen } from '../../../../packages/configs/src/progress/progress.ts';
import type { LayerVersion, Proposal } from '../../../../packages/configs/src/store/records.ts';
import type { SimReader } from './reader.ts';
import type { Poison, World } from './world.ts';

/** Something that a reader has done with the value of a change. */
export type Incident = { readonly reader: SimReader; readonly poison: Poison; readonly atMs: number };

export type ChangeHistory = {
  readonly proposal: Proposal;
  readonly startedAtMs: number;
  /** The store's generation in which the change began. */
  readonly generation: number;
  progress: ChangeProgress | undefined;
  /** The highest step that it has reached. */
  step: number;
  /** When it was first tried or promoted. */
  releasedAtMs: number | undefined;
  promotedAt: { readonly revision: number; readonly generation: number } | undefined;
  /** When its fuse was deleted while it was open. The write that ends it in the usual way may do that too. */
  stoppedAt: { readonly revision: number; readonly generation: number } | undefined;
  /** When a reader last took its value on trial. */
  triedAtMs: number | undefined;
  readonly refusals: Incident[];
  readonly harms: Incident[];
};

export const nameVersion = ({ name, ns, version }: Pick<ConfigLayer, 'name' | 'ns' | 'version'>) =>
  `${name}@${ns} v${version}`;

export class History {
  readonly changes = new Map<string, ChangeHistory>();
  readonly #world: World;
  readonly #byVersion = new Map<string, ChangeHistory>();
  readonly #hashes = new Map<string, string | undefined>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Returns the changes that have made these versions. What was found in a key has none. */
  listChanges(layers: readonly ConfigLayer[]): ChangeHistory[] {
    return layers.flatMap((layer) => this.#byVersion.get(nameVersion(layer)) ?? []);
  }

  findHash(layer: Parameters<typeof nameVersion>[0]): string | undefined {
    return this.#hashes.get(nameVersion(layer));
  }

  /** Returns the change whose progress the event has written, if it is such an event. */
  take({ type, kv }: Event, generation: number): ChangeHistory | undefined {
    const [, kind, id = ''] = /\/live\/(changes|progress|heads|fuses)\/(.*)$/.exec(utf8Text(kv.key)) ?? [];
    if (type === 'delete' && id.endsWith('/open'))
      this.#stop(id.slice(0, -'/open'.length), kv.modRevision, generation);
    if (type !== 'put' || kind === undefined) return undefined;

    const record = JSON.parse(utf8Text(kv.value));
    if (kind === 'heads' && record.current) this.#noteVersion(record.current);
    if (kind === 'changes' && !this.changes.has(id)) this.#begin(record, generation);

    const change = kind === 'progress' ? this.changes.get(id) : undefined;
    if (change) this.#move(change, record, kv.modRevision, generation);
    return change;
  }

  #stop(id: string, revision: number, generation: number): void {
    const change = this.changes.get(id);
    if (!change?.progress || !isOpen(change.progress)) return;

    this.#world.note(`== ${change.proposal.layers.map(nameVersion).join(', ')}: its fuse is deleted`);
    change.stoppedAt = { revision, generation };
  }

  #begin(proposal: Proposal, generation: number): void {
    const unknown = {
      progress: undefined,
      releasedAtMs: undefined,
      promotedAt: undefined,
      stoppedAt: undefined,
      triedAtMs: undefined,
    };
    const change = {
      ...unknown,
      proposal,
      generation,
      startedAtMs: this.#world.nowMs,
      step: 0,
      refusals: [],
      harms: [],
    };
    this.changes.set(proposal.id, change);

    for (const version of proposal.layers) {
      this.#noteVersion(version);
      if (version.revision === undefined) this.#byVersion.set(nameVersion(version), change);
    }
  }

  #move(change: ChangeHistory, progress: ChangeProgress, revision: number, generation: number): void {
    const { state, step, done, reason = '' } = progress;
    const names = progress.trial.flatMap((group) => group.names);
    const layers = change.proposal.layers.map(nameVersion).join(', ');
    this.#world.note(`== ${layers}: ${state} ${step} ${done ? 'done ' : ''}[${names}] ${reason}`);

    const isNewlyPromoted = state === 'promoted' && change.progress?.state !== 'promoted';
    const wasStopped = change.stoppedAt?.generation === generation && change.stoppedAt.revision < revision;
    if (isNewlyPromoted && wasStopped) this.#world.fail('stopped', `${layers} is promoted`);
    if (isNewlyPromoted) change.promotedAt = { revision, generation };
    if (state === 'trial' || state === 'promoted') change.releasedAtMs ??= this.#world.nowMs;
    change.step = Math.max(change.step, step);
    change.progress = progress;
  }

  #noteVersion(version: LayerVersion): void {
    const name = nameVersion(version);
    const isReused = this.#hashes.has(name) && this.#hashes.get(name) !== version.hash;
    if (isReused) this.#world.fail('numbers', `${name} was stored with a second value`);
    this.#hashes.set(name, version.hash);
  }
}
