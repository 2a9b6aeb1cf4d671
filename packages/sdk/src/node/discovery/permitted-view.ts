/** A view drops its instances when the registry takes the permission to look them up away. */
import type { MusterError } from '../../core/errors.ts';
import { Listeners, type Off } from '../../core/events.ts';
import type { Diff, Instance, InternalView, Stale } from '../../services/service-view.ts';
import type { Connection } from '../../transport/connection.ts';

/** The application never gets such a view itself, but one that passes on to it. */
export type InnerView = Omit<InternalView, typeof Symbol.asyncDispose> & {
  /** Why this caller may no longer look the service up. The view is empty meanwhile. `routingChanged` fires at each change. */
  readonly refusal?: MusterError | undefined;
};

/** Whether an error says that the store of `epoch` has taken the permission away. */
export type WithdrawalTest = (error: MusterError, epoch: string) => boolean;

/** An expired login gets another code, and a store that was wiped or restored may only not have its users back yet. */
export function createWithdrawalTest(connection: Connection): WithdrawalTest {
  // The socket closes when its only subscription is refused, so its epoch is noted before.
  let latestEpoch: string | undefined;
  const noteEpoch = () => {
    latestEpoch = connection.link()?.welcome?.epoch ?? latestEpoch;
  };
  noteEpoch();
  connection.onStatus(noteEpoch);
  return ({ code }, epoch) => code === 'PERMISSION_DENIED' && epoch === latestEpoch;
}

/** Shows a live view, but shows nothing from the withdrawal of its permission until that view is current again. */
export class PermittedView implements InnerView {
  readonly routingChanged: InnerView['routingChanged'];
  refusal: MusterError | undefined;
  readonly #live: InnerView;
  readonly #changes = new Listeners<Diff>();

  constructor(live: InnerView, isWithdrawn: WithdrawalTest) {
    this.#live = live;
    this.routingChanged = live.routingChanged;
    live.on('change', (diff) => {
      if (!this.refusal) this.#changes.emit(diff);
    });
    live.on('stale', (stale) => {
      if (!stale) this.#show();
      else if (live.error && isWithdrawn(live.error, live.epoch)) this.#hide(live.error);
    });
  }

  get instances(): readonly Instance[] {
    return this.refusal ? [] : this.#live.instances;
  }

  get all(): readonly Instance[] {
    return this.refusal ? [] : this.#live.all;
  }

  get routing(): InnerView['routing'] {
    return this.refusal ? new Map() : this.#live.routing;
  }

  get stale(): Stale {
    return this.#live.stale;
  }

  get error(): InnerView['error'] {
    return this.#live.error;
  }

  get revision(): number {
    return this.#live.revision;
  }

  get epoch(): string {
    return this.#live.epoch;
  }

  on(event: 'change' | 'stale', listener: (value: never) => void): Off {
    const notify = listener as (value: unknown) => void;
    return event === 'change' ? this.#changes.add(notify) : this.#live.on(event, notify);
  }

  close(): Promise<void> {
    return this.#live.close();
  }

  #hide(refusal: MusterError): void {
    if (this.refusal) return;

    const removed = this.all.map((instance) => ({ instance, reason: 'filtered' as const }));
    this.refusal = refusal;
    this.routingChanged.emit();
    if (removed.length > 0) this.#changes.emit({ added: [], changed: [], removed, revision: this.revision });
  }

  #show(): void {
    if (!this.refusal) return;

    this.refusal = undefined;
    this.routingChanged.emit();
    const { all: added, revision } = this;
    if (added.length > 0) this.#changes.emit({ added, changed: [], removed: [], revision });
  }
}
