/** `/v1/sd/prometheus`: targets for Prometheus' `http_sd_configs`. */
import { encodeTargetGroups, readConfirmed } from '@muster/adapters/prometheus';
import { LOCAL_CLUSTER } from '@muster/contract';
import { staticCredentials } from '../../http/credentials.ts';
import { headerMap, type Reply } from '../../http/reply.ts';
import type { V1Context } from '../context/context.ts';
import { chunkedJson } from '../responses/streamed-json.ts';
import type { V1Request } from '../routing/router.ts';
import { parseFilter } from './services.ts';

export async function listPrometheusTargets(
  context: V1Context,
  request: V1Request<'listPrometheusTargets'>,
): Promise<Reply> {
  // Another cluster's instances are scraped there, and may all have the address of its proxy here.
  const filter = { ...parseFilter(request.query), cluster: request.query.cluster ?? LOCAL_CLUSTER };
  const ns = request.ns;
  const reader = {
    credentials: staticCredentials(request.header('authorization'), request.call.token),
    source: request.call.source,
  };
  const names = [...new Set(request.query.service ?? ['*'])];
  const snapshots = await Promise.all(
    names.map((service) => readConfirmed(context.registry, { ...reader, ns, service, calls: false })),
  );
  const listings = [];
  for (const snapshot of snapshots.flat())
    listings.push(await context.inSlices(request.call, snapshot.instances(filter)));
  const bytes = listings.reduce((sum, listing) => sum + listing.bytes, 0);
  const headers = headerMap({ 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' });
  return chunkedJson(context, request.hono, encodeTargetGroups(ns, listings), bytes, headers);
}
