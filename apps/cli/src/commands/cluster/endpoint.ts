import { rawBytes } from '@muster/base';
import type { EtcdClient } from '../../client/connect.ts';
import { formatDuration } from '../../flags/duration.ts';
import { bool, int } from '../../flags/flag.ts';
import { type VerbCall, verb } from '../../parser/command.ts';
import {
  type EndpointHash,
  type EndpointHealth,
  type EndpointStatus,
  hashKvView,
  healthView,
  statusView,
} from '../../print/cluster-views.ts';
import { CommandFailure, Exit, errorText } from '../../process/failure.ts';

/** Returns --endpoints, or with --cluster the client URLs of all members. */
async function listEndpoints(call: VerbCall<typeof CLUSTER_FLAGS>): Promise<readonly string[]> {
  if (!call.flags.cluster) return call.globals.endpoints;
  const { api, options, mayUse } = await call.connect();
  const { members } = await api
    .memberList({ linearizable: false }, options(call.signal))
    .catch((error: unknown) => {
      throw new CommandFailure(
        `failed to fetch endpoints from etcd cluster member list: ${errorText(error)}`,
      );
    });
  return members.flatMap(({ name, clientUrls }) => {
    const usable = clientUrls.filter(mayUse);
    if (usable.length > 0 || clientUrls.length === 0) return usable;
    const remedy = `to use it in clear text, add ${clientUrls[0]} to --endpoints`;
    throw new CommandFailure(
      `all --endpoints have TLS, but the member ${name} advertises no https URL: ${remedy}`,
    );
  });
}

const LISTS = ['simple', 'fields', 'json', 'table'] as const;
export const CLUSTER_FLAGS = { cluster: bool('use all endpoints from the cluster member list') };

export const ENDPOINT_VERBS = [
  verb({
    name: 'hashkv',
    summary: 'Prints the KV history hash for each endpoint in --endpoints',
    flags: { ...CLUSTER_FLAGS, rev: int('maximum revision to hash (default: all revisions)') },
    formats: LISTS,
    async run(call) {
      const list: EndpointHash[] = [];
      const failed = await eachEndpoint(call, 'get the hash of endpoint %s', async (endpoint, client) => {
        const request = { revision: call.flags.rev };
        list.push({ endpoint, hash: await client.api.hashKv(request, client.options(call.signal)) });
      });
      await call.printer.print(hashKvView(list));
      if (failed !== undefined) throw new CommandFailure(failed);
    },
  }),
  verb({
    name: 'health',
    summary: 'Checks the healthiness of endpoints specified in `--endpoints` flag',
    flags: CLUSTER_FLAGS,
    formats: LISTS,
    /** Checks all endpoints in parallel. A healthy one answers a linearizable read and has no active alarm. */
    async run(call) {
      const endpoints = await listEndpoints(call);
      const list = await Promise.all(endpoints.map((endpoint) => checkEndpointHealth(endpoint, call)));
      if (call.printer.format === 'simple') {
        for (const report of list) call.io.err(healthLine(report));
      } else {
        await call.printer.print(healthView(list));
      }
      if (list.some((report) => !report.health)) throw new CommandFailure('unhealthy cluster');
    },
  }),
  verb({
    name: 'status',
    summary: 'Prints out the status of endpoints specified in `--endpoints` flag',
    description:
      'The items in the simple lists are endpoint, ID, version, storage version, db size, in use, percentage not in ' +
      'use, quota, is leader, is learner, raft term, raft index, raft applied index, errors, downgrade target ' +
      'version, downgrade enabled.',
    flags: CLUSTER_FLAGS,
    formats: LISTS,
    async run(call) {
      const list: EndpointStatus[] = [];
      const failed = await eachEndpoint(call, 'get the status of endpoint %s', async (endpoint, client) => {
        list.push({ endpoint, status: await client.api.status(client.options(call.signal)) });
      });
      await call.printer.print(statusView(list));
      if (failed !== undefined) throw new CommandFailure('', Exit.ERROR);
    },
  }),
];

/** Runs `act` on each endpoint in order. Prints failures, as `doing` with the endpoint for `%s`, and returns the last one. */
export async function eachEndpoint(
  call: VerbCall<typeof CLUSTER_FLAGS>,
  doing: string,
  act: (endpoint: string, client: EtcdClient) => Promise<void>,
): Promise<string | undefined> {
  let failed: string | undefined;
  for (const endpoint of await listEndpoints(call)) {
    try {
      await act(endpoint, await call.connect([endpoint]));
    } catch (error) {
      if (error instanceof CommandFailure) throw error;
      failed = errorText(error);
      call.io.err(`Failed to ${doing.replace('%s', () => endpoint)} (${failed})\n`);
    }
  }
  return failed;
}

function healthLine({ endpoint, health, took, error }: EndpointHealth): string {
  return health
    ? `${endpoint} is healthy: successfully committed proposal: took = ${took}\n`
    : `${endpoint} is unhealthy: failed to commit proposal: ${error}\n`;
}

export const ALL_ALARMS = { action: 'get', memberId: 0n, alarm: 'none' } as const;
const HEALTH_KEY = rawBytes('health');

async function checkEndpointHealth(
  endpoint: string,
  call: VerbCall<typeof CLUSTER_FLAGS>,
): Promise<EndpointHealth> {
  const client = await call.connect([endpoint]);
  const startedAt = process.hrtime.bigint();
  const took = () => formatDuration(Number(process.hrtime.bigint() - startedAt));
  try {
    await client.api.range({ key: HEALTH_KEY }, client.options(call.signal));
  } catch (error) {
    // As in etcdctl, "permission denied" counts as a healthy response.
    const text = errorText(error);
    if (!/permission denied/.test(text)) return { endpoint, health: false, took: took(), error: text };
  }
  const tookText = took();
  const alarms = await activeAlarms(client, call.signal);
  if (alarms.length > 0) {
    return { endpoint, health: false, took: tookText, error: `Active Alarm(s): ${alarms.join(' ')} ` };
  }
  return { endpoint, health: true, took: tookText, error: '' };
}

/** Returns none if the call fails, for example for lack of permission. */
async function activeAlarms(client: EtcdClient, signal: AbortSignal): Promise<readonly string[]> {
  try {
    const { alarms } = await client.api.alarm(ALL_ALARMS, client.options(signal));
    return alarms.map((raised) => raised.alarm.toUpperCase());
  } catch {
    return [];
  }
}
