/** `/v1/sd/prometheus`: targets for Prometheus' `http_sd_configs`. */
import { targetGroups } from '@muster/adapters/prometheus';
import { waitAtMost } from '@muster/base';
import { KvError } from '@muster/contract';
import type { ServiceQuery, Snapshot } from '@muster/registry';
import { staticCredentials } from '../../http/credentials.ts';
import { headerMap, type Reply } from '../../http/reply.ts';
import type { V1Context } from '../context/context.ts';
import { chunkedJson } from '../responses/streamed-json.ts';
import type { V1Request } from '../routing/router.ts';
import { parseFilter, readNamespace } from './services.ts';

/** If the store takes longer than this, the last known state is served. */
const PATIENCE_MS = 1000;

export async function listPrometheusTargets(
  context: V1Context,
  request: V1Request<'listPrometheusTargets'>,
): Promise<Reply> {
  const filter = parseFilter(request.query);
  const ns = readNamespace(request);
  const reader = {
    credentials: staticCredentials(request.header('authorization')),
    source: request.call.source,
  };
  const names = [...new Set(request.query.service ?? ['*'])];
  const snapshots = await Promise.all(names.map((service) => read(context, { ...reader, ns, service })));
  const listings = [];
  for (const one of snapshots) listings.push(await context.inSlices(request.call, one.instances(filter)));
  const bytes = listings.reduce((sum, listing) => sum + listing.bytes, 0);
  const headers = headerMap({ 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' });
  return chunkedJson(context, request.hono, targetGroups(ns, listings), bytes, headers);
}

/** Prometheus asks rarely, so each answer is checked with the store, which also notices a permission that has ended. */
async function read({ services, clock }: V1Context, query: ServiceQuery): Promise<Snapshot> {
  try {
    const confirmed = await waitAtMost(clock, PATIENCE_MS, services.readConsistent(query));
    return (confirmed ?? (await services.read(query, PATIENCE_MS))).snapshot;
  } catch (thrown) {
    const error = KvError.from(thrown);
    if (error.code !== 'DEADLINE') throw error;
    throw new KvError('UNAVAILABLE', {
      detail: error.detail ?? 'the store has not answered in time: try again',
    });
  }
}
