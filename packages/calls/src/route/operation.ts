import { setRecent } from '@muster/base';

/** A segment of a path is taken for an id if it is long, or has a digit or an unusual character. A version such as `v2` is no id. */
const ID = /\/(?!(?:v\d{1,3}|[A-Za-z_.:-]{0,32})(?:\/|$))[^/]*/g;
/** A random token or a build's hash may lack digits. So a segment with seven capitals and the name of a static file are ids too. */
const HASHED =
  /\/(?:(?:[^/A-Z]*[A-Z]){7}[^/]*|[^/]*\.(?:m?js|css|map|wasm|woff|ttf|svg|png|jpe?g|gif|webp|avif)$)/g;
/** A service has at most `all` operations, whose names have at most `length` characters. A path continues in at most `branches` ways. */
const NAMES_MAX = { all: 200, length: 128, branches: 32 } as const;
/** A path that has come `times` among the `recent` paths without an operation gets twice that room, so that a scanner cannot take all. */
const REPEATED = { times: 4, recent: 256 } as const;
/** A request is overdue after `leastMs`, and after `latencies` times the longest recent latency of its operation. */
const OVERDUE = { leastMs: 250, latencies: 4, decay: 0.99 } as const;
/** Two aborts count as timeouts if both waited at least `leastMs`, their waits differ by at most `part`, and they ended `apartMs` apart. */
const TIMED_ABORT = { leastMs: 50, part: 0.1, apartMs: 10, unequalMax: 8 } as const;

/** Health checks and scrapes have these usual paths. `/status` and `/ping` are not among those, because they are often business. */
const CHECK =
  /^(?:(?:GET|HEAD) (?:\/api|\/actuator|\/-)?(?:\/v\d+)?\/_*(?:health(?:z|y|[-_]?check)?|livez|liveness|readyz?|readiness|metrics|prometheus)(?:\/(?:live|ready|liveness|readiness))?\/?$|\/grpc\.health\.v1\.Health\/)/;

/** Whether an operation is a check, whoever asks for it. */
export const isCheck = (operation: string): boolean => CHECK.test(operation);

/** Returns a path without its query, and with `{id}` for each segment that looks like one. */
export function toTemplate(path: string): string {
  return (path.split('?', 1)[0] as string).replace(ID, '/{id}').replace(HASHED, '/{id}');
}

/** What a request does: a gRPC method such as `/shop.Cart/Add`, or an HTTP method with a path's template, such as `GET /orders/{id}`. */
export class Operation {
  readonly name: string;
  #peakMs: number | undefined;
  #lastAbort = { waitedMs: 0, atMs: 0 };
  /** Some users wait equally long by chance, so equal waits must first make up for this many unequal ones. */
  #unequalWaits = 0;

  constructor(name: string) {
    this.name = name;
  }

  addLatency(latencyMs: number): void {
    this.#peakMs = Math.max(latencyMs, (this.#peakMs ?? 0) * OVERDUE.decay);
  }

  isOverdue(waitedMs: number): boolean {
    return (
      this.#peakMs !== undefined && waitedMs > Math.max(OVERDUE.leastMs, OVERDUE.latencies * this.#peakMs)
    );
  }

  /** Returns whether an abort comes from a timer. A timer looks like a user who cancels, but it always waits equally long. */
  addAbort(waitedMs: number, atMs: number): boolean {
    const { leastMs, part, apartMs, unequalMax } = TIMED_ABORT;
    const isEqual = Math.abs(waitedMs - this.#lastAbort.waitedMs) <= part * waitedMs;
    if (!isEqual) this.#lastAbort = { waitedMs, atMs };
    this.#unequalWaits = Math.max(0, Math.min(unequalMax, this.#unequalWaits + (isEqual ? -1 : 1)));
    return this.#unequalWaits === 0 && waitedMs >= leastMs && atMs - this.#lastAbort.atMs >= apartMs;
  }
}

/** The operations of one service. Those that find no room share the name `other`. */
export class Operations {
  readonly #known = new Map<string, Operation>();
  /** The segments that have followed each beginning of a name. */
  readonly #branches = new Map<string, Set<string>>();
  readonly #repeats = new Map<string, number>();
  readonly #other = new Operation('other');

  find(method: string, path: string, isGrpc: boolean): Operation {
    const template = isGrpc ? path : `${method} ${toTemplate(path)}`;
    return this.#known.get(template) ?? this.#add(template.trim(), isGrpc);
  }

  #add(template: string, isGrpc: boolean): Operation {
    if (template.length > NAMES_MAX.length || !/^[ -~]+$/.test(template)) return this.#other;

    const repeats = (this.#repeats.get(template) ?? 0) + 1;
    setRecent(this.#repeats, template, repeats, REPEATED.recent);
    const room = repeats < REPEATED.times ? 1 : 2;
    const hasRoom = this.#known.size < room * NAMES_MAX.all;

    // Names of users or articles look like fixed segments, but there are many of them.
    const extend = (prefix: string, segment: string) => {
      const seen = this.#branches.get(prefix) ?? new Set();
      if (hasRoom && seen.size < room * NAMES_MAX.branches) this.#branches.set(prefix, seen.add(segment));
      return `${prefix}/${seen.has(segment) ? segment : '{id}'}`;
    };
    const name = isGrpc ? template : template.split('/').reduce(extend);
    if (hasRoom && !this.#known.has(name))
      this.#known.set(name, new Operation(name.slice(0, NAMES_MAX.length)));
    return this.#known.get(name) ?? this.#other;
  }
}

/** Describes some requests by what they have in common. `path` includes the query. An empty kind stands for all requests. */
export type RequestKind = {
  readonly operation?: Operation | undefined;
  readonly path?: string | undefined;
  /** The id of the request's `Visit`. Only the `FailureLog` tells visitors apart. */
  readonly visitor?: number;
};

/** Returns the narrowest kind that includes both kinds. */
export function mergeKinds(kind: RequestKind, { operation, path }: RequestKind): RequestKind {
  if (kind.operation !== operation) return {};
  return kind.path === path ? kind : { operation };
}

/** Whether a request can be of both kinds. */
export const mayOverlap = (a: RequestKind, b: RequestKind = {}): boolean =>
  (a.operation ?? b.operation) === (b.operation ?? a.operation) && (a.path ?? b.path) === (b.path ?? a.path);
