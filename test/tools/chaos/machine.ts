/** One machine of a chaos run: an address, a disk of its own, a wall clock of its own, and the member that runs there. */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  createWriteStream,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statfsSync,
  truncateSync,
  type WriteStream,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { FAKETIME, PYTHON } from './sandbox.ts';

const PLANTED = new URL('../planted/hooks.ts', import.meta.url).href;
const READY = 'ready to serve client requests';
const START_TIMEOUT_MS = 60_000;
/** A new member that none of the others answers ends with this, as etcd does; whoever supervises it starts it again. */
const NOBODY_THERE = 'cannot fetch cluster info from peer urls';
const LOG_KEPT = 8_000;
/** The last bytes of a disk are taken piece by piece. */
const FILL_BY_HAND_BYTES = 512 * 1024;
const FILLING = Buffer.alloc(4096);
const DISK_BYTES = 400 * 1024 * 1024;

/** Small enough that members that were away need a snapshot, and that logs are cut all the time. */
const FLAGS = [
  '--snapshot-count=400',
  '--snapshot-catchup-entries=100',
  '--socket-heartbeat-interval=2s',
  '--watch-progress-notify-interval=1s',
  '--shutdown-timeout=1s',
  '--log-level=info',
];

/** The date that an HTTP answer of the member bears. */
const ASK_DATE = `
import http.client, sys
connection = http.client.HTTPConnection(sys.argv[1], 2379, timeout=5)
connection.request('GET', '/health')
print(connection.getresponse().getheader('date'))
`;

import { SERVER, SERVER_SOURCES } from '../../support/programs.ts';

/** A bug is planted in the sources. */
const PROGRAM = process.env.MUSTER_PLANTED ? SERVER_SOURCES : SERVER;

type MachineOptions = {
  readonly index: number;
  readonly namespace: string;
  readonly address: string;
  readonly dir: string;
  /** A member ended that nobody had told to. */
  readonly onUnexpectedEnd: (machine: Machine, how: string) => void;
};

export class Machine {
  readonly index: number;
  readonly address: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  /** Of the member that lives here now. */
  member = '';
  /** Faults hold a machine for themselves alone. */
  claimed = false;
  /** Set while a fault is under way that a member may end itself of. */
  mayEnd = false;
  paused = false;
  readonly #options: MachineOptions;
  readonly #disk: string;
  readonly #timeFile: string;
  readonly #log: WriteStream;
  readonly #listeners = new Set<(text: string) => void>();
  #tail = '';
  #process: ChildProcess | undefined;
  #expected = false;
  #args: readonly string[] = [];

  constructor(options: MachineOptions) {
    this.#options = options;
    this.index = options.index;
    this.address = options.address;
    this.clientUrl = `http://${options.address}:2379`;
    this.peerUrl = `http://${options.address}:2380`;
    this.#disk = join(options.dir, `disk${options.index}`);
    this.#timeFile = join(options.dir, `clock${options.index}`);
    this.#log = createWriteStream(join(options.dir, `machine${options.index}.log`));
    this.setClock(0);
    this.#mount();
  }

  get pid(): number | undefined {
    return this.#process?.pid;
  }

  get running(): boolean {
    return this.#process !== undefined;
  }

  /** Up, and not told to stand still. */
  get serving(): boolean {
    return this.running && !this.paused;
  }

  /** The newest part of what the member has written since it was started. */
  get tail(): string {
    return this.#tail;
  }

  /** The member was new and ended because nobody could tell it who the members are. */
  get foundNobody(): boolean {
    return !this.running && this.#tail.includes(NOBODY_THERE);
  }

  /** Whether the member writes something like this within that time. */
  async writes(pattern: RegExp, timeoutMs: number): Promise<boolean> {
    const found = Promise.withResolvers<boolean>();
    const listener = (text: string) => pattern.test(text) && found.resolve(true);
    this.#listeners.add(listener);
    const timer = setTimeout(() => found.resolve(false), timeoutMs);
    return found.promise.finally(() => {
      clearTimeout(timer);
      this.#listeners.delete(listener);
    });
  }

  /** Which member is to run here from the next start on. */
  found(member: string, initialCluster: string, state: 'new' | 'existing'): void {
    this.member = member;
    this.#args = [
      `--name=${member}`,
      `--data-dir=${join(this.#disk, 'data')}`,
      `--listen-client-urls=${this.clientUrl}`,
      `--advertise-client-urls=${this.clientUrl}`,
      `--listen-peer-urls=${this.peerUrl}`,
      `--initial-advertise-peer-urls=${this.peerUrl}`,
      `--initial-cluster=${initialCluster}`,
      `--initial-cluster-state=${state}`,
      ...FLAGS,
    ];
  }

  /** Resolves once the process says that it serves; `undefined`, or how it ended before. */
  async start(timeoutMs = START_TIMEOUT_MS): Promise<string | undefined> {
    if (this.running) return undefined;
    const child = this.#spawn();
    const ready = Promise.withResolvers<string | undefined>();
    const timer = setTimeout(() => ready.resolve('not ready in time'), timeoutMs);
    this.#follow(child, ready);
    return ready.promise.finally(() => clearTimeout(timer));
  }

  /** Sends a signal and waits for the end; how it ended. */
  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<string> {
    const child = this.#process;
    if (!child) return 'not running';
    this.#expected = true;
    const end = once(child, 'close') as Promise<[number | null, NodeJS.Signals | null]>;
    child.kill(signal);
    if (this.paused) this.resume();
    const [code, killedBy] = await end;
    return killedBy ?? `exit code ${code}`;
  }

  /** It is told to end by the others: then it is no surprise. */
  expectEnd(): void {
    this.#expected = true;
  }

  pause(): void {
    this.#process?.kill('SIGSTOP');
    this.paused = true;
  }

  resume(): void {
    this.#process?.kill('SIGCONT');
    this.paused = false;
  }

  /** The state letter of the process, as the kernel tells it: `T` is stopped. */
  state(): string {
    return /\) (\w)/.exec(readFileSync(`/proc/${this.pid}/stat`, 'utf8'))?.[1] ?? '?';
  }

  /** Memory of its own, without files mapped into it, in MiB; 0 when it does not run. */
  memoryMib(): number {
    try {
      const status = readFileSync(`/proc/${this.pid}/status`, 'utf8');
      return Number(/RssAnon:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1024;
    } catch {
      return 0;
    }
  }

  /** The wall clock differs from the true one by so much, seen within a second. Its monotonic clock does not. */
  setClock(offsetSeconds: number): void {
    const sign = offsetSeconds < 0 ? '-' : '+';
    // In one piece: a clock that is read while the file is half written would be a fault that nobody meant.
    writeFileSync(`${this.#timeFile}.new`, `${sign}${Math.abs(offsetSeconds)}\n`);
    renameSync(`${this.#timeFile}.new`, this.#timeFile);
  }

  /** Seconds by which the member's wall clock is ahead of ours, as it says itself, asked without any network between. */
  async clockOffset(): Promise<number> {
    const into = `--net=/run/netns/${this.#options.namespace}`;
    const { stdout } = await promisify(execFile)('nsenter', [into, PYTHON, '-c', ASK_DATE, this.address]);
    return (Date.parse(stdout) - Date.now()) / 1000;
  }

  wipe(): void {
    for (const name of readdirSync(this.#disk)) {
      if (name !== 'lost+found') rmSync(join(this.#disk, name), { recursive: true, force: true });
    }
  }

  /** Takes all that is free but so many bytes, as another tenant of the disk would, while the member writes on. */
  fill(bytesLeft: number): void {
    const path = join(this.#disk, 'filler');
    const bulk = this.freeBytes() - bytesLeft - FILL_BY_HAND_BYTES;
    if (bulk > 0) execFileSync('fallocate', ['-l', String(bulk), path]);
    const file = openSync(path, 'a');
    try {
      while (this.freeBytes() > bytesLeft) writeSync(file, FILLING);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
    } finally {
      closeSync(file);
    }
  }

  unfill(): void {
    rmSync(join(this.#disk, 'filler'), { force: true });
  }

  freeBytes(): number {
    const { bavail, bsize } = statfsSync(this.#disk);
    return bavail * bsize;
  }

  /**
   * Attaches strace to the member, which meddles with its calls of the disk until `detach`: that resolves with how many
   * calls were meddled with.
   */
  inject(injection: string): { detach(): Promise<number> } {
    const path = join(this.#options.dir, `strace${this.index}`);
    const calls = injection.slice(0, injection.indexOf(':'));
    const args = ['-f', '-qq', '-o', path, '-e', `trace=${calls}`, '-e', `inject=${injection}`];
    const child = spawn('strace', [...args, '-p', String(this.pid)], { stdio: 'ignore' });
    const exit = once(child, 'exit').catch(() => {});
    return {
      detach: async () => {
        child.kill('SIGINT');
        await exit;
        const trace = existsSync(path) ? readFileSync(path, 'utf8') : '';
        rmSync(path, { force: true });
        return trace.split('(DELAYED)').length + trace.split('(INJECTED)').length - 2;
      },
    };
  }

  #mount(): void {
    const image = `${this.#disk}.img`;
    mkdirSync(this.#disk);
    writeFileSync(image, '');
    truncateSync(image, DISK_BYTES);
    execFileSync('mkfs.ext4', ['-q', '-F', '-m', '0', image]);
    execFileSync('mount', ['-o', 'loop', image, this.#disk]);
  }

  #spawn(): ChildProcess {
    const into = `--net=/run/netns/${this.#options.namespace}`;
    const child = spawn('nsenter', [into, process.execPath, PROGRAM, ...this.#args], {
      stdio: ['ignore', 'ignore', 'pipe'],
      env: {
        ...process.env,
        LD_PRELOAD: FAKETIME,
        FAKETIME_TIMESTAMP_FILE: this.#timeFile,
        FAKETIME_CACHE_DURATION: '1',
        FAKETIME_DONT_FAKE_MONOTONIC: '1',
        // Else it takes the deadlines of waits on the monotonic clock for wall time, and LMDB's writer waits for ever.
        FAKETIME_FORCE_MONOTONIC_FIX: '0',
        NO_FAKE_STAT: '1',
        // A bug of the catalogue in every member, to see whether it is found.
        ...(process.env.MUSTER_PLANTED && { NODE_OPTIONS: `--import=${PLANTED}` }),
      },
    });
    this.#process = child;
    this.#expected = false;
    this.paused = false;
    return child;
  }

  #follow(child: ChildProcess, ready: PromiseWithResolvers<string | undefined>): void {
    let told = false;
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#log.write(text);
      this.#tail = (this.#tail + text).slice(-LOG_KEPT);
      for (const listener of this.#listeners) listener(text);
      if (told || !this.#tail.includes(READY)) return;
      told = true;
      ready.resolve(undefined);
    });
    this.#tail = '';
    // Not at its exit: what it said last may still be on its way.
    child.once('close', (code, signal) => {
      const how = signal ?? `exit code ${code}`;
      if (this.#process === child) this.#process = undefined;
      this.paused = false;
      ready.resolve(`ended with ${how} before it was ready`);
      if (!this.#expected && !this.mayEnd && !this.foundNobody) this.#options.onUnexpectedEnd(this, how);
    });
  }
}
