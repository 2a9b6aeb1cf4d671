import type { TestCluster } from '../../suites/sdk/cluster.ts';
import { startEtcdCluster } from '../../support/etcd-cluster.ts';
import { AS_ORDINARY_USER, ETCD, QUICK_LOGINS } from '../../support/etcd-releases.ts';
import { makeGateway } from '../../support/gateway.ts';
import { freePorts } from '../../support/ports.ts';
import { addUsers } from '../../support/users.ts';

export const skip = ETCD === undefined;

/** One gateway and one member of etcd stand and fall together; every gateway knows all members, and calls them as a user who is not root. */
export async function startGateways(size: number): Promise<TestCluster> {
  const store = await startEtcdCluster(ETCD as string, size, QUICK_LOGINS);
  const ports = await freePorts(size);
  const gateways = ports.map((port) => makeGateway(port, store.endpoints, AS_ORDINARY_USER));
  const close = async () => {
    await Promise.all(gateways.map((gateway) => gateway.stop('SIGKILL')));
    await store.close();
  };
  try {
    await addUsers(store.endpoints[0] as string, 'READWRITE');
    await Promise.all(gateways.map((gateway) => gateway.start()));
  } catch (error) {
    await close();
    throw error;
  }
  const members = gateways.map((gateway, i) => {
    const member = store.members[i];
    return {
      clientUrl: gateway.url,
      start: async () => void (await Promise.all([member?.start(), gateway.start()])),
      stop: (signal?: NodeJS.Signals) => Promise.all([member?.stop(signal), gateway.stop(signal)]),
    };
  });
  return { members, endpoints: members.map((member) => member.clientUrl), close };
}
