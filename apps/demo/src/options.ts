import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';

export type MemberConfig = {
  readonly name: string;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly dataDir: string;
};

/** A listener of the first member for programs without the SDK. */
type AdapterConfig = {
  readonly name: string;
  readonly flag: string;
  /** The flag's value. */
  readonly value: string;
  /** Absent if the user has given the flag. */
  readonly port?: number;
};

export type DemoConfig = {
  readonly adapters: readonly AdapterConfig[];
  readonly members: readonly MemberConfig[];
  readonly dataDir: string;
  readonly logDir: string;
  /** Run without the sample services. */
  readonly bare: boolean;
  /** Passed unchanged to every member. */
  readonly memberFlags: readonly string[];
};

export const USAGE = `npm start -- [options]

  --base-port N   nine ports in a row from N on, instead of 2379, 2380, 22379, 22380, 32379, 32380
                  for the members, and 8600, 8500, 8502 for DNS, Consul's API and xDS (MUSTER_BASE_PORT)
  --data-dir DIR  where the members keep their data; default .muster (MUSTER_DATA_DIR)
  --bare          members only, no sample services
  --help          this text

Any other flag goes to the members, for instance --allowed-origins http://localhost:5173`;

/** Flags that the demo sets separately for each member. */
const SET_HERE =
  /^--(name|listen-(client|peer)-urls|(initial-)?advertise-(client|peer)-urls|initial-cluster(-state|-token)?|config-file)(=|$)/;
const OWN = /^(--(base-port|data-dir|listen-(dns|consul-urls|xds-urls))(=|$)|--(bare|help)$|-h$)/;

/** Client ports as etcd's own example of a local cluster has them, each with its peer port above it. */
const DEFAULT_CLIENT_PORTS = [2379, 22379, 32379];

const ADAPTERS = [
  { name: 'DNS', flag: 'listen-dns', scheme: '', port: 8600 },
  { name: 'Consul API', flag: 'listen-consul-urls', scheme: 'http://', port: 8500 },
  { name: 'xDS', flag: 'listen-xds-urls', scheme: 'http://', port: 8502 },
] as const;

const OPTIONS = {
  'base-port': { type: 'string' },
  'data-dir': { type: 'string' },
  'listen-dns': { type: 'string' },
  'listen-consul-urls': { type: 'string' },
  'listen-xds-urls': { type: 'string' },
  bare: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
} as const;

const parseValues = (args: string[]) => parseArgs({ args, options: OPTIONS }).values;

/** Parses arguments and environment. Returns the configuration, an error message, or `undefined` if help was requested. */
export function readConfig(
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  root: string,
): DemoConfig | string | undefined {
  const [own, memberFlags] = split(args);
  const taken = memberFlags.find((flag) => SET_HERE.test(flag));
  if (taken !== undefined) return `${taken.split('=')[0]} is set for each member by npm start itself`;
  let values: ReturnType<typeof parseValues>;
  try {
    values = parseValues(own);
  } catch (error) {
    return (error as Error).message;
  }
  if (values.help) return undefined;
  const base = values['base-port'] ?? env.MUSTER_BASE_PORT;
  const clientPorts =
    base === undefined ? DEFAULT_CLIENT_PORTS : [0, 2, 4].map((offset) => Number(base) + offset);
  const [first = 0] = clientPorts;
  if (!Number.isInteger(first) || first < 1 || first > 65_527) {
    return `--base-port: expected a number from 1 to 65527, got ${base}`;
  }
  const dataDir = resolve(root, values['data-dir'] ?? env.MUSTER_DATA_DIR ?? '.muster');
  const members = clientPorts.map((clientPort, i) => {
    const name = `m${i + 1}`;
    return { name, clientPort, peerPort: clientPort + 1, dataDir: join(dataDir, name) };
  });
  const adapters = ADAPTERS.map(({ name, flag, scheme, port: usual }, i) => {
    const [given, port] = [values[flag], base === undefined ? usual : first + 6 + i];
    return given === undefined
      ? { name, flag, value: `${scheme}127.0.0.1:${port}`, port }
      : { name, flag, value: given };
  }).filter(({ value }) => value !== '');
  return {
    members,
    adapters,
    dataDir,
    logDir: join(dataDir, 'logs'),
    bare: values.bare ?? false,
    memberFlags,
  };
}

/** The arguments that are meant for `npm start` itself, and those for its members. */
function split(args: readonly string[]): [own: string[], memberFlags: string[]] {
  const own: string[] = [];
  const memberFlags: string[] = [];
  let isOwn = true;
  for (const arg of args) {
    if (arg.startsWith('-')) isOwn = OWN.test(arg);
    (isOwn ? own : memberFlags).push(arg);
  }
  return [own, memberFlags];
}
