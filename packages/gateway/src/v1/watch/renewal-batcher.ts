import type { Timer } from '@muster/base';
import type { EtcdCallOptions } from '@muster/kv';
import type { V1Context, V1Deps } from '../context/context.ts';
import { renewLeases } from '../routes/leases.ts';

const LINGER_MS_MAX = 250;
/** Starting more renewals than this at once would block the event loop. */
const BATCH_MAX = 128;

/**
 * Starts the renewals of many sockets together. They then share one call to the leader, and their clients, which are answered
 * together, send their next renewals together. Each keeps its own token and limits.
 */
export class RenewalBatcher {
  readonly #context: V1Context;
  readonly #rate: V1Deps['rate'];
  readonly #waiting: (() => void)[] = [];
  #flushedMs = Number.NEGATIVE_INFINITY;
  #due: { readonly atMs: number; readonly timer: Timer } | undefined;

  constructor(context: V1Context, rate: V1Deps['rate']) {
    this.#context = context;
    this.#rate = rate;
  }

  /** Works like `renewLeases`. `lingerMs` counts from the previous batch, so a quiet server holds nothing back. */
  renew(ids: readonly string[], lingerMs: number, call: EtcdCallOptions): ReturnType<typeof renewLeases> {
    const { clock } = this.#context;
    this.#rate?.take({ address: call.source, token: call.token }, '/v1/leases/keepalive');
    return new Promise((resolve) => {
      this.#waiting.push(() => resolve(renewLeases(this.#context, ids, call)));
      const atMs = this.#flushedMs + Math.min(lingerMs, LINGER_MS_MAX);
      const leftMs = Math.floor(atMs - clock.nowMs());
      if (leftMs <= 0 || this.#waiting.length === BATCH_MAX) return this.#flush();
      if (this.#due && this.#due.atMs <= atMs) return;
      if (this.#due) clock.cancel(this.#due.timer);
      this.#due = { atMs, timer: clock.schedule(leftMs, () => this.#flush()) };
    });
  }

  #flush(): void {
    const { clock } = this.#context;
    if (this.#due) clock.cancel(this.#due.timer);
    this.#due = undefined;
    this.#flushedMs = clock.nowMs();
    for (const start of this.#waiting.splice(0)) start();
  }
}
