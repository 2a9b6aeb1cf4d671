import type { BudgetShare, ClientId, MemoryBudget } from '@muster/admission';
import type { Caller } from '@muster/kv';

/** A client that awaits an HTTP response. Its reads are charged to its budget and stop when it disconnects. */
export class HttpCaller implements Caller {
  readonly connection: unknown;
  readonly address: string | undefined;
  readonly #res: { readonly destroyed: boolean };
  readonly #share: BudgetShare;
  #isEvicted = false;

  /** `cut` is called if the client is cut off for exceeding its budget. */
  constructor(client: ClientId, res: { readonly destroyed: boolean }, budget: MemoryBudget, cut: () => void) {
    this.connection = client.connection;
    this.address = client.address;
    this.#res = res;
    this.#share = budget.share(client, () => {
      this.#isEvicted = true;
      cut();
    });
  }

  get aborted(): boolean {
    return this.#isEvicted || this.#res.destroyed;
  }

  hold(bytes: number): void {
    if (bytes === 0 || !this.aborted) this.#share.hold(bytes);
  }
}
