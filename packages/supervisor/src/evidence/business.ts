import { DEADLINES } from '../core/deadlines.ts';
import type { SocketUse } from '../core/host.ts';
import type { OwnRequests, TimeSpan } from './own-requests.ts';

/** A socket does not show its paths. But this many requests within `businessMs` are more than a load balancer's checks and Prometheus make. */
const BUSY_REQUESTS = 3;
/** The kernel tells the age of a socket in ticks of up to this length. */
const TICK_MS = 10;

/** Tells from the sockets at a program's port whether others keep sending it requests. */
export class Business {
  /** When the program was found to be busy. */
  busyAtMs: number | undefined;
  /** When the sockets were last looked at. */
  lookedAtMs: number | undefined;
  /** Whether a request has waited for its answer from one look to the next. */
  hasHang = false;

  readonly #own: OwnRequests;
  readonly #startedAtMs: number;
  readonly #askedAtMs: number;
  /** The sockets at the last look, by their clients' ports. */
  #known = new Map<number, SocketUse>();
  /** The times of the latest requests, the newest first. */
  #requestsAtMs: readonly number[] = [];

  /** What came before `startedAtMs` was meant for another program. Requests must go on after `askedAtMs`. */
  constructor(own: OwnRequests, startedAtMs: number, askedAtMs: number) {
    this.#own = own;
    this.#startedAtMs = startedAtMs;
    this.#askedAtMs = askedAtMs;
  }

  /** Whether a further look may soon find the program busy. */
  get isInDoubt(): boolean {
    if (this.lookedAtMs === undefined) return true;
    const [latestAtMs = Number.NEGATIVE_INFINITY] = this.#requestsAtMs;
    return this.lookedAtMs - latestAtMs < DEADLINES.evidence.quietMs;
  }

  /** `look` is the time in which the sockets were read. */
  note(sockets: readonly SocketUse[], look: TimeSpan): void {
    const timesMs = sockets.flatMap((socket) => this.#listNewRequests(socket, look));
    const recentMs = [...this.#requestsAtMs, ...timesMs].filter((atMs) => this.#isRecent(atMs, look));
    this.#requestsAtMs = recentMs.sort((a, b) => b - a).slice(0, BUSY_REQUESTS);
    this.hasHang ||= sockets.some((socket) => this.#hasWaited(socket));
    this.#known = new Map(sockets.map((socket) => [socket.clientPort, socket]));
    this.lookedAtMs = look.fromMs;

    const goesOn = this.#requestsAtMs.some((atMs) => atMs >= this.#askedAtMs);
    if (goesOn && this.#requestsAtMs.length === BUSY_REQUESTS) this.busyAtMs ??= look.toMs;
  }

  #hasWaited({ clientPort, requests, isAnswered }: SocketUse): boolean {
    const known = this.#known.get(clientPort);
    return known?.requests === requests && requests > 0 && !known.isAnswered && !isAnswered;
  }

  #isRecent(atMs: number, look: TimeSpan): boolean {
    return atMs >= this.#startedAtMs && atMs > look.fromMs - DEADLINES.evidence.businessMs;
  }

  /** Only the last use of a socket has a time. So one that is new counts once, and a known one for what it has got since the last look. */
  #listNewRequests({ clientPort, requests, quietMs }: SocketUse, look: TimeSpan): number[] {
    const known = this.#known.get(clientPort)?.requests;
    const count = known === undefined ? Math.min(1, requests) : Math.min(BUSY_REQUESTS, requests - known);
    const fromMs = quietMs === undefined ? this.lookedAtMs : look.fromMs - quietMs - TICK_MS;
    if (count <= 0 || fromMs === undefined || !this.#isRecent(fromMs, look)) return [];

    const toMs = look.toMs - (quietMs ?? 0) + TICK_MS;
    // Each request of the supervisor has a connection of its own.
    const isOwn = known === undefined && requests === 1 && this.#own.claim({ fromMs, toMs });
    return isOwn ? [] : new Array(count).fill(fromMs);
  }
}
