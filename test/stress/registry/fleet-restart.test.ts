/** A fleet recovers from an outage of the whole registry. `FLEET_CLIENTS` sets its size, which is a multiple of 20. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { CertificateAuthority } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { startEtcdCluster } from '../../support/etcd-cluster.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { addUsers, PASSWORD } from '../../support/users.ts';
import { type FleetSettings, forkFleet } from '../../tools/bench/registry/fleet-clients.ts';
import { cpuSeconds } from '../../tools/bench/servers.ts';

const CLIENTS = Number(process.env.FLEET_CLIENTS ?? 2000);
const TTL_SECONDS = 15;
const RETURN_SECONDS_MAX = 30;
const SHORT_OUTAGE_SECONDS = 5;
const etcd = goProgram('etcd-3.7.5');

type Server = {
  readonly pid: number | undefined;
  start(): Promise<void>;
  stop(signal: NodeJS.Signals): Promise<unknown>;
};

type Outage = {
  readonly connection: FleetSettings['connection'];
  /** The CPU time of these is counted. */
  readonly servers: readonly Server[];
  /** The servers that fail. Default: all. */
  readonly failing?: readonly Server[];
  readonly seconds?: number;
  /** The servers are frozen and thawed, instead of killed and started. */
  readonly freezes?: boolean;
  /** The TTL of the instances. Default: `TTL_SECONDS`. */
  readonly ttlSeconds?: number;
};

/**
 * The fleet must return within `RETURN_SECONDS_MAX`. One instance of each service dies during the outage. It must be gone two TTLs
 * after the fleet's return, and no other may be. That time counts from the return, because the leader keeps all overdue instances
 * while many are still returning (decision 0048).
 */
async function checkRecovery(t: TestContext, outage: Outage): Promise<void> {
  const { connection, servers, failing = servers, seconds = SHORT_OUTAGE_SECONDS, freezes } = outage;
  const { ttlSeconds = TTL_SECONDS } = outage;
  const sumCpu = () => servers.reduce((sum, { pid }) => sum + (pid ? cpuSeconds(pid) : 0), 0);
  const signal = ({ pid }: Server, name: NodeJS.Signals) => process.kill(pid as number, name);
  await using fleet = await forkFleet({
    connection,
    clients: CLIENTS,
    ttlSeconds,
    doomedPerService: 1,
  });
  const emptyCpu = sumCpu();
  await fleet.start();
  t.diagnostic(`${CLIENTS} clients started for ${(sumCpu() - emptyCpu).toFixed(1)} s of the servers' CPU`);
  const revisions = await fleet.countRevisions();
  const { snapshots } = await fleet.check();

  await Promise.all(failing.map((server) => (freezes ? signal(server, 'SIGSTOP') : server.stop('SIGKILL'))));
  await fleet.killDoomed();
  await sleep(seconds * 1000);
  const [startMs, startCpu] = [performance.now(), sumCpu()];
  const readSeconds = () => (performance.now() - startMs) / 1000;
  await Promise.all(failing.map((server) => (freezes ? signal(server, 'SIGCONT') : server.start())));
  const servingSeconds = readSeconds();
  t.diagnostic(`the servers were back after ${servingSeconds.toFixed(1)} s`);
  await fleet.awaitRecovery();
  const recoverySeconds = readSeconds();
  t.diagnostic(
    `recovered after ${recoverySeconds.toFixed(1)} s, for ${(sumCpu() - startCpu).toFixed(1)} s of CPU`,
  );
  await fleet.awaitExpiries();
  const expirySeconds = readSeconds() - servingSeconds;
  t.diagnostic(`the dead instances were gone ${expirySeconds.toFixed(1)} s after the outage`);
  await sleep(Math.max(ttlSeconds, 2 * ttlSeconds - expirySeconds) * 1000);
  const sent = (await fleet.check()).snapshots - snapshots;
  t.diagnostic(
    `${sent} snapshots, and ${(await fleet.countRevisions()) - revisions} revisions with the expiries`,
  );
  const returnSeconds = recoverySeconds - servingSeconds;
  assert.ok(returnSeconds <= RETURN_SECONDS_MAX, `the fleet took ${returnSeconds.toFixed(1)} s to return`);
  const keptSeconds = servingSeconds + expirySeconds - recoverySeconds;
  assert.ok(
    keptSeconds <= 2 * ttlSeconds,
    `dead instances outlasted the recovery by ${keptSeconds.toFixed(1)} s`,
  );
}

async function startMembers(t: TestContext, options?: Parameters<typeof startMuster>[1]) {
  const { members, endpoints, close } = await startMuster(3, options);
  t.after(close);
  const servers = members.map((member) => ({
    ...member,
    get pid() {
      return member.process?.pid;
    },
  }));
  return { connection: { endpoints }, servers };
}

async function startGateways(t: TestContext) {
  const store = await startEtcdCluster(etcd as string, 3);
  t.after(store.close);
  const gateways = (await freePorts(2)).map((port) => makeGateway(port, store.endpoints));
  t.after(() => Promise.all(gateways.map((gateway) => gateway.stop('SIGKILL'))));
  await Promise.all(gateways.map((gateway) => gateway.start()));
  const connection = { endpoints: gateways.map(({ url }) => url) };
  return { connection, servers: [...store.members, ...gateways], store };
}

test('a fleet recovers with users on', async (t) => {
  const { connection, servers } = await startMembers(t);
  await addUsers(connection.endpoints[0] as string, 'READWRITE');
  const auth = { name: 'shop', password: PASSWORD };
  await checkRecovery(t, { connection: { ...connection, auth }, servers });
});

test('a fleet recovers with TLS', async (t) => {
  const authority = new CertificateAuthority();
  const { cert, key } = authority.issue({ name: 'member' });
  const flags = [`--cert-file=${cert}`, `--key-file=${key}`];
  const { connection, servers } = await startMembers(t, { flags, clientScheme: 'https' });
  const tls = { ca: readFileSync(authority.cert, 'utf8') };
  await checkRecovery(t, { connection: { ...connection, tls }, servers });
});

test('a fleet recovers with a core kept busy', async (t) => {
  const busy = new Child(process.execPath, ['-e', 'for (;;);']);
  t.after(() => busy.stop('SIGKILL'));
  await checkRecovery(t, await startMembers(t));
});

test('a fleet recovers after the members were dead for three TTLs', async (t) => {
  await checkRecovery(t, { ...(await startMembers(t)), seconds: 3 * TTL_SECONDS });
});

test('a fleet recovers after the members were frozen for three TTLs', async (t) => {
  await checkRecovery(t, { ...(await startMembers(t)), seconds: 3 * TTL_SECONDS, freezes: true });
});

test('a fleet recovers through two gateways after etcd alone restarts', { skip: !etcd }, async (t) => {
  const { store, ...outage } = await startGateways(t);
  await checkRecovery(t, { ...outage, failing: store.members });
});

test('a fleet recovers through two gateways after they and etcd restart', { skip: !etcd }, async (t) => {
  // etcd waits only one TTL for a holder, so the TTL must cover the fleet's return (docs/operating/sizing.md).
  await checkRecovery(t, { ...(await startGateways(t)), ttlSeconds: RETURN_SECONDS_MAX });
});
