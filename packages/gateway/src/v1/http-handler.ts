/**
 * What happens around every route under `/v1`. It is one function instead of a chain of middleware, whose promises and
 * `Headers` cost more than most routes do.
 */
import type { Prng } from '@muster/base';
import type { Hono } from 'hono';
import { addRestCors, NOT_EMBEDDED } from '../http/cors.ts';
import { RecentAttempts, refuseDuplicate } from '../http/duplicate-attempts.ts';
import { isHostReplaced } from '../http/invalid-host.ts';
import type { NodeEnv } from '../http/node-bindings.ts';
import { type OriginPolicy, refusalReply } from '../http/origin-policy.ts';
import { takeRestRate } from '../http/rate-limit-responses.ts';
import { emptyReply, type Reply, ReplyHeaders, setHeaders } from '../http/reply.ts';
import { requestIdOf } from '../http/request-id.ts';
import type { RateLimit } from '../rate/rate-limit.ts';
import { splitUrl } from './params/query-string.ts';
import type { V1Env } from './routing/router.ts';

/** Serves one request. It passes the reply to `send` and returns the result. It fails only for an internal error. */
export type V1Handler = (
  request: Request,
  env: NodeEnv,
  send: (reply: Reply) => Response,
) => Response | Promise<Response>;

type Options = { readonly prng: Prng; readonly rate?: RateLimit | undefined };

export function v1Handler(app: Hono, originPolicy: OriginPolicy, { prng, rate }: Options): V1Handler {
  const attempts = new RecentAttempts();
  return (request, { incoming, outgoing, body }, send) => {
    const headers = incoming?.headers ?? Object.fromEntries(request.headers);
    const socket = incoming?.socket;
    const url = splitUrl(request.url);
    const { path, query } = url;
    const waits = () => path === '/v1/watch' || new URLSearchParams(query).has('wait');
    const refusal =
      (isHostReplaced(headers) ? undefined : originPolicy.check(headers, socket)) ??
      originPolicy.checkRead(headers, socket, waits);
    if (refusal !== undefined) {
      originPolicy.report(refusal, headers, socket);
      return send(refusalReply(refusal));
    }
    const requestId = requestIdOf(headers, prng);
    let quota: ReturnType<typeof takeRestRate> | undefined;
    const respond = (reply: Reply): Response => {
      reply.headers.set('x-request-id', requestId);
      if (quota !== undefined) setHeaders(reply.headers, quota.headers);
      addRestCors(reply.headers, request, originPolicy.everyone);
      if (!originPolicy.isEmbedderKnown(headers, socket)) setHeaders(reply.headers, NOT_EMBEDDED);
      if (originPolicy.mayBeForeign(headers, socket)) neverDownloaded(reply.headers);
      return send(reply);
    };
    if (request.method === 'OPTIONS') return respond(emptyReply(204, new ReplyHeaders()));
    const address = socket?.remoteAddress;
    const copy = refuseDuplicate(attempts, request, address, { instance: path, requestId });
    if (copy !== undefined) return respond(copy);
    quota = rate && takeRestRate(rate, request, address, path);
    if (quota?.refusal !== undefined) return respond(quota.refusal);
    return app.fetch(request, { incoming, outgoing, body, url, requestId, respond } satisfies V1Env);
  };
}

/** A page can tell whether its link or frame led to a download, so the browser must show whatever it gets. */
function neverDownloaded(headers: ReplyHeaders): void {
  if (!/^(text\/(plain|html)|application\/json)(;|$)/.test(headers.get('content-type') ?? ''))
    headers.set('content-type', 'text/plain; charset=utf-8');
}
