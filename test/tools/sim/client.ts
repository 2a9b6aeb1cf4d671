import { Prng } from '@muster/base';
import { KvError } from '@muster/contract';
import type { EtcdApi } from '@muster/kv';
import type { SimCluster } from './cluster.ts';
import type { SimNode } from './node.ts';
import { notedApi } from './noted-api.ts';
import { Violation } from './violation.ts';

/** The outcome of a call, as far as the client can know it. */
export type Outcome<T> =
  | { readonly type: 'ok'; readonly value: T }
  /** It had no effect and never will. */
  | { readonly type: 'refused'; readonly error: KvError }
  /** It may have taken effect, or may yet. */
  | { readonly type: 'unknown' };

/** These errors guarantee that the call changed nothing. */
const WITHOUT_EFFECT = new Set<string>([
  'COMPACTED',
  'FUTURE_REVISION',
  'TOO_MANY_REQUESTS',
  'LEARNER_UNSUPPORTED',
]);

/** A client somewhere on the network: its calls take time to arrive, and their answers may be lost with a member. */
export class SimClient {
  readonly cluster: SimCluster;
  readonly name: string;
  readonly prng: Prng;

  /** Each name has its own random stream, so adding or removing a client does not affect the others. */
  constructor(cluster: SimCluster, name: string) {
    this.cluster = cluster;
    this.name = name;
    this.prng = new Prng(`client ${cluster.settings.seed} ${name}`);
  }

  get nowMs(): number {
    return this.cluster.scheduler.now;
  }

  /** A moment that orders events, finer than milliseconds. */
  get moment(): number {
    return this.cluster.scheduler.steps;
  }

  /** Picks a running member, or any member if none runs. */
  pickNode(): SimNode {
    const running = this.cluster.running();
    return this.prng.pick(running.length > 0 ? running : this.cluster.nodes);
  }

  later(meanMs: number, run: () => void): void {
    this.cluster.scheduler.at(1 + this.prng.exponential(meanMs), () => {
      if (!this.cluster.over) run();
    });
  }

  /** Calls a member; `done` comes once, in virtual time, at the latest after `timeoutMs`. */
  call<T>(
    node: SimNode,
    timeoutMs: number,
    invoke: (api: EtcdApi) => Promise<T>,
    done: (outcome: Outcome<T>) => void,
  ): void {
    const { scheduler } = this.cluster;
    let over = false;
    const finish = (outcome: Outcome<T>) => {
      if (over || this.cluster.over) return;
      over = true;
      scheduler.cancel(timeout);
      done(outcome);
    };
    const timeout = scheduler.at(timeoutMs, () => finish({ type: 'unknown' }));
    scheduler.at(this.prng.int(1, 3), () => {
      const { life } = node;
      const { api, process } = life ?? {};
      if (!api || !process || process.dead) {
        scheduler.at(1, () => finish({ type: 'refused', error: new KvError('STOPPED') }));
        return;
      }
      process.run(() => {
        const answer = (outcome: Outcome<T>) => {
          if (!process.dead) scheduler.at(this.prng.int(1, 3), () => finish(outcome));
        };
        process.track(invoke(this.#noted(api, node))).then(
          (value) => answer({ type: 'ok', value }),
          (thrown: unknown) => {
            const error = KvError.from(thrown);
            if (error.code === 'INTERNAL' && !process.dead) this.#failInternal(node, error);
            answer(failed(error));
          },
        );
      });
    });
  }

  /** A member turns an exception during a call into an internal error and goes on, so no other oracle sees it. */
  #failInternal({ id }: SimNode, error: KvError): void {
    const text = `a call of ${this.name} at m${id} threw ${error.cause ?? error}`;
    this.cluster.fail(new Violation('fatal', text, error));
  }

  /** Records calls in the timeline, if that is enabled. */
  #noted(api: EtcdApi, { id }: SimNode): EtcdApi {
    const { timeline, scheduler } = this.cluster;
    if (!timeline.enabled) return api;
    return notedApi(api, (text) => timeline.add(scheduler.now, `${this.name} at m${id}: ${text}`, 'call'));
  }
}

function failed<T>(error: KvError): Outcome<T> {
  return WITHOUT_EFFECT.has(error.code) ? { type: 'refused', error } : { type: 'unknown' };
}
