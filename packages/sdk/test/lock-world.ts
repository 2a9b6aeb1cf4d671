/**
 * Simulates processes that compete for one lock in virtual time. Their clocks drift, they pause for longer than the
 * ttl, and messages are lost, delayed or duplicated. A checker knows the true time and what each process believes.
 */
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { type LockAction, type LockEntry, type LockEvent, LockSession } from '../src/locks/lock-session.ts';

const TTL_MS = 2_000;
const RESEND_MS = 300;

export type WorldOptions = {
  readonly seed: number;
  readonly processes: number;
  readonly handOvers: number;
  /** The size of the semaphore, if the lock is one. */
  readonly places?: number;
  /** Plants a common bug: the lease counts from the renewal's response instead of its request. */
  readonly countsFromAnswer?: boolean;
};

export type Tally = {
  readonly wrong: string[];
  holds: number;
  /** Pauses after which a process found that it had lost the lock. */
  lostInPauses: number;
  writes: number;
  /** The number of late writes that the fence rejected. */
  refused: number;
};

type Key = { readonly createRevision: number; readonly lease: number };

/** Models the registry's keys and leases for one lock. Its clock is the true time. */
class Registry {
  readonly #clock: ManualClock;
  readonly #leases = new Map<number, number>();
  readonly #keys = new Map<string, Key>();
  #watchers: { readonly isOver: () => boolean; readonly tell: () => void }[] = [];
  #revision = 1;

  constructor(clock: ManualClock) {
    this.#clock = clock;
  }

  /** Grants or renews a lease. Returns false if the lease has expired. */
  keep(lease: number, isNew: boolean): boolean {
    if (!isNew && !this.#leases.has(lease)) return false;
    const endsAt = this.#clock.nowMs() + TTL_MS;
    this.#leases.set(lease, endsAt);
    this.#clock.schedule(TTL_MS, () => this.#leases.get(lease) === endsAt && this.revoke(lease));
    return true;
  }

  revoke(lease: number): void {
    this.#leases.delete(lease);
    for (const [name, key] of this.#keys) if (key.lease === lease) this.#keys.delete(name);
    this.#changed();
  }

  enter(lease: number): { readonly createRevision: number; readonly isAlone: boolean } | undefined {
    const key = this.#put(`queue/${lease}`, lease);
    return key && { createRevision: key.createRevision, isAlone: this.#queue().length === 1 };
  }

  look(lease: number, createRevision: number): { readonly isThere: boolean; readonly before?: LockEntry } {
    const older = this.#queue().filter((standing) => standing.createRevision < createRevision);
    const before = older.sort((a, b) => b.createRevision - a.createRevision)[0];
    return { isThere: this.#keys.has(`queue/${lease}`), ...(before && { before }) };
  }

  takePlace(lease: number, places: number): { readonly fence: number; readonly place: number } | undefined {
    for (let place = 0; place < places; place++) {
      const name = `places/${place}`;
      const had = this.#keys.get(name);
      if (had && had.lease !== lease) continue;
      if (!had && !this.#keys.delete(`queue/${lease}`)) return undefined;
      const key = this.#put(name, lease);
      this.#changed();
      return key && { fence: key.createRevision, place };
    }
    return undefined;
  }

  until(isOver: () => boolean, tell: () => void): void {
    this.#watchers.push({ isOver, tell });
    this.#changed();
  }

  has({ key, createRevision }: LockEntry): boolean {
    return this.#keys.get(key)?.createRevision === createRevision;
  }

  hasRoom(places: number): boolean {
    return [...this.#keys.keys()].filter((key) => key.startsWith('places/')).length < places;
  }

  #put(name: string, lease: number): Key | undefined {
    if (!this.#leases.has(lease)) return undefined;
    const key = this.#keys.get(name) ?? { createRevision: ++this.#revision, lease };
    this.#keys.set(name, key);
    return key;
  }

  #queue(): LockEntry[] {
    return [...this.#keys]
      .filter(([key]) => key.startsWith('queue/'))
      .map(([key, { createRevision }]) => ({ key, createRevision }));
  }

  #changed(): void {
    const over = this.#watchers.filter(({ isOver }) => isOver());
    this.#watchers = this.#watchers.filter((watcher) => !over.includes(watcher));
    for (const { tell } of over) tell();
  }
}

/** Models a process. It does nothing while paused, and then receives all pending messages at once. */
class Process {
  readonly name: string;
  readonly #world: World;
  readonly #rate: number;
  #isPaused = false;
  #inbox: (() => void)[] = [];
  #session: LockSession | undefined;
  #lease = 0;
  #held: { readonly fence: number; readonly place: number } | undefined;

  constructor(name: string, world: World) {
    this.name = name;
    this.#world = world;
    this.#rate = 0.96 + 0.08 * world.prng.float();
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Returns the lock that the process believes it holds right now. */
  get held(): { readonly fence: number; readonly place: number } | undefined {
    this.#tell({ type: 'time' });
    return this.#held;
  }

  begin(): void {
    const { world, lease } = { world: this.#world, lease: this.#world.nextLease() };
    const sentAtMs = this.#nowMs();
    this.#lease = lease;
    this.#session = undefined;
    this.#ask(
      () => world.registry.keep(lease, true),
      () => {
        const from = world.options.countsFromAnswer ? this.#nowMs() : sentAtMs;
        const hasPlaces = world.options.places !== undefined;
        this.#session = new LockSession({ ttlMs: TTL_MS, sentAtMs: from, hasPlaces });
        this.#renewLater(lease, this.#session);
        this.#ask(
          () => world.registry.enter(lease),
          (entered) => (entered ? this.#tell({ type: 'entered', ...entered }) : this.#tell({ type: 'left' })),
        );
      },
    );
  }

  pause(forMs: number): void {
    this.#isPaused = true;
    this.#world.clock.schedule(forMs, () => {
      this.#isPaused = false;
      const had = this.#held !== undefined;
      // Responses may be read before or after timers run.
      const inbox = this.#world.prng.shuffle(this.#inbox);
      this.#inbox = [];
      for (const run of inbox) {
        this.#receive(run);
        this.#world.checkExclusion();
      }
      this.#world.checkExclusion();
      if (had && !this.#held) this.#world.tally.lostInPauses++;
    });
  }

  #mayPause(): void {
    const { prng } = this.#world;
    if (prng.chance(0.05)) this.pause(prng.int(10, 3 * TTL_MS));
  }

  #nowMs(): number {
    return this.#world.clock.nowMs() * this.#rate;
  }

  #receive(run: () => void): void {
    if (this.#isPaused) this.#inbox.push(run);
    else run();
  }

  #after(ownMs: number, run: () => void): void {
    this.#world.clock.schedule(Math.max(0, ownMs) / this.#rate, () => this.#receive(run));
  }

  /** Retries until a response arrives, so the registry may apply the request twice. */
  #ask<T>(act: () => T, onAnswer: (answer: T) => void): void {
    let isAnswered = false;
    const send = () => {
      if (isAnswered) return;
      this.#world.deliver(() => {
        const answer = act();
        this.#world.deliver(() =>
          this.#receive(() => {
            if (isAnswered) return;
            isAnswered = true;
            onAnswer(answer);
          }),
        );
      });
      this.#after(RESEND_MS, send);
    };
    send();
  }

  #renewLater(lease: number, session: LockSession): void {
    const { registry, options } = this.#world;
    this.#after(session.lease.renewAtMs - this.#nowMs(), () => {
      if (session.lease.lost) return;
      const sentAtMs = this.#nowMs();
      this.#world.deliver(() => {
        if (!registry.keep(lease, false)) return;
        this.#world.deliver(() =>
          this.#receive(() =>
            session.lease.confirmed(options.countsFromAnswer ? this.#nowMs() : sentAtMs, TTL_MS),
          ),
        );
      });
      if (this.#held) this.#mayPause();
      this.#after(TTL_MS / 10, () => this.#renewLater(lease, session));
    });
  }

  #tell(event: LockEvent): void {
    const session = this.#session;
    for (const action of session?.next(event, this.#nowMs()) ?? []) this.#carryOut(action, session);
  }

  #carryOut(action: LockAction, session: LockSession | undefined): void {
    const { registry, options } = this.#world;
    const { places = 0 } = options;
    const lease = this.#lease;
    const tell = (event: LockEvent) => session === this.#session && this.#tell(event);
    const moved = () => this.#world.deliver(() => this.#receive(() => tell({ type: 'moved' })), true);
    switch (action.type) {
      case 'look':
        return this.#ask(
          () => registry.look(lease, action.createRevision),
          ({ isThere, before }) => tell({ type: 'looked', isThere, before }),
        );
      case 'takePlace':
        return this.#ask(
          () => registry.takePlace(lease, places),
          (taken) => tell(taken ? { type: 'taken', ...taken } : { type: 'full' }),
        );
      case 'awaitLeaving':
        return registry.until(() => !registry.has(action.of), moved);
      case 'awaitPlace':
        return registry.until(() => registry.hasRoom(places), moved);
      case 'hold':
        this.#held = action;
        this.#world.onHold(this, action);
        this.#work(this.#world.prng.int(1, 4));
        return;
      case 'lose':
        this.#held = undefined;
        // The holder's function sees the signal and returns.
        return this.#after(0, () => tell({ type: 'left' }));
      case 'revoke':
        this.#ask(
          () => registry.revoke(lease),
          () => {},
        );
        return this.#after(this.#world.prng.int(0, 50), () => this.begin());
    }
  }

  /** Writes repeatedly, checking before each write that the lock is still held. */
  #work(left: number): void {
    const { prng } = this.#world;
    const { held } = this;
    if (!held) return;
    if (left === 0) return this.#tell({ type: 'left' });
    this.#world.write(held);
    this.#mayPause();
    this.#after(prng.chance(0.05) ? prng.int(10, 2 * TTL_MS) : prng.int(1, 10), () => this.#work(left - 1));
  }
}

class World {
  readonly options: WorldOptions;
  readonly clock = new ManualClock();
  readonly prng: Prng;
  readonly registry = new Registry(this.clock);
  readonly tally: Tally = { wrong: [], holds: 0, lostInPauses: 0, writes: 0, refused: 0 };
  readonly #processes: Process[];
  /** For each place, the largest fence that has written and the last fence that was issued. */
  readonly #written = new Map<number, number>();
  readonly #given = new Map<number, number>();
  #leases = 0;

  constructor(options: WorldOptions) {
    this.options = options;
    this.prng = new Prng(options.seed);
    this.#processes = Array.from({ length: options.processes }, (_, i) => new Process(`p${i}`, this));
  }

  run(): Tally {
    for (const process of this.#processes) process.begin();
    const { tally, options } = this;
    while (tally.holds < options.handOvers && tally.wrong.length === 0) {
      const { holds } = tally;
      this.clock.advance(60_000);
      if (tally.holds === holds) tally.wrong.push('nobody got the lock for a minute');
    }
    return tally;
  }

  nextLease(): number {
    return ++this.#leases;
  }

  /** Watch events always arrive eventually. Other messages may be lost or duplicated. */
  deliver(message: () => void, isCertain = false): void {
    const { prng, clock } = this;
    const delayMs = () => prng.exponential(prng.chance(0.02) ? 300 : 3);
    if (isCertain || !prng.chance(0.03)) clock.schedule(delayMs(), message);
    if (!isCertain && prng.chance(0.02)) clock.schedule(delayMs(), message);
  }

  onHold(process: Process, { fence, place }: { readonly fence: number; readonly place: number }): void {
    this.tally.holds++;
    const last = this.#given.get(place) ?? 0;
    if (fence <= last) this.tally.wrong.push(`${process.name} got fence ${fence} after ${last}`);
    this.#given.set(place, fence);
    this.checkExclusion();
  }

  /** Checks all running processes at one instant. A paused process is checked once it has handled its first input. */
  checkExclusion(): void {
    const holders = this.#processes.filter((process) => !process.isPaused && process.held);
    const places = new Set(holders.map(({ held }) => held?.place));
    if (places.size === holders.length) return;
    this.tally.wrong.push(
      `at ${Math.round(this.clock.nowMs())} ms ${holders.map(({ name }) => name).join(' and ')} hold it`,
    );
  }

  /** Sends a write after the holder's check. It may arrive much later. */
  write({ fence, place }: { readonly fence: number; readonly place: number }): void {
    const delayMs = this.prng.exponential(this.prng.chance(0.02) ? TTL_MS : 2);
    this.clock.schedule(delayMs, () => {
      const largest = this.#written.get(place) ?? 0;
      if (fence < largest) this.tally.refused++;
      else this.tally.writes++;
      this.#written.set(place, Math.max(fence, largest));
    });
  }
}

export const runLockWorld = (options: WorldOptions): Tally => new World(options).run();
