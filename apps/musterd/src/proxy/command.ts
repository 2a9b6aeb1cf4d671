/** `musterd proxy`: runs the proxy alone, as a sidecar or for a whole host. */
import { setTimeout as pause } from 'node:timers/promises';
import { withBrackets } from '@muster/base';
import { closeWebSockets, STREAMS_MS } from '@muster/calls';
import { DEFAULT_FINISH_MS } from '@muster/calls/finish';
import {
  CommandFailure,
  createFieldFlags,
  type Flags,
  groupFlags,
  LANE_FIELD,
  readFieldFlags,
  resolveLane,
} from '@muster/cli/command-line';
import { ServiceProxy, splitAuthority } from '@muster/proxy';
import { PROXY_PORT } from '@muster/proxy/port';
import { type Fields, NAME_FIELDS, REGISTRATION_FIELDS } from '@muster/services';
import { openRegistry } from '../client/open-registry.ts';
import { formatClientName, REGISTRY_FLAGS } from '../client/registry-client.ts';
import type { CommandBody, Invocation } from '../process/command.ts';
import { onStop } from '../process/stop-signals.ts';
import { ORIGIN_FIELDS, PROXY_FIELDS, parseUpstreams } from './options.ts';

/** After SIGTERM the proxy takes new calls until it has been unused for `quietMs`, which outlasts a drain. */
const OUTLIVE = { quietMs: 3_500, mostMs: 9_000 } as const;

const FIELDS = {
  listen: {
    type: 'text',
    expected: `an address such as 127.0.0.1:${PROXY_PORT}`,
    accepts: (text) => parseAddress(String(text)) !== undefined,
    help: `Where it serves all services by their names. Upstreams get the same host. The default is 127.0.0.1:${PROXY_PORT}.`,
  },
  ...PROXY_FIELDS,
  name: {
    ...NAME_FIELDS.name,
    help: 'The service for which it calls, as drains and the map show it. The default is proxy.',
  },
  namespace: NAME_FIELDS.namespace,
  zone: { ...REGISTRATION_FIELDS.zone, help: 'Prefers instances in this zone.' },
  lane: {
    ...LANE_FIELD,
    help: 'The lane of the requests that name none. auto takes the name of the Git branch.',
  },
  allowLanes: {
    ...REGISTRATION_FIELDS.permanent,
    flag: 'allow-lanes',
    help: 'Lets requests choose their lane although the proxy listens beyond loopback.',
  },
  allowHosts: {
    type: 'words',
    flag: 'allow-host',
    expected: 'host names without a port, such as edge.example.com',
    accepts: (names) => (names as string[]).every((name) => /^[\w.-]+$/.test(name)),
    help: 'A DNS name by which it is called, as an edge proxy is by other clusters. Repeat the flag for more.',
  },
  ...ORIGIN_FIELDS,
} satisfies Fields;

export const PROXY: CommandBody = {
  description: `Set http_proxy to its address and call http://NAME.muster/, open http://NAME.localhost:${PROXY_PORT}/, or give a
service a port of its own with --upstream NAME=PORT.`,
  examples: ['musterd proxy', 'musterd proxy --name billing --upstream orders=7901'],
  flags: groupFlags({ ...createFieldFlags(FIELDS, { hasVariables: false }), ...REGISTRY_FLAGS } as Flags, {
    Listening: ['listen', 'upstream', 'allow-host', 'allowed-origins', 'allow-lanes'],
    Calling: ['name', 'namespace', 'zone', 'lane', 'cache-file'],
  }),
  run: runProxy,
};

/** The values of `FIELDS`, whose help says what each means. */
type Values = {
  readonly listen?: string;
  readonly upstream?: string[];
  readonly cacheFile?: string;
  readonly name?: string;
  readonly namespace?: string;
  readonly zone?: string;
  lane?: string;
  readonly allowLanes?: boolean;
  readonly allowHosts?: string[];
  readonly allowedOrigins?: string[];
};

type Address = { readonly host: string; readonly port: number };

function parseAddress(text: string): Address | undefined {
  const isOnlyPort = /^\d+$/.test(text);
  const { name, port } = splitAuthority(isOnlyPort ? `:${text}` : text) ?? {};
  if (port === undefined || port > 65_535) return undefined;

  return { host: name || '127.0.0.1', port };
}

function formatAddress(host: string, port: number): string {
  return `${withBrackets(host)}:${port}`;
}

const say = (text: string) => void process.stderr.write(`musterd: ${text}\n`);

async function runProxy({ args: [word], flags }: Invocation): Promise<void> {
  if (word)
    throw new CommandFailure(`expected only flags, got ${word}: did you mean --upstream ${word}=PORT?`, 2);

  const values = readFieldFlags(FIELDS, flags) as Values;
  const lane = resolveLane(values.lane ?? process.env.MUSTER_LANE);
  if (lane) values.lane = lane;
  const { listen, upstream, name = 'proxy', allowLanes, allowHosts, allowedOrigins, ...options } = values;

  const { muster, calls } = await openRegistry(flags, { ...options, clientName: formatClientName(name) });
  const proxy = new ServiceProxy({
    muster,
    calls,
    warn: say,
    allowsLanes: allowLanes,
    hosts: allowHosts,
    origins: allowedOrigins,
  });
  const hurried = new AbortController();
  const stopped = new Promise<string>((resolve) => onStop(resolve, () => hurried.abort()));

  try {
    await openPorts(proxy, values);
  } catch (error) {
    await proxy.close(0);
    await muster.close();
    throw new CommandFailure((error as Error).message);
  }

  const signal = await stopped;
  const endMs = performance.now() + DEFAULT_FINISH_MS;
  hurried.signal.addEventListener('abort', () => proxy.cut());
  say(
    `the proxy ends when it is no longer used, within ${DEFAULT_FINISH_MS / 1000} s. A second signal ends it at once`,
  );
  if (signal === 'SIGTERM') await outlive(proxy, hurried.signal);

  const isWhole = await proxy.close(hurried.signal.aborted ? 0 : endMs - performance.now());
  await muster.close();
  process.exit(isWhole ? 0 : 1);
}

/** Opens the port for all services and the upstream ports, and says where they are. */
async function openPorts(proxy: ServiceProxy, values: Values): Promise<void> {
  const { host, port } = parseAddress(values.listen ?? String(PROXY_PORT)) as Address;
  const portForAll = await proxy.listen(host, port);

  for (const upstream of parseUpstreams(values.upstream)) {
    const upstreamPort = await proxy.listen(host, upstream.port, upstream.service);
    say(`${upstream.service} is at ${formatAddress(host, upstreamPort)}`);
  }

  if (values.lane) say(`requests that name no lane are in the lane ${values.lane}`);
  say(`the proxy serves all services at http://${formatAddress(host, portForAll)}`);
}

/** A sidecar gets the signal together with its program, which still makes calls while it drains. */
async function outlive(proxy: ServiceProxy, hurried: AbortSignal): Promise<void> {
  const sinceMs = performance.now();
  setTimeout(closeWebSockets, STREAMS_MS);

  while (performance.now() - sinceMs < OUTLIVE.mostMs && !hurried.aborted) {
    const unusedMs = performance.now() - Math.max(sinceMs, proxy.usedAtMs);
    if (proxy.connections === 0 && unusedMs >= OUTLIVE.quietMs) return;

    await pause(100);
  }
}
