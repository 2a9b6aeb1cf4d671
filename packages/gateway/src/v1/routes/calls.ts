/** `/v1/calls` lists who calls whom. */
import type { Steps } from '@muster/base';
import type { CallList } from '@muster/contract';
import type { ResponseHeader } from '@muster/kv';
import { serviceSpan } from '@muster/registry';
import type { Reply } from '../../http/reply.ts';
import { clientIdIn } from '../../http/request-body.ts';
import type { V1Context } from '../context/context.ts';
import { readableServices } from '../context/readable-services.ts';
import { CallCounter, type CallsReport, callsReport } from '../observers/calls.ts';
import type { Observers } from '../observers/observers.ts';
import type { PeerObservers } from '../observers/peer-observers.ts';
import { unknownCallers } from '../observers/unknown-callers.ts';
import { json, storeHeaders } from '../responses/json-response.ts';
import type { V1Request } from '../routing/router.ts';
import { readNamespace } from './services.ts';

/** A stand-alone gateway has no `others`. */
export async function listCalls(
  context: V1Context,
  table: Observers,
  others: PeerObservers<'calls'> | undefined,
  request: V1Request<'listCalls'>,
): Promise<Reply> {
  const { call } = request;
  await context.refuseScopedToken(call);
  const ns = readNamespace(request);
  const services = request.query.service;
  let header: ResponseHeader | undefined;
  // These reads check the permission. Only the first has to wait for the member to catch up.
  for (const name of new Set(services ?? ['*'])) {
    const check = {
      ...serviceSpan(ns, name),
      countOnly: true,
      uncounted: true,
      serializable: Boolean(header),
    };
    ({ header } = await context.api.range(check, call));
  }
  const answers = await others?.ask({ ns, services }, call.caller ?? clientIdIn(request.hono));
  const reports = [await context.inSlices(call, callsReport(table, { ns, services }))];
  for (const { report } of answers ?? []) if (report) reports.push(report);
  let mayRead = (_name: string) => true;
  if (services) {
    const named = reports.flatMap(({ calls }) => calls.flatMap(({ from, to }) => [from ?? to, to]));
    const readable = await readableServices(
      context,
      ns,
      [...services, ...named.filter((name) => name !== '*')],
      call,
    );
    mayRead = (name) => name === '*' || readable.has(name);
  }
  const list = await context.inSlices(call, combined(reports, mayRead, unknownCallers(reports, answers)));
  return json(list, 200, storeHeaders(context, header as ResponseHeader));
}

function* combined(
  reports: readonly CallsReport[],
  mayRead: (name: string) => boolean,
  unknown: string[],
): Steps<CallList> {
  const counter = new CallCounter();
  for (const { calls, more = false } of reports) {
    counter.more ||= more;
    for (const one of calls) {
      if (mayRead(one.to))
        counter.add(one.from === undefined || mayRead(one.from) ? one : {}, one.to, one.clients);
    }
    yield;
  }
  return counter.list(unknown);
}
