import type { ClusterState } from '@muster/contract';
import type { ClusterListener, ClusterWatch } from '../context/cluster-state.ts';

/**
 * Stands in for a `Feed` to send the members and the leader. Under backpressure only the latest state is kept. It has no
 * position in the store's history, and is no caller of any service.
 */
export class ClusterFeed {
  readonly delivered = undefined;
  readonly lagging = false;
  readonly mayHaveView = false;
  readonly #cluster: ClusterWatch;
  readonly #sink: { readonly hasRoom: boolean };
  readonly #listener: ClusterListener;
  #stop: (() => void) | undefined;
  #waiting: ClusterState | undefined;

  constructor(cluster: ClusterWatch, sink: { readonly hasRoom: boolean }, listener: ClusterListener) {
    this.#cluster = cluster;
    this.#sink = sink;
    this.#listener = listener;
  }

  start(): void {
    this.#stop = this.#cluster.listen({
      ...this.#listener,
      onState: (state) => {
        this.#waiting = state;
        this.pump();
      },
    });
  }

  pump(): void {
    const state = this.#waiting;
    if (!state || !this.#sink.hasRoom) return;
    this.#waiting = undefined;
    this.#listener.onState(state);
  }

  async isDenied(): Promise<boolean> {
    return false;
  }

  requestProgress(): void {}

  close(): void {
    this.#stop?.();
    this.#waiting = undefined;
  }
}
