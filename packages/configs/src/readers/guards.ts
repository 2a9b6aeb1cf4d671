/**
 * Keeps a subscription's permissions under the store's review. A guard is a watch with the client's login that asks for no events.
 * The store ends it as it ends any watch: when the permission or the login is revoked, a scoped token expires, or the member is cut off.
 */
import { toSpan, utf8 } from '@muster/base';
import { formatEpoch, type KvError } from '@muster/contract';
import type { EtcdCallOptions, WatchHandle, WatchResponse } from '@muster/kv';
import { type StoreContext, toCancelError } from '@muster/store-access';

/** Hears that a guard has ended. */
type Holder = (error: KvError) => void;

type Guard = {
  /** Names the token and the keys. */
  readonly id: string;
  readonly holders: Set<Holder>;
  /** Resolves with the reason if the store refuses the watch. */
  readonly refusal: PromiseWithResolvers<KvError | undefined>;
  handle?: WatchHandle;
  /** The store's epoch. It is absent until the watch has begun. */
  epoch?: string;
  /** The store is Muster's, which ends a watch in the same step in which it revokes a permission. */
  isPrompt?: boolean;
};

/** The guards of all subscriptions of a server. Subscriptions with the same token share them. */
export class Guards {
  readonly #context: StoreContext;
  readonly #guards = new Map<string, Guard>();

  constructor(context: StoreContext) {
    this.#context = context;
  }

  /** `scope` is a key, or a prefix that ends with a slash. */
  hold(scope: string, call: EtcdCallOptions, holder: Holder): Guard {
    const id = `${call.token ?? ''} ${scope}`;
    const guard = this.#guards.get(id) ?? this.#open(id, scope, call);
    guard.holders.add(holder);
    return guard;
  }

  release(guard: Guard, holder: Holder): void {
    if (!guard.holders.delete(holder) || guard.holders.size > 0) return;

    this.#forget(guard);
    guard.handle?.cancel();
    guard.refusal.resolve(undefined);
  }

  #open(id: string, scope: string, call: EtcdCallOptions): Guard {
    const guard: Guard = { id, holders: new Set(), refusal: Promise.withResolvers() };
    this.#guards.set(id, guard);

    const span = isPrefix(scope) ? toSpan(scope) : { key: utf8(scope) };
    const sink = (response: WatchResponse) => {
      this.#hear(guard, scope, response);
      return true;
    };
    const context = this.#context;
    guard.handle = context.api.watch(
      { ...span, filters: ['noput', 'nodelete'] },
      sink,
      context.watchCall(call),
    );
    return guard;
  }

  #hear(guard: Guard, scope: string, response: WatchResponse): void {
    const { type, header } = response;
    if (type === 'created') {
      guard.epoch = formatEpoch(header);
      guard.isPrompt = header.epoch !== undefined;
      guard.refusal.resolve(undefined);
    }
    if (type !== 'canceled') return;

    const hasBegun = guard.epoch !== undefined;
    const error = toCancelError(response, guard.epoch ?? formatEpoch(header));
    // A prefix that was denied is remembered while it is held, so that the token's other subscriptions need not try it.
    if (hasBegun || !isPrefix(scope) || error.code !== 'PERMISSION_DENIED') this.#forget(guard);

    guard.refusal.resolve(error);
    if (hasBegun) for (const holder of [...guard.holders]) holder(error);
  }

  #forget(guard: Guard): void {
    if (this.#guards.get(guard.id) === guard) this.#guards.delete(guard.id);
  }
}

/** The guards of one subscription. */
export class GuardedKeys {
  /** Whether a revocation is known to end the guards before any later value arrives. */
  isPrompt = false;
  readonly #guards: Guards;
  readonly #holder: Holder;
  readonly #held = new Set<Guard>();
  readonly #keys = new Set<string>();
  #isReleased = false;

  constructor(guards: Guards, onEnded: Holder) {
    this.#guards = guards;
    this.#holder = (error) => this.#isReleased || onEnded(error);
  }

  covers(keys: readonly string[]): boolean {
    return keys.every((key) => this.#keys.has(key));
  }

  /** Rejects as the store refuses one of the keys. */
  async add(keys: readonly string[], call: EtcdCallOptions): Promise<void> {
    for (const key of keys) if (!this.#keys.has(key)) await this.#addKey(key, call);
  }

  release(): void {
    this.#isReleased = true;
    for (const guard of this.#held) this.#guards.release(guard, this.#holder);
    this.#held.clear();
  }

  /** Tries the widest prefix first, so that a client with thousands of configurations mostly needs one watch. */
  async #addKey(key: string, call: EtcdCallOptions): Promise<void> {
    for (const scope of listScopes(key)) {
      if (this.#isReleased) return;

      const guard = this.#guards.hold(scope, call, this.#holder);
      this.#held.add(guard);
      const refusal = await guard.refusal.promise;
      if (refusal === undefined) {
        this.isPrompt = guard.isPrompt === true;
        this.#keys.add(key);
        return;
      }
      if (scope === key || refusal.code !== 'PERMISSION_DENIED') throw refusal;
    }
  }
}

const isPrefix = (scope: string) => scope.endsWith('/');

/** A deeper folder is rarely granted as a whole. */
const PREFIXES_MAX = 3;

/** Lists a key's folders, the widest first, and then the key itself. */
function listScopes(key: string): string[] {
  const prefixes = [...key.matchAll(/(?<=.)\//g)].map(({ index }) => key.slice(0, index + 1));
  return [...prefixes.slice(0, PREFIXES_MAX), key];
}
