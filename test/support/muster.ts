/** Real Muster processes for whole-system tests. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { atExit, temporaryDirectory } from './at-exit.ts';
import { freePorts } from './ports.ts';
import { SERVER } from './programs.ts';
import { getSecretsKeyFile } from './secrets-key.ts';
import { until } from './until.ts';

const READY = 'ready to serve client requests';
/** Generous, for a machine that is busy with other tests; a process that ends is noticed at once. */
const START_TIMEOUT_MS = 60_000;

export type MusterMember = {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly dataDir: string;
  readonly process: ChildProcess | undefined;
  /** Everything written to standard error since the first start. */
  log(): string;
  start(): Promise<void>;
  /** Sends a signal and waits for the end; the exit code, or the signal's name. */
  stop(signal?: NodeJS.Signals): Promise<number | string>;
};

export type MusterCluster = {
  readonly members: readonly MusterMember[];
  readonly endpoints: readonly string[];
  /** Waits until the members agree on a leader, and returns its index in `members`. */
  leader(): Promise<number>;
  close(): Promise<void>;
};

/** Starts `size` members on free ports of the loopback interface and waits until all serve. */
export async function startMuster(
  size: number,
  options: {
    readonly flags?: readonly string[];
    /** With `https`, the flags must name a certificate. */
    readonly clientScheme?: 'http' | 'https';
    /** Returns more flags for the member with this index. */
    readonly listFlags?: (index: number) => readonly string[];
    readonly env?: Readonly<Record<string, string>>;
    /** The script to run instead of `SERVER`. */
    readonly server?: string;
    /** A wrapper command that execs each member. */
    readonly under?: readonly string[];
    /** Called for each member before any is started. */
    readonly prepare?: (member: MusterMember, initialCluster: string) => Promise<void>;
  } = {},
): Promise<MusterCluster> {
  const ports = await freePorts(size * 2);
  const dir = temporaryDirectory('cluster');
  const names = Array.from({ length: size }, (_, i) => `m${i + 1}`);
  const peerUrl = (i: number) => `http://127.0.0.1:${ports[size + i]}`;
  const initialCluster = names.map((name, i) => `${name}=${peerUrl(i)}`).join(',');
  const members = names.map((name, i) =>
    makeMember({
      name,
      clientUrl: `${options.clientScheme ?? 'http'}://127.0.0.1:${ports[i]}`,
      peerUrl: peerUrl(i),
      dataDir: join(dir, name),
      initialCluster,
      flags: [...(options.flags ?? []), ...(options.listFlags?.(i) ?? [])],
      // A test may change its variables between two starts.
      get env() {
        return { MUSTER_SECRETS_KEY_FILE: getSecretsKeyFile(), ...options.env };
      },
      under: options.under ?? [],
      server: options.server ?? SERVER,
    }),
  );
  if (options.prepare) await Promise.all(members.map((m) => options.prepare?.(m, initialCluster)));
  const close = async () => {
    await Promise.all(members.map((member) => member.stop('SIGKILL')));
    rmSync(dir, { recursive: true, force: true });
  };
  try {
    await Promise.all(members.map((member) => member.start()));
  } catch (error) {
    // Members left running would keep the test's process alive.
    await close();
    throw error;
  }
  return {
    members,
    endpoints: members.map((member) => member.clientUrl),
    leader: () => findLeader(members),
    close,
  };
}

/** A member that is yet to be started, with nothing but these flags. */
export function makeMember(config: {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly dataDir: string;
  readonly initialCluster: string;
  readonly flags: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** A wrapper command that execs the member, such as `strace -D`. */
  readonly under?: readonly string[];
  /** The script to run instead of `SERVER`. */
  readonly server?: string;
  /** The script's arguments before the flags, such as `server` for `musterd`. */
  readonly command?: readonly string[];
}): MusterMember {
  let child: ChildProcess | undefined;
  let log = '';
  const [program, ...args] = [
    ...(config.under ?? []),
    process.execPath,
    config.server ?? SERVER,
    ...(config.command ?? []),
    `--name=${config.name}`,
    `--data-dir=${config.dataDir}`,
    `--listen-client-urls=${config.clientUrl}`,
    `--advertise-client-urls=${config.clientUrl}`,
    `--listen-peer-urls=${config.peerUrl}`,
    `--initial-advertise-peer-urls=${config.peerUrl}`,
    `--initial-cluster=${config.initialCluster}`,
    ...config.flags,
  ];
  const stop = async (signal: NodeJS.Signals = 'SIGTERM') => {
    const stopping = child;
    if (!stopping || stopping.exitCode !== null || stopping.signalCode !== null) return 0;
    // Wait for 'close', not 'exit', so that a wrapper such as strace can finish its output.
    const exit = once(stopping, 'close') as Promise<[number | null, NodeJS.Signals | null]>;
    stopping.kill(signal);
    const [code, killedBy] = await exit;
    child = undefined;
    return code ?? killedBy ?? 0;
  };
  return {
    name: config.name,
    clientUrl: config.clientUrl,
    peerUrl: config.peerUrl,
    dataDir: config.dataDir,
    get process() {
      return child;
    },
    log: () => log,
    stop,
    start: async () => {
      const started = spawn(program as string, args, {
        stdio: ['ignore', 'ignore', 'pipe'],
        env: { ...process.env, ...config.env },
      });
      child = started;
      started.once(
        'exit',
        atExit(() => started.kill('SIGKILL')),
      );
      const from = log.length;
      await new Promise<void>((resolve, reject) => {
        const fail = (why: string) => reject(new Error(`${config.name} ${why}:\n${log.slice(from)}`));
        const timer = setTimeout(() => fail('did not come up in time'), START_TIMEOUT_MS);
        started.stderr?.on('data', (chunk: Buffer) => {
          log += chunk;
          if (!log.slice(from).includes(READY)) return;
          clearTimeout(timer);
          resolve();
        });
        started.once('exit', (code, signal) => {
          clearTimeout(timer);
          fail(`ended with ${code ?? signal} before it was ready`);
        });
      });
    },
  };
}

function findLeader(members: readonly MusterMember[]): Promise<number> {
  return until(async () => {
    const alive = members.filter((member) => member.process);
    const answers = await Promise.all(alive.map((member) => statusOf(member.clientUrl)));
    const id = answers[0]?.leader;
    if (id === undefined || answers.some((answer) => answer?.leader !== id)) return false;
    const leader = alive.find((_, i) => answers[i]?.header.member_id === id);
    return leader !== undefined && members.indexOf(leader);
  });
}

/** etcd's maintenance status of one member, or `undefined` when it does not answer. */
export async function statusOf(
  clientUrl: string,
): Promise<{ leader?: string; header: { member_id: string; revision: string } } | undefined> {
  try {
    const response = await fetch(`${clientUrl}/v3/maintenance/status`, {
      method: 'POST',
      body: '{}',
      signal: AbortSignal.timeout(2000),
    });
    return response.ok ? ((await response.json()) as Awaited<ReturnType<typeof statusOf>>) : undefined;
  } catch {
    return undefined;
  }
}

/** A member or a gateway has these watches of its own: two for events, one for traffic rules, and two for configurations. */
export const OWN_WATCHES = 5;

/** Returns the number of watches at a member of Muster or etcd. */
export async function countWatches(clientUrl: string): Promise<number> {
  const metrics = await (await fetch(`${clientUrl}/metrics`)).text();
  return Number(/^etcd_debugging_mvcc_watcher_total (\d+)/m.exec(metrics)?.[1]);
}

/** Waits until a member has this many watches. A server may open its own only after it is ready. */
export function waitForWatches(clientUrl: string, count: number): Promise<void> {
  return until(async () => assert.equal(await countWatches(clientUrl), count));
}
