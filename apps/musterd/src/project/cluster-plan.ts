/** Plans a project's members and ports from the flags, the free ports and the previous run. */

import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { CommandFailure } from '@muster/cli/command-line';
import { readCommandLine, type ServerCommandLine, scanFlags } from '@muster/server/command-line';
import { describePortUser, readJson, writeJson } from '../client/project.ts';
import { freePort } from '../process/ports.ts';
import { ORIGIN_FIELDS } from '../proxy/options.ts';
import { refuseRestoredData } from './restored-data.ts';

export const USUAL_PORT = 2379;
const PORTS_TRIED = 500;

/** Flags that `--members` sets separately for each member. */
const PER_MEMBER = [
  'name',
  'data-dir',
  'wal-dir',
  'listen-client-urls',
  'listen-client-http-urls',
  'listen-metrics-urls',
  'advertise-client-urls',
  'listen-peer-urls',
  'initial-advertise-peer-urls',
  'initial-cluster',
  'initial-cluster-state',
  'discovery-srv',
] as const;

export type ServeOptions = {
  /** The default is the size of the existing cluster, or one. */
  readonly members: number | undefined;
  /** The first member's client port. The default is the previous port, else 2379, else the next free one. */
  readonly port: number | undefined;
  readonly ephemeral: boolean;
  /** The entries of `--allowed-origins`. The members do not get them, because a login provider must not reach the registry. */
  readonly proxyOrigins: readonly string[];
  /** Passed on to the members. */
  readonly flags: readonly string[];
};

export type MemberPlan = {
  readonly name: string;
  readonly url: string;
  /** The port that was chosen for other members to connect to, unless flags name it. */
  readonly peerPort: number | undefined;
  readonly flags: readonly string[];
  readonly log: string;
};

/** With one of these, the user says where members reach each other. */
const PEER_FLAGS = [
  'listen-peer-urls',
  'initial-advertise-peer-urls',
  'initial-cluster',
  'discovery-srv',
] as const;

/** Only one member can listen on these addresses, so the first one does. */
const ADAPTER_FLAGS = ['listen-dns', 'listen-consul-urls', 'listen-xds-urls'] as const;

/** The flags that are not for the members, and whether each takes a value. */
const OWN_FLAGS = { members: true, port: true, ephemeral: false };
const MEMBERS_MAX = 9;
/** The peer port is the client port plus one. */
const PORT_MAX = 65_534;

function parseProxyOrigins(text: string): string[] {
  const { accepts, expected } = ORIGIN_FIELDS.allowedOrigins;
  const origins = text.split(',').filter(Boolean);
  if (accepts(origins)) return origins;

  const hint = 'This flag is for the proxy, and --cors is for the registry';
  throw new CommandFailure(`--allowed-origins: expected ${expected}, got "${text}". ${hint}`, 2);
}

/** Separates musterd's own flags from those for the members. All have Go's syntax. */
export function parseServeOptions(argv: readonly string[]): ServeOptions {
  const flags: string[] = [];
  const proxyOrigins: string[] = [];
  const own: Partial<Record<string, string>> = {};
  for (const [name, text] of scanFlags(argv, OWN_FLAGS)) {
    if (Object.hasOwn(OWN_FLAGS, name)) own[name] = text;
    else if (name === 'allowed-origins') proxyOrigins.push(...parseProxyOrigins(text));
    else flags.push(`--${name}=${text}`);
  }
  const { members, port, ephemeral = 'false' } = own;
  if (!/^(true|false)$/.test(ephemeral))
    throw new CommandFailure(`--ephemeral: expected no value, got "${ephemeral}"`, 2);
  if (members !== undefined && !/^[1-9]$/.test(members)) {
    throw new CommandFailure(
      `--members: expected a number from 1 to ${MEMBERS_MAX}, such as 3, got "${members}"`,
      2,
    );
  }
  if (port !== undefined && !(/^\d+$/.test(port) && Number(port) > 0 && Number(port) <= PORT_MAX)) {
    throw new CommandFailure(
      `--port: expected a number from 1 to ${PORT_MAX}, such as 2400, got "${port}"`,
      2,
    );
  }
  const toNumber = (text: string | undefined) => (text === undefined ? undefined : Number(text));
  return {
    members: toNumber(members),
    port: toNumber(port),
    ephemeral: ephemeral === 'true',
    proxyOrigins,
    flags,
  };
}

/**
 * Data and logs go to `directory`, and `lastPort` is the project's previous port. For a cluster, it throws
 * `StartRefused` if the member flags are invalid.
 */
export async function planCluster(
  options: ServeOptions,
  line: ServerCommandLine,
  directory: string,
  lastPort: number | undefined,
): Promise<MemberPlan[]> {
  const data = join(directory, 'data');
  if (!options.ephemeral && !line.given.has('data-dir')) refuseRestoredData(data);
  const portsFile = join(data, 'peer-ports.json');
  // Look for the member's directory, because a refused start leaves the ports file but no member.
  const isFounded = !line.given.has('data-dir') && existsSync(join(data, 'm1'));
  const founded = isFounded ? readJson<readonly number[]>(portsFile) : undefined;
  const size = options.members ?? founded?.length ?? 1;
  if (founded !== undefined && founded.length !== size) {
    throw new CommandFailure(
      `${data} has the data of ${founded.length === 1 ? 'one member' : `${founded.length} members`}, not of ` +
        `${size}: leave --members out to keep using it, remove the folder to start over, or add --ephemeral`,
    );
  }
  const taken = PER_MEMBER.find((name) => size > 1 && line.given.has(name));
  if (taken !== undefined)
    throw new CommandFailure(`--${taken} is set for each member by --members itself`, 2);
  if (options.port !== undefined && line.given.has('listen-client-urls')) {
    throw new CommandFailure('--port and --listen-client-urls both say where to listen: leave one out', 2);
  }
  const ports = await choosePorts(size, founded, options.port, lastPort);
  const cluster = ports.map(({ peer }, i) => `m${i + 1}=http://127.0.0.1:${peer}`).join(',');
  const plans = ports.map(({ client, peer }, i) => planMember(i, client, peer, cluster));
  if (size > 1) {
    // Validate the flags once here. Otherwise every member would print the same error.
    const { buildConfig } = await import('@muster/server/config');
    buildConfig(readCommandLine(plans[0]?.flags ?? [], process.env));
  }
  if (founded === undefined && !line.given.has('data-dir')) {
    mkdirSync(data, { recursive: true });
    writeJson(
      portsFile,
      ports.map(({ peer }) => peer),
    );
  }
  return plans;

  function planMember(i: number, client: number, peer: number, initialCluster: string): MemberPlan {
    const { given, values } = line;
    const name = given.has('name') ? values.name : `m${i + 1}`;
    const has = (...names: (keyof typeof values)[]) => names.some((flag) => given.has(flag));
    const log = has('log-outputs') ? values['log-outputs'].join(', ') : join(directory, `${name}.log`);
    const url = `http://127.0.0.1:${client}`;
    const peerUrl = `http://127.0.0.1:${peer}`;
    const flags = [...options.flags];
    if (i > 0) flags.push(...ADAPTER_FLAGS.filter((flag) => has(flag)).map((flag) => `--${flag}=`));
    if (!has('name')) flags.push(`--name=${name}`);
    if (!has('data-dir')) flags.push(`--data-dir=${join(data, name)}`);
    if (!has('log-outputs')) flags.push(`--log-outputs=${log}`);
    if (!has('listen-client-urls', 'advertise-client-urls'))
      flags.push(`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`);
    const namesPeers = has(...PEER_FLAGS);
    if (!namesPeers) {
      flags.push(`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`);
      flags.push(`--initial-cluster=${size === 1 ? `${name}=${peerUrl}` : initialCluster}`);
    }
    return {
      name,
      flags,
      log,
      peerPort: namesPeers ? undefined : peer,
      url: has('advertise-client-urls') ? (values['advertise-client-urls'][0] ?? url) : url,
    };
  }
}

type Ports = { readonly client: number; readonly peer: number };

/** Finds free pairs of ports. Members of an existing cluster keep their peer ports, by which the others know them. */
async function choosePorts(
  size: number,
  founded: readonly number[] | undefined,
  chosen: number | undefined,
  last: number | undefined,
): Promise<Ports[]> {
  const found: Ports[] = [];
  const from = chosen ?? (last !== undefined && (await isPairFree(last)) ? last : USUAL_PORT);
  for (let port = from; found.length < size; port += 2) {
    if (found.length === 0 && chosen !== undefined && port !== chosen) {
      const mend = 'end that one, or choose another port';
      throw new CommandFailure(
        `port ${chosen} or ${chosen + 1} is in use by ${describePortUser(chosen)}: ${mend}`,
      );
    }
    if (port > Math.min(from + PORTS_TRIED, PORT_MAX))
      throw new CommandFailure(`no port from ${from} to ${port} is free`);
    const before = founded?.[found.length];
    const isFree = (await freePort(port)) !== undefined;
    const peer = size > 1 && before !== undefined ? before : port + 1;
    if (!isFree) continue;
    if ((await freePort(peer)) !== undefined) found.push({ client: port, peer });
    else if (peer === before && size > 1)
      throw new CommandFailure(
        `port ${peer} is in use by another program, and the other members know m${found.length + 1} by it: end that ` +
          'program, or add --ephemeral for a cluster without the data',
      );
  }
  return found;
}

const isPairFree = async (port: number) =>
  port <= PORT_MAX && (await freePort(port)) !== undefined && (await freePort(port + 1)) !== undefined;
