/** Accepts, tracks and drains the sockets and streams of `/v1/watch`. */

import type { IncomingMessage } from 'node:http';
import { LIMITS, Limiter } from '@muster/admission';
import { CloseCode, KvError, type ServerFrame } from '@muster/contract';
import type { WebSocket } from 'ws';
import { listAccepted } from '../../http/accept.ts';
import { abortResponseIn } from '../../http/open-requests.ts';
import { badRequest, toProblem } from '../../http/problem-details.ts';
import { emptyReply, type Reply } from '../../http/reply.ts';
import { clientIdIn } from '../../http/request-body.ts';
import { Outboxes } from '../../outbox/outbox.ts';
import type { ClusterWatch } from '../context/cluster-state.ts';
import { getRevision, type V1Context } from '../context/context.ts';
import { FILTER_PARAMETERS } from '../openapi/validate.ts';
import { requireAllowedParams } from '../params/allowed-params.ts';
import { requireConfigNames } from '../params/config-names.ts';
import { parseCursor } from '../params/cursors.ts';
import { parseQueryKey, parseQuerySpan, SPAN_PARAMETERS } from '../params/keys.ts';
import { parseFilter } from '../routes/services.ts';
import type { V1Request } from '../routing/router.ts';
import { HttpWatch, type StreamFormat, type StreamSelection, streamHeaders } from './http-stream.ts';
import type { RenewalBatcher } from './renewal-batcher.ts';
import { kvSelection, serviceSelection } from './selection.ts';
import { SubscriptionAdmission } from './subscription-admission.ts';
import { type SessionDeps, WsSession } from './ws-session.ts';

type WatchRequest = V1Request<'watch'>;

export class WatchGateway {
  readonly #context: V1Context;
  readonly #sessionDeps: SessionDeps;
  readonly #sessions = new Set<WsSession>();
  /** Maps each stream to the function that removes it from the observers. */
  readonly #streams = new Map<HttpWatch, (isLost: boolean) => void>();
  #draining: PromiseWithResolvers<void> | undefined;

  constructor(context: V1Context, cluster: ClusterWatch, renewals: RenewalBatcher) {
    this.#context = context;
    const onClosed = (session: WsSession): void => {
      this.#sessions.delete(session);
      this.#settle();
    };
    const outboxes = new Outboxes(context.clock);
    const admission = new SubscriptionAdmission(context.clock);
    this.#sessionDeps = { context, cluster, renewals, admission, outboxes, onClosed };
  }

  get sockets(): number {
    return this.#sessions.size;
  }

  /** Takes over a socket whose upgrade was accepted. */
  accept(ws: WebSocket, request: IncomingMessage, certificate?: string): void {
    const { searchParams } = new URL(request.url ?? '/', 'http://localhost');
    if (searchParams.size > 0) {
      refuseParameters(ws, [...searchParams.keys()]);
      return;
    }
    if (this.#draining) {
      ws.close(CloseCode.LATER, 'going away');
      return;
    }
    this.#sessions.add(new WsSession(this.#sessionDeps, ws, request, certificate));
  }

  /** `GET /v1/watch` without an upgrade. */
  async stream(request: WatchRequest): Promise<Reply> {
    if (this.#draining) throw new KvError('STOPPED');
    const { query } = request;
    const format = chooseFormat(request.header('accept'));
    const selection = streamSelection(this.#context, request);
    const since = request.header('last-event-id') ?? query.since;
    const from = since === undefined ? undefined : parseCursor(since);
    // This call fails before the stream starts if the caller is not logged in or the member is cut off. A watch of the
    // cluster's state is most useful on a cut-off member, so it needs no leader.
    const { call } = request;
    const header = await this.#context.checkLogin(
      selection === 'cluster' ? this.#context.leaderlessCall(call) : { ...call, requireLeader: 'lasting' },
    );
    const epoch = this.#context.getEpoch(header);
    // A stream starts when it is created, and that of a HEAD response would never be read or cancelled.
    if (request.hono.req.raw.method === 'HEAD') return emptyReply(200, streamHeaders(format, epoch));
    const stream: HttpWatch = new HttpWatch(this.#context, this.#sessionDeps.cluster, {
      format,
      epoch,
      selection,
      from,
      // Clients take the 200 for the start, but a watch at a frozen member begins seconds later.
      startRevision: getRevision(header) + 1,
      snapshot: query.snapshot === true,
      coalesce: query.coalesce === 'key',
      call,
      clientId: clientIdIn(request.hono),
      snapshotPages: new Limiter(LIMITS.snapshotPages),
      services:
        query.service === undefined
          ? undefined
          : { ns: request.ns, name: query.service, calls: query.calls === true },
      cut: () => abortResponseIn(request.hono),
      onClosed: () => this.#remove(stream),
    });
    this.#streams.set(stream, () => {});
    const response = stream.response();
    // Any page may link here, and a browser tab that shows the stream calls nobody.
    const calls = query.calls === true && request.header('sec-fetch-mode') !== 'navigate';
    if (query.service !== undefined && calls && this.#streams.has(stream)) {
      const self = { client: '', address: call.source ?? '' };
      const service = { ns: request.ns, name: query.service, token: call.token };
      this.#streams.set(stream, this.#context.registry.observers.add(service, self, undefined, stream.feed));
    }
    return response;
  }

  #remove(stream: HttpWatch): void {
    // A stream does not tell whether its client has finished or will reconnect.
    this.#streams.get(stream)?.(true);
    this.#streams.delete(stream);
    this.#settle();
  }

  /**
   * Asks every client to reconnect elsewhere within `withinMs`, then closes the remaining ones. Resolves when all are
   * closed. New sockets and streams are refused from now on.
   */
  drain(withinMs = this.#context.limits.goawayJitterMs): Promise<void> {
    if (this.#draining) return this.#draining.promise;
    this.#draining = Promise.withResolvers();
    const { clock, prng } = this.#context;
    for (const session of this.#sessions) session.goaway(withinMs);
    for (const stream of this.#streams.keys()) {
      clock.schedule(prng.int(0, withinMs), () => stream.end(new KvError('STOPPED')));
    }
    this.#settle();
    return this.#draining.promise;
  }

  #settle(): void {
    if (this.#sessions.size === 0 && this.#streams.size === 0) this.#draining?.resolve();
  }
}

/** Browsers hide the reason for a refused upgrade, so the error is sent over the socket. */
function refuseParameters(ws: WebSocket, names: readonly string[]): void {
  const detail = `query: a socket takes no parameters, and got ${names.join(', ').slice(0, 200)}: sub frames say what to watch`;
  ws.send(JSON.stringify({ t: 'err', problem: toProblem(badRequest(detail)) } satisfies ServerFrame));
  ws.close(CloseCode.BAD_FRAME, 'query parameters');
}

/** The default is ndjson, which suits curl and `fetch`. */
function chooseFormat(accept: string | undefined): StreamFormat {
  return listAccepted(accept).includes('text/event-stream') ? 'sse' : 'ndjson';
}

const SERVICE_PARAMETERS = ['service', 'ns', ...FILTER_PARAMETERS, 'calls'];
const STREAM_PARAMETERS = ['since', 'snapshot', 'coalesce'];

function streamSelection({ registry }: V1Context, request: WatchRequest): StreamSelection {
  const { query } = request;
  const span = parseQuerySpan(query);
  const key = parseQueryKey(query);
  const isCluster = query.cluster === 'true' || query.cluster === '1';
  const kinds = [span ?? key, query.service, query.config, isCluster || undefined];
  if (kinds.filter((kind) => kind !== undefined).length !== 1) {
    throw badRequest('query: exactly one of prefix, key, start, service, config, cluster expected', [
      { in: 'query', pointer: '', expected: 'one selection' },
    ]);
  }
  if (isCluster) {
    requireAllowedParams(query, 'the cluster’s state', ['cluster']);
    return 'cluster';
  }
  if (query.config !== undefined) {
    requireAllowedParams(query, 'a watch of configurations', ['config', 'ns', 'lane', 'format']);
    const names = requireConfigNames('config', query.config);
    return { names, ns: request.ns, lane: query.lane, format: query.format };
  }
  if (query.service !== undefined) {
    requireAllowedParams(query, 'a watch of services', [...SERVICE_PARAMETERS, ...STREAM_PARAMETERS]);
    return serviceSelection(registry, {
      name: query.service,
      ns: request.ns,
      ...parseFilter(query),
    });
  }
  const allowed = [...SPAN_PARAMETERS, 'keysOnly', 'prevKv', 'only', ...STREAM_PARAMETERS];
  requireAllowedParams(query, 'a watch of keys', allowed);
  return { ...kvSelection(query), span: span ?? { key: key as Uint8Array } };
}
