import { binaryString } from '@muster/base';
import { createConcurrency } from '@muster/kv';
import type { FencedWrite, Hold } from '../../../suites/model/lock-rules.ts';
import type { SimClient } from '../client.ts';
import { type OracleName, Violation } from '../violation.ts';
import type { Place, QueueRecord } from './queue-record.ts';
import type { Recipe } from './recipes.ts';
import { Session } from './session.ts';

const PAUSE_MS = 200;
const CALL_MS = 2500;
const TURN_MS = 8000;
const PATIENCE_MS = 1500;
const TTL_SECONDS = 2;

/** The state shared by all contenders for one lock or election. */
export type Contest = {
  readonly recipe: Recipe;
  readonly record: QueueRecord;
  readonly holds: Hold[];
  readonly writes: FencedWrite[];
};

/** Repeatedly competes for a lock or an election, and then gives up, dies or releases it. */
export class Contender {
  readonly #client: SimClient;
  readonly #number: number;
  readonly #contest: Contest;
  idle = true;

  constructor(client: SimClient, number: number, contest: Contest) {
    this.#client = client;
    this.#number = number;
    this.#contest = contest;
  }

  begin(untilMs: number): void {
    this.#client.later(PAUSE_MS, () => {
      if (this.#client.nowMs >= untilMs) return;
      this.compete(false, () => this.begin(untilMs));
    });
  }

  /** Competes once and tells `done` whether it won. A patient contender neither gives up nor dies. */
  compete(isPatient: boolean, done: (won: boolean) => void): void {
    this.idle = false;
    const over = (won: boolean) => {
      this.idle = true;
      done(won);
    };
    Session.open(this.#client, TTL_SECONDS, (session) => {
      if (!session) return over(false);
      this.#enter(session, isPatient, (place) => {
        if (!place) return session.close(() => over(false));
        const from = this.#client.nowMs;
        this.#hold(session, place, this.#client.prng.int(0, 4), () => {
          this.#checkHold(session, place, from);
          this.#leave(session, place, isPatient, () => over(true));
        });
      });
    });
  }

  #enter(session: Session, isPatient: boolean, done: (place: Place | undefined) => void): void {
    const { recipe } = this.#contest;
    const { prng, cluster } = this.#client;
    const node = this.#client.pickNode();
    const patience = new AbortController();
    const giveUp = () => node.life?.process.run(() => patience.abort());
    if (!isPatient && prng.chance(0.4)) cluster.scheduler.at(prng.exponential(PATIENCE_MS), giveUp);
    this.#client.call(
      node,
      TURN_MS,
      (api) => recipe.enter(createConcurrency(api), session.lease, patience.signal),
      (outcome) => {
        if (outcome.type === 'ok') return done(this.#admitted(session, outcome.value));
        giveUp();
        done(undefined);
      },
    );
  }

  /** Checks that the winner's key has its own lease and was first in the queue. */
  #admitted(
    session: Session,
    answer: { readonly key: Uint8Array; readonly at?: number | undefined },
  ): Place | undefined {
    const { record } = this.#contest;
    const key = binaryString(answer.key);
    const place = record.placeOf(key);
    if (place?.lease !== session.lease) {
      this.#fail(
        'lock',
        `${key} is of lease ${place?.lease}, and lease ${session.lease} was told that it is first`,
      );
      return undefined;
    }
    const isFirst = answer.at === undefined ? record.wasFirst(place) : record.firstAt(answer.at) === place;
    if (!isFirst)
      this.#fail('lock', `${key} of revision ${place.createRevision} was told to be first, too early`);
    return place;
  }

  #hold(session: Session, place: Place, acts: number, done: () => void): void {
    const { recipe } = this.#contest;
    const client = this.#client;
    client.cluster.scheduler.at(client.prng.int(5, 150), () => {
      if (acts === 0 || client.nowMs >= session.term.validUntil) return done();
      client.call(
        client.pickNode(),
        CALL_MS,
        (api) => recipe.act(api, place, `${this.#number} ${acts}`),
        (outcome) => {
          if (outcome.type === 'ok' && outcome.value !== undefined) {
            this.#checkAct(place, outcome.value);
          }
          this.#hold(session, place, acts - 1, done);
        },
      );
    });
  }

  /** Checks that a guarded write succeeded only for the first in the queue. */
  #checkAct(place: Place, revision: number): void {
    const { record, writes } = this.#contest;
    writes.push({ revision, token: place.createRevision });
    const first = record.firstAt(revision);
    if (first === place) return;
    this.#fail(
      'lock',
      `${place.key} was let to act at revision ${revision}, where ${first?.key} stood first`,
    );
  }

  /** The place was kept as long as the client could count on its lease. */
  #checkHold(session: Session, place: Place, from: number): void {
    const { record, holds } = this.#contest;
    const to = Math.min(this.#client.nowMs, session.term.validUntil);
    if (from < to) holds.push({ client: this.#number, from, to, token: place.createRevision });
    const endedMs = record.endedMs(place);
    if (endedMs >= to) return;
    const hasLease = this.#client.cluster
      .running()
      .some(({ member }) => member?.machine.leases.has(place.lease));
    this.#fail(
      hasLease ? 'lock' : 'lease',
      `${place.key} was lost ${Math.ceil(to - endedMs)} ms before its lease was over`,
    );
  }

  #leave(session: Session, place: Place, isPatient: boolean, done: () => void): void {
    const { prng } = this.#client;
    if (!isPatient && prng.chance(0.15)) {
      session.abandon();
      return done();
    }
    if (prng.chance(0.3)) return session.close(done);
    this.#client.call(
      this.#client.pickNode(),
      CALL_MS,
      (api) => this.#contest.recipe.leave(createConcurrency(api), place),
      () => session.close(done),
    );
  }

  #fail(oracle: OracleName, text: string): void {
    this.#client.cluster.fail(new Violation(oracle, text));
  }
}
