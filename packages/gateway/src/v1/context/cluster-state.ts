import { type Timer, waitAtMost } from '@muster/base';
import {
  type ClusterState,
  idToHex,
  isAuthError,
  isRefusal,
  KvError,
  type MemberResource,
} from '@muster/contract';
import type { EtcdCallOptions, MemberInfo } from '@muster/kv';
import { getRevision, type V1Context, type V1Deps } from './context.ts';

export type ClusterListener = {
  /** Returns call options with the listener's current token. */
  call(): EtcdCallOptions;
  onState(state: ClusterState): void;
  /** Called when the listener is not, or no longer, permitted to see the cluster. */
  onRefused(error: KvError): void;
};

type HealthSources = Pick<V1Deps, 'memberHealth' | 'probe'>;

const PROBE_TIMEOUT_MS = 1000;
/** This many listeners are notified at a time, because each has its permission checked first. */
const NOTIFY_BATCH = 64;
/** The next listeners wait no longer for these checks, since one can take its whole timeout without a quorum. */
const CHECKS_WAIT_MS = 50;

/** After polls have failed for this many intervals, listeners are notified that the cluster's state is unknown. */
const UNKNOWN_AFTER_POLLS = 3;

/** Any response counts, because a member that cannot serve is still running. */
async function probeUrl(clientUrl: string): Promise<boolean> {
  try {
    const url = new URL('/livez', clientUrl);
    const response = await fetch(url, { signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) });
    await response.body?.cancel();
    return true;
  } catch {
    return false;
  }
}

/**
 * Polls this member's status, the member list and the other members' health. All listeners share one poll, which runs
 * only while there are any and pauses for `clusterPollMs`. Listeners are notified of changes only.
 */
export class ClusterWatch {
  readonly #context: V1Context;
  readonly #sources: HealthSources;
  /** Maps each listener to the last state it was sent, as JSON. */
  readonly #listeners = new Map<ClusterListener, string>();
  /** Polls use this listener's token if the gateway has no login of its own. Any other token must be left to expire. */
  #lender: ClusterListener | undefined;
  #state: ClusterState | undefined;
  #isNotifying = false;
  #polling: Promise<ClusterState> | undefined;
  #polledAtMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;

  constructor(context: V1Context, sources: HealthSources) {
    this.#context = context;
    this.#sources = sources;
  }

  /** Returns a state that is at most one poll interval old. The caller must already be authorized. */
  async state({ token }: EtcdCallOptions): Promise<ClusterState> {
    const fresh = this.#context.clock.nowMs() - this.#polledAtMs < this.#context.limits.clusterPollMs;
    return this.#state && fresh ? this.#state : this.#poll(token);
  }

  /** Sends `listener` the current state and every change. Returns a function that unsubscribes it. */
  listen(listener: ClusterListener): () => void {
    this.#listeners.set(listener, '');
    void this.#begin(listener);
    this.#schedule();
    return () => this.#leave(listener);
  }

  async #begin(listener: ClusterListener): Promise<void> {
    try {
      if (!(await this.#isPermitted(listener))) return;
      this.#lender = listener;
      const state = await this.state(listener.call());
      await this.#notify(listener, state, JSON.stringify(state));
    } catch {
      // The next poll tries again.
    }
  }

  #leave(listener: ClusterListener): void {
    this.#listeners.delete(listener);
    if (this.#lender === listener) [this.#lender] = this.#listeners.keys();
    if (this.#listeners.size > 0 || !this.#timer) return;
    this.#context.clock.cancel(this.#timer);
    this.#timer = undefined;
  }

  /** Runs before every update: the user may have been deleted, or authentication enabled, in the meantime. */
  async #isPermitted(listener: ClusterListener): Promise<boolean> {
    try {
      await this.#context.api.status(this.#context.leaderlessCall(listener.call()));
      await this.#context.refuseScopedToken(listener.call());
    } catch (thrown) {
      const error = KvError.from(thrown);
      if (!isRefusal(error)) throw error;
      if (this.#listeners.has(listener)) {
        this.#leave(listener);
        listener.onRefused(error);
      }
    }
    return this.#listeners.has(listener);
  }

  #schedule(): void {
    if (this.#timer || this.#listeners.size === 0) return;
    this.#timer = this.#context.clock.schedule(this.#context.limits.clusterPollMs, () => {
      void this.#poll(this.#lender?.call().token)
        .catch((error) => (isRefusal(error) ? this.#borrowToken() : this.#notifyUnknown()))
        // The next poll tries again.
        .catch(() => {})
        .then(() => {
          this.#timer = undefined;
          this.#schedule();
        });
    });
  }

  /** The token of the polls has ended. This takes that of the first listener that is still permitted, and refuses those before. */
  async #borrowToken(): Promise<void> {
    for (const listener of this.#listeners.keys()) {
      if (!(await this.#isPermitted(listener))) continue;
      this.#lender = listener;
      return;
    }
  }

  /** Permissions cannot be checked now, so each listener gets only the members that it knows already. */
  async #notifyUnknown(): Promise<void> {
    const { clock, limits, scheduler } = this.#context;
    let count = 0;
    for (const listener of this.#listeners.keys()) {
      if (++count % NOTIFY_BATCH === 0) await scheduler.yield({ connection: this });
      if (clock.nowMs() - this.#polledAtMs < UNKNOWN_AFTER_POLLS * limits.clusterPollMs) return;
      const told = this.#listeners.get(listener);
      if (!told) continue;
      const known: ClusterState = JSON.parse(told);
      const members = known.members.map((member) => ({
        ...member,
        leader: false,
        health: 'unknown' as const,
      }));
      const state = { ...known, members, leader: null };
      const text = JSON.stringify(state);
      if (text === told) continue;
      this.#listeners.set(listener, text);
      listener.onState(state);
    }
  }

  #poll(token: string | undefined): Promise<ClusterState> {
    this.#polling ??= this.#read(token).finally(() => {
      this.#polling = undefined;
    });
    return this.#polling;
  }

  async #read(token: string | undefined): Promise<ClusterState> {
    const own = this.#context.internalCall();
    try {
      return await this.#readAs(own);
    } catch (thrown) {
      if (token === undefined || !isAuthError(thrown)) throw thrown;
      return this.#readAs({ ...own, token });
    }
  }

  async #readAs(call: EtcdCallOptions): Promise<ClusterState> {
    const { api } = this.#context;
    // The list is read locally, because the members' health matters most when there is no quorum.
    const [status, list] = await Promise.all([
      api.status(call),
      api.memberList({ linearizable: false }, call),
    ]);
    const self = status.header.memberId;
    const members = await Promise.all(list.members.map((m) => this.#describeMember(m, status.leader, self)));
    members.sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : a.id < b.id ? -1 : 1));
    const state: ClusterState = {
      members,
      leader: status.leader === 0n ? null : idToHex(status.leader),
      term: status.raftTerm,
      revision: getRevision(status.header),
    };
    this.#publish(state);
    return state;
  }

  async #describeMember(info: MemberInfo, leader: bigint, self: bigint): Promise<MemberResource> {
    return {
      id: idToHex(info.id),
      name: info.name,
      peerUrls: [...info.peerUrls],
      clientUrls: [...info.clientUrls],
      learner: info.isLearner,
      leader: info.id === leader,
      health: info.id === self ? 'up' : await this.#checkHealth(info),
    };
  }

  async #checkHealth(info: MemberInfo): Promise<MemberResource['health']> {
    const known = this.#sources.memberHealth?.(info.id);
    if (known !== undefined) return known ? 'up' : 'down';
    const url = info.clientUrls[0];
    if (url === undefined) return 'unknown';
    return ((await this.#sources.probe?.(url)) ?? (await probeUrl(url))) ? 'up' : 'down';
  }

  #publish(state: ClusterState): void {
    this.#polledAtMs = this.#context.clock.nowMs();
    // A notification is dropped if the state changes during its permission check, which an equal state must not cause.
    if (JSON.stringify(state) !== JSON.stringify(this.#state)) this.#state = state;
    if (!this.#isNotifying) void this.#notifyAll();
  }

  /** Gives each listener the state that is the newest when it is notified. */
  async #notifyAll(): Promise<void> {
    this.#isNotifying = true;
    for (let first: ClusterState | undefined; first !== this.#state;) {
      first = this.#state;
      const listeners = [...this.#listeners.keys()];
      for (let at = 0; at < listeners.length; at += NOTIFY_BATCH) {
        if (at > 0) await this.#context.scheduler.yield({ connection: this });
        const state = this.#state as ClusterState;
        const text = JSON.stringify(state);
        const some = listeners
          .slice(at, at + NOTIFY_BATCH)
          .filter((listener) => this.#listeners.has(listener));
        // If the permission cannot be checked now, the next poll tries again.
        const checks = Promise.allSettled(some.map((listener) => this.#notify(listener, state, text)));
        await waitAtMost(this.#context.clock, CHECKS_WAIT_MS, checks);
      }
    }
    this.#isNotifying = false;
  }

  async #notify(listener: ClusterListener, state: ClusterState, text: string): Promise<void> {
    if (this.#listeners.get(listener) === text || !(await this.#isPermitted(listener))) return;
    if (this.#state !== state || this.#listeners.get(listener) === text) return;
    this.#listeners.set(listener, text);
    listener.onState(state);
  }
}
