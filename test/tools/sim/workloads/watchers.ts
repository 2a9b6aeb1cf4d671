import { binaryString, prefixEnd, utf8 } from '@muster/base';
import { ERRORS, KvError } from '@muster/contract';
import type { WatchHandle, WatchRequest, WatchResponse } from '@muster/kv';
import { SimClient } from '../client.ts';
import type { SimCluster } from '../cluster.ts';
import { isSameState } from '../history.ts';
import type { Life, SimNode } from '../node.ts';
import { Violation } from '../violation.ts';
import type { End, Workload } from '../workload.ts';
import { WatchRules } from './watch-rules.ts';

const LOOK_MS = 150;
const STAYS_MS = 6000;
const ALL = { key: utf8('\0'), rangeEnd: utf8('\0') };

/** One watch at one member. What it is told is checked as it comes. */
class Watch {
  readonly life: Life;
  readonly rules: WatchRules;
  /** The compact revision if the watch was canceled by compaction, and otherwise 0. */
  compactRevision = 0;
  ended = false;
  readonly #client: SimClient;
  readonly #node: SimNode;
  #handle: WatchHandle | undefined;
  #isFull = false;
  #isCreated = false;

  constructor(client: SimClient, node: SimNode, life: Life, request: WatchRequest) {
    this.#client = client;
    this.#node = node;
    this.life = life;
    const { history } = client.cluster;
    this.rules = new WatchRules(history, request, () => life.member?.machine.compactRevision ?? 0);
    life.process.run(() => {
      this.#handle = life.api?.watch(request, (response) => this.#take(response));
    });
  }

  askProgress(): void {
    this.life.process.run(() => this.#handle?.requestProgress());
  }

  cancel(): void {
    this.life.process.run(() => {
      this.#handle?.cancel();
      this.ended = true;
    });
  }

  #take(response: WatchResponse): boolean {
    if (this.life.process.dead) return true;
    if (this.ended) this.#fail(`got ${response.type} after its end`);
    if (this.#isFull && response.type !== 'canceled') this.#fail(`got ${response.type} while it was full`);
    const wrong = this.rules.take(response);
    if (wrong !== undefined) this.#fail(wrong);
    if (response.type === 'created') this.#isCreated = true;
    if (response.type === 'canceled') {
      this.ended = true;
      this.compactRevision = response.compactRevision;
      if (response.compactRevision === 0 && !this.#mayEndWith(response.reason)) this.#fail(response.reason);
    }
    this.#isFull = this.#client.prng.chance(0.15);
    if (this.#isFull) this.#resumeLater();
    return !this.#isFull;
  }

  #mayEndWith(reason: string): boolean {
    // A joining member lets a watch wait for the state, and refuses it if that takes too long.
    if (!this.#isCreated && KvError.fromText(reason)?.row.retryable) return true;
    const { isLearner } = this.life.member ?? {};
    return (
      reason === ERRORS.STOPPED.text || (isLearner === true && reason === ERRORS.LEARNER_UNSUPPORTED.text)
    );
  }

  #resumeLater(): void {
    const { prng, cluster } = this.#client;
    const ms = prng.chance(0.1) ? prng.int(500, 5000) : prng.int(1, 100);
    cluster.scheduler.at(ms, () =>
      this.life.process.run(() => {
        this.#isFull = false;
        this.#handle?.resume();
      }),
    );
  }

  #fail(text: string): void {
    this.#client.cluster.fail(new Violation('watch', `watch at m${this.#node.id}: ${text}`));
  }
}

/** Watches all keys for the whole run, and resumes after the last event whenever its watch ends. */
class Follower {
  readonly #client: SimClient;
  #node: SimNode;
  readonly #request: WatchRequest;
  #watch: Watch | undefined;
  #before = 0;
  next = 1;

  constructor(client: SimClient, node: SimNode) {
    this.#client = client;
    this.#node = node;
    this.#request = { ...ALL, progressNotify: true, prevKv: client.prng.chance(0.5) };
  }

  get events(): number {
    return this.#before + (this.#watch?.rules.events ?? 0);
  }

  look(): void {
    const { roster } = this.#client.cluster;
    // Learners and removed members serve no watches, so move to a voter.
    if (!roster.voters.includes(this.#node.id)) {
      this.#node = this.#client.cluster.node(roster.voters[0] as bigint) ?? this.#node;
    }
    const { life } = this.#node;
    const watch = this.#watch;
    if (watch) this.next = Math.max(watch.rules.next, watch.compactRevision);
    // A paused process would queue this call, and another one at every later check.
    if (!life?.api || !this.#node.member || life.process.paused) return;
    if (watch?.life === life && !watch.ended) {
      if (this.#client.prng.chance(0.2)) watch.askProgress();
      return;
    }
    this.#before = this.events;
    this.#watch = new Watch(this.#client, this.#node, life, { ...this.#request, startRevision: this.next });
  }

  end(): void {
    this.#watch?.cancel();
  }
}

/** A long-lived watcher at each member, plus short-lived ones. All are checked against the store's history. */
export class Watchers implements Workload {
  readonly #cluster: SimCluster;
  readonly #followers: readonly Follower[];
  readonly #visitors: readonly SimClient[];
  #visits = 0;
  #isOver = false;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    const client = new SimClient(cluster, 'followers');
    this.#followers = cluster.nodes.map((node) => new Follower(client, node));
    this.#visitors = Array.from({ length: 4 }, (_, i) => new SimClient(cluster, `visitor ${i}`));
  }

  begin(untilMs: number): void {
    this.#look();
    for (const client of this.#visitors) this.#visit(client, untilMs);
  }

  counts(): Record<string, number> {
    return {
      'watch events': this.#followers.reduce((sum, { events }) => sum + events, 0),
      'short watches': this.#visits,
    };
  }

  /** Nobody watches any more once all have been told everything. */
  settled({ revision }: End): boolean {
    if (!this.#isOver && this.#followers.every(({ next }) => next > revision)) {
      this.#isOver = true;
      for (const follower of this.#followers) follower.end();
    }
    return this.#isOver;
  }

  check({ kvs }: End): void {
    for (const kv of kvs) {
      const known = this.#cluster.history.at(binaryString(kv.key), kv.modRevision);
      if (known && isSameState(known, kv)) continue;
      throw new Violation(
        'linearizability',
        `a read showed a key of ${kv.modRevision} that nobody applied so`,
      );
    }
  }

  #look(): void {
    for (const follower of this.#followers) follower.look();
    this.#cluster.scheduler.at(LOOK_MS, () => {
      if (!this.#cluster.over && !this.#isOver) this.#look();
    });
  }

  #visit(client: SimClient, untilMs: number): void {
    client.later(LOOK_MS, () => {
      if (client.nowMs >= untilMs) return;
      const node = client.pickNode();
      const { life } = node;
      if (!life?.api || life.process.paused) return this.#visit(client, untilMs);
      this.#visits++;
      const watch = new Watch(client, node, life, this.#request(client, node));
      if (client.prng.chance(0.5)) client.later(LOOK_MS, () => watch.askProgress());
      this.#cluster.scheduler.at(client.prng.int(0, STAYS_MS), () => {
        watch.cancel();
        this.#visit(client, untilMs);
      });
    });
  }

  /** Picks a random range and options, starting in the past, in the future or at the compact revision. */
  #request({ prng }: SimClient, { member }: SimNode): WatchRequest {
    const newest = this.#cluster.history.newest;
    const key = utf8(prng.pick(['r', 'once/', 'lease/', 'lock/']));
    const range = prng.pick([ALL, { key, rangeEnd: prefixEnd(key) }, { key: utf8('r0') }]);
    const starts = [0, Math.max(1, newest - prng.int(0, 50)), newest + prng.int(1, 20)];
    return {
      ...range,
      startRevision: prng.pick([...starts, Math.max(1, member?.machine.compactRevision ?? 1)]),
      filters: prng.pick([[], [], ['noput'], ['nodelete']] as const),
      prevKv: prng.chance(0.5),
      progressNotify: prng.chance(0.5),
    };
  }
}
