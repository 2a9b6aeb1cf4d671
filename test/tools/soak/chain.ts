/**
 * One key that is written by one client, each write guarded by the revision of the one before: whatever happens to
 * requests and answers, every number is written exactly once and in order.
 */
import { base64, fromBase64 } from '../../support/etcd-json.ts';
import { chainValue, parseChainValue, sharedMicros } from './chain-value.ts';

export type TxnAnswer = {
  readonly header: { readonly revision: string };
  readonly succeeded?: boolean;
  readonly responses?: readonly {
    readonly response_range?: {
      readonly kvs?: readonly { readonly value: string; readonly mod_revision: string }[];
    };
  }[];
};

/** One request to some member; rejects when there is no answer. */
type Send = (path: string, body: unknown) => Promise<unknown>;

/** A second key is put with each write of a number that this divides, and deleted half of this later. */
const EXTRA_EVERY = 8;
const RETRY_MS = 100;

export class Chain {
  readonly head: string;
  readonly #extra: string;
  readonly #bytes: number;
  readonly #send: Send;
  #sequence = 0;
  #modRevision = 0;
  #busy = false;

  constructor(prefix: string, bytes: number, send: Send) {
    this.head = `${prefix}head`;
    this.#extra = `${prefix}extra`;
    this.#bytes = bytes;
    this.#send = send;
  }

  get busy(): boolean {
    return this.#busy;
  }

  /** The newest number that is written. */
  get sequence(): number {
    return this.#sequence;
  }

  /** Writes the next number, and tries on until `deadlineMs` (of `performance.now`). Returns the attempts it took. */
  async write(deadlineMs: number): Promise<number> {
    this.#busy = true;
    try {
      for (let attempt = 1; ; attempt++) {
        try {
          this.#settle((await this.#send('/v3/kv/txn', this.#request())) as TxnAnswer);
          return attempt;
        } catch (error) {
          if (error instanceof ChainBroken || performance.now() > deadlineMs) throw error;
          await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
        }
      }
    } finally {
      this.#busy = false;
    }
  }

  #request(): unknown {
    const sequence = this.#sequence + 1;
    const key = base64(this.head);
    const value = base64(chainValue({ sequence, sentMicros: sharedMicros() }, this.#bytes));
    const success: unknown[] = [{ request_put: { key, value } }];
    const extra = base64(this.#extra);
    if (sequence % EXTRA_EVERY === 0) success.push({ request_put: { key: extra, value: base64('extra') } });
    if (sequence % EXTRA_EVERY === EXTRA_EVERY / 2) success.push({ request_delete_range: { key: extra } });
    const guard = { target: 'MOD', key, result: 'EQUAL', mod_revision: String(this.#modRevision) };
    return { compare: [guard], success, failure: [{ request_range: { key } }] };
  }

  #settle({ header, succeeded, responses }: TxnAnswer): void {
    if (succeeded) {
      this.#modRevision = Number(header.revision);
      this.#sequence++;
      return;
    }
    // An attempt whose answer was lost had taken effect; then it is the newest there.
    const kv = responses?.[0]?.response_range?.kvs?.[0];
    const found = kv && parseChainValue(fromBase64(kv.value)).sequence;
    if (!kv || found !== this.#sequence + 1) {
      throw new ChainBroken(`${this.head} is at ${found ?? 'nothing'}, ${this.#sequence} was acknowledged`);
    }
    this.#modRevision = Number(kv.mod_revision);
    this.#sequence++;
  }
}

/** The store does not have what it acknowledged. */
export class ChainBroken extends Error {}
