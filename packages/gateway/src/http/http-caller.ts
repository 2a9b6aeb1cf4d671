import type { ServerResponse } from 'node:http';
import type { BudgetShare, Holder } from '@muster/admission';
import type { Caller } from '@muster/kv';

/** This is a class because V8 makes an object literal with a getter slow and several times as large. */
class StreamCaller implements Caller {
  readonly connection: object;
  readonly address: string;
  readonly #isOver: () => boolean;

  constructor({ connection, address }: Holder, isOver: () => boolean) {
    this.connection = connection;
    this.address = address;
    this.#isOver = isOver;
  }

  get over(): boolean {
    return this.#isOver();
  }
}

/** Returns the caller of a stream, which charges its client's budget itself. */
export function streamCaller(holder: Holder, isOver: () => boolean): Caller {
  return new StreamCaller(holder, isOver);
}

/** A client that awaits an HTTP response. Its reads are charged to its budget and stop when it disconnects. */
export class HttpCaller implements Caller {
  readonly connection: object;
  readonly address: string;
  /** Set when the client was cut off for exceeding its budget. */
  cut = false;
  readonly #res: Pick<ServerResponse, 'destroyed'>;
  readonly #share: BudgetShare;

  constructor({ connection, address }: Holder, res: Pick<ServerResponse, 'destroyed'>, share: BudgetShare) {
    this.connection = connection;
    this.address = address;
    this.#res = res;
    this.#share = share;
  }

  get over(): boolean {
    return this.cut || this.#res.destroyed;
  }

  hold(bytes: number): void {
    if (bytes === 0 || !this.over) this.#share.hold(bytes);
  }
}
