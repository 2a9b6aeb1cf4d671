/** What the registry has told the caller. It is read from the frames on the socket, so no check has to ask the caller what it knows. */
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '@muster/base';
import type { Instance, ServerFrame, ServiceEvent } from '@muster/contract';

export class Knowledge {
  /** The registrations that the caller was last told of, by id. */
  readonly listed = new Map<string, Instance>();
  /** The ids that the caller has seen as up, each with the login that it had then. */
  readonly known = new Map<string, string | undefined>();
  /** The logins of all registrations that the caller has seen. */
  readonly seenLogins = new Set<string | undefined>();
  /** The times at which the caller was told of revoked logins. */
  readonly revokedAtMs = new Map<string | undefined, number>();
  /** The times at which the caller saw ids deregister. */
  readonly deregisteredAtMs = new Map<string, number>();
  /** By URL, when the caller saw an instance expire, and when its lease ended. A wipe removes an instance before its lease ends. */
  readonly expiries = new Map<string | undefined, { readonly atMs: number; readonly leaseEndMs: number }>();
  /** The times at which the caller was told of a new registration of an id, which may be a new process. */
  readonly renewedAtMs = new Map<string, number>();
  /** The times at which ids were removed that a wiped store had listed again unchanged. */
  readonly relistedRemovedAtMs = new Map<string, number>();
  /** When the store that had listed the instances refused the caller, and when the caller got a list again. */
  refused = { fromMs: Number.NEGATIVE_INFINITY, toMs: Number.NEGATIVE_INFINITY };
  /** The time at which the caller last heard that its subscription has ended. */
  endedAtMs = Number.NEGATIVE_INFINITY;
  /** Whether the caller's latest socket was welcomed, and has had no answer to its subscription yet. */
  awaitsList = false;
  readonly #clock: Clock;
  /** The store of the caller's latest socket, and the store of its list. */
  readonly #epochs = { socket: '', list: '' };
  /** The ids that a wiped store has listed again unchanged. A view reports no change for those, so only their removal shows that they are new. */
  readonly #relisted = new Set<string>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get listedUrls(): (string | undefined)[] {
    return [...this.listed.values()].map(({ url }) => url);
  }

  receive(frame: ServerFrame): void {
    if (frame.t === 'welcome') {
      this.#epochs.socket = frame.epoch;
      this.awaitsList = true;
    }
    if (frame.t === 'subd' && frame.mode === 'resume') this.#onSubscribed();
    if (frame.t === 'snap') this.#onSnapshot(frame.items as readonly Instance[]);
    if (frame.t === 'end') this.#onEnd(frame.problem?.status);

    if (frame.t === 'routing')
      for (const loginId of frame.services[0]?.revoked?.logins ?? [])
        if (!this.revokedAtMs.has(loginId)) this.revokedAtMs.set(loginId, this.#clock.nowMs());

    if (frame.t === 'ev')
      for (const event of frame.events as readonly ServiceEvent[])
        if (event.type === 'put') this.#put(event.instance);
        else this.#remove(event.id, false);
  }

  #onSubscribed(): void {
    this.awaitsList = false;
    if (this.refused.toMs !== Number.POSITIVE_INFINITY) return;

    this.refused.toMs = this.#clock.nowMs();
    for (const instance of this.listed.values()) this.#put(instance);
  }

  #onSnapshot(instances: readonly Instance[]): void {
    const isWiped = this.#epochs.list !== this.#epochs.socket;
    this.#epochs.list = this.#epochs.socket;
    for (const id of this.listed.keys())
      if (!instances.some((instance) => instance.id === id)) this.#remove(id, isWiped);

    for (const instance of instances) {
      const before = this.listed.get(instance.id);
      if (before && isSameDocument(before, instance)) this.#relisted.add(instance.id);
      else this.#put(instance);
    }
    this.#onSubscribed();
  }

  #onEnd(status: number | undefined): void {
    const nowMs = this.#clock.nowMs();
    this.endedAtMs = nowMs;
    this.awaitsList = false;
    if (status !== 403 || this.#epochs.socket !== this.#epochs.list || this.refused.toMs > nowMs) return;

    this.refused = { fromMs: nowMs, toMs: Number.POSITIVE_INFINITY };
    this.known.clear();
  }

  #put(instance: Instance): void {
    const { id, status, loginId } = instance;
    this.listed.set(id, instance);
    this.renewedAtMs.set(id, this.#clock.nowMs());
    this.#relisted.delete(id);
    this.seenLogins.add(loginId);
    if (status === 'up') this.known.set(id, loginId);
  }

  #remove(id: string, isWiped: boolean): void {
    const instance = this.listed.get(id);
    if (!instance) return;

    const atMs = this.#clock.nowMs();
    const leaseLeftMs = isWiped ? (instance.ttl as number) * 1000 : 0;
    this.listed.delete(id);
    if (this.#relisted.delete(id)) this.relistedRemovedAtMs.set(id, atMs);
    if (instance.status === 'draining') this.deregisteredAtMs.set(id, atMs);
    else this.expiries.set(instance.url, { atMs, leaseEndMs: atMs + leaseLeftMs });
  }
}

const NO_REVISIONS = { createRevision: 0, modRevision: 0 };
const isSameDocument = (a: Instance, b: Instance) =>
  isDeepStrictEqual({ ...a, ...NO_REVISIONS }, { ...b, ...NO_REVISIONS });
