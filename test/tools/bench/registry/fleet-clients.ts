/** A fleet of clients in other processes. Each client registers one instance and follows five services. */
import { connect } from '@muster/sdk';
import { forkClients } from './clients.ts';

export const INSTANCES_OF_SERVICE = 20;
export const QUIET = { debug() {}, info() {}, warn() {}, error() {} };

export type FleetSettings = {
  /** The options with which each client connects. */
  readonly connection: {
    readonly endpoints: readonly string[];
    readonly auth?: { readonly name: string; readonly password: string };
    readonly tls?: { readonly ca: string };
  };
  /** This is a multiple of 20, the instances of one service. */
  readonly clients: number;
  readonly ttlSeconds: number;
  /** The clients are spread over this many processes. Default: 1. */
  readonly processes?: number;
  /** Each service has this many further instances, which `killDoomed` kills. */
  readonly doomedPerService?: number;
  /** Without Muster's API, the clients are those of the npm package `etcd3`. */
  readonly hasV1?: boolean;
  /** The entry of another checkout's SDK. */
  readonly sdk?: string;
};

/** How many removals of live instances, and how many frames of snapshots, the clients have received so far. */
export type FleetCounts = { readonly removals: number; readonly snapshots: number };

export type Fleet = Awaited<ReturnType<typeof forkFleet>>;

/** The methods that wait for the clients reject if a view has seen the removal of a live instance. */
export async function forkFleet(settings: FleetSettings) {
  const script = new URL('fleet.child.ts', import.meta.url);
  const [live, doomed] = await Promise.all([
    Promise.all(
      Array.from({ length: settings.processes ?? 1 }, (_, first) =>
        forkClients(script, { ...settings, first }),
      ),
    ),
    settings.doomedPerService
      ? forkClients(script, { ...settings, processes: 1, isDoomed: true })
      : undefined,
  ]);
  const ask = async (message: string): Promise<FleetCounts> => {
    const asked = live.map(async (part) => {
      const { removals, snapshots } = await part.ask<FleetCounts>(message);
      if (removals > 0) throw new Error(`clients saw ${removals} removals of live instances`);
      return snapshots;
    });
    return { removals: 0, snapshots: (await Promise.all(asked)).reduce((a, b) => a + b) };
  };
  const killDoomed = async () => doomed?.[Symbol.asyncDispose]();
  let probes = 0;
  return {
    pids: live.map(({ pid }) => pid),
    /** Resolves when every view is complete. */
    async start(): Promise<void> {
      await Promise.all([doomed?.ask('start'), ask('start')]);
    },
    killDoomed,
    /** Resolves when every view is fresh and every registration is confirmed. */
    awaitRecovery: () => ask('recovered'),
    /** Resolves when, besides that, no view has a killed instance. */
    awaitExpiries: () => ask('expired'),
    check: () => ask('check'),
    /** Returns how many revisions the store has, apart from those that this method writes to find that out. */
    async countRevisions(): Promise<number> {
      await using client = connect({ ...settings.connection, logger: QUIET, timeout: '60s' });
      const { revision } = await client.kv.put('probe', '');
      // The servers record events at their own pace, and move this key each time.
      const cursor = await client.kv.get('/muster-events/cursor', { at: revision });
      return revision - ++probes - (cursor?.version ?? 0);
    },
    async [Symbol.asyncDispose](): Promise<void> {
      await Promise.all([...live.map((part) => part[Symbol.asyncDispose]()), killDoomed()]);
    },
  };
}
