/**
 * A browser sends a POST again, and does not tell the page, if a connection that it has used before breaks ahead of the
 * response. The SDK therefore marks each POST with `X-Attempt-Id`, by which the copy is recognised here.
 */
import { clientAddress } from '@muster/admission';

/** An id is remembered until at least this many later ones have come. */
export const GENERATION_IDS = 16_384;
/** An address is busy once it has sent this many ids within one generation. */
const QUIET_IDS = 256;
/** The OpenAPI document has the same limit, so the router refuses a longer id. */
const ID_CHARS_MAX = 36;

type Generations = { young: Set<string>; old: Set<string> };

/**
 * The ids of recent attempts. They are random, so no client can name another's. They are not tied to an address, because
 * a change of network is one reason for a copy. Busy addresses have their own generations, so that a flood pushes out
 * mostly its own ids.
 */
export class RecentAttempts {
  readonly #quiet: Generations = { young: new Set(), old: new Set() };
  readonly #busy: Generations = { young: new Set(), old: new Set() };
  readonly #counts = new Map<string, number>();

  /** Remembers the id, and returns whether it is new. */
  add(id: string, address = ''): boolean {
    if (id.length > ID_CHARS_MAX) return true;
    // V8 hashes a string of few digits without its seed, so a client could choose ids that collide.
    const key = `#${id}`;
    if ([this.#quiet, this.#busy].some(({ young, old }) => young.has(key) || old.has(key))) return false;
    const network = clientAddress(address);
    const count = this.#counts.get(network) ?? 0;
    this.#counts.set(network, count + 1);
    const generations = count < QUIET_IDS ? this.#quiet : this.#busy;
    if (generations.young.add(key).size === GENERATION_IDS) {
      generations.old = generations.young;
      generations.young = new Set();
      this.#counts.clear();
    }
    return true;
  }
}
