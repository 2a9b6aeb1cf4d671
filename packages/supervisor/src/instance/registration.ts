import type { AnswerSource } from '@muster/contract';
import { DEADLINES } from '../core/deadlines.ts';
import type { AnswerReporter, Host, InstanceListing, ListingState } from '../core/host.ts';
import type { MainLoop, Task } from '../core/main-loop.ts';
import { type ServiceSpec, speaksHttp } from '../core/service-spec.ts';
import type { Stop } from './stop.ts';

/** Tells the registry of one instance, and says how far the registry has got. No step waits for a registry that refuses connections. */
export class Registrar {
  /** Whether callers may have been sent to the instance. */
  hasOfferedCalls = false;
  /** The entry stays as it is while its instance is `leaving` it to a successor, and while that successor is `starting`. */
  handover: 'leaving' | 'starting' | undefined;

  readonly #loop: MainLoop;
  readonly #host: Host;
  readonly #spec: ServiceSpec;
  readonly #listing: InstanceListing;
  #state: ListingState | undefined;
  #sentAtMs = 0;
  #update: Task | undefined;
  #drain: Task | undefined;
  #removal: Task | undefined;
  #reachability: Task<boolean> | undefined;

  constructor(loop: MainLoop, host: Host, spec: ServiceSpec, id: string) {
    this.#loop = loop;
    this.#host = host;
    this.#spec = spec;
    this.#listing = host.registry.createListing(spec, id);
  }

  /** Whether the registry has accepted or refused the latest state. */
  get isAnswered(): boolean {
    return this.#update?.isDone === true;
  }

  /** Why the registry has refused the latest state. */
  get refusal(): string | undefined {
    return this.#update?.error?.message;
  }

  get isDrained(): boolean {
    return this.handover === 'leaving' || this.#drain?.isDone === true;
  }

  get isRemoved(): boolean {
    return this.handover === 'leaving' || this.#removal?.isDone === true;
  }

  /** Whether the registry refused connections at the drain or the removal. */
  get isRegistryAway(): boolean {
    return this.#reachability?.value === false;
  }

  /** Sends the state if it has changed, or was refused. A reason alone is no change, because it may differ at every check, and every write wakes all callers. */
  publish(state: ListingState): void {
    if (this.handover && state.status === 'starting') return;
    if (this.handover === 'starting') this.handover = undefined;

    const last = this.#state;
    const isSame = last?.status === state.status && last.health === state.health && last.url === state.url;
    const isRetryDue =
      this.refusal !== undefined && this.#loop.hasReached(this.#sentAtMs + DEADLINES.refusedMs);
    if (this.#removal || (isSame && !isRetryDue)) return;

    this.#state = state;
    this.#sentAtMs = this.#loop.nowMs;
    this.#update = this.#loop.track(this.#listing.update(state));
    if (state.status === 'up' && this.#spec.kind === 'server') this.hasOfferedCalls = true;
  }

  /** Lists the instance as `down`. Its removal would otherwise look like a drain, for which no alert fires. */
  publishFailure(reason: string): void {
    const { url, health = 'unknown' } = this.#state ?? {};
    // This reason is news, even if the instance is listed as down for another.
    this.#state = undefined;
    this.publish({ status: 'down', url, health, reason });
  }

  drain({ cause, stopsRegistry, hasSuccessor = false }: Stop): void {
    if (this.handover === 'leaving') return;

    const asksCallers = this.hasOfferedCalls && !stopsRegistry;
    const timeoutMs = asksCallers ? DEADLINES.stopBy[cause].drainMs : 0;
    // The clients of a database connect again at once, and would hold up its stop.
    const refusesCalls = hasSuccessor || !speaksHttp(this.#spec);
    const drained = this.#listing.drain({ timeoutMs, lingerMs: this.#spec.lingerMs, refusesCalls });
    this.#drain = this.#loop.track(drained);
    this.#checkReachability();
  }

  reportAnswers(source: AnswerSource): AnswerReporter | undefined {
    return this.#listing.reportAnswers?.(source);
  }

  announceCut(): void {
    if (this.handover !== 'leaving') void this.#listing.announceCut();
  }

  remove(): void {
    if (this.#removal || this.handover === 'leaving') return;
    this.#removal = this.#loop.track(this.#listing.close());
    this.#checkReachability();
  }

  #checkReachability(): void {
    this.#reachability = this.#loop.track(this.#host.registry.isReachable(this.#spec));
  }
}
