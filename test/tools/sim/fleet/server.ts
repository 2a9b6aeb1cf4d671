/** A real member with its registry and its `/v1`, on a thread of limited speed. */

import { getScheduler, MemoryBudget } from '@muster/admission';
import type { Prng } from '@muster/base';
import { createV1, gatewayLimits, type V1 } from '@muster/gateway';
import { type LocalApi, localApi, Member } from '@muster/member';
import { Registry } from '@muster/registry';
import { isInstanceKey } from '@muster/services';
import { toResources } from '../../../../packages/gateway/test/resources.ts';
import { DEFAULT_LIMITS } from '../../../../packages/member/src/host/limits.ts';
import { simAuth } from '../../../../packages/member/test/sim-auth.ts';
import {
  SimDisk,
  type SimNetwork,
  SimSnapshots,
  SimTransport,
  SimWal,
} from '../../../../packages/member/test/sim-ports.ts';
import { Thread, type VirtualTime } from './time.ts';

/** The CPU time of a member's work in milliseconds. These are estimates, which assume TLS. */
export const COSTS = {
  /** Accepting a connection, and closing it later. */
  accept: 0.1,
  handshake: 1.5,
  /** An HTTP request or an upgrade, without its calls of the store. */
  request: 0.2,
  /** Reading from a connection, or writing to it. */
  systemCall: 0.02,
  frame: 0.01,
  subscription: 0.15,
  snapshot: 0.3,
  storeCall: 0.02,
  peerMessage: 0.01,
  /** Every member pays this for each write and each login. */
  logEntry: 0.1,
};
/** A password is checked on another thread. */
const PASSWORD_CHECK_MS = 60;
const IDS = [1n, 2n, 3n];
const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

export const makeUrl = (id: bigint) => `http://m${id}:2379`;
export const ENDPOINTS = IDS.map(makeUrl);
export const createDisks = () => new Map(IDS.map((id) => [id, new SimDisk()]));

export type Cluster = {
  readonly time: VirtualTime;
  readonly prng: Prng;
  readonly peers: SimNetwork;
  /** See `FleetOptions.scale`. */
  readonly scale: number;
  readonly disks: ReadonlyMap<bigint, SimDisk>;
};

export type Server = {
  readonly id: bigint;
  readonly thread: Thread;
  readonly queues: ReturnType<typeof getScheduler>['queues'];
  readonly member: Member;
  readonly api: LocalApi;
  readonly v1: V1;
  kill(): void;
};

export function startServer(id: bigint, speed: number, cluster: Cluster): Server {
  const { time, prng, peers, disks } = cluster;
  const disk = disks.get(id) as SimDisk;
  const thread = Object.assign(new Thread(time), { speed });
  const member = startMember(id, thread, cluster);
  const auth = simAuth(prng);
  const verify = async (password: string, hashed: string) => {
    await new Promise<void>((done) => thread.schedule(PASSWORD_CHECK_MS, done));
    return hashed === (await auth.passwords.hash(password));
  };
  const passwords = { ...auth.passwords, verify };
  const api = localApi(member, { version: '3.6.5', quotaBytes: 0, auth: { ...auth, passwords } });
  member.start();
  const deps = {
    api: chargeCalls(api, thread),
    clock: thread,
    prng,
    limits: gatewayLimits(),
    log: SILENT,
    budget: new MemoryBudget(),
    memberHealth: () => true,
  };
  const v1 = createV1({ ...deps, ...toResources(new Registry(deps)) });
  const kill = () => {
    peers.detach(id);
    thread.kill();
    disk.engine = disk.engine.crashCopy();
  };
  return { id, thread, queues: getScheduler(thread).queues, member, api, v1, kill };
}

function startMember(id: bigint, thread: Thread, { prng, peers, disks, scale }: Cluster): Member {
  const disk = disks.get(id) as SimDisk;
  const run = (receive: () => void) =>
    thread.defer(() => {
      thread.spend(COSTS.peerMessage);
      receive();
    });
  const transport = new SimTransport(
    id,
    peers,
    Object.assign(thread, { run }),
    (peer) => disks.get(peer) as SimDisk,
  );
  const wal = new SimWal(disk, thread, prng);
  const append = wal.append.bind(wal);
  wal.append = (batch, sync, done) => {
    thread.spend(batch.entries.length * COSTS.logEntry);
    append(batch, sync, done);
  };
  thread.defer(() => peers.attach(transport));
  return new Member({
    id,
    clusterId: 1n,
    isInstanceKey,
    name: `m${id}`,
    clientUrls: [makeUrl(id)],
    initialMembers: IDS.map((id) => ({
      id,
      name: '',
      peerUrls: [`http://m${id}:2380`],
      clientUrls: [],
      isLearner: false,
    })),
    membership: {
      strictReconfigCheck: true,
      learnersMax: 1,
      computeMemberId: () => 0n,
      unixSeconds: () => 0,
    },
    heartbeatMs: 100,
    electionMs: 1000,
    quotaBytes: 0,
    limits: { leaseGraceMs: DEFAULT_LIMITS.leaseGraceMs * scale },
    clock: thread,
    prng,
    engine: disk.engine,
    wal,
    walContents: disk.contents(),
    transport,
    snapshots: new SimSnapshots(disk, thread),
    log() {},
    onFatal(error) {
      throw error;
    },
    onRemoved() {},
  });
}

function chargeCalls(api: LocalApi, thread: Thread): LocalApi {
  const charged = Object.create(api);
  for (const [name, call] of Object.entries(api)) {
    if (typeof call !== 'function') continue;
    charged[name] = (...args: unknown[]) => {
      thread.spend(COSTS.storeCall);
      return Reflect.apply(call, api, args);
    };
  }
  return charged;
}
