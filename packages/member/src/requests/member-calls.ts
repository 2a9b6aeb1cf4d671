import { InFlightMap, mark } from '@muster/base';
import { KvError } from '@muster/contract';
import { NONE, type NodeId } from '@muster/raft';
import type { MemberState } from '../state/member-state.ts';
import {
  decodeAnswer,
  decodeCall,
  encodeAnswer,
  encodeCall,
  type MemberAnswer,
  type MemberCall,
} from './member-call-codec.ts';

export type CallDone = (answer: MemberAnswer | undefined, error: KvError | undefined) => void;

type Waiting = {
  readonly call: MemberCall;
  readonly deadlineMs: number;
  readonly done: CallDone;
  /** The member to call. `undefined` means whichever member leads. */
  readonly peer: NodeId | undefined;
  /** The member that the call was last sent to, or NONE while there is no leader. */
  sentTo: NodeId;
  sentMs: number;
};

/** It answers the calls that reach this member. The error `NOT_LEADER` makes the caller try the next leader. */
type Handler = { answer(call: MemberCall, done: (answer: MemberAnswer) => void): void };

/**
 * Calls the leader or a given member. A call to this member is answered locally. All calls are safe to repeat, so they
 * are sent again when the leader changes or no response comes.
 */
export class MemberCalls {
  readonly #member: MemberState;
  readonly #handler: Handler;
  readonly #waiting = new InFlightMap<Waiting>();
  /** The calls of peers that are being answered, by peer and request id. */
  readonly #answering = new Set<string>();
  #lastId: number;

  constructor(member: MemberState, handler: Handler) {
    this.#member = member;
    this.#handler = handler;
    this.#lastId = member.firstRequestId();
  }

  /** The number of calls that wait for a response. */
  get size(): number {
    return this.#waiting.size;
  }

  callLeader(call: MemberCall, timeoutMs: number | undefined, done: CallDone): void {
    if (!this.#member.isServing) return done(undefined, new KvError('STOPPED'));
    this.callPeer(undefined, call, this.#member.timeoutMs(timeoutMs), done);
  }

  /** Fails with `TIMEOUT` if the peer stays silent. The request timeout does not cap `timeoutMs`. */
  callPeer(peer: Waiting['peer'], call: MemberCall, timeoutMs: number, done: CallDone): void {
    const deadlineMs = this.#member.clock.nowMs() + timeoutMs;
    if (this.#waiting.size >= this.#member.limits.forwardedMax)
      return done(undefined, new KvError('TOO_MANY_REQUESTS'));
    const id = ++this.#lastId;
    const waiting: Waiting = { call, deadlineMs, done, peer, sentTo: NONE, sentMs: 0 };
    this.#waiting.set(id, waiting);
    this.#send(id, waiting);
  }

  /** Asks whether a peer's disk refuses writes, or a snapshot of `snapshotBytes`. Without an answer it is taken not to. */
  lacksRoom(peer: NodeId, snapshotBytes: number, done: (lacks: boolean) => void): void {
    const call = { type: 'room', id: BigInt(snapshotBytes) } as const;
    this.callPeer(peer, call, this.#member.options.electionMs, (answer) =>
      done(answer?.type === 'room' && !answer.hasRoom),
    );
  }

  /** Handles a call from a peer. */
  onRequest(from: NodeId, id: number, body: Uint8Array): void {
    const call = decodeCall(body);
    const asked = `${from} ${id}`;
    // A peer repeats a slow call. The response to the first one answers both.
    if (this.#answering.has(asked)) return;
    this.#answering.add(asked);
    const reply = (answer: MemberAnswer) => {
      this.#answering.delete(asked);
      this.#member.options.transport.send(from, { type: 'response', id, body: encodeAnswer(answer) });
    };
    if (!call) reply({ type: 'error', code: 'BAD_REQUEST' });
    else this.#handler.answer(call, reply);
  }

  onResponse(from: NodeId, id: number, body: Uint8Array): void {
    const waiting = this.#waiting.get(id);
    if (!waiting || waiting.sentTo !== from) {
      mark('member: late-answer-of-a-leader-ignored');
      return;
    }
    let answer: MemberAnswer;
    try {
      answer = decodeAnswer(body);
    } catch (error) {
      this.#waiting.delete(id);
      return waiting.done(undefined, KvError.from(error));
    }
    this.#settle(id, waiting, answer);
  }

  /** Sends all calls for the leader again. */
  onLeaderChange(): void {
    for (const [id, waiting] of [...this.#waiting]) {
      if (waiting.peer !== undefined) continue;
      mark('member: call-goes-to-the-next-leader');
      waiting.sentTo = NONE;
      this.#send(id, waiting);
    }
  }

  sweep(nowMs: number): void {
    for (const [id, waiting] of [...this.#waiting]) {
      if (waiting.deadlineMs <= nowMs) {
        this.#waiting.delete(id);
        waiting.done(undefined, new KvError('TIMEOUT'));
      } else if (
        nowMs - waiting.sentMs >= this.#member.limits.readIndexRetryMs &&
        waiting.sentTo !== this.#member.id
      ) {
        this.#send(id, waiting);
      }
    }
  }

  failAll(error: KvError): void {
    for (const [id, waiting] of [...this.#waiting]) {
      this.#waiting.delete(id);
      waiting.done(undefined, error);
    }
  }

  #send(id: number, waiting: Waiting): void {
    const to = waiting.peer ?? this.#member.soft.leader;
    waiting.sentMs = this.#member.clock.nowMs();
    waiting.sentTo = to;
    if (to === NONE) return;
    if (to !== this.#member.id) {
      this.#member.options.transport.send(to, { type: 'request', id, body: encodeCall(waiting.call) });
      return;
    }
    this.#handler.answer(waiting.call, (answer) => {
      if (this.#waiting.get(id) === waiting && waiting.sentTo === this.#member.id)
        this.#settle(id, waiting, answer);
    });
  }

  #settle(id: number, waiting: Waiting, answer: MemberAnswer): void {
    // That member no longer leads. `sweep` or `onLeaderChange` sends the call again.
    if (answer.type === 'error' && (answer.code === 'NOT_LEADER' || answer.code === 'LEADER_CHANGED')) {
      mark('member: asked-one-that-does-not-lead');
      waiting.sentTo = NONE;
      return;
    }
    this.#waiting.delete(id);
    if (answer.type === 'error') waiting.done(undefined, new KvError(answer.code));
    else waiting.done(answer, undefined);
  }
}
