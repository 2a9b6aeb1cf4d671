/** Decides whose answers count, and which instances a reader is (docs/reference/rest.md#answering-as-a-reader). */
import { utf8 } from '@muster/base';
import { toConfigLayerKey } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import type { Registry } from '@muster/registry';
import { instanceKey } from '@muster/services';
import { getScope, listLayers } from '../store/layer-id.ts';
import type { FollowRequest } from './follower.ts';
import type { ReaderClient } from './subscription.ts';

/** Returns `undefined` for a client that takes no part in changes. Its permission to read must have been checked. */
export async function admitReader(
  { observers }: Pick<Registry, 'observers'>,
  request: FollowRequest,
  { token, source }: EtcdCallOptions,
): Promise<ReaderClient | undefined> {
  const login = observers.findLogin({ token });
  if (request.reader === undefined || login === undefined) return undefined;

  const { isPerson, mayWrite } = await login.findPermissions();
  const ns = getScope(request);
  const instances = request.reader.instances.filter((instance) => mayWrite(instanceKey({ ns, ...instance })));

  // A person who may publish a layer could undo a change anyway.
  const mayPublish = () =>
    listLayers(request).some((id) => mayWrite(utf8(toConfigLayerKey(id.name, getScope(id)))));
  if (isPerson && instances.length === 0 && !mayPublish()) return undefined;

  return { ...request.reader, instances, login: login.user, ...(source && { address: source }) };
}
