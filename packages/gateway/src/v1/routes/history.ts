/** `/v1/history`: the registry at past revisions. */
import { type History, type HistoryDiff, KvError } from '@muster/contract';
import { scan, startingOver } from '@muster/etcd';
import type { ResponseHeader } from '@muster/kv';
import { serviceSpan } from '@muster/registry';
import type { Reply } from '../../http/reply.ts';
import { getRevision, type V1Context } from '../context/context.ts';
import { Comparison } from '../history/diff.ts';
import type { ReplayOptions } from '../history/replay.ts';
import { type HistoryQuery, oldestRevision, stepsAround } from '../history/steps.ts';
import { json, storeHeaders } from '../responses/json-response.ts';
import type { V1Request } from '../routing/router.ts';
import { readNamespace } from './services.ts';

type HistoryRequest = V1Request<'listHistory'> | V1Request<'diffHistory'>;

export const HISTORY_HANDLERS = {
  listHistory: withPermit(listHistory),
  diffHistory: withPermit(diffHistory),
};

/** Runs a handler under the limiter `historyReads`. The wait for a permit and the handler each get the request's timeout. */
function withPermit<R extends HistoryRequest>(handler: (context: V1Context, request: R) => Promise<Reply>) {
  return (context: V1Context, request: R): Promise<Reply> => {
    const { caller, timeoutMs = context.limits.deadlineMs } = request.call;
    const timeoutError = () =>
      new KvError('DEADLINE', { detail: 'too many others are reading the history: try again' });
    return context.historyReads.run(caller, () => handler(context, request), { timeoutMs, timeoutError });
  };
}

async function listHistory(context: V1Context, request: V1Request<'listHistory'>): Promise<Reply> {
  const { call } = request;
  const span = serviceSpan(readNamespace(request), request.query.service ?? '*');
  const { header } = await context.api.range({ ...span, countOnly: true, uncounted: true }, call);
  const { query, options } = parseQuestion(context, request, header);
  // A compaction may pass the start of the search, though not the requested revision.
  const found = await startingOver(context.limits, async () => {
    const oldest = await oldestRevision(context, query, options);
    // A watch that starts in the future reports no progress.
    const isEmpty = query.at < oldest || oldest === getRevision(header);
    return { oldest, steps: isEmpty ? [] : await stepsAround(context, query, oldest, options) };
  });
  if (query.at < found.oldest) throw compacted(query.at, found.oldest);
  // The search may have seen revisions that came after the first read.
  const newest = Math.max(getRevision(header), found.steps.at(-1)?.revision ?? 0);
  const body: History = { revision: query.at, newest, epoch: options.epoch, ...found };
  return json(body, 200, storeHeaders(context, header, newest));
}

async function diffHistory(context: V1Context, request: V1Request<'diffHistory'>): Promise<Reply> {
  const { call } = request;
  const [ns, service] = [readNamespace(request), request.query.service ?? '*'];
  const { header, snapshot, changedAt } = await context.catalog.read({ ns, service }, call);
  const { query, options } = parseQuestion(context, request, header);
  const comparison = new Comparison(ns, query.at);
  await context.inSlices(call, comparison.begin(snapshot));
  try {
    const past = { span: serviceSpan(ns, service), revision: query.at };
    // If nothing has changed since, one key shows whether the revision is retained.
    const wanted = query.at >= changedAt ? { ...past, limit: 1 } : past;
    for await (const slice of scan(context.api, wanted, context.limits, call)) {
      if (context.getEpoch(slice.header) !== options.epoch) throw new KvError('FOREIGN_EPOCH');
      await context.inSlices(call, comparison.add(slice.kvs));
    }
  } catch (thrown) {
    if (KvError.from(thrown).code !== 'COMPACTED') throw thrown;
    throw compacted(query.at, await oldestRevision(context, query, options));
  }
  const differences = await context.inSlices(call, comparison.finish());
  const body: HistoryDiff = {
    revision: query.at,
    newest: getRevision(header),
    epoch: options.epoch,
    ...differences,
  };
  return json(body, 200, storeHeaders(context, header));
}

/** `header` is that of a linearizable read. Throws FUTURE_REVISION if the request is ahead of it. */
function parseQuestion(
  context: V1Context,
  request: HistoryRequest,
  header: ResponseHeader,
): { readonly query: HistoryQuery; readonly options: ReplayOptions } {
  const { call } = request;
  const newest = getRevision(header);
  const at = request.query.at || newest;
  if (at > newest) {
    const detail = `query /at: ${at} given, but the store is at ${newest}: omit it to start at the newest revision`;
    throw new KvError('FUTURE_REVISION', { detail, extra: { revision: newest } });
  }
  const deadlineMs = context.clock.nowMs() + (call.timeoutMs ?? context.limits.deadlineMs);
  return {
    query: { ns: readNamespace(request), service: request.query.service ?? '*', at },
    options: { call, epoch: context.getEpoch(header), deadlineMs, signal: request.signal() },
  };
}

function compacted(at: number, compactRevision: number): KvError {
  const detail = `revision ${at} is compacted: ask about ${compactRevision} or a later one`;
  return new KvError('COMPACTED', { detail, extra: { compactRevision } });
}
