import { isDeepStrictEqual } from 'node:util';

/** A request without a body, as its caller gave it. */
export type RequestOutline = { readonly method: string; readonly path: string; readonly headers: unknown };

const KEPT = 64;

/** Remembers the latest requests that a service has answered. A request like one of them is not what has crashed a server. */
export class AnsweredRequests {
  readonly #ring: RequestOutline[] = [];
  #next = 0;

  /** This runs for each response, so all comparing is left to `has`. */
  add(request: RequestOutline): void {
    this.#ring[this.#next] = request;
    this.#next = (this.#next + 1) % KEPT;
  }

  has(request: RequestOutline): boolean {
    return this.#ring.some((answered) => isDeepStrictEqual(answered, request));
  }
}
