import { runSteps, type Steps, utf8 } from '@muster/base';
import {
  DEFAULT_NAMESPACE,
  type JsonBody,
  KvError,
  type OpenApiOperations,
  parseDurationMs,
} from '@muster/contract';
import { callWhenDecoded, FREE_BYTES, LONG_REQUEST_BYTES } from '@muster/etcd';
import type { EtcdCallOptions } from '@muster/kv';
import { withAdvice } from '@muster/store-access';
import { type Context, Hono } from 'hono';
import { getCertificate, readBearerToken, withSchemeAdvice } from '../../http/credentials.ts';
import { HttpCaller } from '../../http/http-caller.ts';
import type { NodeEnv } from '../../http/node-bindings.ts';
import { abortResponseIn } from '../../http/open-requests.ts';
import { isFromPage } from '../../http/origin-policy.ts';
import { problemResponse, type Violation } from '../../http/problem-details.ts';
import { type Reply, toResponse, varyBy } from '../../http/reply.ts';
import { clientIdIn } from '../../http/request-body.ts';
import { getPath, splitUrl } from '../../http/request-target.ts';
import type { V1Context } from '../context/context.ts';
import { JsonMembers } from '../json/json-text.ts';
import type { ApiOperation, OpenApiDocument } from '../openapi/document.ts';
import { OperationValidator } from '../openapi/validate.ts';
import { percentDecode } from '../params/query-string.ts';
import { PathRouter } from './path-router.ts';
import { refusePreconditions, unsupportedPreconditions } from './preconditions.ts';
import { readBody } from './read-body.ts';

/** What `v1Handler` gives to the routes as hono's `env`. `respond` adds the common headers to a reply. */
export type V1Env = NodeEnv & {
  readonly url: ReturnType<typeof splitUrl>;
  readonly requestId: string;
  /** The token that stands for the client's certificate. */
  readonly certificate: string | undefined;
  respond(reply: Reply): Response;
};

export type OperationId = keyof OpenApiOperations;

type OperationQuery<Op extends OperationId> = OpenApiOperations[Op] extends {
  parameters: { query?: infer Q };
}
  ? NonNullable<Q>
  : Record<never, never>;
type OperationBody<Op extends OperationId> = OpenApiOperations[Op] extends {
  requestBody?: { content: { 'application/json': infer B } };
}
  ? B
  : never;

type ParseElsewhere = (bytes: Uint8Array) => Promise<JsonBody>;

/** A body of this size is read before its sender is known. The longest login fits. */
export const ANONYMOUS_BYTES = 32 * 1024;

/** Roughly the memory of one part of parsed JSON, with its share of the operation that is made of it. */
const PART_BYTES = 100;

/** A request that has passed the document's checks. */
export class V1Request<Op extends OperationId> {
  readonly hono: Context;
  readonly query: OperationQuery<Op>;
  /** The raw path and query. */
  readonly url: { readonly path: string; readonly query: string };
  readonly call: EtcdCallOptions;
  /** The client accepts this member's own state, which needs no leader. */
  readonly serializable: boolean;
  readonly #context: V1Context;
  readonly #validator: OperationValidator;
  readonly #caller: HttpCaller | undefined;
  readonly #releases: (() => void)[] = [];
  /** The headers of a request that took the fast path. It has none twice, so they need not be joined. */
  readonly #headers: Readonly<Record<string, string | undefined>> | undefined;

  constructor(hono: Context, context: V1Context, validator: OperationValidator) {
    this.hono = hono;
    this.#context = context;
    this.#validator = validator;
    const { incoming, outgoing, body, url, certificate } = getEnv(hono);
    this.#headers = body && (incoming?.headers as Record<string, string | undefined>);
    this.url = url ?? splitUrl(hono.req.raw.url);
    this.query = validator.query(this.url.query) as OperationQuery<Op>;
    validator.parameters('header', (name) => this.header(name));
    validator.parameters('path', (name) => (name === 'key' ? undefined : hono.req.param(name)));
    const timeout = this.header('x-timeout');
    this.#caller =
      outgoing && new HttpCaller(clientIdIn(hono), outgoing, context.budget, () => abortResponseIn(hono));
    const call = context.callOptions(
      timeout === undefined ? undefined : parseDurationMs(timeout),
      readBearerToken(this.header('authorization'), incoming?.socket) ?? certificate,
      this.header('x-store-epoch'),
      incoming?.socket.remoteAddress,
      this.#caller,
    );
    if (call.token !== undefined && call.token === certificate)
      Object.assign(call, { certificate: getCertificate(incoming?.socket) });
    if (isFromPage((name) => this.header(name))) Object.assign(call, { isPage: true });
    this.serializable = (this.query as { readonly consistency?: string }).consistency === 'serializable';
    this.call = this.serializable ? context.leaderlessCall(call) : call;
  }

  /** Releases the budget held for the request's body and reads. Call it once, when the handler is done. */
  over(): void {
    for (const release of this.#releases) release();
    this.#caller?.hold(0);
  }

  /** `name` is in lower case. */
  header(name: string): string | undefined {
    return this.#headers ? this.#headers[name] : this.hono.req.header(name);
  }

  /** The namespace that an operation on services concerns. */
  get ns(): string {
    return (this.query as { readonly ns?: string }).ns ?? this.header('x-namespace') ?? DEFAULT_NAMESPACE;
  }

  /** Returns a validated path parameter. */
  path(name: string): string {
    return this.hono.req.param(name) as string;
  }

  keyInPath(): Uint8Array {
    return utf8(percentDecode(this.url.path.slice('/v1/kv/'.length), 'path key'));
  }

  /**
   * Reads a body of up to `limit` bytes. Fails as `readBody` does, or with 401 if a long one has no valid login. It returns a
   * promise only if it has to wait.
   */
  bytes(limit = this.#context.limits.bodyBytes): Uint8Array | Promise<Uint8Array> {
    if (limit <= ANONYMOUS_BYTES || !this.#mayBeLong()) return this.#read(limit);
    return this.#context.checkLogin(this.#context.leaderlessCall(this.call)).then(() => this.#read(limit));
  }

  #read(maxBytes: number): Uint8Array | Promise<Uint8Array> {
    const { budget, clock } = this.#context;
    return whenReady(readBody(this.hono, { maxBytes, budget, clock }), (body) => {
      this.#keep(body.length);
      return body;
    });
  }

  /** A body and what is parsed from it stay in memory while the call waits for the store, even if the client leaves. */
  #keep(bytes: number): void {
    if (bytes <= FREE_BYTES) return;
    const release = this.#context.budget.reserve(this.#caller, bytes);
    if (release === undefined) throw new KvError('TOO_MANY_REQUESTS');
    this.#releases.push(release);
  }

  /** A body without a content type is never parsed, and most such requests have none. */
  #mayBeLong(): boolean {
    const length = this.header('content-length');
    return length === undefined
      ? this.header('content-type') !== undefined
      : Number(length) > ANONYMOUS_BYTES;
  }

  /**
   * Gives `undefined` if an optional body is absent. It returns a promise only if it has to wait. A body that may be too long
   * for this thread needs a function that can `parse` it on another.
   */
  json(limit?: number, parse?: ParseElsewhere): OperationBody<Op> | Promise<OperationBody<Op>> {
    if (parse) return this.#readLongJson(limit, parse);
    return whenReady(this.bytes(limit), (bytes) => this.decode(this.#parsed(bytes), bytes.length));
  }

  async #readLongJson(limit: number | undefined, parse: ParseElsewhere): Promise<OperationBody<Op>> {
    const bytes = await this.bytes(limit);
    const validate = this.#validator.findBodyValidator(this.header('content-type'));
    const { value, parts } = await parse(bytes);
    validate(value);
    this.#keep(parts * PART_BYTES);
    return value as OperationBody<Op>;
  }

  /** Returns what `convert` makes of the parsed body and the source text of its `json` members. */
  async convertedJson<T>(convert: (body: OperationBody<Op>, texts: JsonMembers) => Steps<T>): Promise<T> {
    const bytes = await this.bytes();
    const parsed = this.#parsed(bytes);
    function* converted(): Steps<T> {
      const body = yield* parsed;
      yield;
      return yield* convert(body, new JsonMembers(bytes));
    }
    return this.decode(converted(), bytes.length);
  }

  *#parsed(bytes: Uint8Array): Steps<OperationBody<Op>> {
    const { value, parts } = yield* this.#validator.jsonBody(bytes, this.header('content-type'));
    this.#keep(parts * PART_BYTES);
    return value as OperationBody<Op>;
  }

  /** Runs the steps that decode a body of `length` bytes, in slices if it is long. */
  decode<T>(steps: Steps<T>, length: number): T | Promise<T> {
    if (length < LONG_REQUEST_BYTES) return runSteps(steps);
    return callWhenDecoded(this.#context.scheduler, { steps, length }, this.#caller, async (value) => value);
  }

  signal(): AbortSignal | undefined {
    return this.hono.req.raw.signal;
  }
}

/** Works like `then`, but goes on at once with a value that is there. */
function whenReady<T, U>(value: T | Promise<T>, next: (value: T) => U | Promise<U>): U | Promise<U> {
  return value instanceof Promise ? value.then(next) : next(value);
}

type Handler<Op extends OperationId> = (context: V1Context, request: V1Request<Op>) => Reply | Promise<Reply>;

/** Every operation of the document must have a handler. */
export type Handlers = { readonly [Op in OperationId]: Handler<Op> };

/** A request matches at most one handler, which spares it hono's chain of middleware. */
export function createRouter(context: V1Context, document: OpenApiDocument, handlers: Handlers): Hono {
  const app = new Hono({ getPath, router: new PathRouter() });
  const paths = new PathRouter<string>();
  for (const id of Object.keys(handlers) as OperationId[]) {
    const operation = document.operations.get(id) as ApiOperation;
    const { method, path } = operation;
    const validator = new OperationValidator(operation, document);
    paths.add('ALL', honoPath(path), path);
    app.on(
      method.toUpperCase(),
      honoPath(path),
      serveOperation(context, validator, handlers[id] as Handler<OperationId>),
    );
  }
  app.notFound((c) => respond(c, refuseUnmatched(c, document, paths)));
  // The gateway logs internal errors, whereas hono would print them.
  return app.onError((error) => Promise.reject(error));
}

function serveOperation(context: V1Context, validator: OperationValidator, handler: Handler<OperationId>) {
  const { method, path, parameters } = validator.operation;
  const route = `${method.toUpperCase()} ${path}`;
  const unsupported = unsupportedPreconditions(validator.operation);
  const variesByNamespace = method === 'get' && parameters.some(({ name }) => name === 'X-Namespace');
  return async (c: Context): Promise<Response> => {
    let request: V1Request<OperationId> | undefined;
    let reply: Reply;
    try {
      refusePreconditions(c.req, route, unsupported);
      request = new V1Request(c, context, validator);
      if (request.call.epoch !== undefined) await requireEpoch(context, request.call);
      reply = await handler(context, request);
      if (variesByNamespace) varyBy(reply.headers, 'X-Namespace');
    } catch (error) {
      reply = reportFailure(context, c, error);
    } finally {
      request?.over();
    }
    return respond(c, reply);
  };
}

const UNKNOWN_PATH: Violation = {
  in: 'path',
  pointer: '',
  expected: 'a path of /openapi.json',
  code: 'UNKNOWN_PATH',
};

/** Answers 405 with `Allow` on the document's paths, and 404 elsewhere. */
function refuseUnmatched(c: Context, document: OpenApiDocument, paths: PathRouter<string>): Reply {
  const [matches] = paths.match('ALL', c.req.path);
  const path = matches[0]?.[0];
  if (path === undefined) {
    const detail = `there is nothing at ${c.req.path}; see /openapi.json`;
    return problemResponse(new KvError('NOT_FOUND', { detail, extra: { errors: [UNKNOWN_PATH] } }), about(c));
  }
  const allow = document.listMethods(path);
  const detail = `${c.req.method} is not allowed on ${path}: use ${allow.join(', ')}`;
  return problemResponse(new KvError('METHOD_NOT_ALLOWED', { detail }), about(c), {
    allow: [...allow, ...(allow.includes('GET') ? ['HEAD'] : [])].join(', '),
  });
}

/** etcd knows no epochs, so the gateway checks. A Muster store checks again, in case it is replaced meanwhile. */
async function requireEpoch(context: V1Context, call: EtcdCallOptions): Promise<void> {
  const epoch = await context.epoch(call);
  if (call.epoch === epoch) return;
  throw new KvError('FOREIGN_EPOCH', {
    detail: `X-Store-Epoch: ${call.epoch} given, this store is ${epoch}`,
  });
}

function reportFailure(context: V1Context, c: Context, thrown: unknown): Reply {
  const error = withSchemeAdvice(withAdvice(KvError.from(thrown)), c.req.header('authorization'));
  // The cached epoch may be stale, so the next request fetches it.
  if (error.code === 'FOREIGN_EPOCH') context.forgetEpoch();
  if (error.isFault)
    context.log.warn({ err: error.cause ?? error, path: c.req.path, method: c.req.method }, 'request failed');
  const { etag } = (error.extra?.current as { etag?: string } | null | undefined) ?? {};
  return problemResponse(error, about(c), etag === undefined ? {} : { etag });
}

const getEnv = (c: Context): Partial<V1Env> => c.env ?? {};

const respond = (c: Context, reply: Reply): Response => (getEnv(c).respond ?? toResponse)(reply);

/** Converts an OpenAPI path to hono's syntax. `{key}` becomes a wildcard, because keys may contain slashes. */
export function honoPath(path: string): string {
  return path.replace('{key}', '*').replaceAll(/\{([a-z]+)\}/gi, ':$1');
}

/** Identifies the request in a problem document. */
export function about(c: Context): { instance: string; requestId?: string } {
  const { requestId } = getEnv(c);
  const instance = splitUrl(c.req.raw.url).path;
  return requestId === undefined ? { instance } : { instance, requestId };
}
