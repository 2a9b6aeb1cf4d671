import type { ClusterState, SubFrame } from '@muster/contract';
import { closedError } from '../core/errors.ts';
import { Listeners, type Off } from '../core/events.ts';
import { checkEvent } from '../core/options.ts';
import type {
  Attachment,
  Connection,
  FrameOutcome,
  NamedFrame,
  Subscriber,
} from '../transport/connection.ts';

/** The members, leader and term, as the connected member sees them. */
export interface ClusterView extends AsyncDisposable {
  /** This is `undefined` until the first response, and keeps its value while the client is disconnected. */
  readonly state: ClusterState | undefined;
  /** Calls `listener` with each new state of the cluster, until the returned function is called. */
  on(event: 'change', listener: (state: ClusterState) => void): Off;
  /** Stops following the cluster. */
  close(): Promise<void>;
}

export class LiveClusterView implements ClusterView, Subscriber {
  readonly #attachment: Attachment;
  readonly #listeners = new Listeners<ClusterState>();
  readonly #answered: PromiseWithResolvers<void> = Promise.withResolvers();
  /** Resolves with the first response. */
  readonly answered = this.#answered.promise;
  state: ClusterState | undefined;

  constructor(connection: Connection) {
    this.#attachment = connection.attach(this);
  }

  on(event: 'change', listener: (state: ClusterState) => void): Off {
    checkEvent('the cluster', event, 'change');
    return this.#listeners.add(listener);
  }

  async close(): Promise<void> {
    this.closed();
    this.#attachment.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  subscribe(id: string): SubFrame {
    return { t: 'sub', id, sel: { cluster: {} } };
  }

  receive(frame: NamedFrame): FrameOutcome {
    if (frame.t === 'end') return 'again';
    if (frame.t !== 'cluster') return 'ok';
    const { members, leader, term, revision } = frame;
    this.state = { members, leader, term, revision };
    this.#answered.resolve();
    this.#listeners.emit(this.state);
    return 'ok';
  }

  bookmark(): void {}

  detached(): void {}

  closed(): void {
    this.#answered.reject(closedError('the view'));
    this.#listeners.clear();
  }
}
