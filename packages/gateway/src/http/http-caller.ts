import type { ServerResponse } from 'node:http';
import type { BudgetShare, ClientId } from '@muster/admission';
import type { Caller } from '@muster/kv';

/** A client that awaits an HTTP response. Its reads are charged to its budget and stop when it disconnects. */
export class HttpCaller implements Caller {
  readonly connection: unknown;
  readonly address: string | undefined;
  /** Set when the client was cut off for exceeding its budget. */
  cut = false;
  readonly #res: Pick<ServerResponse, 'destroyed'>;
  readonly #share: BudgetShare;

  constructor({ connection, address }: ClientId, res: Pick<ServerResponse, 'destroyed'>, share: BudgetShare) {
    this.connection = connection;
    this.address = address;
    this.#res = res;
    this.#share = share;
  }

  get aborted(): boolean {
    return this.cut || this.#res.destroyed;
  }

  hold(bytes: number): void {
    if (bytes === 0 || !this.aborted) this.#share.hold(bytes);
  }
}
