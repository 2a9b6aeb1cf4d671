/** One selection with all its subscriptions at this server. It is merged once for all of them. */
import { type Clock, setRecent } from '@muster/base';
import { KvError } from '@muster/contract';
import { type LayerSelection, listLayers, toLayerKey } from '../store/layer-id.ts';
import type { Instruction, SelectionView } from './desired-state.ts';
import type { ConfigSource, MergedValue, OpenChange } from './source.ts';
import { createTag, identifyOffer } from './tag.ts';
import { TrialLeases } from './trial-leases.ts';

/** Nearly all readers get one of a few instructions. */
const SHARED_INSTRUCTIONS_MAX = 16;

/** The part of a view that comes from the store. */
type Stored = Omit<SelectionView, 'lapsed'>;

export type SubscriptionListener = {
  /** `next` may have something to tell. */
  onChange(): void;
  /** The value cannot be read, so the subscription has to be closed. */
  onError(error: KvError): void;
};

/** What a topic needs of a `ReaderSubscription`. */
type TopicSubscription = {
  readonly listener: SubscriptionListener | undefined;
  interruptTrial(): void;
  renewTrial(changeId: string): void;
};

export class Topic<Subscription extends TopicSubscription> {
  readonly selection: LayerSelection;
  /** The layers that the selection reads if they exist, each as `toLayerKey` names it. */
  readonly layers: ReadonlySet<string>;
  readonly subscriptions = new Set<Subscription>();
  /** It is absent until the values have been merged for the first time. */
  view: SelectionView | undefined;
  /** Counts the changes that have concerned this selection. */
  changes = 0;
  /** How many of those changes `view` reflects. */
  reflectedChanges = -1;
  /** Resolves when `view` has moved on. It is absent while that is current. */
  loading: Promise<void> | undefined;
  readonly #source: ConfigSource;
  readonly #unsubscribe: () => void;
  readonly #leases: TrialLeases;
  readonly #instructions = new Map<string, Instruction>();

  constructor(clock: Clock, source: ConfigSource, selection: LayerSelection) {
    this.#source = source;
    this.selection = selection;
    this.layers = new Set(listLayers(selection).map(toLayerKey));
    this.#unsubscribe = source.subscribe(selection, () => this.refresh());
    this.#leases = new TrialLeases(clock, () =>
      this.#showLeases((subscription) => subscription.interruptTrial()),
    );
  }

  /** Stops following the store. */
  close(): void {
    this.#unsubscribe();
    this.#leases.track([]);
  }

  /** Notes that a change is being watched, and tells the readers that try it. */
  renewTrial(changeId: string): void {
    if (this.#leases.renew(changeId)) this.#showLeases((subscription) => subscription.renewTrial(changeId));
  }

  /** The length of the values that the topic keeps in memory. */
  get chars(): number {
    return this.view?.promoted.value.json?.length ?? 0;
  }

  /** Brings the view up to date, and then tells the subscriptions. */
  refresh(): void {
    this.changes++;
    if (!this.loading) this.#load();
  }

  /** Returns one object for equal instructions, so that a transport encodes each only once. */
  share(instruction: Instruction): Instruction {
    const key = `${instruction.step} ${instruction.reuse} ${instruction.tag}`;
    const known = this.#instructions.get(key);
    if (known) return known;

    setRecent(this.#instructions, key, instruction, SHARED_INSTRUCTIONS_MAX);
    return instruction;
  }

  #load(): void {
    const { changes } = this;
    this.loading = this.#readView().then(
      (view) => this.#show(view, changes),
      (error) => this.#fail(KvError.from(error), changes),
    );
  }

  /** All merges begin before the first wait, so they are of one revision. */
  async #readView(): Promise<Stored> {
    const { selection } = this;
    const source = this.#source;
    const { revision } = source;
    const changes = source.listOpenChanges(selection);
    const merges = [source.merge(selection), ...changes.map(({ id }) => source.merge(selection, id))];
    const [promoted, ...proposed] = (await Promise.all(merges)) as [MergedValue, ...MergedValue[]];

    const proposals = proposed.map((value, i) => {
      const change = changes[i] as OpenChange;
      return {
        change,
        value,
        tag: createTag(selection, promoted, value),
        offer: identifyOffer(change.id, value),
      };
    });
    return { revision, promoted: { value: promoted, tag: createTag(selection, promoted) }, proposals };
  }

  #show(stored: Stored, changes: number): void {
    const trials = stored.proposals.filter(({ change }) => change.progress.state === 'trial');
    this.#leases.track(trials.map(({ change }) => change.id));
    this.view = { ...stored, lapsed: this.#leases.lapsed };
    this.reflectedChanges = changes;
    this.#instructions.clear();
    this.loading = undefined;
    if (this.changes > changes) this.#load();

    for (const subscription of this.subscriptions) subscription.listener?.onChange();
  }

  #showLeases(note: (subscription: Subscription) => void): void {
    this.view = { ...(this.view as SelectionView), lapsed: this.#leases.lapsed };
    for (const subscription of this.subscriptions) {
      note(subscription);
      subscription.listener?.onChange();
    }
  }

  #fail(error: KvError, changes: number): void {
    this.loading = undefined;
    // A later change may have dropped a text that this load still wanted.
    if (this.changes > changes) return this.#load();

    for (const subscription of this.subscriptions) subscription.listener?.onError(error);
  }

  /** Whether the last load has failed, so that the view is not current and none is coming. */
  get isStale(): boolean {
    return !this.loading && this.reflectedChanges < this.changes;
  }
}
