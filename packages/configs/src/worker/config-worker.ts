import { getHeapStatistics } from 'node:v8';
import { type ClientId, LIMITS, Limiter } from '@muster/admission';
import type { Clock } from '@muster/base';
import { type TaskRequest, type Tasks, unwrap } from './messages.ts';
import { TaskThread, type ThreadLimits } from './task-thread.ts';

/** For whom a task runs: a client's call, or the readers of a configuration. */
type TaskOwner = { readonly caller?: ClientId } | { readonly readersOf: string };

/** Runs the functions of `TASKS` where they cannot delay Raft or other clients. */
export interface ConfigWorker {
  /** Rejects with the task's `ConfigTextError`, or with UNPROCESSABLE if the task takes too much time or memory. */
  run<Task extends keyof Tasks>(
    requester: TaskOwner,
    task: Task,
    ...args: Parameters<Tasks[Task]>
  ): Promise<Awaited<ReturnType<Tasks[Task]>>>;
}

const CPU_MS_MAX = 10_000;
const HEAP_MIB_MAX = 512;
const IDLE_MS = 30_000;

/** Readers have a thread of their own, so that they never wait for a client's text. All servers of a process share both. */
let threads: Readonly<Record<'clients' | 'readers', TaskThread>> | undefined;

/** Returns a server's worker. One thread serves the clients round-robin, and the other the configurations. */
export function createConfigWorker(clock: Clock): ConfigWorker {
  threads ??= { clients: new TaskThread(chooseLimits()), readers: new TaskThread(chooseLimits()) };
  const { clients, readers } = threads;
  const tasks = new Limiter(LIMITS.configTasks, clock);
  const merges = new Limiter(LIMITS.configMerges, clock);

  const ask = (requester: TaskOwner, question: TaskRequest) => {
    if (!('readersOf' in requester))
      return tasks.run(requester.caller ?? { connection: undefined }, () => clients.ask(question), {});

    const name = requester.readersOf;
    return merges.run({ address: name, connection: name }, () => readers.ask(question));
  };
  return { run: async (requester, task, ...args) => unwrap<never>(await ask(requester, { task, args })) };
}

/** In a small container, V8 has given the main thread a heap that fits into it. */
function chooseLimits(): ThreadLimits {
  const ownHeapMib = Math.floor(getHeapStatistics().heap_size_limit / 2 ** 20);
  return { cpuMs: CPU_MS_MAX, heapMib: Math.min(HEAP_MIB_MAX, ownHeapMib), idleMs: IDLE_MS };
}
