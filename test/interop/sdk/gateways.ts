import type { TestCluster } from '../../suites/sdk/cluster.ts';
import { debianProgram } from '../../support/debian.ts';
import { startEtcdCluster } from '../../support/etcd-cluster.ts';
import { makeGateway } from '../../support/gateway.ts';
import { freePorts } from '../../support/ports.ts';

const etcd = debianProgram('etcd');
export const skip = etcd === undefined;

/** One gateway and one member of etcd stand and fall together; every gateway knows all members. */
export async function startGateways(size: number): Promise<TestCluster> {
  const store = await startEtcdCluster(etcd as string, size);
  const ports = await freePorts(size);
  const gateways = ports.map((port) => makeGateway(port, store.endpoints));
  const close = async () => {
    await Promise.all(gateways.map((gateway) => gateway.stop('SIGKILL')));
    await store.close();
  };
  try {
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
