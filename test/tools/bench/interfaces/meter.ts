/** Runs one piece of work under the caps, and says what it has cost the client and the member. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Browser } from 'playwright-core';
import { Child } from '../../../support/child.ts';
import { debianProgram } from '../../../support/debian.ts';
import { cpuSeconds, residentBytes } from '../servers.ts';
import type { Stage, Work } from './case.ts';

export const MEMORY_CAP_MIB = 2048;
/** Arguments of `prlimit`, which apply the cap to each process of the command after them. */
export const CAPPED = [`--data=${MEMORY_CAP_MIB * 2 ** 20}`, '--'];
const QUIET_MS = 200;
const QUIET_TRIES = 50;

export type Cost = {
  /** Seconds from the start to the end, or to the proof of a command that follows. */
  readonly elapsed: number;
  /** Seconds of CPU time of the client and all that it has started. */
  readonly clientCpu: number;
  /** Seconds of CPU time of the member, until it is quiet again. */
  readonly serverCpu: number;
  /** The peak of the client's largest process plus that of the member, in resident bytes. */
  readonly memory: number;
};
type ClientCost = Omit<Cost, 'serverCpu'>;

export type Bench = Stage & {
  /** The process id of the member. */
  readonly pid: number;
  /** The environment of commands. */
  readonly env: NodeJS.ProcessEnv;
  /** The cap on the time of one piece of work. */
  readonly timeoutMs: number;
  /** Starts Chromium at the first call. */
  getBrowser(): Promise<Browser>;
};

/** Rejects if the work fails, reaches a cap or does not give the proof. */
export async function measure(bench: Bench, work: Work, proof: string): Promise<Cost> {
  const before = cpuSeconds(bench.pid);
  resetPeakMemory(bench.pid);
  const client = await ('page' in work ? openPage(bench, work.page, proof) : runCommand(bench, work, proof));
  await waitUntilQuiet(bench.pid);
  const memory = client.memory + residentBytes(bench.pid).peak;
  return { ...client, serverCpu: cpuSeconds(bench.pid) - before, memory };
}

/** A member flushes and records after its last answer. */
export async function waitUntilQuiet(pid: number): Promise<void> {
  for (let tries = 0; tries < QUIET_TRIES; tries++) {
    const before = cpuSeconds(pid);
    await sleep(QUIET_MS);
    if (cpuSeconds(pid) === before) return;
  }
}

const resetPeakMemory = (pid: number) => writeFileSync(`/proc/${pid}/clear_refs`, '5');

async function runCommand(
  bench: Bench,
  work: Exclude<Work, { page: string }>,
  proof: string,
): Promise<ClientCost> {
  const usageFile = join(bench.folder, '.usage');
  const timed = ['--quiet', '--format=%U %S %M', `--output=${usageFile}`];
  const command = ['prlimit', ...CAPPED, 'sh', '-c', `exec ${work.command}`];
  const start = performance.now();
  const child = new Child(debianProgram('time') ?? 'time', [...timed, ...command], {
    cwd: bench.folder,
    env: bench.env,
  });
  const cap = setTimeout(() => child.stop('SIGKILL'), bench.timeoutMs);

  let provedAt: number | undefined;
  whenPrinted(child, proof, () => {
    provedAt = performance.now();
    // As at a terminal, the signal goes to the whole group. `time` ignores it.
    if (work.follows) process.kill(-(child.process.pid as number), 'SIGINT');
  });
  const [code, signal] = await once(child.process, 'close').finally(() => clearTimeout(cap));
  const end = work.follows ? provedAt : performance.now();

  assert(signal !== 'SIGKILL', `it took more than ${bench.timeoutMs / 1000} s`);
  assert(work.follows || code === 0, `it exited with ${code}: ${child.output.slice(-300)}`);
  assert(provedAt && end, `it did not print ${proof}: ${child.output.slice(-300)}`);
  const [user = 0, system = 0, kibibytes = 0] = readFileSync(usageFile, 'utf8').split(' ').map(Number);
  return { elapsed: (end - start) / 1000, clientCpu: user + system, memory: kibibytes * 1024 };
}

function whenPrinted(child: Child, text: string, then: () => void): void {
  let tail = '';
  const look = (chunk: string): void => {
    tail = tail.slice(-text.length) + chunk;
    if (!tail.includes(text)) return;
    child.process.stdout?.off('data', look);
    then();
  };
  child.process.stdout?.on('data', look);
}

async function openPage(bench: Bench, hash: string, proof: string): Promise<ClientCost> {
  const browser = await bench.getBrowser();
  const session = await browser.newBrowserCDPSession();
  const listProcesses = async () => (await session.send('SystemInfo.getProcessInfo')).processInfo;
  const page = await browser.newPage();
  page.setDefaultTimeout(bench.timeoutMs);
  try {
    const before = new Map((await listProcesses()).map(({ id, cpuTime }) => [id, cpuTime]));
    const start = performance.now();
    await page.goto(`${bench.url}/ui/${hash}`);
    const isShown = `document.querySelector('main')?.textContent.includes(${JSON.stringify(proof)})`;
    const isLoaded = `!document.querySelector('.loading')`;
    // The console's security policy forbids the `eval` of `waitForFunction`.
    while (!(await page.evaluate(`${isShown} && ${isLoaded}`))) {
      assert(performance.now() - start < bench.timeoutMs, `it did not show ${proof} in time`);
      await sleep(50);
    }
    const elapsed = (performance.now() - start) / 1000;

    const processes = await listProcesses();
    const clientCpu = processes.reduce((sum, { id, cpuTime }) => sum + cpuTime - (before.get(id) ?? 0), 0);
    const renderers = processes.filter(({ type }) => type === 'renderer');
    return { elapsed, clientCpu, memory: Math.max(...renderers.map(({ id }) => residentBytes(id).peak)) };
  } finally {
    await page.close();
    await session.detach();
  }
}
