/** `/v1/members`, `/v1/members/status` and `/v1/status`. */
import { KvError, unless } from '@muster/contract';
import { headerMap, type Reply } from '../../http/reply.ts';
import type { ClusterWatch } from '../context/cluster-state.ts';
import { type StatusSampler, statusResource } from '../context/cluster-status.ts';
import { getRevision, type V1Context } from '../context/context.ts';
import { json, storeHeaders } from '../responses/json-response.ts';
import type { V1Request } from '../routing/router.ts';

const STATUS_FOR_ROOT =
  'etcd 3.6.0 to 3.6.11 tell their status only to root: upgrade etcd, or give this gateway a --token-user with the role root';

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
  const call = context.leaderlessCall(request.call);
  const status = await unless('PERMISSION_DENIED', context.api.status(call));
  if (status === undefined) {
    // The SDK needs only the store's position, to begin its event streams.
    const header = await context.checkLogin(call);
    const extra = { epoch: context.getEpoch(header), revision: getRevision(header) };
    throw new KvError('PERMISSION_DENIED', { detail: STATUS_FOR_ROOT, extra });
  }
  const { header } = status;
  return json(statusResource(status, context.getEpoch(header)), 200, storeHeaders(context, header));
}

export async function getClusterStatus(
  context: V1Context,
  sampler: StatusSampler,
  request: V1Request<'getClusterStatus'>,
): Promise<Reply> {
  // The sample is shared by all callers, so these two calls check the login.
  const call = context.leaderlessCall(request.call);
  await context.api.status(call);
  await context.refuseScopedToken(request.call);
  // A learner lists the members only for its own gateway.
  const { members } = await context.api.memberList({ linearizable: false }, { ...call, internal: true });
  return json(await sampler.read(members, call), 200, headerMap({ 'cache-control': 'no-store' }));
}
