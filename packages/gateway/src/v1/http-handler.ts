/**
 * What happens around every route under `/v1`. It is one function instead of a chain of middleware, whose promises and
 * `Headers` cost more than most routes do.
 */

import type { Prng } from '@muster/base';
import { KvError } from '@muster/contract';
import type { Hono } from 'hono';
import { addRestCors, NOT_EMBEDDED } from '../http/cors.ts';
import { getRequestHead, type NodeEnv } from '../http/node-bindings.ts';
import { problemResponse } from '../http/problem-details.ts';
import { emptyReply, type Reply, ReplyHeaders, setHeaders, textReply } from '../http/reply.ts';
import { type RequestChecks, type RequestRefusal, RULES } from '../http/request-checks.ts';
import { chooseRequestId } from '../http/request-id.ts';
import { splitUrl } from '../http/request-target.ts';
import { discouragesEventSource, toEndedStream } from './responses/event-source.ts';
import type { V1Env } from './routing/router.ts';

/** Serves one request. It passes the reply to `send` and returns the result. It fails only for an internal error. */
export type V1Handler = (
  request: Request,
  env: NodeEnv,
  send: (reply: Reply) => Response,
) => Response | Promise<Response>;

export function v1Handler(app: Hono, checks: RequestChecks, prng: Prng): V1Handler {
  const { originPolicy } = checks;
  return (request, env, send) => {
    const head = getRequestHead(request, env);
    const { headers, socket } = head;
    const url = splitUrl(request.url);
    const isPreflight = request.method === 'OPTIONS';
    const verdict = checks.check(isPreflight ? RULES.v1Preflight : RULES.v1, head, url.path, url.query);
    const { refusal, certificate } = verdict;
    // A page that is not allowed gets no CORS headers.
    if (refusal?.reason === 'host' || refusal?.reason === 'origin')
      return send(textReply(refusal.status, refusal.text));
    const requestId = chooseRequestId(headers, prng);
    const respond = (given: Reply): Response => {
      const reply = discouragesEventSource(request, url.path, given) ? toEndedStream(given, prng) : given;
      reply.headers.set('x-request-id', requestId);
      if (verdict.headers !== undefined) setHeaders(reply.headers, verdict.headers);
      addRestCors(reply.headers, request, originPolicy.everyone);
      if (!originPolicy.isEmbedderKnown(headers, socket)) setHeaders(reply.headers, NOT_EMBEDDED);
      if (originPolicy.mayBeForeign(headers, socket)) neverDownloaded(reply.headers);
      return send(reply);
    };
    if (refusal !== undefined) return respond(refusalProblem(refusal, url.path, requestId));
    if (isPreflight) return respond(emptyReply(204, new ReplyHeaders()));
    const { incoming, outgoing, body } = env;
    return app.fetch(request, {
      incoming,
      outgoing,
      body,
      url,
      requestId,
      certificate,
      respond,
    } satisfies V1Env);
  };
}

function refusalProblem(
  { reason, text: detail, retryAfter = '' }: RequestRefusal,
  instance: string,
  requestId: string,
): Reply {
  return reason === 'rate'
    ? problemResponse(new KvError('RATE_LIMITED', { detail }), { instance }, { 'retry-after': retryAfter })
    : problemResponse(new KvError('DUPLICATE_ATTEMPT', { detail }), { instance, requestId });
}

/** A page can tell whether its link or frame led to a download, so the browser must show whatever it gets. */
function neverDownloaded(headers: ReplyHeaders): void {
  if (!/^(text\/(plain|html)|application\/json)(;|$)/.test(headers.get('content-type') ?? ''))
    headers.set('content-type', 'text/plain; charset=utf-8');
}
