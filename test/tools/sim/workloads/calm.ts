import type { SimCluster } from '../cluster.ts';

/** Measures how long the cluster has been stable: since the first check after the faults, or the last new leader. */
export class Calm {
  readonly #cluster: SimCluster;
  #term = -1;
  #sinceMs = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  lastsMs(): number {
    const { leader, scheduler } = this.#cluster;
    const term = leader?.member?.soft.term ?? 0;
    if (term !== this.#term) this.#sinceMs = scheduler.now;
    this.#term = term;
    return scheduler.now - this.#sinceMs;
  }
}
