/** Decides when a drain may end a TCP connection. A connection on which something is owed stays for as long as its instance does. */
import { STREAMS_MS } from '@muster/calls';

/** An answer may pause. It counts as whole after a silence of this length, unless its protocol marks its end. */
const WHOLE_ANSWER_MS = 3_000;
/** A connection whose protocol marks the end of an answer is idle after a silence of this length. */
const IDLE_MS = 1_000;
/** A busy connection of such a protocol waits for a pause, in which it loses no request, until this long after the drain began. */
const RESTLESS_MS = STREAMS_MS + 1_000;
/** A silence of this length separates two messages. A draining connection is also examined this often. */
export const PAUSE_MS = 100;

/** What the bytes tell about a connection. */
export type Activity = {
  /** How long the drain has lasted. */
  readonly drainMs: number;
  /** How long the instance has sent nothing although the client was ready to read. */
  readonly silentMs: number;
  /** Whether the instance has spoken last, and is not known to be in the middle of an answer or a transaction. */
  readonly isAnswered: boolean;
  /** How long the latest request or the latest answer has flowed, whichever is longer. */
  readonly flowMs: number;
  /** Whether the protocol shows where an answer ends, so that no silence has to prove that. */
  readonly marksEnds: boolean;
};

/** Whether a request lacks its answer, or an answer may lack its end. */
export function isOwed({ isAnswered, marksEnds, silentMs }: Activity): boolean {
  return !isAnswered || (!marksEnds && silentMs < WHOLE_ANSWER_MS);
}

/** Whether the connection can end now, before its client's next request. */
export function isQuiet(activity: Activity): boolean {
  const { drainMs, silentMs } = activity;
  if (isOwed(activity)) return false;
  return drainMs >= RESTLESS_MS || silentMs >= (drainMs < STREAMS_MS ? IDLE_MS : PAUSE_MS);
}

/**
 * Whether the client's next bytes are refused, so that a connection that is never quiet ends too. A client that alternates with its
 * instance has got its whole answer when it asks again. Bytes that keep flowing are an upload or a download, and go on.
 */
export function refusesRequest({ drainMs, isAnswered, flowMs, marksEnds }: Activity): boolean {
  if (!isAnswered) return false;
  return marksEnds ? drainMs >= RESTLESS_MS : drainMs >= STREAMS_MS && flowMs < PAUSE_MS;
}

/** PostgreSQL ends each answer with these bytes and a status, which is `I` outside a transaction ("ReadyForQuery" in its protocol). */
const READY_FOR_QUERY = Buffer.from('Z\0\0\0\x05I');
/** It sends notifications, notices and changed parameters without having been asked. */
const UNASKED_TYPES = Buffer.from('ANS');
/** Redis confirms a subscription in this way. The messages that follow are no parts of an answer. */
const SUBSCRIBED = /^[*>]3\r\n\$(?:9\r\n|10\r\n[ps])subscribe\r\n/;
const SUBSCRIBED_BYTES_MAX = 21;

/** Follows who has spoken on a connection, and when. */
export class Conversation {
  /** A client that has not spoken yet awaits no answer. */
  #isAnswered = true;
  #isPostgres = false;
  #isSubscribed = false;
  #speaker: 'client' | 'instance' | undefined;
  #flowBeganAtMs = 0;
  readonly #flowMs = { client: 0, instance: 0 };
  #silentSinceMs: number;

  constructor(nowMs: number) {
    this.#silentSinceMs = nowMs;
  }

  hearClient(nowMs: number): void {
    this.#isAnswered = false;
    this.#noteFlow('client', nowMs);
  }

  hearInstance(chunk: Buffer, nowMs: number): void {
    const isReady = READY_FOR_QUERY.every((byte, i) => chunk.at(i - READY_FOR_QUERY.length) === byte);
    const isUnasked = this.#isAnswered && UNASKED_TYPES.includes(chunk[0] as number);
    this.#isPostgres ||= isReady;
    this.#isSubscribed ||= SUBSCRIBED.test(chunk.toString('latin1', 0, SUBSCRIBED_BYTES_MAX));
    this.#isAnswered = !this.#isPostgres || isReady || isUnasked;
    this.#noteFlow('instance', nowMs);
    this.restartSilence(nowMs);
  }

  /** An instance that could not send, because its client did not read, was not silent. */
  restartSilence(nowMs: number): void {
    this.#silentSinceMs = nowMs;
  }

  describe(drainMs: number, nowMs: number): Activity {
    return {
      drainMs,
      silentMs: nowMs - this.#silentSinceMs,
      isAnswered: this.#isAnswered,
      flowMs: Math.max(this.#flowMs.client, this.#flowMs.instance),
      marksEnds: this.#isPostgres || this.#isSubscribed,
    };
  }

  #noteFlow(speaker: 'client' | 'instance', nowMs: number): void {
    if (speaker !== this.#speaker) this.#flowBeganAtMs = nowMs;
    this.#speaker = speaker;
    this.#flowMs[speaker] = nowMs - this.#flowBeganAtMs;
  }
}
