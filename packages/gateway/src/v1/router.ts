/** Binds operations of the OpenAPI document to handlers: path, method and checks all come from the document. */
import type { ServerResponse } from 'node:http';
import { KvError, type OpenApiOperations, parseDurationMs } from '@muster/contract';
import type { CallOptions } from '@muster/kv';
import type { Context, Hono } from 'hono';
import { HttpCaller } from '../middleware/http-caller.ts';
import { cutAnswerIn } from '../middleware/open-requests.ts';
import { holderIn } from '../middleware/request-body.ts';
import { sourceOf } from '../middleware/source.ts';
import { readBody } from './body.ts';
import type { V1Context } from './context.ts';
import { bearerToken } from './credentials.ts';
import type { OpenApiDocument } from './document.ts';
import { problemResponse } from './errors.ts';
import { JsonMembers } from './json-text.ts';
import { withRemedy } from './long-poll.ts';
import { percentDecode, splitUrl } from './query-string.ts';
import type { OperationValidator } from './validate.ts';

type OperationId = keyof OpenApiOperations;

type QueryOf<Op extends OperationId> = OpenApiOperations[Op] extends { parameters: { query?: infer Q } }
  ? NonNullable<Q>
  : Record<never, never>;
type BodyOf<Op extends OperationId> = OpenApiOperations[Op] extends {
  requestBody?: { content: { 'application/json': infer B } };
}
  ? B
  : never;

/** A request that has passed the document's checks. */
export class V1Request<Op extends OperationId> {
  readonly hono: Context;
  readonly query: QueryOf<Op>;
  /** Path and query as they came, not decoded. */
  readonly url: { readonly path: string; readonly query: string };
  readonly call: CallOptions;
  readonly #context: V1Context;
  readonly #validator: OperationValidator;
  readonly #caller: HttpCaller | undefined;

  constructor(hono: Context, context: V1Context, validator: OperationValidator) {
    this.hono = hono;
    this.#context = context;
    this.#validator = validator;
    this.url = splitUrl(hono.req.raw.url);
    this.query = validator.query(this.url.query) as QueryOf<Op>;
    validator.headers((name) => hono.req.header(name));
    validator.path((name) => (name === 'key' ? undefined : hono.req.param(name)));
    const timeout = hono.req.header('x-timeout');
    const call = context.callOptions(
      timeout === undefined ? undefined : parseDurationMs(timeout),
      bearerToken(hono.req.header('authorization')),
      hono.req.header('x-store-epoch'),
      sourceOf(hono),
    );
    const { consistency } = this.query as { readonly consistency?: string };
    const asked = consistency === 'serializable' ? context.aloneCall(call) : call;
    this.#caller = callerIn(hono, context);
    this.call = this.#caller === undefined ? asked : { ...asked, caller: this.#caller };
  }

  /** What was read for it is in its answer now, or is not needed. */
  over(): void {
    this.#caller?.hold(0);
  }

  header(name: string): string | undefined {
    return this.hono.req.header(name);
  }

  /** A path parameter that the document's pattern has let through. */
  path(name: string): string {
    return this.hono.req.param(name) as string;
  }

  /** What follows `/v1/kv/`, decoded. */
  keyInPath(): string {
    return percentDecode(this.url.path.slice('/v1/kv/'.length), 'path key');
  }

  bytes(limit = this.#context.limits.bodyBytes): Promise<Uint8Array> {
    return readBody(this.hono, { maxBytes: limit, budget: this.#context.budget, clock: this.#context.clock });
  }

  async json(): Promise<BodyOf<Op>> {
    return this.#validator.jsonBody(await this.bytes(), this.header('content-type')) as BodyOf<Op>;
  }

  /** The body, and those of its members that are to be kept as they were written. */
  async jsonWithTexts(): Promise<{ readonly body: BodyOf<Op>; readonly texts: JsonMembers }> {
    const bytes = await this.bytes();
    const body = this.#validator.jsonBody(bytes, this.header('content-type')) as BodyOf<Op>;
    return { body, texts: new JsonMembers(bytes) };
  }

  /** The JSON body of an operation that can do without one. */
  async optionalJson(): Promise<BodyOf<Op> | undefined> {
    return this.json();
  }

  signal(): AbortSignal | undefined {
    return this.hono.req.raw.signal;
  }
}

type Handler<Op extends OperationId> = (request: V1Request<Op>) => Response | Promise<Response>;

export class V1Router {
  readonly #app: Hono;
  readonly #context: V1Context;
  readonly #document: OpenApiDocument;
  readonly #validators: ReadonlyMap<string, OperationValidator>;
  readonly #paths = new Set<string>();

  constructor(
    app: Hono,
    context: V1Context,
    document: OpenApiDocument,
    validators: ReadonlyMap<string, OperationValidator>,
  ) {
    this.#app = app;
    this.#context = context;
    this.#document = document;
    this.#validators = validators;
  }

  on<Op extends OperationId>(operationId: Op, handler: Handler<Op>): this {
    const validator = this.#validators.get(operationId) as OperationValidator;
    const { method, path } = validator.operation;
    this.#paths.add(path);
    this.#app.on(method.toUpperCase(), honoPath(path), async (c) => {
      try {
        const request = new V1Request<Op>(c, this.#context, validator);
        if (request.call.epoch !== undefined) await this.#requireEpoch(request.call.epoch);
        try {
          return await handler(request);
        } finally {
          request.over();
        }
      } catch (error) {
        return this.#failed(c, error);
      }
    });
    return this;
  }

  /** Answers what no operation does: 405 with `Allow` on the document's paths, else 404. Call it last. */
  closeWith(prefix: string): void {
    for (const path of this.#paths) {
      const allow = this.#document.methodsOf(path);
      this.#app.all(honoPath(path), (c) =>
        problemResponse(
          new KvError('METHOD_NOT_ALLOWED', {
            detail: `${c.req.method} is not for ${path}: ${allow.join(', ')} are`,
          }),
          about(c),
          { allow: [...allow, ...(allow.includes('GET') ? ['HEAD'] : [])].join(', ') },
        ),
      );
    }
    this.#app.all(`${prefix}/*`, (c) =>
      problemResponse(
        new KvError('NOT_FOUND', {
          detail: `there is nothing at ${splitUrl(c.req.raw.url).path}; see /openapi.json`,
        }),
        about(c),
      ),
    );
  }

  /** The store judges too, as it may be replaced meanwhile; an etcd does not know the question. */
  async #requireEpoch(asked: string): Promise<void> {
    const epoch = await this.#context.epoch();
    if (asked === epoch) return;
    throw new KvError('FOREIGN_EPOCH', { detail: `X-Store-Epoch: ${asked} given, this store is ${epoch}` });
  }

  #failed(c: Context, thrown: unknown): Response {
    const error = withRemedy(KvError.from(thrown));
    // What was known of the store may be out of date: the next request asks it.
    if (error.code === 'FOREIGN_EPOCH') this.#context.forgetEpoch();
    if (error.isFault) {
      this.#context.log.warn(
        { err: error.cause ?? error, path: c.req.path, method: c.req.method },
        'request failed',
      );
    }
    const { etag } = (error.extra?.current as { etag?: string } | null | undefined) ?? {};
    return problemResponse(error, about(c), etag === undefined ? {} : { etag });
  }
}

function callerIn(c: Context, { budget }: V1Context): HttpCaller | undefined {
  const { outgoing } = (c.env ?? {}) as { readonly outgoing?: ServerResponse };
  if (outgoing === undefined) return undefined;
  const holder = holderIn(c);
  const share = budget.share(holder, () => {
    caller.cut = true;
    cutAnswerIn(c);
  });
  const caller = new HttpCaller(holder, outgoing, share);
  return caller;
}

/** `/v1/leases/{id}` as hono writes it. The key of a path may hold slashes, so it is the rest of the path. */
export function honoPath(path: string): string {
  return path.replace('{key}', '*').replaceAll(/\{([a-z]+)\}/gi, ':$1');
}

function about(c: Context): { instance: string; requestId?: string } {
  const requestId = c.get('requestId') as string | undefined;
  const instance = splitUrl(c.req.raw.url).path;
  return requestId === undefined ? { instance } : { instance, requestId };
}
