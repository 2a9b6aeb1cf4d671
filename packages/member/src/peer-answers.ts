import { mark, type Slices } from '@muster/base';
import { KvError } from '@muster/contract';
import type { HashKvResult, StateMachine } from '@muster/kv';
import type { Lessor } from './leases/lessor.ts';
import type { LeaderAnswer, LeaderCall } from './requests/member-call-codec.ts';

/**
 * What members ask each other. Leases are the leader's business alone: it confirms that it leads by a read-index round
 * first, so that a deposed one renews nothing (etcd 3.6 does the same). Rounds are shared, so that many renewals cost few.
 */
export class LeaderAnswers {
  readonly #lessor: Lessor;
  readonly #machine: () => StateMachine;
  readonly #learnerReady: (id: bigint) => boolean;
  readonly #applied: () => number;
  readonly #hashKv: (revision: number) => Promise<HashKvResult>;
  readonly #read: (done: (error: KvError | undefined) => void) => void;
  readonly #slices: Slices;
  readonly #gateway: (question: Uint8Array) => Uint8Array | undefined;
  /** Hashes under way, by revision: who asks again because it takes long gets the same one. */
  readonly #hashes = new Map<number, Promise<HashKvResult>>();

  constructor(options: {
    readonly lessor: Lessor;
    readonly machine: () => StateMachine;
    /** Index that the machine stands at. */
    readonly applied: () => number;
    /** Whether a learner has caught up, as this leader sees it. */
    readonly learnerReady: (id: bigint) => boolean;
    readonly hashKv: (revision: number) => Promise<HashKvResult>;
    readonly read: (done: (error: KvError | undefined) => void) => void;
    readonly slices: Slices;
    /** What the gateway here says to one of another member. */
    readonly gateway: (question: Uint8Array) => Uint8Array | undefined;
  }) {
    this.#lessor = options.lessor;
    this.#machine = options.machine;
    this.#applied = options.applied;
    this.#learnerReady = options.learnerReady;
    this.#hashKv = options.hashKv;
    this.#read = options.read;
    this.#slices = options.slices;
    this.#gateway = options.gateway;
  }

  answer(call: LeaderCall, done: (answer: LeaderAnswer) => void): void {
    if (call.type === 'isKnown') {
      return done(this.#isKnown(call.id));
    }
    if (call.type === 'gateway') {
      const answer = this.#gateway(call.question);
      return done(answer ? { type: 'gateway', answer } : { type: 'error', code: 'BAD_REQUEST' });
    }
    if (call.type === 'hashKv') {
      this.#sharedHash(Number(call.id)).then(
        (result) => done({ type: 'hashKv', result }),
        (error: unknown) => done({ type: 'error', code: KvError.from(error).code }),
      );
      return;
    }
    const notLeader = () => done({ type: 'error', code: 'NOT_LEADER' });
    if (!this.#lessor.primary) return notLeader();
    this.#read((error) => {
      if (error) return done({ type: 'error', code: error.code });
      if (!this.#lessor.primary) {
        mark('member: leadership-lost-while-it-was-confirmed');
        return notLeader();
      }
      if (call.type === 'learnerReady')
        return done({ type: 'learnerReady', ready: this.#learnerReady(call.id) });
      if (call.type === 'timeToLive') return this.#timeToLive(call.id, call.keys, done);
      this.#lessor.renew(call.id, (ttlSeconds, failure) =>
        done(failure ? { type: 'error', code: failure.code } : { type: 'keepAlive', ttlSeconds }),
      );
    });
  }

  #sharedHash(revision: number): Promise<HashKvResult> {
    const underWay = this.#hashes.get(revision);
    if (underWay) return underWay;
    const hash = this.#hashKv(revision).finally(() => this.#hashes.delete(revision));
    this.#hashes.set(revision, hash);
    return hash;
  }

  #isKnown(asker: bigint): LeaderAnswer {
    const members = this.#machine().members();
    const member = members.find(({ id }) => id === asker);
    if (member === undefined) return { type: 'isKnown', known: false, index: 0, voters: [] };
    const voters = members.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
    return { type: 'isKnown', known: member.clientUrls.length > 0, index: this.#applied(), voters };
  }

  #timeToLive(id: bigint, withKeys: boolean, done: (answer: LeaderAnswer) => void): void {
    const { leases } = this.#machine();
    const lease = leases.get(id);
    if (!lease) return done({ type: 'timeToLive', ttlSeconds: -1, grantedTtlSeconds: 0, keys: [] });
    const answer = (keys: readonly Uint8Array[]): void =>
      done({
        type: 'timeToLive',
        ttlSeconds: this.#lessor.remainingSeconds(id),
        grantedTtlSeconds: lease.ttlSeconds,
        keys,
      });
    const keys = withKeys ? this.#slices.run(leases.keysInSteps(id)) : [];
    if (keys instanceof Promise) {
      keys.then(answer, (error: unknown) => done({ type: 'error', code: KvError.from(error).code }));
    } else answer(keys);
  }
}
