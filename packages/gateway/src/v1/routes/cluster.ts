/** `/v1/members` and `/v1/status`. */
import { idToHex, type StatusResource } from '@muster/contract';
import { headerMap, type Reply } from '../../http/reply.ts';
import type { ClusterWatch } from '../context/cluster-state.ts';
import { revisionOf, type V1Context } from '../context/context.ts';
import { json, storeHeaders } from '../responses/json-response.ts';
import type { V1Request } from '../routing/router.ts';

export async function listMembers(
  context: V1Context,
  cluster: ClusterWatch,
  request: V1Request<'listMembers'>,
): Promise<Reply> {
  // The state is cached for all callers, so this call checks the login. Listing members may not require one.
  await context.api.status(context.leaderlessCall(request.call));
  await context.refuseScopedToken(request.call);
  return json(await cluster.state(request.call), 200, headerMap({ 'cache-control': 'no-store' }));
}

export async function getStatus(context: V1Context, request: V1Request<'getStatus'>): Promise<Reply> {
  const status = await context.api.status(context.leaderlessCall(request.call));
  const { header } = status;
  const body: StatusResource = {
    clusterId: idToHex(header.clusterId),
    memberId: idToHex(header.memberId),
    epoch: context.epochOf(header),
    version: status.version,
    revision: revisionOf(header),
    leader: status.leader === 0n ? null : idToHex(status.leader),
    term: status.raftTerm,
    raftIndex: status.raftIndex,
    appliedIndex: status.raftAppliedIndex,
    dbSize: status.dbSize,
    dbSizeInUse: status.dbSizeInUse,
    dbSizeQuota: status.dbSizeQuota,
    learner: status.isLearner,
    errors: [...status.errors],
  };
  return json(body, 200, storeHeaders(context, header));
}
