import { DEADLINES } from '../core/deadlines.ts';
import type { InstanceProbe } from '../core/host.ts';

/** Enough for the longest pause between two scrapes, at ten checks a second. */
const REQUESTS_MAX = 256;
/** A probe may try two addresses twice, follow a redirect, or ask again in HTTP/2. */
const CONNECTIONS_OF_PROBE = 4;

/** `locate` only connects. `question` asks for the home page, which no counter tells from business. */
type Kind = 'locate' | 'question' | 'check' | 'scrape';

type Request = {
  readonly kind: Kind;
  readonly beganAtMs: number;
  /** It is infinite while the request is in flight. */
  endedAtMs: number;
  /** How many more of the connections at the program's port it may account for. */
  connections: number;
};

/** A time that is known only to lie between two others, or a stretch of time. */
export type TimeSpan = { readonly fromMs: number; readonly toMs: number };

/** Remembers when the supervisor has called a program, so that none of that is taken for business. */
export class OwnRequests {
  readonly #clock: { readonly nowMs: number };
  #requests: readonly Request[] = [];

  constructor(clock: { readonly nowMs: number }) {
    this.#clock = clock;
  }

  /** Returns a probe whose requests are remembered. */
  watch(probe: InstanceProbe): InstanceProbe {
    return {
      locate: () => this.track('locate', probe.locate()),
      requestAnswer: () => this.track('question', probe.requestAnswer()),
      check: () => this.track('check', probe.check()),
      close: () => probe.close(),
    };
  }

  async track<T>(kind: Kind, answer: Promise<T>, connections = CONNECTIONS_OF_PROBE): Promise<T> {
    const request = { kind, beganAtMs: this.#clock.nowMs, endedAtMs: Number.POSITIVE_INFINITY, connections };
    this.#requests = [...this.#requests, request].slice(-REQUESTS_MAX);
    const result = await answer;
    request.endedAtMs = this.#clock.nowMs;
    return result;
  }

  /** Counts the requests that the program may have counted within a span. */
  count(kind: Kind, span: TimeSpan): number {
    return this.#requests.filter((request) => request.kind === kind && overlaps(request, span)).length;
  }

  /** Tells whether a connection that was used within a span may be the supervisor's. Ask once for each connection. */
  claim(span: TimeSpan): boolean {
    const owner = this.#requests.find((request) => request.connections > 0 && overlaps(request, span));
    if (owner) owner.connections--;
    return owner !== undefined;
  }
}

function overlaps({ beganAtMs, endedAtMs }: Request, { fromMs, toMs }: TimeSpan): boolean {
  return beganAtMs <= toMs && endedAtMs + DEADLINES.evidence.afterAnswerMs >= fromMs;
}
