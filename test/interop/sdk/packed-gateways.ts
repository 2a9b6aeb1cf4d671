/** The registry as a team with an etcd gets it: `musterd gateway` from the tarball, on the machine's own Node. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { afterEach, describe } from 'node:test';
import { NAMES } from '../../../apps/dev/src/release/published.ts';
import type { StartCluster, TestCluster } from '../../suites/sdk/cluster.ts';
import { startEtcdCluster } from '../../support/etcd-cluster.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { statusOf } from '../../support/muster.ts';
import { installed, packed, plainEnv } from '../../support/packed.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

const etcd = goProgram('etcd-3.7.5');
export const skip = etcd === undefined;

let project: Promise<string> | undefined;

type PackedGateways = TestCluster & {
  /** Kills etcd's leader and the gateway with the most clients, and resolves when the other gateway can write again. */
  killOneOfEach(): Promise<void>;
};

async function socketsAt(url: string): Promise<number> {
  const metrics = await (await fetch(`${url}/metrics`)).text();
  return Number(/^muster_gateway_sockets (\d+)/m.exec(metrics)?.[1] ?? assert.fail(metrics));
}

async function leaderAmong<T extends { readonly clientUrl: string }>(
  members: readonly T[],
): Promise<T | false> {
  const all = await Promise.all(members.map(({ clientUrl }) => statusOf(clientUrl)));
  return members[all.findIndex((status) => status && status.leader === status.header.member_id)] ?? false;
}

/** Starts two gateways in front of three members of etcd. Each of `members` is one gateway and one member. */
export async function startPackedGateways(): Promise<PackedGateways> {
  project ??= packed(NAMES.musterd).then((tarball) => installed(tarball));
  const program = {
    path: join(await project, 'node_modules/.bin/musterd'),
    args: ['gateway'],
    env: plainEnv(),
  };
  const store = await startEtcdCluster(etcd as string, 3);
  const gateways = (await freePorts(2)).map((port) => makeGateway(port, store.endpoints, [], program));
  const close = async () => {
    await Promise.all([...gateways.map((gateway) => gateway.stop('SIGKILL')), store.close()]);
  };
  await Promise.all(gateways.map((gateway) => gateway.start())).catch(async (error) => {
    await close();
    throw error;
  });
  const endpoints = gateways.map(({ url }) => url);
  let killed: readonly Pick<TestCluster['members'][number], 'start' | 'stop'>[] = [];
  let revived: Promise<unknown> | undefined;
  const members = gateways.map((gateway, i) => ({
    clientUrl: gateway.url,
    start: async () => void (await Promise.all([store.members[i]?.start(), gateway.start()])),
    // A test that stops a server itself expects the others to run.
    stop: async (signal?: NodeJS.Signals) => {
      await (revived ??= Promise.all(killed.map((one) => one.start())));
      await Promise.all([store.members[i]?.stop(signal), gateway.stop(signal)]);
    },
  }));
  const killOneOfEach = async () => {
    const [first = 0, second = 0] = await Promise.all(endpoints.map(socketsAt));
    if (first >= second) endpoints.reverse();
    killed = [
      ...gateways.filter(({ url }) => url === endpoints[1]),
      await until(() => leaderAmong(store.members)),
    ];
    await Promise.all(killed.map((one) => one.stop('SIGKILL')));
    // etcd loses a write that it forwards to a dead leader, and would say so only after 7 s.
    const put = { method: 'PUT', body: 'yes' };
    await until(
      async () =>
        (await fetch(`${endpoints[0]}/v1/kv/alive`, { ...put, signal: AbortSignal.timeout(1000) })).ok,
    );
  };
  return { members, endpoints, losesServer: true, close, killOneOfEach };
}

/** Runs a suite on its own gateways. After its first test, its client loses its gateway, and etcd its leader. */
export function describeOnPackedGateways(name: string, suite: (start: StartCluster) => void): void {
  describe(`${name} through packed gateways, while one gateway and one member are killed`, { skip }, () => {
    let cluster: PackedGateways;
    let killed: Promise<void> | undefined;
    afterEach(() => (killed ??= cluster.killOneOfEach()));
    suite(async () => (cluster = await startPackedGateways()));
  });
}
